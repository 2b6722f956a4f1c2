package org.haarbiter.master.core.state;

import java.util.SortedMap;
import java.util.SortedSet;
import org.jspecify.annotations.Nullable;

/** The changeable fields of a group, so that a change names only the fields that it is about. */
final class GroupDraft {
    private final Group before;
    Policy policy;
    long epoch;
    String primary;
    String primaryInstance;
    int acknowledgers;
    String floor;
    Phase phase;
    SortedMap<String, Member> members;
    SortedSet<String> peers;
    String unmanagedAcks;

    @Nullable
    Pause pause;

    SortedMap<String, Pause> downtimes;
    Streak streak;
    SortedMap<String, TrafficClass> classes;
    Serving serving;
    long publishedEpoch;
    Orders orders;
    Lineage lineage;
    Switches switches;
    Past past;

    GroupDraft(Group before) {
        this.before = before;
        this.policy = before.policy();
        this.epoch = before.epoch();
        this.primary = before.reign().primary();
        this.primaryInstance = before.reign().primaryInstance();
        this.acknowledgers = before.reign().acknowledgers();
        this.floor = before.reign().floor();
        this.phase = before.phase();
        this.members = before.members();
        this.peers = before.reign().peers();
        this.unmanagedAcks = before.reign().unmanagedAcks();
        this.pause = before.maintenance().pause();
        this.downtimes = before.maintenance().downtimes();
        this.streak = before.history().streak();
        this.classes = before.names().classes();
        this.serving = before.names().serving();
        this.publishedEpoch = before.names().publishedEpoch();
        this.orders = before.maintenance().orders();
        this.lineage = before.history().lineage();
        this.switches = before.switches();
        this.past = before.history().past();
    }

    Group group() {
        return new Group(
                before.name(),
                before.engine(),
                before.positionKind(),
                policy,
                epoch,
                new Group.Reign(primary, primaryInstance, acknowledgers, floor, peers, unmanagedAcks),
                phase,
                members,
                new Group.Maintenance(pause, downtimes, orders),
                new Group.History(streak, lineage, past),
                new Group.Names(classes, serving, publishedEpoch),
                switches);
    }
}
