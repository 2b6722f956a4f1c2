package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Invariants;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PromiseEntries;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.Goal;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/** Knows all that happened, and checks the invariants of the design against it. */
final class Truth {

    /** A broken invariant; ends the run. */
    static final class Violation extends RuntimeException {
        private static final long serialVersionUID = 1L;
        final String invariant;

        Violation(String invariant, String sentence) {
            super(invariant + ": " + sentence);
            this.invariant = invariant;
        }
    }

    static final String EPOCH_REUSED = "2 no epoch is reused";

    /** The slack on the lag bound. A position is older than the moment at which it was heard, by one probe and a slow link. */
    private static final long BOUND_SLACK_MILLIS = 1_200;

    static final String RESTORED_OPENED = "25 a restored member wipes nobody";
    static final String CLONE_ACCEPTED = "26 a clone displaces nobody";

    private static final long REPLICA_WAIT_NANOS = 9_900_000_000L;
    private static final long TURN_NANOS = 4_000_000_000L;
    private static final long SILENCE_NANOS = 500_000_000;
    private static final long SLACK_NANOS = 100_000_000;

    private record Acknowledged(long transaction, long nanos) {}

    private static final class Known {
        final TreeMap<String, Long> writerEpochs = new TreeMap<>();
        final List<Long> acknowledged = new ArrayList<>();
        final ArrayList<Acknowledged> recent = new ArrayList<>();

        /** The transactions that were acknowledged while somebody kept commits from waiting, by server. */
        final TreeMap<String, List<Long>> meddled = new TreeMap<>();

        /** True if the newest primary was chosen by the proof that no replica acknowledges to the previous primary. */
        boolean choseLossless;

        @Nullable
        SimServer newestWriter;

        long newestEpoch;

        @Nullable
        SimServer newestOpened;

        long openedEpoch;
        /** The members that followed when the newest primary was chosen. */
        List<String> followers = List.of();

        /** The commits that somebody kept from waiting while the log said that they needn't wait, by server. */
        final TreeMap<String, List<Long>> hurried = new TreeMap<>();

        /**
         * The current primary's writes that needed the ack of a client outside the group. They become {@link #acknowledged} once the
         * arbiter is bound to know of that client.
         */
        final List<Long> byOutsider = new ArrayList<>();

        /** The primary's report on which the leader based each proposal, in seeds with {@link OutsiderFaults}. */
        final IdentityHashMap<Entry, Heard> reports = new IdentityHashMap<>();

        /** Every write that a client saw acknowledged, whether or not a guarantee covered it. */
        final Set<Long> everAcknowledged = new HashSet<>();

        /** The transactions that restores have taken from a server. */
        final TreeSet<Long> erased = new TreeSet<>();

        /** Those of {@link #erased} that the masters had not heard of. The guarantee does not cover them. */
        final TreeSet<Long> unreported = new TreeSet<>();

        /**
         * By restored replica, its erased transactions that the failed primary had not reported. They become {@link #unreported} once the
         * replica receives again: it may then catch up with the primary's last report, and still lack them.
         */
        final TreeMap<String, List<Long>> unreportedAfterCatchUp = new TreeMap<>();

        /** True if, since a primary last opened, a candidate was chosen because all members were back and none had more. */
        boolean comparedAll;

        /** How long the switch had taken when the newest candidate was chosen. */
        long choiceNanos;

        boolean lossAccepted;
        long lossEpoch;

        /** Records that an operator accepts a loss from this epoch on. If a loss was accepted before, the earlier epoch counts. */
        void accepts(long epoch) {
            lossEpoch = lossAccepted ? Math.min(lossEpoch, epoch) : epoch;
            lossAccepted = true;
        }

        /** The primary that agents were told for each epoch. */
        final TreeMap<Long, String> primaries = new TreeMap<>();

        boolean diverged;
        long acknowledgedAt = Long.MIN_VALUE;

        /** The time at which the current switch began; {@link Long#MAX_VALUE} while no switch is under way. */
        long switchingSince = Long.MAX_VALUE;

        @Nullable
        SimServer acknowledgedBy;
    }

    private final World world;
    private final TreeMap<String, Known> groups = new TreeMap<>();
    private final List<ClusterState> states = new ArrayList<>();
    private final List<Integer> indexes = new ArrayList<>();

