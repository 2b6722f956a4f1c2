package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.common.api.WhyView.Guarantee;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.acks.SyncSetPlanner;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.rules.forecast.MasterPlacement;
import org.haarbiter.master.core.rules.forecast.SiteLossForecast;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.jspecify.annotations.Nullable;

/** Describes which failures one group survives now, and what each would lose. */
final class GuaranteeDescriber {
    private static final String NOTHING = "nothing";
    private static final String WRITES_UNTIL_OPERATOR = "write availability, until an operator intervenes";
    private static final String WRITES_UNTIL_REPLICA = "write availability, until a replica is back";

    private final ObservedGroup observed;
    private final GroupSnapshot snapshot;
    private final @Nullable Group group;
    private final @Nullable Readiness readiness;
    private final SortedMap<String, ReceivedReport> reports;

    GuaranteeDescriber(ObservedGroup observed) {
        this.observed = observed;
        this.snapshot = observed.snapshot();
        this.group = observed.group();
        this.readiness = observed.readiness();
        this.reports = observed.reports();
    }

    /** Returns one guarantee for each kind of failure and for each site; none until the group is adopted. */
    List<Guarantee> describe(MasterPlacement masters) {
        if (group == null || readiness == null) {
            return List.of();
        }
        List<Guarantee> guarantees = new ArrayList<>();
        Guarantee primaryFailure = primaryFailure(group, readiness);
        guarantees.add(primaryFailure);
        if (!group.replicas().isEmpty()) {
            guarantees.add(replicaFailure(group));
            guarantees.add(doubleFailure(group, readiness, primaryFailure));
        }
        if (group.protocol().usesLeases()) {
            guarantees.add(agentFailure(group));
            guarantees.add(quorumLoss(group));
        } else {
            guarantees.addAll(shardGuarantees(group));
        }
        observed.siteLosses(masters).forEach((site, forecast) -> guarantees.add(siteLoss(site, forecast)));
        return guarantees;
    }

    private Guarantee siteLoss(String site, SiteLossForecast forecast) {
        Long waitMillis = forecast.waitMillis();
        String loss = switch (forecast.outcome()) {
            case STOPS -> "write availability" + (forecast.loss().equals(NOTHING) ? "" : ", and " + forecast.loss());
            case CONTINUES ->
                waitMillis == null || waitMillis == 0 ? NOTHING : "write availability, for " + seconds(waitMillis);
            case FAILS_OVER, UNAFFECTED, UNKNOWN -> forecast.loss();
        };
        return new Guarantee(
                "Site " + site + " is lost",
                forecast.survives(),
                loss,
                !forecast.survives() && snapshot.adopted().mustSurviveSite(),
                forecast.reason());
    }

    /** The failures in which a Redis Cluster shard depends on its cluster's own failover. */
    private List<Guarantee> shardGuarantees(Group shard) {
        String ownFailover =
                "Redis Cluster fails over after cluster-node-timeout, if a majority of its primaries is left.";
        return List.of(
                new Guarantee(
                        "Primary is hung or cut off",
                        !observed.reachableReplicas().isEmpty(),
                        "writes that " + shard.primary() + " accepts until cluster-node-timeout",
                        false,
                        ownFailover),
                new Guarantee("Primary's agent fails", true, "fast failover", false, ownFailover),
                new Guarantee("Masters lose quorum", true, "fast failover", false, ownFailover));
    }

    private Guarantee primaryFailure(Group adoptedGroup, Readiness ready) {
        String failure = "Primary fails";
        String durability = " " + describeDurability(adoptedGroup);
        String blocker = ready.firstBlocker();
        if (blocker != null || observed.pause() != null) {
            String reason = blocker == null
                    ? "Automatic failover is paused."
                    : "Automatic failover is not possible. " + Problem.withPeriod(blocker);
            return new Guarantee(failure, false, WRITES_UNTIL_OPERATOR, true, reason + durability);
        }
        String failover = "Automatic failover to " + String.join(" or ", ready.candidates());
        if (blocksWritesAfterFailover(adoptedGroup, 1)) {
            return new Guarantee(
                    failure,
                    false,
                    WRITES_UNTIL_REPLICA,
                    true,
                    failover + ", which would have no replica to acknowledge its writes." + durability);
        }
        boolean cooldown = snapshot.cooldownRemainingMillis(Trigger.PRIMARY_DEAD) > 0;
        return new Guarantee(
                failure,
                true,
                adoptedGroup.describeFailoverLoss(),
                cooldown,
                failover + (cooldown ? ", once the failover cooldown has ended." : ".") + durability);
    }

