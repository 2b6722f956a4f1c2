package org.haarbiter.cli.sentinel;

import java.util.ArrayList;
import java.util.List;

/**
 * The result of an import from a Sentinel, as printed by {@code hactl -o json import sentinel}.
 *
 * @param sentinel the Sentinel that was read
 * @param profile the timing profile, by default the fastest that any group needs
 * @param groups the groups, by name
 * @param steps the migration steps, in order
 * @param applied the masters' responses, one message per group; empty without {@code --apply}
 * @param rejected the groups whose registration was requested but rejected
 * @param written the agent settings files that were written
 */
public record SentinelImport(
        String sentinel,
        String profile,
        List<ImportedGroup> groups,
        List<String> steps,
        List<String> applied,
        List<String> rejected,
        List<String> written) {

    /** Copies the lists. */
    public SentinelImport {
        groups = List.copyOf(groups);
        steps = List.copyOf(steps);
        applied = List.copyOf(applied);
        rejected = List.copyOf(rejected);
        written = List.copyOf(written);
    }

    /** The steps that the operator takes, in order. */
    public static List<String> steps(String sentinel, String profile, List<ImportedGroup> groups) {
        List<String> steps = new ArrayList<>();
        steps.add("Masters: run 3 or 5, each with a 'sentinel' address and 'timing: {profile: " + profile
                + "}' (docs/how-to/manage-masters.md, docs/how-to/redis-sentinel.md).");
        steps.add(
                "Accounts: create the agents' account on each Redis server (docs/tutorials/first-redis-group.md); keep Sentinel's account until the end.");
        steps.add("Register the groups: hactl import sentinel " + sentinel
                + " --apply --agents DIR. Nothing is taken over yet: the masters wait for every agent.");
        steps.add(
                "Before starting any agent, remove the groups from each Sentinel, so that two systems never both promote. From here until"
                        + " adoption, there is no automatic failover:");
        for (ImportedGroup group : groups) {
            group.removals().forEach(removal -> steps.add("  " + removal));
        }
        steps.add(
                "Server configuration: use 'replicaof 127.0.0.1 1' and the other lines from docs/tutorials/first-redis-group.md in"
                        + " place of the 'replicaof' left by Sentinel's CONFIG REWRITE. They take effect at the next restart;"
                        + " hactl status lists any that are missing.");
        steps.add(
                "Agents: start one beside each server, with its file from DIR/GROUP/HOST-PORT. hactl group show GROUP lists those that"
                        + " are missing; when the last one reports, the group is adopted and keeps its primary.");
        steps.add(
                "Clients: keep the master name, and replace the Sentinels' addresses with the masters' 'sentinel' addresses.");
        return steps;
    }
}
