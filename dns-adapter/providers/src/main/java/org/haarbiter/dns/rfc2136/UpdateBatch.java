package org.haarbiter.dns.rfc2136;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.client.DnsClient;
import org.haarbiter.dns.client.DnsReply;
import org.haarbiter.dns.client.GroupRecords;
import org.haarbiter.dns.client.GroupRecords.PublishedState;
import org.haarbiter.dns.client.RecordComparison;
import org.haarbiter.dns.client.SignedRequest;
import org.haarbiter.dns.client.ZoneReader;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.Update;

/**
 * Publishes the records of several groups in rounds. Each round reads the unknown epochs, sends the remaining groups in
 * as few messages as possible, and evaluates the replies. A message is applied atomically. If one group's epoch
 * prerequisite fails, the next round's read identifies the group. If the server rejects a message without identifying
 * the group, the message is bisected until that group is isolated. Single-use and not thread-safe.
 */
final class UpdateBatch {

    /**
     * The round limit. Each lost race means that another writer succeeded, and bisecting a 65,535-byte message takes at
     * most ten rounds.
     */
    private static final int MAX_ROUNDS = 16;

    private static final long MIN_ATTEMPT_NANOS = 100_000_000L;

    /** The state of one group's update in progress. */
    private static final class GroupUpdate {
        final DesiredRecords desired;
        final @Nullable GroupRecords records;

        @Nullable
        PublishedState published;

        /** The maximum number of groups in the message that carries this group. */
        int maxBatchSize = Integer.MAX_VALUE;

        /** The outcome to report if a sent update may still be applied. */
        @Nullable
        PublishOutcome uncertainOutcome;

        @Nullable
        PublishOutcome outcome;

        GroupUpdate(DesiredRecords desired, @Nullable GroupRecords records) {
            this.desired = desired;
            this.records = records;
        }

        GroupRecords records() {
            if (records == null) {
                throw new IllegalStateException("an invalid group has no records and must already have an outcome");
            }
            return records;
        }

        PublishedState published() {
            if (published == null) {
                throw new IllegalStateException("the published state is still unknown after reading the zone");
            }
            return published;
        }
    }

    private final Rfc2136Settings settings;
    private final HostPort server;
    private final Name zone;
    private final TSIG key;
    private final UpdateReplyInterpreter interpreter;
    private final Map<Name, PublishedState> stateCache;
    private final AdaptiveSizeLimit sizeLimit;
    private final long started = System.nanoTime();
    private final Duration timeout;
    private final long deadline;
    private final List<GroupUpdate> groups = new ArrayList<>();

    /**
     * Creates a batch that starts from the cached zone state.
     *
     * @param stateCache the last known published state; updated by this batch
     */
    UpdateBatch(
            Rfc2136Settings settings,
            Name zone,
            TSIG key,
            UpdateReplyInterpreter interpreter,
            Map<Name, PublishedState> stateCache,
            AdaptiveSizeLimit sizeLimit,
            Duration timeout) {
        this.settings = settings;
        this.server = settings.updateServer();
        this.zone = zone;
        this.key = key;
        this.interpreter = interpreter;
        this.stateCache = stateCache;
        this.sizeLimit = sizeLimit;
        this.timeout = timeout;
        this.deadline = started + timeout.toNanos();
    }

    /** Publishes the groups and returns one outcome per group, in input order. */
    List<PublishOutcome> run(List<DesiredRecords> desiredGroups) {
        for (DesiredRecords desired : desiredGroups) {
            try {
                GroupUpdate group =
                        new GroupUpdate(desired, new GroupRecords(zone, desired, settings.epochTtlSeconds()));
                group.published = stateCache.get(group.records().epochName());
                groups.add(group);
            } catch (IllegalArgumentException e) {
                GroupUpdate invalid = new GroupUpdate(desired, null);
                invalid.outcome = new PublishOutcome(Result.REJECTED, String.valueOf(e.getMessage()));
                groups.add(invalid);
            }
        }
        for (int round = 1; round <= MAX_ROUNDS; round++) {
            readUnknownStates();
            List<List<GroupUpdate>> messages = splitIntoMessages();
            if (messages.isEmpty()) {
                break;
            }
            send(messages);
            if (deadline - System.nanoTime() <= 0) {
                break;
            }
        }
        return groups.stream().map(this::outcome).toList();
    }

