package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;
import static org.haarbiter.master.core.state.Entries.pauseChanged;

import java.util.Collections;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/** The entries for operators' temporary orders about a group, a site or the whole fleet, and for the actions taken on them. */
public final class FleetEntries {

    /** The entries of this file that are an {@link Entry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends Entry.AtAnyEpoch {}

    /**
     * Automatic action stops for a group, or for the fleet if the group is empty. Pausing again only changes the reason and the end.
     *
     * @param forMillis the longest duration; 0 until an operator ends the pause
     */
    @Entry.Kind("paused")
    public record Paused(String group, String by, String reason, long wallMillis, long forMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Pause pause = new Pause(by, reason, wallMillis, forMillis == 0 ? 0 : wallMillis + forMillis);
            String text = reason + (forMillis == 0 ? "" : " (for " + forMillis / 1_000 + " s at the most)");
            return pauseChanged(state, this, index, pause, "paused", by, text);
        }
    }

    /** Automatic action goes on. */
    @Entry.Kind("resumed")
    public record Resumed(String group, String by, String reason, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return pauseChanged(state, this, index, null, "resumed", by, reason);
        }
    }

    /**
     * An operator works on a member: the member isn't promoted, gets no clients, and its problems are expected. Starting the downtime
     * again only changes the reason and the end.
     *
     * @param forMillis the longest duration
     */
    @Entry.Kind("downtime-started")
    public record DowntimeStarted(
            String group, String member, String by, String reason, long wallMillis, long forMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || !present.members().containsKey(member) || member.equals(present.primary())) {
                return state;
            }
            return state.with(
                    present.withDowntime(member, new Pause(by, reason, wallMillis, wallMillis + forMillis)),
                    event(
                            index,
                            this,
                            present.epoch(),
                            "downtime-started",
                            by,
                            member + " is under maintenance for " + forMillis / 1_000 + " s at the most: " + reason,
                            details("member", member)));
        }
    }

    /** Nobody works on the member any more. */
    @Entry.Kind("downtime-ended")
    public record DowntimeEnded(String group, String member, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            return present == null || !present.maintenance().downtimes().containsKey(member)
                    ? state
                    : state.with(
                            present.withDowntime(member, null),
                            event(
                                    index,
                                    this,
                                    present.epoch(),
                                    "downtime-ended",
                                    by,
                                    member + " is under maintenance no more: " + reason,
                                    details("member", member)));
        }
    }

    /**
     * Automatic action stops for the groups whose primary is in a site. Pausing again only changes the reason and the end.
     *
     * @param forMillis the longest duration; 0 until an operator ends the pause
     */
    @Entry.Kind("site-paused")
    public record SitePaused(String site, String by, String reason, long wallMillis, long forMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Pause pause = new Pause(by, reason, wallMillis, forMillis == 0 ? 0 : wallMillis + forMillis);
            String text = "site " + site + ": " + reason
                    + (forMillis == 0 ? "" : " (for " + forMillis / 1_000 + " s at the most)");
            return state.withSite(
                    site,
                    new Site(pause, state.site(site).evacuation()),
                    event(index, this, 0, "site-paused", by, text, details("site", site)));
        }
    }

    /** Automatic action goes on for the groups of a site. */
    @Entry.Kind("site-resumed")
    public record SiteResumed(String site, String by, String reason, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.site(site).pause() == null
                    ? state
                    : state.withSite(
                            site,
                            new Site(null, state.site(site).evacuation()),
                            event(
                                    index,
                                    this,
                                    0,
                                    "site-resumed",
                                    by,
                                    "site " + site + ": " + reason,
                                    details("site", site)));
        }
    }

    /**
     * A person wants the primaries of a site elsewhere, or back.
     *
     * @param parallel how many groups are on the move at the same time
     */
    @Entry.Kind("site-evacuated")
    public record SiteEvacuated(
            String site, Evacuation.Act act, int parallel, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Site before = state.site(site);
            Evacuation after = Evacuation.after(state, this);
            if (Objects.equals(before.evacuation(), after)) {
                return state;
            }
            String done = switch (act) {
                case EVACUATE -> "its primaries go elsewhere, " + parallel + " groups at a time at the most";
                case STOP -> "no further group is moved";
                case RETURN ->
                    after == null
                            ? "its evacuation is over, and no group has to come back"
                            : after.left().size() + " groups come back, " + parallel + " at a time at the most";
                case END -> "its evacuation is over, and every group stays where it is";
            };
            return state.withSite(
                    site,
                    new Site(before.pause(), after),
                    event(
                            index,
                            this,
                            0,
                            switch (act) {
                                case EVACUATE -> "evacuation-started";
                                case STOP -> "evacuation-stopped";
                                case RETURN -> "return-started";
                                case END -> "evacuation-ended";
                            },
                            by,
                            "site " + site + ": " + done + ": " + reason,
                            details("site", site)));
        }
    }

    /** An operator has acknowledged the group's failovers: the next failover needn't wait because of them. */
    @Entry.Kind("failovers-acknowledged")
    public record FailoversAcknowledged(String group, String by, String reason, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || present.history().streak().failovers() == 0) {
                return state;
            }
            return state.with(
                    present.withStreak(Streak.NONE),
                    event(index, this, present.epoch(), "failovers-acknowledged", by, reason, new TreeMap<>()));
        }
    }

    /**
     * An operator has written a note into the switch log.
     *
     * @param epoch the switch that the note is about
     */
    @Entry.Kind("note")
    public record Noted(String group, long epoch, String by, String text, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.withEvent(event(index, this, epoch, "note", by, text, new TreeMap<>()));
        }
    }

    /**
     * An operator has changed which masters vote. The membership itself is the Raft log's own matter; this entry records who asked, and
     * why.
     *
     * @param master the master's name and Raft address, or the address alone if the leader's settings don't name it
     * @param problem the reason why the master stays; empty except with {@link MasterChange#STAYS}
     */
    @Entry.Kind("master-changed")
    public record MasterChanged(
            String master, MasterChange change, String problem, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            String text = "master " + master + " " + change.words() + (problem.isEmpty() ? "" : " (" + problem + ")")
                    + (reason.isEmpty() ? "" : ": " + reason);
            return state.withEvent(
                    event(index, this, 0, change.kind(), by, text, details("master", master, "reason", reason)));
        }
    }

    /**
     * A hook has been run. The entry belongs to no group, so that it never comes between a group and a decision about it.
     *
     * @param name the group
     * @param epoch the epoch of the switch
     * @param dueIndex the index of the log entry that made the hook due
     * @param text how the hook ended
     * @param details the hook and its output; for the audit log only
     */
    @Entry.Kind("hook-ran")
    public record HookRan(
            String name, long epoch, long dueIndex, String text, SortedMap<String, String> details, long wallMillis)
            implements AtAnyEpoch {
        /** Copies the details. */
        public HookRan {
            details = Collections.unmodifiableSortedMap(new TreeMap<>(details));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            AuditEvent event = new AuditEvent(index, wallMillis, name, epoch, "hook-ended", "arbiter", text, details);
            Group present = state.group(name);
            return present == null
                    ? state.withEvent(event)
                    : state.with(present.withSwitches(present.switches().hookRan(dueIndex)), event);
        }
    }

    private FleetEntries() {}
}