    /** The primary and any one replica fail together. A group of three members is not expected to survive that. */
    private Guarantee doubleFailure(Group adoptedGroup, Readiness ready, Guarantee primaryFailure) {
        String failure = "Primary and a replica fail";
        if (!primaryFailure.survived()) {
            return new Guarantee(
                    failure,
                    false,
                    WRITES_UNTIL_OPERATOR,
                    false,
                    "The group does not tolerate even the primary's failure alone.");
        }
        if (ready.spareReplicas() < 1 || ready.candidates().size() < 2) {
            String needed = ready.spareReplicas() < 1
                    ? "every reachable " + (adoptedGroup.commitsWait() ? "sync " : "") + "replica."
                    : ready.candidates().get(0) + ", the only eligible replica.";
            return new Guarantee(failure, false, WRITES_UNTIL_REPLICA, false, "A failover needs " + needed);
        }
        if (blocksWritesAfterFailover(adoptedGroup, 2)) {
            return new Guarantee(
                    failure,
                    false,
                    WRITES_UNTIL_REPLICA,
                    false,
                    "The new primary would have no replica to acknowledge its writes.");
        }
        return new Guarantee(
                failure,
                true,
                primaryFailure.loss(),
                false,
                "A failover tolerates the loss of " + replicas(ready.spareReplicas()) + ".");
    }

    private Guarantee replicaFailure(Group adoptedGroup) {
        String failure = "Replica fails";
        int required = adoptedGroup.requiredAcks();
        if (required == 0) {
            return new Guarantee(failure, true, NOTHING, false, "Writes do not wait for replicas.");
        }
        ReceivedReport primaryReport = reports.get(adoptedGroup.primary());
        int attached = primaryReport != null && observed.isFresh(adoptedGroup.primary())
                ? Math.max(0, primaryReport.report().syncReplicas())
                : observed.reachableReplicas().size();
        String detail = "Sync replicas: " + attached + " attached, " + required + " required.";
        if (attached > required) {
            return new Guarantee(failure, true, NOTHING, false, detail);
        }

        if (adoptedGroup.syncSet().stream().anyMatch(replica -> SyncSetPlanner.hasStandIn(snapshot, replica.name()))) {
            detail += " An asynchronous replica takes its place.";
            return new Guarantee(
                    failure,
                    true,
                    "write availability, for up to "
                            + Views.seconds(snapshot.settings().waits().standInDelayNanos()),
                    false,
                    detail);
        }
        if (observed.pause() != null) {
            detail += " The required acks are not lowered during a pause.";
            return new Guarantee(failure, false, WRITES_UNTIL_REPLICA, true, detail);
        }
        // Not Group.blocksWithoutSyncReplica, which excludes Redis: it rejects writes instead of making them wait.
        if (attached <= 1 && adoptedGroup.policy().onNoSyncReplica() != NoSyncReplicaPolicy.DEGRADE) {
            return new Guarantee(failure, false, WRITES_UNTIL_REPLICA, true, detail);
        }
        String timeout = seconds(snapshot.settings().waits().syncReplicaTimeoutMillis());
        detail += " The required acks are lowered after sync-replica-timeout-millis.";
        return new Guarantee(failure, true, "write availability, for " + timeout, true, detail);
    }

    /** True if a new primary accepts no writes once this many replicas have been promoted or lost. */
    private boolean blocksWritesAfterFailover(Group adoptedGroup, int goneReplicas) {
        return adoptedGroup.blocksWithoutSyncReplica()
                && observed.suitableReplicas().size() <= goneReplicas;
    }

