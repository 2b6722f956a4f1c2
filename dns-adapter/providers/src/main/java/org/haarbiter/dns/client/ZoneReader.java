package org.haarbiter.dns.client;

import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.client.GroupRecords.AddressRecords;
import org.haarbiter.dns.client.GroupRecords.RecordKey;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.GenericEDNSOption;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.Type;

/**
 * Queries one server and compares its records with the desired records. Blocks until the deadline at most; stateless
 * and thread-safe.
 */
public final class ZoneReader {

    /** The UDP payload size that avoids fragmentation (DNS Flag Day 2020). */
    private static final int EDNS_BYTES = 1_232;

    /** The maximum queries per batch; each needs a unique random ID out of 65,536. */
    private static final int MAX_QUERIES = 20_000;

    /**
     * A local-use EDNS option (RFC 6891 9). It makes the embedded DNS server return the default answer instead of a
     * regional answer. Other servers must ignore unknown options (RFC 6891 6.1.2).
     */
    public static final int OPTION_DEFAULT_ANSWER = 65_001;

    private static final SecureRandom RANDOM = new SecureRandom();

    private ZoneReader() {}

    /**
     * Reads the epochs and all records of the groups in as few round trips as possible.
     *
     * @param key signs the queries and verifies the replies; null for unsigned queries
     * @param deadlineNanos on {@link System#nanoTime}
     * @return one comparison per group, in input order
     */
    public static List<RecordComparison> readAll(
            HostPort server, List<GroupRecords> groups, @Nullable TSIG key, long deadlineNanos) {
        List<RecordComparison> comparisons = new ArrayList<>();
        int from = 0;
        while (from < groups.size()) {
            int to = from;
            int queryCount = 0;
            while (to < groups.size() && (to == from || queryCount + queryCount(groups.get(to)) <= MAX_QUERIES)) {
                queryCount += queryCount(groups.get(to++));
            }
            comparisons.addAll(readBatch(server, groups.subList(from, to), key, deadlineNanos));
            from = to;
        }
        return comparisons;
    }

    private static int queryCount(GroupRecords group) {
        return 1 + group.names().size() * GroupRecords.addressTypes().size();
    }

    private static List<RecordComparison> readBatch(
            HostPort server, List<GroupRecords> groups, @Nullable TSIG key, long deadlineNanos) {
        Set<Integer> usedIds = new HashSet<>();
        List<SignedRequest> queries = new ArrayList<>();
        for (GroupRecords group : groups) {
            queries.add(query(group.epochName(), Type.TXT, usedIds, key));
            for (AddressRecords name : group.names()) {
                for (int type : GroupRecords.addressTypes()) {
                    queries.add(query(name.name(), type, usedIds, key));
                }
            }
        }
        List<DnsReply> replies = DnsClient.query(server, queries, deadlineNanos);
        List<RecordComparison> comparisons = new ArrayList<>();
        int from = 0;
        for (GroupRecords group : groups) {
            int to = from + queryCount(group);
            comparisons.add(compare(group, queries.subList(from, to), replies.subList(from, to)));
            from = to;
        }
        return comparisons;
    }

    /**
     * Builds a non-recursive query, which exposes a resolver that is misconfigured as an authoritative server.
     *
     * @param usedIds the IDs in use on the same socket; the new query's ID is added
     */
    public static SignedRequest query(Name name, int type, Set<Integer> usedIds, @Nullable TSIG key) {
        Message query = Message.newQuery(Record.newRecord(name, type, DClass.IN));
        query.getHeader().unsetFlag(Flags.RD);
        // IDs are random to hinder spoofing, and unique per socket.
        int id;
        do {
            id = RANDOM.nextInt(65_536);
        } while (!usedIds.add(id));
        query.getHeader().setID(id);
        query.addRecord(
                new OPTRecord(EDNS_BYTES, 0, 0, 0, new GenericEDNSOption(OPTION_DEFAULT_ANSWER, new byte[0])),
                Section.ADDITIONAL);
        return key == null ? SignedRequest.unsigned(query) : SignedRequest.signed(query, key);
    }

    private static RecordComparison compare(GroupRecords desired, List<SignedRequest> queries, List<DnsReply> replies) {
        Map<RecordKey, List<Record>> answers = new HashMap<>();
        RecordComparison failure = null;
        for (int i = 0; i < replies.size(); i++) {
            Record question = queries.get(i).message().getQuestion();
            String reason = unusableReason(replies.get(i), question);
            if (reason == null) {
                answers.put(
                        new RecordKey(question.getName(), question.getType()),
                        answerRecords(replies.get(i), question.getName()));
            } else if (failure == null) {
                failure = RecordComparison.failedReply(reason, replies.get(i));
            }
        }
        return failure == null
                ? RecordComparison.of(desired, key -> answers.getOrDefault(key, List.of()))
                : failure.withUsableAnswers(desired, answers);
    }

    /** Returns why a reply is unusable, or null if it is usable. */
    private static @Nullable String unusableReason(DnsReply reply, Record question) {
        Message message = reply.message();
        if (message == null) {
            return reply.detail();
        }
        String questionText = question.getName() + " " + Type.string(question.getType());
        int rcode = message.getRcode();
        if (rcode != Rcode.NOERROR && rcode != Rcode.NXDOMAIN) {
            return "returned " + Rcode.string(rcode) + " for " + questionText
                    + ": check that it serves the zone and allows queries from this host"
                    + (message.getTSIG() == null ? "" : ", including queries signed with the key");
        }
        if (reply.kind() == DnsReply.Kind.UNVERIFIED) {
            return "responded to " + questionText
                    + " without a valid signature: check the key name, algorithm and secret";
        }
        if (!message.getHeader().getFlag(Flags.AA)) {
            return "returned a non-authoritative answer for " + questionText
                    + ": it must be authoritative for the zone, not a resolver or forwarder,"
                    + " and its zone data must not have expired";
        }
        return null;
    }

    private static List<Record> answerRecords(DnsReply reply, Name name) {
        List<Record> answers = new ArrayList<>();
        Message message = reply.message();
        if (message != null) {
            for (Record record : message.getSection(Section.ANSWER)) {
                if (record.getName().equals(name)) {
                    answers.add(record);
                }
            }
        }
        return answers;
    }
}
