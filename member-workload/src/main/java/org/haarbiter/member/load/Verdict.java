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
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Member;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.jobs.Audit;
import org.haarbiter.member.jobs.Audit.Finding;
import org.haarbiter.member.jobs.Audit.Kind;
import org.haarbiter.member.store.Shards;

/**
 * The verdict on whether all answers to clients were true, judged by the shards themselves.
 *
 * @param acknowledged bindings that clients were told of
 * @param lost acknowledged bindings that are missing, though nobody took them away
 * @param back accounts that were taken from a member, who has them again
 * @param refusedButBound accounts that a member has although the binding was refused
 * @param behind members whose version went back: between two answers, or in the shard against the acknowledged version
 * @param heldByTwo accounts that two members may believe to be theirs
 * @param unsettled accounts of which the two shards say different things
 * @param unknown requests whose result no client ever heard; if nothing is unsettled, they are done in full or not at all
 * @param stale members that differ between the shards and a cache or a search cluster
 * @param longestGapMillis by group: the longest time without an acknowledged request that needs it, until the last one was due
 */
public record Verdict(
        int acknowledged,
        int lost,
        int back,
        int refusedButBound,
        int behind,
        int heldByTwo,
        int unsettled,
        int unknown,
        int stale,
        Map<String, Long> longestGapMillis) {

    private static final long BETWEEN_LOOKS_NANOS = 1_000_000_000;

    /**
     * Compares a ledger with the shards, at rest.
     *
     * @param limit how long to wait for the service to finish the work of requests that died
     */
    public static Verdict of(List<Entry> entries, ShardMap map, Shards shards, Audit audit, Duration limit)
            throws ShardException, CopyException {
        long end = System.nanoTime() + limit.toNanos();
        // By member and account: the same may have been bound twice, of which both were told.
        Set<String> taken = new HashSet<>();
        Map<String, Integer> bound = new HashMap<>();
        int unknown = 0;
        for (Entry entry : entries) {
            unknown += entry.outcome().equals(Entry.UNKNOWN) ? 1 : 0;
            if (!entry.bind()) {
                taken.add(entry.what());
            } else if (!entry.outcome().equals(Entry.REFUSED)) {
                bound.merge(entry.what(), 1, Integer::sum);
            }
        }
        int acknowledged = 0;
        int lost = 0;
        int back = 0;
        int refusedButBound = 0;
        for (Entry entry : entries) {
            if (entry.ok() && entry.bind()) {
                acknowledged++;
                // One that was taken away shows in its member's version.
                lost += taken.contains(entry.what()) || has(shards, entry) ? 0 : 1;
            } else if (entry.ok()) {
                back += bound.getOrDefault(entry.what(), 0) < 2 && has(shards, entry) ? 1 : 0;
            } else if (entry.bind() && !bound.containsKey(entry.what())) {
                refusedButBound += has(shards, entry) ? 1 : 0;
            }
        }
        int behind = behind(entries, shards);
        List<Finding> findings = audit.run();
        int stale = stale(audit, end);
        while ((!findings.isEmpty() || stale > 0) && System.nanoTime() < end) {
            LockSupport.parkNanos(BETWEEN_LOOKS_NANOS);
            findings = audit.run();
            stale = stale(audit, end);
        }
        int two = (int) findings.stream()
                .filter(finding -> finding.kind() == Kind.HELD_BY_TWO)
                .count();
        return new Verdict(
                acknowledged,
                lost,
                back,
                refusedButBound,
                behind,
                two,
                findings.size() - two,
                unknown,
                stale,
                longestGaps(entries, map));
    }

    /** Whether the member has the account, by the member's shard, which decides. The audit checks whether the account's shard agrees. */
    private static boolean has(Shards shards, Entry entry) throws ShardException {
        return shards.look(entry.member(), new Account(entry.platform(), entry.account()))
                        .result()
                == Result.BOUND;
    }

    private static int behind(List<Entry> entries, Shards shards) throws ShardException {
        Map<Long, List<Entry>> byMember =
                entries.stream().filter(Entry::ok).collect(Collectors.groupingBy(Entry::member));
        int behind = 0;
        for (Map.Entry<Long, List<Entry>> one : byMember.entrySet()) {
            List<Entry> told = one.getValue();
            Member member = shards.member(one.getKey());
            // A new member has version 1, and each change adds one.
            long changes = told.stream()
                    .map(entry -> entry.bind() + entry.what())
                    .distinct()
                    .count();
            long least = told.stream().mapToLong(Entry::version).reduce(1 + changes, Math::max);
            boolean fell = told.stream()
                    .anyMatch(later -> told.stream()
                            .anyMatch(earlier -> earlier.answeredMillis() < later.dueMillis() - 1
                                    && earlier.version() > later.version()));
            behind += member == null || member.version() < least || fell ? 1 : 0;
        }
        return behind;
    }

    /** The longest gap of each group. An outage of one group is no gap for the others. */
    private static Map<String, Long> longestGaps(List<Entry> entries, ShardMap shards) {
        Map<String, Long> last = new HashMap<>();
        Map<String, Long> longest = new TreeMap<>();
        entries.stream()
                .filter(Entry::ok)
                .sorted(Comparator.comparingLong(Entry::answeredMillis))
                .forEach(entry -> {
                    Account account = new Account(entry.platform(), entry.account());
                    for (Shard shard : List.of(shards.ofMember(entry.member()), shards.ofAccount(account))) {
                        Long before = last.put(shard.group(), entry.answeredMillis());
                        longest.merge(shard.group(), before == null ? 0 : entry.answeredMillis() - before, Math::max);
                    }
                });
        long end = entries.stream().mapToLong(Entry::dueMillis).max().orElse(0);
        last.forEach((group, time) -> longest.merge(group, end - time, Math::max));
        return longest;
    }

    /** Counts the stale members, and retries until the deadline: a copy that comes back after an outage answers a little later. */
    private static int stale(Audit audit, long endNanos) throws ShardException, CopyException {
        while (true) {
            try {
                return audit.stale().size();
            } catch (CopyException e) {
                if (System.nanoTime() >= endNanos) {
                    throw e;
                }
                LockSupport.parkNanos(BETWEEN_LOOKS_NANOS);
            }
        }
    }

    /** Whether nothing is wrong. Where nothing was acknowledged, nothing is proved. */
    public boolean holds() {
        return acknowledged > 0
                && lost == 0
                && back == 0
                && refusedButBound == 0
                && behind == 0
                && heldByTwo == 0
                && unsettled == 0
                && stale == 0;
    }

    @Override
    public String toString() {
        return String.format(
                        "%,d bindings acknowledged, %,d lost, %,d back that were taken away, %,d with two members; %,d unknown, %s; %,d stale in copies",
                        acknowledged,
                        lost,
                        back,
                        heldByTwo,
                        unknown,
                        unsettled == 0 ? "all settled" : String.format("%,d accounts not settled", unsettled),
                        stale)
                + (refusedButBound == 0 ? "" : String.format("; %,d bound that were refused", refusedButBound))
                + (behind == 0 ? "" : String.format("; %,d members whose version went back", behind))
                + longestGapMillis.entrySet().stream()
                        .max(Map.Entry.comparingByValue())
                        .map(gap -> String.format(
                                "; group %s was without a binding for %,d ms at most", gap.getKey(), gap.getValue()))
                        .orElse("");
    }
}
