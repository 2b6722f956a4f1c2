package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.Severity;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * What an operator can do about a rule that blocks.
 *
 * @param text complete sentences; commands in them have group, member and {@code --reason ...}, so that they can be pasted. Empty if
 *     there is nothing to do
 * @param command the arguments of the {@code hactl} command in the remedy, as in {@link Problem#command}; empty if there is none
 */
public record Remedy(String text, String command) {
    /** There is nothing to do. */
    public static final Remedy NONE = new Remedy("", "");

    /** The remedy and command of a problem. */
    static Remedy of(Problem problem) {
        return new Remedy(problem.remedy(), problem.command());
    }

    /**
     * A remedy that runs one command.
     *
     * @param purpose the start of the sentence, such as {@code To end the pause}
     * @param command the arguments of {@code hactl}, without {@code --reason}
     */
    public static Remedy run(String purpose, String command) {
        return new Remedy(purpose + ", run 'hactl " + command + " --reason ...'.", command);
    }

    /** A problem without a subject that has this remedy and command. */
    public Problem problem(ProblemCode code, Severity severity, String message) {
        return new Problem(code, severity, "", message, text, command);
    }

    /** This remedy, preceded by another sentence. */
    public Remedy precededBy(String message) {
        return new Remedy(appendTo(message), command);
    }

    /** The message, followed by the remedy. */
    String appendTo(String message) {
        return text.isEmpty() ? message : Problem.withPeriod(message) + " " + text;
    }

    /**
     * The remedy when no lossless proof is possible: bring back the last writable server, which loses nothing, or
     * accept data loss. {@link #NONE} if neither is possible.
     */
    static Remedy manualRecovery(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String steadyPrimary = group.phase() instanceof Phase.Steady ? group.primary() : null;
        String member = mostAdvanced(snapshot, steadyPrimary);
        if (member != null && EligibilityCheck.unconfirmedAddress(snapshot, member) != null) {
            return confirmAddress(snapshot, member);
        }
        Remedy promote = member == null
                ? NONE
                : run("To accept data loss", "promote " + group.name() + " " + member + " --accept-data-loss");
        String lastWriter = group.history().writerHistory().lastWritable();
        boolean mayReturn = group.members().containsKey(lastWriter)
                && !group.isOutOfService(lastWriter)
                && !snapshot.isInState(ServerState.RUNNING, lastWriter);
        if (!mayReturn && EligibilityCheck.unconfirmedAddress(snapshot, lastWriter) != null) {
            Remedy confirm = confirmAddress(snapshot, lastWriter);
            return new Remedy(promote.appendTo(confirm.text()), confirm.command());
        }
        return mayReturn ? promote.precededBy("Bring " + lastWriter + " back.") : promote;
    }

    /**
     * The remedy that promotes one of these members, whose positions satisfy the group's durability, although the
     * promotion policy excludes it. {@link #manualRecovery} if there is no such member.
     */
    static Remedy overridePolicy(GroupSnapshot snapshot, List<ReceivedReport> members) {
        List<ReceivedReport> excluded = CandidateFilter.excludedOnlyByPolicy(snapshot, members);
        return excluded.isEmpty()
                ? manualRecovery(snapshot)
                : run(
                        "To override the promotion policy",
                        "promote " + snapshot.name() + " "
                                + CandidateRanking.best(snapshot, excluded)
                                        .report()
                                        .member());
    }

    /** The remedy for a member whose agent reports a new address. */
    public static Remedy confirmAddress(GroupSnapshot snapshot, String member) {
        return run("If " + member + " has really moved", "member confirm-address " + snapshot.confirmScope(member));
    }

    /**
     * The command that names the primary of an unadopted group; {@link #NONE} while no member is running.
     *
     * @param purpose as in {@link #run}
     */
    static Remedy manualAdoption(GroupSnapshot snapshot, String options, String purpose) {
        String member = mostAdvanced(snapshot, null);
        return member == null ? NONE : run(purpose, "promote " + snapshot.name() + " " + member + options);
    }

    /** The most advanced of the running members with complete data. */
    static @Nullable String mostAdvanced(GroupSnapshot snapshot, @Nullable String excluded) {
        Group group = snapshot.group();
        List<ReceivedReport> candidates = new ArrayList<>();
        for (ReceivedReport lastReport : snapshot.reports().values()) {
            String member = lastReport.report().member();
            boolean eligible = snapshot.isInState(ServerState.RUNNING, member)
                    && !lastReport.report().rebuilding()
                    && !member.equals(excluded)
                    && (group == null || (group.members().containsKey(member) && !group.isOutOfService(member)));
            if (eligible) {
                candidates.add(lastReport);
            }
        }
        // A member with reused GTIDs only seems to be ahead.
        if (group != null && !candidates.stream().allMatch(lastReport -> lastReport.hasReusedGtids(group))) {
            candidates.removeIf(lastReport -> lastReport.hasReusedGtids(group));
        }
        // With these engines, a restarted server's position is not comparable with the others'.
        boolean incomparable = group != null && group.positionKind().resyncsAutomatically() && !candidates.isEmpty();
        ReceivedReport newest = null;
        for (ReceivedReport lastReport :
                incomparable ? FullRestartRecovery.withLeastLoss(snapshot, candidates) : candidates) {
            newest = newest == null || isAhead(lastReport, newest) ? lastReport : newest;
        }
        return newest == null ? null : newest.report().member();
    }

    private static boolean isAhead(ReceivedReport member, ReceivedReport other) {
        return member.report().positionKind() == other.report().positionKind()
                && member.received().covers(other.received())
                && !other.received().covers(member.received());
    }
}
