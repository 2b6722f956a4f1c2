package org.haarbiter.cli;

import org.haarbiter.common.api.PolicyPatch;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A group's policy, as options of a command. */
final class PolicyOptions {

    @Option(
            names = "--durability",
            paramLabel = "WORD",
            description = {
                "lossless: no acknowledged write is ever missing after a switch. bounded: nobody is promoted by itself who"
                        + " lacks more than the limits say. available: whoever is newest."
            })
    private @Nullable String durability;

    @Option(
            names = "--max-lag-millis",
            paramLabel = "MS",
            description = "With bounded: a candidate may lack what was written in this time; 0 for any.")
    private @Nullable Long maxLagMillis;

    @Option(
            names = "--max-lag-transactions",
            paramLabel = "N",
            description = "With bounded: a candidate may lack so many transactions; 0 for any.")
    private @Nullable Long maxLagTransactions;

    @Option(
            names = "--on-no-sync-replica",
            paramLabel = "WORD",
            description = {
                "With lossless, when no replica is left to acknowledge. wait: writes wait for one, unless the primary refuses"
                        + " the account of all. degrade: they go on, and no switch is automatic until one is back."
                        + " block: they wait in any case."
            })
    private @Nullable String onNoSyncReplica;

    @Option(
            names = "--priority",
            paramLabel = "N",
            description =
                    "When many groups must switch at once: 1 before all others to 9 after them; 5 where none was set.")
    private @Nullable Long priority;

    @Option(
            names = "--drills",
            paramLabel = "WORD",
            description = {
                "What hactl drill may do to it. none: nothing. switchover: a planned switch. kill: that, or kill its primary's"
                        + " server."
            })
    private @Nullable String drills;

    PolicyPatch toPatch() {
        return new PolicyPatch(durability, maxLagMillis, maxLagTransactions, onNoSyncReplica, priority, drills);
    }
}