    Truth(World world) {
        this.world = world;
    }

    private Known known(String group) {
        return groups.computeIfAbsent(group, g -> new Known());
    }

    Violation violated(String invariant, String sentence) {
        return new Violation(invariant, sentence);
    }

    ClusterState newest() {
        return states.isEmpty() ? ClusterState.empty() : states.get(states.size() - 1);
    }

    /** Forgets the log after this index, to which all masters were restored. What servers and clients saw stays known. */
    void restored(int index) {
        while (!indexes.isEmpty() && indexes.get(indexes.size() - 1) > index) {
            indexes.remove(indexes.size() - 1);
            states.remove(states.size() - 1);
        }
        groups.values().forEach(about -> about.switchingSince = Long.MAX_VALUE);
    }

    /** Checks that no two agents accept different primaries for one epoch, as they would from masters that reuse it. */
    void accepted(SimServer server, Goal goal) {
        String primary = goal.stamp().primary();
        String before =
                primary.isEmpty() ? null : known(server.group.name).primaries.putIfAbsent(goal.epoch(), primary);
        if (before != null && !before.equals(primary)) {
            throw violated(
                    EPOCH_REUSED,
                    server.name + " accepts " + primary + " as the primary of epoch " + goal.epoch() + ", which was "
                            + before);
        }
    }

    /** The member that agents were last told to be the primary. */
    String newestPrimary(SimGroup group) {
        return known(group.name).primaries.lastEntry().getValue();
    }

    void applied(SimMaster by, int index, Entry entry, ClusterState before, ClusterState after) {
        String broken = Invariants.broken(before, after, entry);
        if (broken != null) {
            throw violated("2 epochs only grow", broken);
        }
        int known = indexes.isEmpty() ? 0 : indexes.get(indexes.size() - 1);
        if (index <= known) {
            int at = java.util.Collections.binarySearch(indexes, index);
            // Comparing thousands of groups at each entry would take most of the run.
            boolean whole = !world.large() || index % 100 == 0;
            if (at < 0 || (whole && !states.get(at).equals(after))) {
                throw violated("9 nothing is skipped", by.name + " has another state at index " + index);
            }
            return;
        }
        indexes.add(index);
        states.add(after);
        boolean late = before.equals(after);
        world.count(late ? "entry-too-late" : entry.getClass().getSimpleName());
        world.timeline.note("applied " + index + ": " + World.describe(entry) + (late ? " (too late)" : ""));
        if (world.endpoints != null) {
            world.endpoints.applied();
        }
        Group was = before.group(entry.group());
        Group is = after.group(entry.group());
        if (is == null || late) {
            return;
        }
        Known about = known(is.name());
        if (entry instanceof MemberEntries.GroupAdopted adopted && adopted.acceptDataLoss()) {
            about.accepts(is.epoch());
            world.count("data-loss-accepted");
        }
        if (was != null) {
            protectOutsidersWrites(about, entry, was);
        }
        if (entry instanceof PromiseEntries.AcknowledgersChanged
                && was != null
                && is.acknowledgers() > was.acknowledgers()) {
            // The primary was looked at before somebody kept these from waiting: nobody can have known of them.
            List<Long> unknown = about.hurried.remove(is.primary());
            if (unknown != null) {
                about.acknowledged.removeAll(unknown);
                about.meddled
                        .computeIfAbsent(is.primary(), name -> new ArrayList<>())
                        .addAll(unknown);
            }
        }
        if (is.phase() instanceof Phase.Steady) {
            about.switchingSince = Long.MAX_VALUE;
        }
        if (entry instanceof SwitchEntries.SwitchStarted started) {
            world.count("switch-" + started.trigger());
            inTurn(started);
            about.switchingSince =
                    started.planned() ? Long.MAX_VALUE : Math.min(about.switchingSince, world.timeline.now());
            if (started.planned()) {
                world.count("switch-planned" + (started.vanguard() == null ? "" : "-with-vanguard"));
            }
            if (started.acceptDataLoss()) {
                about.accepts(is.epoch());
                world.count("data-loss-accepted");
            }
        }
        if (entry instanceof SwitchEntries.CandidateChosen chosen && was != null) {
            about.comparedAll |= chosen.proof().startsWith("all servers of the group are back");
            about.choiceNanos = Math.max(0, world.timeline.now() - about.switchingSince);
            about.followers = was.followers().stream().map(Member::name).toList();
        }
        if (is.phase() instanceof Phase.Promoting
                && (was == null || was.epoch() != is.epoch() || !was.phase().equals(is.phase()))) {
            about.writerEpochs.put(is.primary(), is.epoch());
            about.choseLossless = is.durability() == Durability.LOSSLESS;
        }
        if (entry instanceof PromiseEntries.PolicyChanged) {
            about.acknowledged.clear();
            about.byOutsider.clear();
            about.recent.clear();
        }
    }

