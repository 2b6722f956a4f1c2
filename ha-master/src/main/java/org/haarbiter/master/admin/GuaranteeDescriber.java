package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.model.WatchdogStatus;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.Readiness;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.jspecify.annotations.Nullable;

/** Describes which failures one group survives now, and what each would lose. */
final class GuaranteeDescriber {

    private final ObservedGroup observed;
    private final GroupSnapshot snapshot;
    private final @Nullable Group group;
    private final @Nullable Readiness readiness;
    private final SortedMap<String, ReceivedReport> reports;
    private final DnsNamesView dns;

    GuaranteeDescriber(ObservedGroup observed, DnsNamesView dns) {
        this.observed = observed;
        this.snapshot = observed.snapshot();
        this.group = observed.group();
        this.readiness = observed.readiness();
        this.reports = observed.reports();
        this.dns = dns;
    }

    /** Returns one message for each guarantee. */
    List<String> describe() {
        List<String> messages = new ArrayList<>();
        if (group == null) {
            messages.add("none: the arbiter does nothing about a group that isn't adopted");
            return messages;
        }
        int replicas = group.replicas().size();
        String primary = group.primary();
        if (group.durability() == Durability.LOSSLESS && group.requiredAcks() > 0) {
            messages.add("lossless: every commit of " + primary + " waits for " + group.requiredAcks() + " of "
                    + replicas
                    + " followers; after a failure " + group.requiredSeals()
                    + " of them must be reached for the proof that nothing is"
                    + " lost");
        } else if (group.durability() == Durability.LOSSLESS
                && group.positionKind().streamed()) {
            messages.add(
                    "lossless: nobody is promoted who hasn't applied the stream to the end that it had once " + primary
                            + " took no writes any more; what is acknowledged and not in the stream isn't covered"
                            + describeStreamLag());
        } else if (group.durability() == Durability.LOSSLESS) {
            messages.add("not lossless yet: commits of " + primary
                    + " aren't known to wait for acknowledgements; until then a person must decide on every failover");
        } else if (group.durability() == Durability.BOUNDED) {
            messages.add(group.policy().describe(group.positionKind())
                    + ": nobody is promoted by itself who may lack more than that of what " + primary
                    + " wrote up to the moment at which it stopped, or may have" + describeLaggingReplicas());
        } else {
            messages.add(
                    "available: after a failover the newest writes may be missing; the switch log says how many are"
                            + " known to be");
        }
        if (group.positionKind().supportsMinReplicas()) {
            messages.add(describeAsyncWrites(group));
        }
        String missing = readiness == null ? "" : readiness.firstBlocker();
        messages.add(
                readiness != null && missing == null && observed.pause() == null
                        ? "a failure of " + primary + " is followed by an automatic switch to one of "
                                + String.join(", ", readiness.candidates()) + "; " + readiness.spareReplicas()
                                + " replica(s) may be lost before that no longer holds"
                        : "a failure of " + primary + " is NOT followed by an automatic switch now"
                                + (missing == null ? "" : ": " + missing));
        ReceivedReport lastReport = reports.get(primary);
        if (lastReport != null
                && observed.isFresh(primary)
                && lastReport.report().requiredAcks() > 0) {
            int spare = lastReport.report().syncReplicas() - lastReport.report().requiredAcks();
            messages.add(
                    spare >= 0
                            ? lastReport.report().syncReplicas() + " replica(s) acknowledge and "
                                    + lastReport.report().requiredAcks() + " must: " + spare
                                    + " may be lost before writes wait"
                            : "writes wait: " + lastReport.report().requiredAcks()
                                    + " replica(s) must acknowledge, "
                                    + Math.max(0, lastReport.report().syncReplicas()) + " do");
        }
        Long leaseMillis = observed.leaseRemainingMillis(primary);
        if (leaseMillis != null && leaseMillis > 0) {
            messages.add("permission: " + primary + " may write for at most " + leaseMillis
                    + " ms more unless it is renewed; a silent primary is replaced after that");
        }
        messages.add("agent lost: " + agentLossProtection(group));
        messages.add(describeQuorumLoss(group));
        messages.add(
                switch (dns.state()) {
                    case "served" -> "DNS: every authoritative server shows epoch " + group.epoch();
                    case "pending" ->
                        "DNS: clients that use the names may still go to an older primary, which is fenced";
                    default -> "DNS: the arbiter keeps no names for this group";
                });
        return messages;
    }