    /**
     * Reads the zone for groups whose state is uncertain. A cached epoch never causes a rejection, because an operator
     * may have reset the zone.
     */
    private void readUnknownStates() {
        List<GroupUpdate> unknown = new ArrayList<>();
        for (GroupUpdate group : groups) {
            // If the epoch is already published, the records usually are too. Read first, because PowerDNS would treat
            // identical records as a change and trigger a zone transfer.
            if (group.outcome == null
                    && (group.published == null
                            || group.published.epoch() >= group.records().epoch())) {
                unknown.add(group);
            }
        }
        List<RecordComparison> comparisons = ZoneReader.readAll(
                server, unknown.stream().map(GroupUpdate::records).toList(), key, deadline);
        for (int i = 0; i < unknown.size(); i++) {
            applyComparison(unknown.get(i), comparisons.get(i));
        }
    }

    private void applyComparison(GroupUpdate group, RecordComparison comparison) {
        GroupRecords records = group.records();
        PublishedState published = comparison.published();
        if (comparison.failedReply() != null) {
            group.outcome = group.uncertainOutcome != null
                    ? group.uncertainOutcome
                    : readFailureOutcome(comparison.failedReply(), comparison.detail());
        } else if (published == null) {
            group.outcome = new PublishOutcome(Result.REJECTED, server + ": " + comparison.detail());
        } else {
            group.published = published;
            stateCache.put(records.epochName(), published);
            if (published.isNewerThan(records.epoch())) {
                group.outcome = new PublishOutcome(
                        Result.NEWER_EPOCH,
                        records.epochName() + " holds epoch " + published.epoch() + ", newer than " + records.epoch()
                                + " of group " + group.desired.group()
                                + ": another leader has published a later switch. Nothing"
                                + " was changed",
                        published.epoch());
            } else if (comparison.state() == VerificationResult.State.MATCHES) {
                group.outcome = new PublishOutcome(Result.PUBLISHED, ""); // also if only the response was lost
            }
        }
    }

    private PublishOutcome readFailureOutcome(DnsReply reply, String detail) {
        Message message = reply.message();
        if (message == null
                || UpdateReplyInterpreter.isAccepted(reply)
                || UpdateReplyInterpreter.isPrerequisiteFailure(reply)) {
            // No response, or one that is unusable (non-authoritative) but not a rejection.
            return new PublishOutcome(Result.UNKNOWN, server + ": " + detail);
        }
        return interpreter.outcome(reply);
    }

    /** Splits the remaining groups, in order, into messages within the size limits. */
    private List<List<GroupUpdate>> splitIntoMessages() {
        List<List<GroupUpdate>> messages = new ArrayList<>();
        List<GroupUpdate> message = new ArrayList<>();
        Set<Name> names = new HashSet<>();
        int bytes = 0;
        int maxGroups = Integer.MAX_VALUE;
        for (GroupUpdate group : groups) {
            if (group.outcome != null) {
                continue;
            }
            GroupRecords records = group.records();
            int groupBytes = records.updateBytes(group.published());
            maxGroups = Math.min(maxGroups, group.maxBatchSize);
            if (!message.isEmpty()
                    && (message.size() >= maxGroups
                            || bytes + groupBytes > sizeLimit.bytes()
                            || records.sharesNames(names))) {
                messages.add(message);
                message = new ArrayList<>();
                names.clear();
                bytes = 0;
                maxGroups = group.maxBatchSize;
            }
            message.add(group);
            names.addAll(records.allNames());
            bytes += groupBytes;
        }
        if (!message.isEmpty()) {
            messages.add(message);
        }
        return messages;
    }