    /** Records what the leader knew of the primary when it proposed an entry. */
    void proposed(SimMaster leader, Entry entry) {
        Group group = world.identifiesReplicas ? leader.arbiter().state().group(entry.group()) : null;
        Heard primary =
                group == null ? null : leader.arbiter().heardOf(group.name()).get(group.primary());
        if (group != null && primary != null && primary.sighting().instance().equals(group.primaryInstance())) {
            known(group.name()).reports.put(entry, primary);
        }
    }

    /** Records a write that would still be waiting without the ack of a client outside the group. */
    void acknowledgedByOutsider(SimServer server, long transaction) {
        world.count("acknowledged-by-outsider");
        Group committed = newest().group(server.group.name);
        if (committed != null
                && committed.primary().equals(server.name)
                && server.group.lossless()
                && !server.meddled) {
            known(server.group.name).byOutsider.add(transaction);
        }
    }

    /**
     * Applies the guarantee for writes that an outsider acknowledged. They must survive a switch if the log or the deciding leader's
     * latest report shows the outsider, and any later switch once the log says that the replicas have caught up with them. Only the writes
     * of an outsider that no leader has noticed may be lost.
     */
    private void protectOutsidersWrites(Known about, Entry entry, Group was) {
        Heard report = about.reports.remove(entry);
        if (entry instanceof SwitchEntries.CandidateChosen) {
            boolean noticed = !was.reign().unmanagedAcks().isEmpty()
                    || (report != null && OutsiderFaults.showsSemiSyncOutsider(report.sighting()));
            if (noticed && !about.byOutsider.isEmpty()) {
                world.count("switch-after-outsider-acks");
                about.acknowledged.addAll(about.byOutsider);
            }
            about.byOutsider.clear();
        } else if (entry instanceof PromiseEntries.UnmanagedAcksChanged changed
                && changed.clients().isEmpty()
                && report != null) {
            SimServer primary = world.groups.stream()
                    .filter(group -> group.name.equals(was.name()))
                    .findFirst()
                    .orElseThrow()
                    .server(was.primary());
            List<Long> reported = about.byOutsider.stream()
                    .filter(transaction -> primary.includes(report.received(), transaction))
                    .toList();
            about.acknowledged.addAll(reported);
            about.byOutsider.removeAll(reported);
        }
    }

    /** Checks that no more groups than the limit fail over by themselves at once. A switch that takes very long no longer counts. */
    private void inTurn(SwitchEntries.SwitchStarted started) {
        boolean limited = started.trigger() == Trigger.PRIMARY_DEAD
                || started.trigger() == Trigger.PRIMARY_HUNG
                || started.trigger() == Trigger.PRIMARY_ISOLATED
                || started.trigger() == Trigger.PRIMARY_SILENT;
        long recently = world.timeline.now() - TURN_NANOS;
        long others = groups.entrySet().stream()
                .filter(known -> !known.getKey().equals(started.group()))
                .map(Map.Entry::getValue)
                .filter(known -> known.switchingSince != Long.MAX_VALUE && known.switchingSince > recently)
                .count();
        if (limited && others >= world.limits.storms().atOnce()) {
            throw violated(
                    "11 switches take turns",
                    "group " + started.group() + " begins to switch while " + others + " others do");
        }
    }

