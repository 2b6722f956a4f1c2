package org.haarbiter.member.load;

import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.jobs.ConsistencyAudit;
import org.haarbiter.member.jobs.ConsistencyAudit.Finding;
import org.haarbiter.member.jobs.ConsistencyAudit.Kind;
import org.haarbiter.member.store.ShardStore;

/**
 * The result of checking all responses to clients against the shards.
 *
 * @param acknowledged bindings that were acknowledged to clients
 * @param lost acknowledged bindings that are missing although they were never unbound
 * @param resurrected accounts that were unbound but are bound to the same member again
 * @param rejectedButBound accounts that are bound although the request was rejected
 * @param versionRegressions members whose version decreased between two responses, or is lower in the shard than
 *     acknowledged
 * @param duplicateBindings accounts that may be bound to two members
 * @param unsettled accounts on which the two shards disagree
 * @param unknown requests whose outcome no client learned; if nothing is unsettled, each was applied fully or not at
 *     all
 * @param stale members that differ between the shards and a cache or a search cluster
 * @param longestGapMillis by group, the longest time without an acknowledged request that involves it, until the last
 *     request was due
 */
public record LedgerChecker(
        int acknowledged,
        int lost,
        int resurrected,
        int rejectedButBound,
        int versionRegressions,
        int duplicateBindings,
        int unsettled,
        int unknown,
        int stale,
        Map<String, Long> longestGapMillis) {

    private static final long POLL_NANOS = 1_000_000_000;

    /**
     * Compares a ledger with the shards while no load is running.
     *
     * @param timeout how long to wait for the service to finish abandoned requests
     */
    public static LedgerChecker check(
            List<LedgerEntry> entries, ShardMap map, ShardStore shards, ConsistencyAudit audit, Duration timeout)
            throws ShardException, DerivedStoreException {
        long deadline = System.nanoTime() + timeout.toNanos();
        // Count per member and account, because the same pair may have been bound and acknowledged twice.
        Set<String> unbound = new HashSet<>();
        Map<String, Integer> bindCounts = new HashMap<>();
        int unknown = 0;
        for (LedgerEntry entry : entries) {
            unknown += entry.ok() || entry.rejected() ? 0 : 1;
            if (!entry.bind()) {
                if (!entry.rejected()) {
                    unbound.add(entry.bindingKey());
                }
            } else if (!entry.rejected()) {
                bindCounts.merge(entry.bindingKey(), 1, Integer::sum);
            }
        }
        int acknowledged = 0;
        int lost = 0;
        int resurrected = 0;
        int rejectedButBound = 0;
        for (LedgerEntry entry : entries) {
            if (entry.ok() && entry.bind()) {
                acknowledged++;
                // A binding that was later unbound is checked through its member's version.
                lost += unbound.contains(entry.bindingKey()) || isBound(shards, entry) ? 0 : 1;
            } else if (entry.ok()) {
                resurrected += bindCounts.getOrDefault(entry.bindingKey(), 0) < 2 && isBound(shards, entry) ? 1 : 0;
            } else if (entry.bind() && !bindCounts.containsKey(entry.bindingKey())) {
                rejectedButBound += isBound(shards, entry) ? 1 : 0;
            }
        }
        int versionRegressions = countVersionRegressions(entries, shards);
        List<Finding> findings = audit.run();
        int stale = countStale(audit, deadline);
        while ((!findings.isEmpty() || stale > 0) && System.nanoTime() < deadline) {
            LockSupport.parkNanos(POLL_NANOS);
            findings = audit.run();
            stale = countStale(audit, deadline);
        }
        int duplicateBindings = (int) findings.stream()
                .filter(finding -> finding.kind() == Kind.DUPLICATE_BINDING)
                .count();
        return new LedgerChecker(
                acknowledged,
                lost,
                resurrected,
                rejectedButBound,
                versionRegressions,
                duplicateBindings,
                findings.size() - duplicateBindings,
                unknown,
                stale,
                longestGaps(entries, map));
    }

    /**
     * Whether the binding exists in the member's shard, which is authoritative. The audit checks that the account's
     * shard agrees.
     */
    private static boolean isBound(ShardStore shards, LedgerEntry entry) throws ShardException {
        return shards.bindings()
                        .lookup(entry.member(), new Account(entry.platform(), entry.account()))
                        .result()
                == Result.BOUND;
    }

    private static int countVersionRegressions(List<LedgerEntry> entries, ShardStore shards) throws ShardException {
        Map<Long, List<LedgerEntry>> byMember =
                entries.stream().filter(LedgerEntry::ok).collect(Collectors.groupingBy(LedgerEntry::member));
        int versionRegressions = 0;
        for (Map.Entry<Long, List<LedgerEntry>> memberEntries : byMember.entrySet()) {
            List<LedgerEntry> acknowledged = memberEntries.getValue();
            MemberProfile member = shards.members().get(memberEntries.getKey());
            // A new member has version 1, and each change adds one.
            long changes = acknowledged.stream()
                    .map(entry -> entry.bind() + entry.bindingKey())
                    .distinct()
                    .count();
            long minVersion =
                    acknowledged.stream().mapToLong(LedgerEntry::version).reduce(1 + changes, Math::max);
            boolean regressed = acknowledged.stream()
                    .anyMatch(later -> acknowledged.stream()
                            .anyMatch(earlier -> earlier.respondedMillis() < later.dueMillis() - 1
                                    && earlier.version() > later.version()));
            versionRegressions += member == null || member.version() < minVersion || regressed ? 1 : 0;
        }
        return versionRegressions;
    }

    /** The longest gap of each group. An outage of one group is no gap for the others. */
    private static Map<String, Long> longestGaps(List<LedgerEntry> entries, ShardMap shards) {
        Map<String, Long> lastAckMillis = new HashMap<>();
        Map<String, Long> longest = new TreeMap<>();
        entries.stream()
                .filter(LedgerEntry::ok)
                .sorted(Comparator.comparingLong(LedgerEntry::respondedMillis))
                .forEach(entry -> {
                    Account account = new Account(entry.platform(), entry.account());
                    for (Shard shard : List.of(shards.ofMember(entry.member()), shards.ofAccount(account))) {
                        Long before = lastAckMillis.put(shard.group(), entry.respondedMillis());
                        longest.merge(shard.group(), before == null ? 0 : entry.respondedMillis() - before, Math::max);
                    }
                });
        long end = entries.stream().mapToLong(LedgerEntry::dueMillis).max().orElse(0);
        lastAckMillis.forEach((group, time) -> longest.merge(group, end - time, Math::max));
        return longest;
    }

    /**
     * Counts the stale members. Retries until the deadline, because a derived store may still be recovering from an
     * outage.
     */
    private static int countStale(ConsistencyAudit audit, long deadlineNanos)
            throws ShardException, DerivedStoreException {
        while (true) {
            try {
                return audit.findStale().size();
            } catch (DerivedStoreException e) {
                if (System.nanoTime() >= deadlineNanos) {
                    throw e;
                }
                LockSupport.parkNanos(POLL_NANOS);
            }
        }
    }

    /** Whether no violation was found. A run without acknowledged bindings proves nothing and fails. */
    public boolean passed() {
        return acknowledged > 0
                && lost == 0
                && resurrected == 0
                && rejectedButBound == 0
                && versionRegressions == 0
                && duplicateBindings == 0
                && unsettled == 0
                && stale == 0;
    }

    @Override
    public String toString() {
        return String.format(
                        "%,d bindings acknowledged, %,d lost, %,d resurrected, %,d with two members; %,d unknown, %s; %,d stale in derived stores",
                        acknowledged,
                        lost,
                        resurrected,
                        duplicateBindings,
                        unknown,
                        unsettled == 0 ? "all settled" : String.format("%,d accounts not settled", unsettled),
                        stale)
                + (rejectedButBound == 0 ? "" : String.format("; %,d rejected but bound", rejectedButBound))
                + (versionRegressions == 0
                        ? ""
                        : String.format("; %,d members with a version regression", versionRegressions))
                + longestGapMillis.entrySet().stream()
                        .max(Map.Entry.comparingByValue())
                        .map(gap -> String.format("; longest gap: group %s, %,d ms", gap.getKey(), gap.getValue()))
                        .orElse("");
    }
}