    private void send(List<List<GroupUpdate>> messages) {
        List<SignedRequest> updates = new ArrayList<>();
        Set<Integer> usedIds = new HashSet<>();
        for (List<GroupUpdate> message : messages) {
            Update update = new Update(zone);
            while (!usedIds.add(update.getHeader().getID())) {
                update.getHeader().setID((update.getHeader().getID() + 1) & 0xffff);
            }
            for (GroupUpdate group : message) {
                group.records().addTo(update, group.published());
            }
            updates.add(SignedRequest.signed(update, key));
        }
        boolean singleGroup = groups.size() == 1;
        boolean isRetry = groups.stream().anyMatch(group -> group.uncertainOutcome != null);
        List<DnsReply> replies = DnsClient.update(server, updates, isRetry, singleGroup ? attemptDeadline() : deadline);
        for (int i = 0; i < messages.size(); i++) {
            handleReply(messages.get(i), replies.get(i));
        }
    }

    /**
     * The deadline of one attempt: a third of the timeout, so that a lost datagram leaves time for a read and a retry.
     */
    private long attemptDeadline() {
        long now = System.nanoTime();
        return Math.min(deadline - now, Math.max(timeout.toNanos() / 3, MIN_ATTEMPT_NANOS)) + now;
    }

    private void handleReply(List<GroupUpdate> message, DnsReply reply) {
        if (UpdateReplyInterpreter.isAccepted(reply)) {
            sizeLimit.onAccepted();
            for (GroupUpdate group : message) {
                stateCache.put(group.records().epochName(), group.records().stateAfterUpdate());
                group.outcome = new PublishOutcome(Result.PUBLISHED, "");
            }
            return;
        }
        for (GroupUpdate group : message) {
            stateCache.remove(group.records().epochName());
            group.published = null;
        }
        if (UpdateReplyInterpreter.isUncertain(reply)) {
            if (message.size() > 1) {
                sizeLimit.onTimeout();
            }
            PublishOutcome uncertainOutcome = uncertainOutcome(reply, System.nanoTime() - started);
            message.forEach(group -> group.uncertainOutcome = uncertainOutcome);
        } else if (UpdateReplyInterpreter.isPrerequisiteFailure(reply)) {
            return; // the next read identifies the group
        } else if (message.size() > 1 && interpreter.mayConcernOneGroup(reply)) {
            message.forEach(group -> group.maxBatchSize = (message.size() + 1) / 2);
        } else {
            PublishOutcome rejected = interpreter.outcome(reply);
            message.forEach(group -> group.outcome = rejected);
        }
    }

    private PublishOutcome uncertainOutcome(DnsReply reply, long elapsedNanos) {
        String timeoutText =
                reply.kind() == DnsReply.Kind.NO_RESPONSE ? " within " + elapsedNanos / 1_000_000 + " ms" : "";
        return new PublishOutcome(
                Result.UNKNOWN,
                interpreter.outcome(reply).detail() + timeoutText
                        + ". The update may still be applied; this is safe because it is conditional on the epoch."
                        + " Check that the server is running and not overloaded");
    }

    private PublishOutcome outcome(GroupUpdate group) {
        if (group.outcome != null) {
            return group.outcome;
        }
        if (group.uncertainOutcome != null) {
            return group.uncertainOutcome;
        }
        if (group.maxBatchSize < Integer.MAX_VALUE) {
            return new PublishOutcome(
                    Result.UNKNOWN,
                    server + " rejected a batched update, and the offending group was not identified within "
                            + timeout.toMillis() + " ms. The update will be retried");
        }
        return new PublishOutcome(
                Result.UNKNOWN,
                group.records().epochName()
                        + " was changed concurrently during every attempt. Check that only one arbiter cluster"
                        + " writes to zone " + settings.zone()
                        + ", and that update-server is one server, not several"
                        + " behind one address");
    }
}