    /**
     * Checks a leader that is about to act on a primary's silence. If many primaries are silent, a master of another site must have
     * missed this primary too.
     */
    void believesSilence(SimMaster leader, String group) {
        long now = leader.clock();
        List<Long> silences = new ArrayList<>();
        int adopted = 0;
        for (Group other : leader.arbiter().state().groups().values()) {
            adopted++;
            Heard heard = leader.arbiter().heardOf(other.name()).get(other.primary());
            long silence = heard == null ? now : now - heard.arrivedNanos();
            if (silence > SILENCE_NANOS + SLACK_NANOS) {
                silences.add(silence);
            }
        }
        int many = Math.max(
                world.limits.storms().doubtGroups(),
                (adopted * world.limits.storms().doubtPercent() + 99) / 100);
        Group about = leader.arbiter().state().group(group);
        if (silences.size() < many || about == null) {
            return;
        }
        silences.sort(Comparator.reverseOrder());
        long doubted = silences.get(many - 1) - SILENCE_NANOS;
        if (doubted > (world.limits.storms().doubtMillis() - 500) * 1_000_000L) {
            return;
        }
        world.count("silence-of-many-believed");
        String own = world.sites.getOrDefault(leader.name, "");
        for (SimMaster master : world.masters) {
            if (!own.equals(world.sites.get(master.name)) && master.mayMiss(about.primary())) {
                return;
            }
        }
        throw violated(
                "12 many silences are confirmed",
                leader.name + " takes " + about.primary() + " for silent, as " + (silences.size() - 1)
                        + " others, and every master of another site hears it");
    }

    /** Records that the server's commits are made to wait again. By now the log must know which commits didn't wait. */
    void putBack(SimServer server) {
        Known about = known(server.group.name);
        Group committed = newest().group(server.group.name);
        if (committed != null && committed.primary().equals(server.name) && server.group.lossless()) {
            world.count("meddling-put-back");
            about.acknowledged.addAll(about.meddled.getOrDefault(server.name, List.of()));
        }
        about.meddled.remove(server.name);
        about.hurried.remove(server.name);
    }

    /** Forgets the server's commits that were kept from waiting. They are only as safe as the meddling left them. */
    void gaveUp(SimServer server) {
        Known about = known(server.group.name);
        about.meddled.remove(server.name);
        about.hurried.remove(server.name);
    }

    /**
     * Checks a bounded group's loss. Every write that the new primary lacks must have been acknowledged not long before the last lost
     * write.
     */
    private void lostWithinBound(Known about, SimGroup group, SimServer server, long epoch) {
        long limit = group.policy().maxLagMillis();
        boolean accepted = about.lossAccepted && epoch >= about.lossEpoch;
        List<Acknowledged> lost = about.recent.stream()
                .filter(a -> !server.holds(a.transaction()))
                // What restarts have taken from all of them no choice could have kept.
                .filter(a -> server.group.servers.stream().anyMatch(other -> other.holds(a.transaction())))
                .toList();
        if (!lost.isEmpty() && group.policy().durability() == Durability.BOUNDED && limit > 0 && !accepted) {
            world.count("lost-within-bound");
            long newest = lost.get(lost.size() - 1).nanos();
            long oldest = lost.get(0).nanos();
            if (newest - oldest > (limit + BOUND_SLACK_MILLIS) * 1_000_000L) {
                throw violated(
                        "3 bounded means bounded",
                        server.name + " opened under epoch " + epoch + " without the acknowledged writes of "
                                + (newest - oldest) / 1_000_000 + " ms (the limit is " + limit + ")");
            }
        }
        about.recent.removeAll(lost);
        about.lossAccepted &= !accepted;
    }

    /** Checks that a server that came back with less data isn't opened in preference to its replicas that have more. */
    private void keptItsHistory(Known about, SimServer server, long epoch) {
        if (!server.shortened || (about.lossAccepted && epoch >= about.lossEpoch)) {
            return;
        }
        for (String name : about.followers) {
            SimServer follower = server.group.server(name);
            long extra = follower.beyond(server);
            if (extra != 0 && !follower.restarted) {
                throw violated(
                        "13 an empty restart wipes nobody",
                        server.name + " was restarted and opened under epoch " + epoch + " without "
                                + SimServer.text(extra) + ", which its follower " + name + " has");
            }
        }
    }

    /** Records the transactions that a restore takes from a server, and those of them that the primary had not reported to every master. */
    void restored(SimServer server, List<Long> erased, List<Long> unreported, boolean primaryFails) {
        Known about = known(server.group.name);
        about.erased.addAll(erased);
        if (!primaryFails) {
            about.unreported.addAll(unreported);
        } else if (!server.writable) {
            about.unreportedAfterCatchUp.put(server.name, unreported);
        }
    }

