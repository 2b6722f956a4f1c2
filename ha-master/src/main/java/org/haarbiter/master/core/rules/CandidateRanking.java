package org.haarbiter.master.core.rules;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;

/** Ranks eligible candidates. Stateless. */
public final class CandidateRanking {
    private CandidateRanking() {}

    /**
     * The best of the given eligible members. Members outside evacuated sites come first, then members that are not
     * marked to be promoted last. Next comes the oldest server version, because an older server cannot replicate from a
     * newer one. Then comes the member that has applied the most, so that it becomes writable soonest. Priority, the
     * old primary's site and the name break ties, in this order.
     */
    public static ReceivedReport best(GroupSnapshot snapshot, List<ReceivedReport> all) {
        String site = snapshot.adopted().primaryMember().site();
        List<ReceivedReport> notEvacuated = all.stream()
                .filter(lastReport -> !snapshot.isAvoided(lastReport.report().site()))
                .toList();
        List<ReceivedReport> pool = notEvacuated.isEmpty() ? all : notEvacuated;
        List<ReceivedReport> preferred = pool.stream()
                .filter(lastReport -> lastReport.report().priority() < MemberReport.LAST_PRIORITY
                        && hasEnoughMemory(snapshot, lastReport)
                        && hasUsableDnsAddress(snapshot, lastReport))
                .toList();
        List<ReceivedReport> candidates = withOldestVersion(preferred.isEmpty() ? pool : preferred);
        ReceivedReport best = candidates.get(0);
        Comparator<ReceivedReport> byPriority =
                Comparator.comparingInt(r -> r.report().priority());
        Comparator<ReceivedReport> order = byPriority
                .thenComparing(r -> !r.report().site().equals(site))
                .thenComparing(r -> r.report().member());
        for (ReceivedReport candidate : candidates) {
            boolean ahead = candidate.applied().covers(best.applied());
            boolean behind = best.applied().covers(candidate.applied());
            if ((ahead && !behind) || (ahead == behind && order.compare(candidate, best) < 0)) {
                best = candidate;
            }
        }
        return best;
    }

    /**
     * True if the member's address suits the write name, which can resolve only to an IP address. If the primary has no
     * IP address, no client relies on that name.
     */
    private static boolean hasUsableDnsAddress(GroupSnapshot snapshot, ReceivedReport lastReport) {
        return !snapshot.adopted().primaryMember().address().numeric()
                || lastReport.report().address().numeric();
    }

    private static boolean hasEnoughMemory(GroupSnapshot snapshot, ReceivedReport lastReport) {
        ReceivedReport primary = snapshot.reportOf(snapshot.adopted().primary());
        return primary == null
                || !lastReport
                        .report()
                        .eligibility()
                        .config()
                        .tooSmallFor(primary.report().eligibility().config());
    }

    private static List<ReceivedReport> withOldestVersion(List<ReceivedReport> candidates) {
        ServerVersion oldest = Collections.min(
                candidates.stream().map(CandidateRanking::version).toList());
        return candidates.stream()
                .filter(lastReport -> version(lastReport).equals(oldest))
                .toList();
    }

    private static ServerVersion version(ReceivedReport lastReport) {
        return ServerVersion.of(lastReport.report().version());
    }
}
