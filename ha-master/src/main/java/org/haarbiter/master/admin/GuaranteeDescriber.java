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
            messages.add("none: the arbiter does not manage a group that is not adopted");
            return messages;
        }
        int replicas = group.replicas().size();
        String primary = group.primary();
        if (group.durability() == Durability.LOSSLESS && group.requiredAcks() > 0) {
            messages.add("lossless: every commit of " + primary + " waits for " + group.requiredAcks() + " of "
                    + replicas
                    + " replicas; after a failure " + group.requiredSeals()
                    + " of them must be reachable to prove that no data is lost");
        } else if (group.durability() == Durability.LOSSLESS
                && group.positionKind().streamed()) {
            messages.add("lossless: a member is promoted only after applying the stream up to its end at the time when "
                    + primary
                    + " stopped accepting writes; acknowledged writes that are not in the stream are not covered"
                    + describeStreamLag());
        } else if (group.durability() == Durability.LOSSLESS) {
            messages.add(
                    "not lossless yet: commits of " + primary
                            + " are not known to wait for acknowledgements; until they do, every failover needs an operator's decision");
        } else if (group.durability() == Durability.BOUNDED) {
            messages.add(group.policy().describe(group.positionKind())
                    + ": a replica is promoted automatically only if it is within these limits of what " + primary
                    + " wrote, or may have written, before it stopped" + describeLaggingReplicas());
        } else {
            messages.add("available: a failover may lose the most recent writes; the audit log records the known loss");
        }
        if (group.positionKind().supportsMinReplicas()) {
            messages.add(describeAsyncWrites(group));
        }
        String missing = readiness == null ? "" : readiness.firstBlocker();
        messages.add(
                readiness != null && missing == null && observed.pause() == null
                        ? "a failure of " + primary + " triggers an automatic failover to one of "
                                + String.join(", ", readiness.candidates()) + "; this tolerates the loss of "
                                + readiness.spareReplicas() + " replica(s)"
                        : "a failure of " + primary + " would NOT trigger an automatic failover now"
                                + (missing == null ? "" : ": " + missing));
        ReceivedReport lastReport = reports.get(primary);
        if (lastReport != null
                && observed.isFresh(primary)
                && lastReport.report().requiredAcks() > 0) {
            int spare = lastReport.report().syncReplicas() - lastReport.report().requiredAcks();
            messages.add(
                    spare >= 0
                            ? lastReport.report().syncReplicas() + " sync replica(s) attached, "
                                    + lastReport.report().requiredAcks() + " required: " + spare
                                    + " may be lost before writes block"
                            : "writes are blocked: " + lastReport.report().requiredAcks()
                                    + " sync replica(s) required, "
                                    + Math.max(0, lastReport.report().syncReplicas()) + " attached");
        }
        Long leaseMillis = observed.leaseRemainingMillis(primary);
        if (leaseMillis != null && leaseMillis > 0) {
            messages.add("lease: " + primary + " may write for at most " + leaseMillis
                    + " ms more without a renewal; an unreachable primary is replaced after that");
        }
        messages.add("agent lost: " + agentLossProtection(group));
        messages.add(describeQuorumLoss(group));
        messages.add(
                switch (dns.state()) {
                    case "served" -> "DNS: every authoritative server serves epoch " + group.epoch();
                    case "pending" -> "DNS: clients may still resolve to a previous primary, which is fenced";
                    default -> "DNS: the arbiter manages no records for this group";
                });
        return messages;
    }

    /** Describes the guarantees of a server that acknowledges writes without waiting for replicas. */
    private static String describeAsyncWrites(Group adoptedGroup) {
        String primary = adoptedGroup.primary();
        return (adoptedGroup.requiredAcks() > 0
                        ? primary + " rejects writes while fewer than " + adoptedGroup.requiredAcks()
                                + " replica(s) have responded within its min-replicas-max-lag; "
                        : primary + " accepts writes even with no replica attached; ")
                + "an acknowledged write can be lost until a replica has it: a client that cannot tolerate that must send WAIT 1 after the"
                + " write, and treat a lower count as an unknown outcome";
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
                            : ", as of " + lastSeenMillis + " ms ago");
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
                ? "it is currently unknown whether a service manager would fence " + primary
                : describeWatchdog(watchdog);
        String weakerText = describeWeakerWatchdogs(adoptedGroup, watchdog);
        if (adoptedGroup.durability() == Durability.LOSSLESS && adoptedGroup.requiredAcks() > 0) {
            return "lossless: " + primary
                    + " cannot acknowledge writes once its replicas are sealed, and no replica is promoted before that; "
                    + watchdogText + weakerText;
        }
        boolean fencedInTime = watchdog != null && watchdog.kind().compareTo(WatchdogStatus.Kind.IN_TIME) >= 0;
        if (adoptedGroup.positionKind().streamed()) {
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
                        + " may keep accepting writes without its agent; there is no automatic failover while a replica receives from it, and if none does, split brain is possible; "
                        + watchdogText + " (see the systemd units in docs/how-to/install.md)" + weakerText;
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
            case NONE -> "no service manager fences it (WatchdogSec, ExecStopPost)";
            case WATCHDOG -> "the service manager kills a hung agent, but does not fence the server (ExecStopPost)";
            case STOP_HOOK ->
                "the service manager fences it when its agent exits, but does not detect a hung agent (WatchdogSec)";
            case LATE -> prefix + "which may be after its lease expires (WatchdogSec)";
            case IN_TIME -> prefix + "before its lease expires";
            case ALWAYS -> prefix + "before its lease expires, even if the latest heartbeats got no response";
        };
    }

    private String describeQuorumLoss(Group adoptedGroup) {
        String primary = adoptedGroup.primary();
        if (snapshot.timeouts().onQuorumLoss() == QuorumLossPolicy.FENCE) {
            return "without masters: " + primary + " is fenced when its lease expires (on-quorum-loss: fence)";
        }
        if (adoptedGroup.peers().isEmpty()) {
            return "without masters: " + primary
                    + " would be fenced when its lease expires, because its agent is not known to have a list of electable replicas that could grant a peer lease";
        }
        List<String> unreachable = adoptedGroup.peers().stream()
                .filter(peer -> !observed.isFresh(peer))
                .toList();
        return "without masters: " + primary + " stays writable while the agents of all of "
                + String.join(", ", adoptedGroup.peers()) + " grant it a peer lease"
                + (unreachable.isEmpty()
                        ? ""
                        : "; no heartbeat from " + String.join(", ", unreachable) + " now, so it would be fenced");
    }
}