    /**
     * Checks that a restored server of a group without the lossless proof isn't opened in preference to a replica that has what the restore
     * erased. After a long wait, the masters may go on without replicas that stay away.
     */
    private void notPromotedOnItsOwnWord(Known about, SimServer server, long epoch) {
        if (!server.restored
                || server.group.lossless()
                || (about.lossAccepted && epoch >= about.lossEpoch)
                || about.choiceNanos >= REPLICA_WAIT_NANOS) {
            return;
        }
        for (String name : about.followers) {
            for (long transaction : about.erased) {
                if (!server.holds(transaction)
                        && server.group.server(name).holds(transaction)
                        && !about.unreported.contains(transaction)) {
                    throw violated(
                            RESTORED_OPENED,
                            server.name + " was restored and opened under epoch " + epoch + " without "
                                    + SimServer.text(transaction) + ", which its replica " + name + " has");
                }
            }
        }
    }

    /** Checks a master that has accepted a clone's agent in place of the original's, which it last heard this long ago. */
    void displacedByClone(SimMaster master, SimServer original, long quietNanos) {
        if (quietNanos < SILENCE_NANOS - SLACK_NANOS) {
            throw violated(
                    CLONE_ACCEPTED,
                    master.name + " accepted a clone of " + original.name + ", whose agent reported "
                            + quietNanos / 1_000_000 + " ms ago");
        }
    }

    /** Records and checks that a server has opened writes. */
    void opened(SimServer server, long epoch) {
        SimGroup group = server.group;
        world.timeline.note("server " + server.name + " opens under epoch " + epoch);
        world.count("opened");
        Known about = known(group.name);
        // In a lossless group a switch needn't wait for the old primary's permission to end: until then it may even
        // open
        // again, since nobody acknowledges to it.
        boolean harmless = about.choseLossless
                && epoch < about.openedEpoch
                && about.writerEpochs.getOrDefault(server.name, 0L) == epoch;
        if (epoch <= about.openedEpoch && server != about.newestOpened && !harmless) {
            throw violated(
                    "2 epochs only grow",
                    server.name + " opened under epoch " + epoch + " after epoch " + about.openedEpoch);
        }
        if (harmless) {
            return;
        }
        if (epoch > about.openedEpoch) {
            keptItsHistory(about, server, epoch);
            notPromotedOnItsOwnWord(about, server, epoch);
        }
        about.openedEpoch = epoch;
        about.newestOpened = server;
        if (!group.lossless()) {
            lostWithinBound(about, group, server, epoch);
            return;
        }
        if (about.lossAccepted && epoch >= about.lossEpoch) {
            about.acknowledged.removeIf(t -> !server.holds(t));
            about.lossAccepted = false;
            about.diverged = true;
        }
        // A restart or a restore took it from each server that had it. After a restore, only comparing all members may
        // accept that.
        boolean comparedAll = about.comparedAll;
        about.comparedAll = false;
        if (about.acknowledged.removeIf(
                t -> (group.kind == PositionKind.MARIADB_GTID || (comparedAll && about.erased.contains(t)))
                        && group.servers.stream().noneMatch(any -> any.holds(t)))) {
            world.count("acknowledged-and-nowhere");
        }
        about.acknowledged.removeIf(t -> about.unreported.contains(t) && !server.holds(t));
        for (long transaction : about.acknowledged) {
            if (!server.holds(transaction)) {
                throw violated(
                        "3 lossless means lossless",
                        server.name + " opened under epoch " + epoch + " without acknowledged write "
                                + SimServer.text(transaction));
            }
        }
    }

    /**
     * Checks a heartbeat of an agent that has promoted its server. A report with values from before the promotion would make the leader
     * treat a writable primary as fenced, or as a primary whose commits need no acks and that therefore cannot be replaced.
     */
    void reportedAfterPromotion(SimServer server, Sighting report) {
        if (server.writable
                && report.instance().equals(server.instance())
                && (!report.writable() || report.acknowledgersRequired() < server.lowestRequired)) {
            throw violated(
                    "18 reports reflect a promotion",
                    server.name + " is writable with at least " + server.lowestRequired
                            + " required acks, but its agent reports writable=" + report.writable() + " with "
                            + report.acknowledgersRequired());
        }
    }

