package org.haarbiter.cli.command.groups;

import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.PolicyPatch;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A group's policy, as options of a command. */
final class PolicyOptions {

    @Option(
            names = "--durability",
            paramLabel = "MODE",
            description = {
                "lossless: a switch never loses an acknowledged write. bounded: fail over automatically only to a replica"
                        + " within the lag limits. available: fail over to the most advanced replica."
            })
    private @Nullable String durability;

    @Option(
            names = "--max-lag-millis",
            paramLabel = "MILLIS",
            description = "With --durability bounded, the maximum lag of a candidate, in milliseconds; 0 for no limit.")
    private @Nullable Long maxLagMillis;

    @Option(
            names = "--max-lag-transactions",
            paramLabel = "N",
            description =
                    "With --durability bounded, the maximum number of transactions (Redis: bytes) that a candidate may be missing; 0 for no limit.")
    private @Nullable Long maxLagTransactions;

    @Option(
            names = "--max-pause-millis",
            paramLabel = "MILLIS",
            description =
                    "Unless the group is lossless, the longest pause of the primary that causes no failover, in milliseconds;"
                            + " 0 for the lease. A lower value replaces a lost host sooner.")
    private @Nullable Long maxPauseMillis;

    @Option(
            names = "--on-no-sync-replica",
            paramLabel = "POLICY",
            description = {
                "With --durability lossless, what to do when no sync replica is left. wait: writes wait for one, unless the primary denies"
                        + " access to all replicas. degrade: writes continue, and no switch is automatic until a sync replica is back."
                        + " block: writes always wait."
            })
    private @Nullable String onNoSyncReplica;

    @Option(
            names = "--priority",
            paramLabel = "N",
            description = "The order when many groups must switch at once, from 1 (first) to 9 (last); 5 if never set.")
    private @Nullable Long priority;

    @Option(
            names = "--drills",
            paramLabel = "POLICY",
            description = {
                "What hactl drill may do to the group. none: nothing. switchover: perform a switchover. kill: perform a switchover or kill the primary's"
                        + " server."
            })
    private @Nullable String drills;

    @Option(
            names = "--site-policy",
            paramLabel = "POLICY",
            description =
                    "Where the next primary may be. any: in any site. prefer-same: in the primary's site if possible."
                            + " same-only: in another site only if an operator names the member or evacuates the site.")
    private @Nullable String sitePolicy;

    @Option(
            names = "--promotion-priority",
            paramLabel = "MEMBER=N",
            description =
                    "A member's promotion priority, from 1 (first) to 9999, or 0 for never; 100 restores the default. May be repeated.")
    private @Nullable Map<String, Long> promotionPriorities;

    @Option(
            names = "--catch-up-timeout-millis",
            paramLabel = "MILLIS",
            description =
                    "How long a failover waits for a preferred replica to catch up from the most advanced one; 0 disables the catch-up.")
    private @Nullable Long catchUpTimeoutMillis;

    @Option(
            names = "--rebuild",
            paramLabel = "POLICY",
            description =
                    "Who replaces the data of a member that has diverged or is missing purged transactions. manual: an operator,"
                            + " with hactl rebuild. automatic: the arbiter, after saving the member's errant transactions.")
    private @Nullable String rebuild;

    @Option(
            names = "--survive",
            paramLabel = "FAILURE",
            description =
                    "What the group must survive. host: any replica acknowledges commits. site: replicas in another site do."
                            + " auto: site if the members are in several sites.")
    private @Nullable String survive;

    PolicyPatch toPatch() {
        return new PolicyPatch(
                durability,
                maxLagMillis,
                maxLagTransactions,
                onNoSyncReplica,
                priority,
                drills,
                sitePolicy,
                catchUpTimeoutMillis,
                promotionPriorities == null ? null : new TreeMap<>(promotionPriorities),
                rebuild,
                survive,
                maxPauseMillis);
    }
}
