package org.haarbiter.master.core.rules;

import java.util.List;
import java.util.Objects;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.Sighting;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;

/**
 * Fails over from a healthy primary whose commits wait because the network separates it from its replicas. Stateless.
 *
 * <p>A replica that receives nothing proves no partition: an operator may have stopped it, its password may be wrong, or a large
 * transaction may be in transit. So each replica's agent must also have failed to connect to the primary's server.
 */
final class IsolatedPrimaryRule {
    /** The time that agents need to confirm a partition: two connection attempts that time out, with a delay between them. */
    static final long CONFIRMATION_MILLIS = 20_000;

    private IsolatedPrimaryRule() {}

    /** {@link Rule#PRIMARY_ISOLATED}. */
    static Verdict check(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary == null || !replicasReceiveNothing(view)) {
            return new Pass(group.primary() + " is not cut off from replicas that could continue without it");
        }
        long shortNanos = primary.since().shortNanos();
        long blockedMillis = Math.max(
                primary.sighting().waitingMillis(),
                shortNanos == Long.MAX_VALUE ? 0 : (view.nowNanos() - shortNanos) / 1_000_000);
        String cause = "no replica receives from " + group.primary() + ", whose commits have been blocked for "
                + blockedMillis + " ms";
        int timeoutMillis = view.limits().waits().noAcknowledgerMillis();
        if (blockedMillis < timeoutMillis) {
            return new Pass(cause + "; the timeout is " + timeoutMillis + " ms");
        }
        List<Sighting> replicas = replicas(view);
        if (replicas.stream()
                .map(replica -> connectFailure(group, replica))
                .anyMatch(why -> why != null && why.refused())) {
            return new Pass(cause + "; but it rejects the replication account, which a failover would not fix");
        }
        if (!isolated(view)) {
            // Fewer required acks would make the lossless proof harder or impossible.
            return blockedMillis < CONFIRMATION_MILLIS && Acknowledging.check(view) instanceof Act
                    ? new Hold(cause + "; waiting for the replicas' agents to test their connections to it")
                    : new Pass(cause + "; but not every replica's agent fails to connect to it");
        }
        String missing = Readiness.of(view).missing();
        return missing == null
                ? Start.ifReachable(
                        view, Trigger.PRIMARY_ISOLATED, cause + ", and no replica's agent can connect to it")
                : new Pass(cause + "; but no failover is possible: " + missing);
    }

    /** True if the primary is healthy, but two or more replicas are reachable and none of them can connect to it. */
    static boolean isolated(View view) {
        return replicasReceiveNothing(view)
                && replicas(view).stream()
                        .map(replica -> connectFailure(view.adopted(), replica))
                        .allMatch(why -> why != null && !why.refused());
    }

    private static boolean replicasReceiveNothing(View view) {
        Group group = view.adopted();
        if (!(group.phase() instanceof Phase.Steady)
                || !group.losslessByAcknowledgements()
                || !group.commitsWait()
                || !PlannedSwitch.primaryIsWell(view, group)) {
            return false;
        }
        List<Sighting> replicas = replicas(view);
        long timeoutNanos = view.silenceNanos(group.primary());
        // One replica takes over, and another must acknowledge its commits.
        return replicas.size() >= 2
                && replicas.stream()
                        .allMatch(replica ->
                                !replica.receiving() || Limits.nanos(replica.sourceHeardMillis()) >= timeoutNanos);
    }

    private static List<Sighting> replicas(View view) {
        return view.reachableFollowers().stream()
                .map(replica ->
                        Objects.requireNonNull(view.heardOf(replica.name())).sighting())
                .toList();
    }

    private static @Nullable Unreached connectFailure(Group group, Sighting replica) {
        return replica.fitness().unreached().get(group.primary());
    }
}