    /** Records and checks that a client has seen its write acknowledged. */
    void acknowledged(SimServer server, long transaction) {
        world.writes++;
        SimGroup group = server.group;
        Known about = known(group.name);
        about.everAcknowledged.add(transaction);
        long epoch = about.writerEpochs.getOrDefault(server.name, 0L);
        SimServer opened = about.newestOpened;
        Group committed = newest().group(group.name);
        boolean needntWait =
                committed != null && committed.primary().equals(server.name) && committed.acknowledgers() == 0;
        if (server.meddled && !needntWait) {
            // Nobody can promise anything of a commit that somebody kept from waiting, until the log knows.
            world.count("acknowledged-while-meddled");
            about.meddled
                    .computeIfAbsent(server.name, name -> new ArrayList<>())
                    .add(transaction);
            return;
        }
        boolean lossless = group.lossless();
        // An acknowledgement that was under way when the replica was sealed may still come; what it acknowledges isn't
        // lost.
        boolean heldByNewer = about.choseLossless && opened != null && opened.holds(transaction);
        // A person who accepts a loss gives up the proof, that an old primary gets no acknowledgement, which stands in
        // for an
        // agent that can't fence.
        boolean accepted = server.unguarded && epoch < about.lossEpoch;
        if (epoch < about.newestEpoch && !heldByNewer && !accepted) {
            SimServer writer = about.newestWriter;
            throw violated(
                    "1 one writer",
                    server.name + " (epoch " + epoch + ") acknowledged " + SimServer.text(transaction) + " after "
                            + (writer == null ? "?" : writer.name) + " had under epoch " + about.newestEpoch);
        }
        if (lossless
                && about.choseLossless
                && opened != null
                && about.openedEpoch > epoch
                && !heldByNewer
                && epoch >= about.lossEpoch) {
            throw violated(
                    "3 lossless means lossless",
                    server.name + " acknowledged " + SimServer.text(transaction) + " which " + opened.name
                            + ", open under epoch " + about.openedEpoch + ", lacks");
        }
        if (epoch >= about.newestEpoch) {
            about.newestEpoch = epoch;
            about.newestWriter = server;
            about.acknowledgedAt = world.timeline.now();
            about.acknowledgedBy = server;
        }
        if (committed == null && server.required == 0) {
            // The group isn't adopted, so nobody has promised anything of what only this server had.
            return;
        }
        if (lossless && (epoch >= about.lossEpoch)) {
            about.acknowledged.add(transaction);
            if (server.meddled) {
                about.hurried
                        .computeIfAbsent(server.name, name -> new ArrayList<>())
                        .add(transaction);
            }
        } else if (group.policy().durability() == Durability.BOUNDED) {
            about.recent.add(new Acknowledged(transaction, world.timeline.now()));
        }
    }

    /**
     * Checks the moment at which load balancers are told that this server takes writes. They must be told that of no other server of the
     * group, except a server to which no replica acknowledges.
     */
    void toldWritable(SimServer server) {
        Known about = known(server.group.name);
        long epoch = server.group.agent(server.name).toldWritableEpoch();
        for (SimServer other : server.group.servers) {
            long others = other == server ? 0 : server.group.agent(other.name).toldWritableEpoch();
            if (others == 0) {
                continue;
            }
            world.count("two-told-writable");
            // A switch of a lossless group needn't wait until the former primary's permission ends.
            if (epoch == others || !about.choseLossless) {
                throw violated(
                        "16 load balancers are sent to one",
                        server.name + " (epoch " + epoch + ") and " + other.name + " (epoch " + others
                                + ") are both said to take writes");
            }
        }
    }

    /**
     * A server that runs and holds every acknowledged write of its lossless group, if that can be known; null if there is none. A
     * restarted MariaDB server may have dropped writes that it had acknowledged. Then the other servers must be there and know better.
     */
    @Nullable
    String holdsEverything(SimGroup group) {
        Known about = known(group.name);
        // A restore may erase the only copy of a write that was acknowledged before the group became lossless.
        if (about.erased.stream()
                .filter(about.everAcknowledged::contains)
                .anyMatch(erased -> group.servers.stream().noneMatch(server -> server.holds(erased)))) {
            return null;
        }
        for (SimServer server : group.servers) {
            if (group.lossless()
                    && (group.kind == PositionKind.MYSQL_GTID || othersKnow(group))
                    && server.answers()
                    && !server.rebuilding
                    && !server.brokenApplier
                    && about.acknowledged.stream().allMatch(server::holds)
                    && coversFloor(group, server)
                    && !wroteForAllAnybodyKnows(group, server)
                    // What one has that can't apply it may have been promised, for all that anybody knows.
                    && group.servers.stream()
                            .noneMatch(other -> other.brokenApplier && other.promisedBeyond(server) != 0)) {
                return server.name;
            }
        }
        return null;
    }