    private String describeDurability(Group adoptedGroup) {
        String text = switch (adoptedGroup.durability()) {
            case LOSSLESS -> {
                if (!adoptedGroup.isLosslessByAcks()) {
                    yield "The candidate first applies the stream to its end" + describeStreamLag() + ".";
                }
                yield adoptedGroup.requiredAcks() == 0 ? "The group is not lossless now." : describeAcks(adoptedGroup);
            }
            case BOUNDED -> "Only a replica within the lag limits is promoted" + describeLaggingReplicas() + ".";
            case AVAILABLE -> "The audit log records the known loss.";
        };
        return adoptedGroup.protocol().supportsMinReplicas()
                ? text + " A client that must not lose a write sends WAIT 1 after it."
                : text;
    }

    private static String describeAcks(Group adoptedGroup) {
        int required = adoptedGroup.requiredAcks();
        int size = adoptedGroup.syncSet().size();
        if (size < required) {
            return "Every commit waits for " + replicas(required) + ", but " + (size == 0 ? "none" : "only " + size)
                    + " can acknowledge it.";
        }
        return "Every commit waits for " + required + " of " + replicas(size) + describeSyncSet(adoptedGroup)
                + ", so a failover needs " + adoptedGroup.requiredSeals() + " of them.";
    }

    /** The names of the sync replicas, as a suffix; empty if all replicas are. */
    private static String describeSyncSet(Group adoptedGroup) {
        List<String> names = adoptedGroup.syncSet().stream().map(Member::name).toList();
        return names.isEmpty() || names.size() == adoptedGroup.replicas().size()
                ? ""
                : " (" + String.join(", ", names) + ")";
    }

    private static String replicas(int count) {
        return count + (count == 1 ? " replica" : " replicas");
    }

    private static String seconds(long millis) {
        return Views.seconds(Nanos.ofMillis(millis));
    }

    private Guarantee agentFailure(Group adoptedGroup) {
        boolean sealed = adoptedGroup.isLosslessByAcks() && adoptedGroup.requiredAcks() > 0;
        boolean survived = sealed || fencesInTime(primaryWatchdog(adoptedGroup));
        String protection = agentLossProtection(adoptedGroup);
        return new Guarantee(
                "Primary's agent fails",
                survived,
                survived ? adoptedGroup.describeFailoverLoss() : "writes on the old primary, if split brain occurs",
                !survived,
                Character.toUpperCase(protection.charAt(0)) + protection.substring(1) + ".");
    }

    /** The watchdog of the primary's agent; null if there is no recent report. */
    private @Nullable WatchdogStatus primaryWatchdog(Group adoptedGroup) {
        ReceivedReport lastReport = reports.get(adoptedGroup.primary());
        return lastReport == null || !observed.isFresh(adoptedGroup.primary())
                ? null
                : lastReport.report().watchdog();
    }

    private static boolean fencesInTime(@Nullable WatchdogStatus watchdog) {
        return watchdog != null && watchdog.kind().compareTo(WatchdogStatus.Kind.IN_TIME) >= 0;
    }

    /** Describes how far each reachable replica has applied the stream. */
    private String describeStreamLag() {
        StringBuilder text = new StringBuilder();
        for (Member replica : observed.reachableReplicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            if (lastReport == null) {
                continue;
            }
            long remaining = lastReport.received().countAheadOf(lastReport.applied());
            long lastSeenMillis = lastReport.report().sourceLastSeenMillis();
            text.append("; ").append(replica.name()).append(" has ");
            text.append(remaining == 0 ? "applied all known messages" : remaining + " messages to apply");
            text.append(
                    lastSeenMillis < 0
                            ? ", and has not reached the stream yet"
                            : ", as of " + DurationFormat.format(lastSeenMillis) + " ago");
        }
        return text.toString();
    }

    /** Describes the replicas that currently exceed the lag limits. */
    private String describeLaggingReplicas() {
        StringBuilder text = new StringBuilder();
        for (Member replica : observed.reachableReplicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            String lagViolation =
                    lastReport == null ? null : snapshot.lossBound().lagLimitViolation(lastReport);
            if (lagViolation != null) {
                text.append("; now ").append(lagViolation);
            }
        }
        return text.toString();
    }