    /** Describes the guarantees of a server that acknowledges writes without waiting for replicas. */
    private static String describeAsyncWrites(Group adoptedGroup) {
        String primary = adoptedGroup.primary();
        return (adoptedGroup.requiredAcks() > 0
                        ? primary + " refuses writes while fewer than " + adoptedGroup.requiredAcks()
                                + " replica(s) have been heard within its min-replicas-max-lag; "
                        : primary + " takes writes also while no replica is attached; ")
                + "what it acknowledges is its own until a replica has it: a client that can't lose it says WAIT 1 after the"
                + " write, and takes a shorter answer for unknown";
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
            text.append(remaining == 0 ? "applied all that it knows of" : remaining + " messages to apply");
            text.append(
                    lastSeenMillis < 0 ? ", and hasn't heard of the stream" : ", as of " + lastSeenMillis + " ms ago");
        }
        return text.toString();
    }

    /** Describes the replicas that currently exceed the lag limits. */
    private String describeLaggingReplicas() {
        StringBuilder text = new StringBuilder();
        for (Member replica : observed.reachableReplicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            String lagViolation = lastReport == null ? null : snapshot.lagLimitViolation(lastReport);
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
        String primary = adoptedGroup.primary();
        ReceivedReport lastReport = reports.get(primary);
        WatchdogStatus watchdog = lastReport == null || !observed.isFresh(primary)
                ? null
                : lastReport.report().watchdog();
        String watchdogText = watchdog == null
                ? "whether a service manager would fence " + primary + " isn't known now"
                : describeWatchdog(watchdog);
        String weakerText = describeWeakerWatchdogs(adoptedGroup, watchdog);
        if (adoptedGroup.durability() == Durability.LOSSLESS && adoptedGroup.requiredAcks() > 0) {
            return "lossless: " + primary
                    + " can't acknowledge a write any more once its replicas are sealed, and nobody is"
                    + " promoted before; " + watchdogText + weakerText;
        }
        boolean fencedInTime = watchdog != null && watchdog.kind().compareTo(WatchdogStatus.Kind.IN_TIME) >= 0;
        if (adoptedGroup.positionKind().streamed()) {
            return (fencedInTime
                            ? "guarded: "
                            : "not guarded in time: without the agent beside its elected node " + primary
                                    + " may go on taking writes; there is no automatic switch while agents of its other nodes are"
                                    + " heard, and where none is two clusters may take writes; ")
                    + watchdogText
                    + weakerText;
        }
        return fencedInTime
                ? "not lossless, and guarded: " + watchdogText + weakerText
                : "not lossless, and not guarded in time: " + primary
                        + " may go on taking writes without its agent; there is"
                        + " no automatic switch while a replica hears it, and where none does two servers may take writes; "
                        + watchdogText + " (docs/getting-started.md has the units)" + weakerText;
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
        return weaker.isEmpty() ? "" : "; less so of " + String.join(", ", weaker) + ", which may be promoted";
    }

    static String describeWatchdog(WatchdogStatus watchdog) {
        String prefix = "the service manager fences it within " + watchdog.withinMillis()
                + " ms of its agent's last sign of life, ";
        return switch (watchdog.kind()) {
            case NONE -> "no service manager fences it (WatchdogSec, ExecStopPost)";
            case WATCHDOG ->
                "the service manager ends an agent that stands still, but nothing fences the server (ExecStopPost)";
            case STOP_HOOK ->
                "the service manager fences it when its agent ends, but notices none that stands still (WatchdogSec)";
            case LATE -> prefix + "which may be after its permission has ended (WatchdogSec)";
            case IN_TIME -> prefix + "before its permission ends";
            case ALWAYS -> prefix + "before its permission ends, even where it had no answer for a while before";
        };
    }

    private String describeQuorumLoss(Group adoptedGroup) {
        String primary = adoptedGroup.primary();
        if (snapshot.timeouts().onQuorumLoss() == QuorumLossPolicy.FENCE) {
            return "without masters: " + primary + " is fenced when its permission ends (on-quorum-loss: fence)";
        }
        if (adoptedGroup.peers().isEmpty()) {
            return "without masters: " + primary
                    + " would be fenced when its permission ends, since its agent isn't known to"
                    + " have a list of electable replicas whose agents could let it go on";
        }
        List<String> unreachable = adoptedGroup.peers().stream()
                .filter(peer -> !observed.isFresh(peer))
                .toList();
        return "without masters: " + primary + " goes on while the agents of all of "
                + String.join(", ", adoptedGroup.peers())
                + " permit it"
                + (unreachable.isEmpty()
                        ? ""
                        : "; nothing is heard of " + String.join(", ", unreachable) + " now, so it would be fenced");
    }
}
