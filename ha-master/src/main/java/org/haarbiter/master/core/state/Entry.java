package org.haarbiter.master.core.state;

/**
 * An entry of the Raft log: a decision, never a heartbeat. Applying an entry is the only way in which the state changes, on every
 * node from the same bytes. Each entry carries the epoch it was based on and changes nothing when that epoch has passed.
 */
public sealed interface Entry permits Entry.AtEpoch, Entry.AtAnyEpoch {

    /**
     * An entry that was decided on at an epoch of its group, and changes nothing once that epoch has passed. {@link Invariants} checks
     * this.
     */
    sealed interface AtEpoch extends Entry
            permits MemberEntries.MemberJoined,
                    MemberEntries.MemberAway,
                    MemberEntries.MemberRemoved,
                    MemberEntries.RebuildStarted,
                    MemberEntries.MemberFenced,
                    SwitchEntries.AcknowledgersChanged,
                    SwitchEntries.Degraded,
                    SwitchEntries.PolicyChanged,
                    SwitchEntries.PeersChanged,
                    SwitchEntries.PreparationStarted,
                    SwitchEntries.PreparationEnded,
                    SwitchEntries.DrillStarted,
                    SwitchEntries.DrillEnded,
                    SwitchEntries.SwitchStarted,
                    SwitchEntries.CandidateChosen,
                    SwitchEntries.SwitchCompleted,
                    SwitchEntries.SwitchAbandoned,
                    NameEntries.NamesPublished {
        /** The group's epoch when the entry was proposed. */
        long epoch();
    }

    /** An entry that holds at any epoch: an operator's order, or a decision about many groups or none. */
    sealed interface AtAnyEpoch extends Entry
            permits MemberEntries.GroupAdopted,
                    MemberEntries.GroupExpected,
                    MemberEntries.GroupForgotten,
                    MemberEntries.MemberUnfenced,
                    SwitchEntries.SwitchoverScheduled,
                    SwitchEntries.SwitchoverUnscheduled,
                    NameEntries.ClassSet,
                    NameEntries.ClassForgotten,
                    NameEntries.ServingChanged,
                    NameEntries.RecordsSet,
                    NameEntries.EndpointGroupSet,
                    NameEntries.EndpointGroupRemoved,
                    NameEntries.EndpointNamesGone,
                    NameEntries.GroupNamesGone,
                    NameEntries.EndpointsJudged,
                    NameEntries.EndpointOrdered,
                    FleetEntries.Paused,
                    FleetEntries.Resumed,
                    FleetEntries.DowntimeStarted,
                    FleetEntries.DowntimeEnded,
                    FleetEntries.SitePaused,
                    FleetEntries.SiteResumed,
                    FleetEntries.SiteEvacuated,
                    FleetEntries.FailoversAcknowledged,
                    FleetEntries.MasterChanged,
                    FleetEntries.HookRan {
        @Override
        default String group() {
            return "";
        }
    }

    /** The group that the entry is about; empty for the whole fleet. */
    String group();

    /** The leader's wall clock when the entry was proposed; a label for people. */
    long wallMillis();

    /**
     * The state after this entry.
     *
     * @param index the entry's index in the log
     * @return the same object if the entry came too late and changes nothing
     */
    ClusterState applyTo(ClusterState state, long index);
}