    /**
     * Describes the group's protection if the primary's agent exits or hangs while its server keeps running. The lease
     * does not help then, because the agent enforces it.
     */
    String agentLossProtection(Group adoptedGroup) {
        if (!adoptedGroup.protocol().usesLeases()) {
            return "not needed: without its agent, only Redis Cluster replaces " + adoptedGroup.primary();
        }

        String primary = adoptedGroup.primary();
        WatchdogStatus watchdog = primaryWatchdog(adoptedGroup);
        String watchdogText = watchdog == null
                ? "it is currently unknown whether a service manager would fence " + primary
                : describeWatchdog(watchdog);
        String weakerText = describeWeakerWatchdogs(adoptedGroup, watchdog);
        if (adoptedGroup.durability() == Durability.LOSSLESS && adoptedGroup.requiredAcks() > 0) {
            return "lossless: " + primary
                    + " cannot acknowledge writes once its replicas are sealed, and no replica is promoted before that; "
                    + watchdogText + weakerText;
        }
        boolean fencedInTime = fencesInTime(watchdog);
        if (adoptedGroup.protocol().streamed()) {
            return (fencedInTime
                            ? "fenced in time: "
                            : "not fenced in time: without the agent of its elected node, " + primary
                                    + " may keep accepting writes; there is no automatic failover while agents of its other nodes are reachable, and if none is, two clusters may accept writes; ")
                    + watchdogText
                    + weakerText;
        }
        return fencedInTime
                ? "not lossless, but fenced in time: " + watchdogText + weakerText
                : "not lossless, and not fenced in time: " + primary
                        + " may keep accepting writes without its agent; there is no automatic failover while a replica receives data from it, and if none does, split brain is possible; "
                        + watchdogText
                        + " (see the systemd units in docs/how-to/install.md; with containers, run ha-agent watchdog)"
                        + weakerText;
    }

    /** Lists the electable replicas whose watchdog is weaker than the given one; empty if there are none. */
    private String describeWeakerWatchdogs(Group adoptedGroup, @Nullable WatchdogStatus watchdog) {
        List<String> weaker = new ArrayList<>();
        for (Member replica : adoptedGroup.replicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            if (watchdog != null
                    && lastReport != null
                    && EligibilityCheck.isElectable(snapshot, replica)
                    && observed.isFresh(replica.name())
                    && lastReport.report().watchdog().kind().compareTo(watchdog.kind()) < 0) {
                weaker.add(replica.name());
            }
        }
        return weaker.isEmpty()
                ? ""
                : "; protection is weaker on " + String.join(", ", weaker) + ", which may be promoted";
    }

    static String describeWatchdog(WatchdogStatus watchdog) {
        String prefix = "the service manager fences it within " + watchdog.withinMillis()
                + " ms of its agent's last watchdog ping, ";
        return switch (watchdog.kind()) {
            case NONE -> "no service manager fences it (WatchdogSec and ExecStopPost, or a watchdog container)";
            case WATCHDOG -> "the service manager kills a hung agent, but does not fence the server (ExecStopPost)";
            case STOP_HOOK ->
                "the service manager fences it when its agent exits, but does not detect a hung agent (WatchdogSec)";
            case LATE -> prefix + "which may be after its lease expires (WatchdogSec, lease-millis)";
            case IN_TIME -> prefix + "before its lease expires";
            case ALWAYS -> prefix + "before its lease expires, even if the latest heartbeats got no response";
        };
    }

    private Guarantee quorumLoss(Group adoptedGroup) {
        String failure = "Masters lose quorum";
        String fenced = "The primary is fenced when its lease expires";
        String writes = "write availability, until quorum is restored";
        if (snapshot.settings().onQuorumLoss() == QuorumLossPolicy.FENCE) {
            return new Guarantee(failure, false, writes, false, fenced + " (on-quorum-loss: fence).");
        }
        if (adoptedGroup.peers().isEmpty()) {
            return new Guarantee(
                    failure, false, writes, true, fenced + ", because no replica is known to grant a peer lease.");
        }
        List<String> unreachable = adoptedGroup.peers().stream()
                .filter(peer -> !observed.isFresh(peer))
                .toList();
        if (!unreachable.isEmpty()) {
            String cause =
                    ", because it needs a peer lease from unreachable members: " + String.join(", ", unreachable);
            return new Guarantee(failure, false, writes, true, fenced + cause + ".");
        }
        return new Guarantee(
                failure,
                true,
                "automatic failover, until quorum is restored",
                false,
                "The primary stays writable with a peer lease from " + String.join(" and ", adoptedGroup.peers())
                        + ".");
    }
}
