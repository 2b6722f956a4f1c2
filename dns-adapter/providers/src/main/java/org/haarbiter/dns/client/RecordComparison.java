package org.haarbiter.dns.client;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.VerificationResult.Difference;
import org.haarbiter.dns.client.GroupRecords.AddressRecords;
import org.haarbiter.dns.client.GroupRecords.PublishedState;
import org.haarbiter.dns.client.GroupRecords.RecordKey;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Record;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Type;

/**
 * The records of a group on one server, compared with the desired records.
 *
 * @param state the state shown to the operator
 * @param detail a message; empty if the records match
 * @param differences the differences, per name
 * @param published the published epoch; null if the read failed, or the epoch record is invalid
 * @param failedReply the reply that made the read fail; null if there was none
 */
public record RecordComparison(
        VerificationResult.State state,
        String detail,
        List<Difference> differences,
        @Nullable PublishedState published,
        @Nullable DnsReply failedReply) {
    public RecordComparison {
        differences = List.copyOf(differences);
    }

    /** Creates the result of a read that got no usable reply. */
    public static RecordComparison failedReply(String detail, @Nullable DnsReply reply) {
        return new RecordComparison(VerificationResult.State.UNREACHABLE, detail, List.of(), null, reply);
    }

    /**
     * Compares the existing records with the desired records.
     *
     * @param lookup returns the records of a name and type, or the CNAME if the name has one
     */
    public static RecordComparison of(GroupRecords desired, Function<RecordKey, List<Record>> lookup) {
        List<Difference> differences = new ArrayList<>();
        List<Difference> addressDifferences = new ArrayList<>();
        Set<RecordKey> absent = new HashSet<>();
        for (AddressRecords name : desired.names()) {
            for (int type : GroupRecords.addressTypes()) {
                RecordKey key = new RecordKey(name.name(), type);
                List<Record> found = lookup.apply(key);
                if (found.isEmpty()) {
                    absent.add(key);
                }
                compare(found, name, type, addressDifferences);
            }
        }
        PublishedState published =
                published(lookup.apply(new RecordKey(desired.epochName(), Type.TXT)), desired, absent, differences);
        differences.addAll(addressDifferences);
        VerificationResult.State state =
                differences.isEmpty() ? VerificationResult.State.MATCHES : VerificationResult.State.DIFFERS;
        return new RecordComparison(state, VerificationResult.describe(differences), differences, published, null);
    }

    /**
     * This failed read, as one that differs if any of its usable answers does: clients get those answers too. The
     * published state stays unknown, so that no update relies on an incomplete read.
     */
    RecordComparison withUsableAnswers(GroupRecords desired, Map<RecordKey, List<Record>> answers) {
        List<Difference> found = new ArrayList<>();
        List<Record> epochRecords = answers.get(new RecordKey(desired.epochName(), Type.TXT));
        if (epochRecords != null) {
            published(epochRecords, desired, Set.of(), found);
        }
        for (AddressRecords name : desired.names()) {
            for (int type : GroupRecords.addressTypes()) {
                List<Record> records = answers.get(new RecordKey(name.name(), type));
                if (records != null) {
                    compare(records, name, type, found);
                }
            }
        }
        return found.isEmpty()
                ? this
                : new RecordComparison(
                        VerificationResult.State.DIFFERS,
                        VerificationResult.describe(found) + "; " + detail,
                        found,
                        null,
                        failedReply);
    }

    private static @Nullable PublishedState published(
            List<Record> records, GroupRecords desired, Set<RecordKey> absent, List<Difference> differences) {
        if (records.isEmpty()) {
            differences.add(new Difference(desired.epochName() + " TXT", Long.toString(desired.epoch()), "none"));
            return new PublishedState(null, 0, absent);
        }
        if (records.size() == 1
                && records.get(0) instanceof TXTRecord txt
                && txt.getStrings().size() == 1) {
            String text = txt.getStrings().get(0);
            PublishedState published = PublishedState.parse(text, absent);
            if (published != null && published.epoch() == desired.epoch()) {
                return published;
            }
            if (published != null) {
                differences.add(new Difference(desired.epochName() + " TXT", Long.toString(desired.epoch()), text));
                return published;
            }
        }
        List<String> texts = new ArrayList<>();
        for (Record answer : records) {
            texts.add(
                    answer instanceof TXTRecord txt
                            ? "TXT \"" + String.join("\" \"", txt.getStrings()) + "\""
                            : Type.string(answer.getType()) + " " + answer.rdataToString());
        }
        differences.add(new Difference(
                desired.epochName().toString(),
                "one TXT record with one decimal number",
                String.join(", ", texts),
                "Another writer changed this record: check the group's epoch, then delete the records at this name; the next"
                        + " update recreates the epoch record"));
        return null;
    }

    private static void compare(List<Record> records, AddressRecords name, int type, List<Difference> differences) {
        TreeSet<String> found = new TreeSet<>();
        long servedTtl = name.ttlSeconds();
        for (Record answer : records) {
            if (answer.getType() == type) {
                found.add(answer.rdataToString());
                if (answer.getTTL() != name.ttlSeconds()) {
                    servedTtl = answer.getTTL();
                }
            } else if (answer.getType() == Type.CNAME) {
                // BIND and Knot return NOERROR for an update at a CNAME, but ignore the record.
                Difference difference = new Difference(
                        name.name().toString(),
                        "address records",
                        "CNAME " + answer.rdataToString(),
                        "Delete the CNAME: servers ignore other records added at its name");
                if (!differences.contains(difference)) {
                    differences.add(difference);
                }
                return;
            }
        }
        TreeSet<String> expected = name.addresses(type);
        if (!found.equals(expected)) {
            differences.add(new Difference(name.name() + " " + Type.string(type), describe(expected), describe(found)));
        } else if (servedTtl != name.ttlSeconds()) {
            differences.add(new Difference(
                    name.name() + " " + Type.string(type) + " TTL",
                    Integer.toString(name.ttlSeconds()),
                    Long.toString(servedTtl)));
        }
    }

    private static String describe(TreeSet<String> addresses) {
        return addresses.isEmpty() ? "none" : String.join(", ", addresses);
    }
}