    /** True if the log's primary is ahead of the server only by transactions that it wrote as a replica. These look like clients' writes. */
    private boolean wroteForAllAnybodyKnows(SimGroup group, SimServer server) {
        Group known = newest().group(group.name);
        SimServer primary = known == null ? server : group.server(known.primary());
        return primary.beyond(server) != 0 && primary.promisedBeyond(server) == 0;
    }

    /** False if the server lacks something that an earlier candidate had. The masters cannot know that it was never acknowledged. */
    private boolean coversFloor(SimGroup group, SimServer server) {
        Group known = newest().group(group.name);
        return known == null || group.kind.parse(server.look().received()).covers(group.kind.parse(known.floor()));
    }

    private boolean othersKnow(SimGroup group) {
        Group known = newest().group(group.name);
        return group.kind == PositionKind.MARIADB_GTID
                && known != null
                && known.acknowledgers() > 0
                && known.followers().size() == group.servers.size() - 1
                && !(known.phase() instanceof Phase.Sealing sealing && sealing.target() != null)
                && known.followers().stream()
                        .map(follower -> group.agent(follower.name()).sighting())
                        .allMatch(seen -> seen != null && seen.historyComplete());
    }

    /** Checks a replica that has begun to receive from a source. */
    void follows(SimServer replica, SimServer source) {
        Known about = known(replica.group.name);
        about.unreported.addAll(about.unreportedAfterCatchUp.getOrDefault(replica.name, List.of()));
        if (about.openedEpoch == 0 || about.newestOpened != source || about.diverged) {
            return;
        }
        Group group = newest().group(replica.group.name);
        if (group == null
                || !group.primary().equals(source.name)
                || !group.members().containsKey(replica.name)
                || group.member(replica.name).standing() != Standing.FOLLOWING) {
            return;
        }
        long extra = replica.promisedBeyond(source);
        if (extra != 0 && source.up() && !(group.phase() instanceof Phase.Sealing)) {
            throw violated(
                    "10 histories don't part",
                    replica.name + " follows " + source.name + " and holds " + SimServer.text(extra)
                            + ", which that one lacks");
        }
    }

    /**
     * The reason why a group isn't well; null if it is well. A well group is steady, its primary acknowledges writes, DNS shows that
     * primary, and clients are sent to the replicas that follow.
     */
    @Nullable
    String notWell(SimGroup simGroup, long since) {
        Group group = newest().group(simGroup.name);
        if (group == null) {
            return "not adopted";
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return "phase " + group.phase();
        }
        if (!group.reign().unmanagedAcks().isEmpty()) {
            return "no failover is possible since " + group.reign().unmanagedAcks() + " acknowledged";
        }
        Known about = known(simGroup.name);
        SimServer writer = about.acknowledgedBy;
        if (about.acknowledgedAt < since || writer == null || !writer.name.equals(group.primary())) {
            return "primary " + group.primary() + " acknowledges nothing";
        }
        if (group.names().publishedEpoch() != group.epoch()
                || !world.dns.shows(simGroup.name, group.epoch(), group.primary())) {
            return "DNS doesn't show epoch " + group.epoch();
        }
        for (SimServer server : simGroup.servers) {
            boolean follows = group.members().containsKey(server.name)
                    && group.member(server.name).standing() == Standing.FOLLOWING;
            if (!follows && server.beyond(simGroup.server(group.primary())) == 0) {
                return server.name + " doesn't follow, though it holds nothing that the primary lacks";
            }
            if (follows
                    && !server.brokenApplier
                    && !group.names().serving().well().contains(server.name)) {
                return "clients aren't sent to " + server.name + ", though it follows";
            }
        }
        return null;
    }
}
