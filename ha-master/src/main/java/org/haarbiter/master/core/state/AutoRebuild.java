package org.haarbiter.master.core.state;

/**
 * The automatic rebuild of a member, from its first attempt until the member rejoins. Immutable.
 *
 * @param stage the stage of the latest attempt
 * @param epoch the epoch at which that attempt was found to be safe; it is not valid at any other
 * @param donor the donor of that attempt
 * @param maxMibPerSecond the bandwidth limit of that attempt; 0 for none
 * @param failures the number of failed attempts
 * @param lastFailure why the latest of them failed; empty if none did
 * @param failedAtMillis when it failed, by the wall clock of the leader at that time; 0 if none did
 */
public record AutoRebuild(
        Stage stage,
        long epoch,
        String donor,
        int maxMibPerSecond,
        int failures,
        String lastFailure,
        long failedAtMillis) {

    /** The stage of an attempt. */
    public enum Stage {
        /** The agent is told to rebuild. */
        RUNNING,
        /** The agent is no longer told to rebuild, but a transfer that it has started continues, and needs its slot. */
        STOPPING,
        /** The attempt is over. */
        ENDED
    }

    /** The number of the fleet's slots that are in use. */
    public static int slotsInUse(ClusterState state) {
        int count = 0;
        for (Group group : state.groups().values()) {
            for (Member member : group.members().values()) {
                count += member.holdsRebuildSlot() ? 1 : 0;
            }
        }
        return count;
    }

    AutoRebuild withStage(Stage newStage) {
        return new AutoRebuild(newStage, epoch, donor, maxMibPerSecond, failures, lastFailure, failedAtMillis);
    }

    AutoRebuild withFailure(String cause, long timestampMillis) {
        return new AutoRebuild(stage, epoch, donor, maxMibPerSecond, failures + 1, cause, timestampMillis);
    }
}
