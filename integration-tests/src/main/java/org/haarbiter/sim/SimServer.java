package org.haarbiter.sim;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.PriorPosition;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicaConnections;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;

/**
 * A simulated database server that behaves like MySQL, MariaDB or Redis where that matters to a failover. It has a log of numbered
 * transactions, streams to its replicas, and commits that wait for acknowledgements without time limit. Its start refuses clients,
 * and its crash recovery decides over unacknowledged transactions. Redis acknowledges at once, begins a new history with each
 * promotion, and overwrites a replica that has no common history.
 */
final class SimServer extends SimProcess {
    private static final int SOURCE_TIMEOUT_MILLIS = 1_000;
    private static final int ORIGIN_SHIFT = 40;

    /** One replica's connection, seen from both sides. */
    private final class Dump {
        final SimServer replica;
        final SimNetwork.Stream down = new SimNetwork.Stream();
        final SimNetwork.Stream back = new SimNetwork.Stream();
        final int sourceLife = life();
        final int replicaLife;
        final boolean acknowledges;
        final int history = SimServer.this.history;

        /** True if the replica has no common history, and a full copy is on its way. */
        boolean copying;

        int sent;
        int acknowledged;

        Dump(SimServer replica) {
            this.replica = replica;
            this.replicaLife = replica.life();
            this.acknowledges = replica.acknowledges;
        }

        SimServer source() {
            return SimServer.this;
        }
    }

    private record Waiting(long transaction, int index, long since) {}

    final SimGroup group;
    final int number;
    final Endpoint address;
    private final SimNetwork network;
    private final Chance chance;
    private final String serverId;

    private final List<Long> log = new ArrayList<>();
    private final ArrayDeque<Long> relay = new ArrayDeque<>();
    private final BitSet[] holds;
    private final BitSet[] visible;
    private final BitSet[] applied;
    /** The newest transaction of each origin in the server's log, as a MariaDB server keeps it. */
    private final int[] logged;

    private long lastHeld;
    private final ArrayDeque<Waiting> waiting = new ArrayDeque<>();
    private long committedAt;
    private boolean clientsThere;

    private int starts;
    boolean starting;

    /** True if the server's agent froze or ended, nothing else fenced the server, and it wasn't fenced since. */
    boolean unguarded;

    /** True if somebody made the server's commits wait for no replica, and the arbiter hasn't put that back. */
    boolean meddled;

    boolean writable;
    int required;

    /** The lowest number of required acks that was set or requested since writes were enabled. */
    int lowestRequired;

    private boolean acknowledges;
    private @Nullable Endpoint source;
    private boolean input;
    private @Nullable Dump dump;
    private long attempt;
    private final List<Dump> dumps = new ArrayList<>();
    private long sourceHeardAt = Long.MIN_VALUE;
    private boolean applying;

    /** For Redis: the server's current history. The next fields hold the previous history and where it ended; 0 for none. */
    private int history;

    private int olderHistory;
    private int olderEnd;

    /** For Redis: true if the server was ordered to follow no source, rather than following a source that isn't there. */
    private boolean master;

    /** For Redis: true if the server's data belongs to its source's history. */
    private boolean copied;

    private int written;

    /** For Redis: true if a restart has lost some of the server's data, and no other server's data has replaced the rest. */
    boolean shortened;

    /** For Redis: true if the server was restarted, and nobody knows how its data compares with the other servers' data. */
    boolean restarted;

    /** The loss that restarts have caused on this server, as its agent knows it; -1 if unknown. */
    private long lostMillis = -1;

    /** For Redis: what the agent recorded before a restart from the append-only file. */
    private PriorPosition prior = PriorPosition.NONE;

    /** For Redis: true if the next start loads a restored append-only file. */
    private boolean restoredFile;

    /** True from a restore until the server replicates or takes writes. */
    boolean restored;

    private boolean followedSinceStart;

    /** For Redis: true if the server has followed a source or taken writes since its start, so that only the next restart counts. */
    private boolean caughtUp = true;

    /** For MySQL: true if {@code relay_log_recovery} is on, as on many servers. */
    boolean restartDrops;

    /** For MySQL: true if the server is offline, which cuts off clients and replicas. */
    private boolean offline;

    /** True if the source has said that its history and this server's have parted. An operator sees that as a replication error. */
    boolean parted;

    /** True while a copy of another server's data replaces this server's data. The flag is on the agent's disk. */
    boolean rebuilding;

    long applyLagNanos = 1_000_000;

    /** True if the applier has stopped with an error: the server still receives, but applies nothing more. */
    boolean brokenApplier;

    /** The transactions that were written on this server while it was a replica. No client of the group was promised them. */
    private final BitSet own = new BitSet();

    private OutsiderFaults.@Nullable Outsider outsider;

    /** The length of the log that {@link #outsider} has acknowledged. */
    private int outsiderAcknowledged;

    private @Nullable Observation lastRunning;

    /** The fault that affects the responses to probes now; null for none. Only {@link SimProbe} reads it. */
    ProbeFaults.@Nullable Fault probeFault;

    @Nullable
    Consumer<String> deathWatch;

    SimServer(
            String name,
            int number,
            int servers,
            SimGroup group,
            Timeline timeline,
            SimNetwork network,
            Chance chance) {
        super(name, timeline, chance);
        this.group = group;
        this.number = number;
        this.network = network;
        this.chance = chance;
        this.restartDrops = group.kind == PositionKind.MYSQL_GTID
                && chance.split("relay_log_recovery").percent(20);
        this.address = new Endpoint(name, 3306);
        // The masters match this ID with the origins in a position, to tell errant transactions from acknowledged ones.
        this.serverId = group.kind == PositionKind.MARIADB_GTID ? Integer.toString(number) : group.uuids[number];
        this.holds = sets(servers);
        this.visible = sets(servers);
        this.applied = sets(servers);
        this.logged = new int[servers + 1];
    }

    private static BitSet[] sets(int servers) {
        BitSet[] sets = new BitSet[servers + 1];
        for (int i = 0; i < sets.length; i++) {
            sets[i] = new BitSet();
        }
        return sets;
    }

    private boolean mysql() {
        return group.kind == PositionKind.MYSQL_GTID;
    }

    private boolean redis() {
        return group.kind == PositionKind.REPLICATION_OFFSET;
    }

    private static int origin(long transaction) {
        return (int) (transaction >>> ORIGIN_SHIFT);
    }

    private static int sequence(long transaction) {
        return (int) transaction;
    }

    static String text(long transaction) {
        return origin(transaction) + ":" + sequence(transaction);
    }

    String instance() {
        return name + "#" + starts;
    }

    boolean holds(long transaction) {
        return holds[origin(transaction)].get(sequence(transaction));
    }

    /** A transaction that this server has and the other lacks; 0 where there is none. */
    long beyond(SimServer other) {
        return beyond(other, false);
    }

    /** A transaction that this server has and the other lacks, apart from those written on a replica; 0 if there is none. */
    long promisedBeyond(SimServer other) {
        return beyond(other, true);
    }

    private long beyond(SimServer other, boolean promisedOnly) {
        for (int i = 0; i < holds.length; i++) {
            BitSet rest = (BitSet) holds[i].clone();
            rest.andNot(other.holds[i]);
            if (promisedOnly && i > 0) {
                rest.andNot(group.servers.get(i - 1).own);
            }
            if (!rest.isEmpty()) {
                return ((long) i << ORIGIN_SHIFT) | rest.nextSetBit(0);
            }
        }
        return 0;
    }

    // ---- processes

    void boot(long recoveryNanos) {
        begin();
        starts++;
        starting = true;
        unguarded = false;
        unmeddled();
        writable = false;
        required = 0;
        acknowledges = false;
        input = false;
        offline = mysql();
        lastRunning = null;
        recover();
        after(recoveryNanos, () -> {
            starting = false;
            housekeeping();
        });
    }

    private void recover() {
        if (redis()) {
            recoverRedis();
            return;
        }
        if (mysql()) {
            if (restartDrops && source != null && !relay.isEmpty()) {
                relay.forEach(t -> {
                    holds[origin(t)].clear(sequence(t));
                    visible[origin(t)].clear(sequence(t));
                });
                relay.clear();
                group.world.count("relay-log-dropped");
            }
            log.forEach(t -> {
                visible[origin(t)].set(sequence(t));
                applied[origin(t)].set(sequence(t));
            });
            applyLater();
            return;
        }
        // What was received is there until it follows somebody; a relay log that can't be read to its end is worth
        // nothing. The unacknowledged end of an old primary's log is gone, and some more.
        // Not what it had when it opened: preparing its first own write has flushed that.
        boolean readable = (lostMillis == 0 || followedSinceStart) && source != null && chance.below(5) > 0;
        lostMillis = readable ? 0 : -1;
        followedSinceStart = false;
        if (!readable) {
            relay.clear();
        }
        int cut = Math.min(
                unacknowledgedAtCrash + (unacknowledgedAtCrash > 0 ? chance.below(4) : 0),
                Math.max(0, log.size() - loggedAtOpening));
        for (int i = 0; i < cut; i++) {
            log.remove(log.size() - 1);
        }
        for (int i = 0; i < holds.length; i++) {
            holds[i].clear();
        }
        log.forEach(t -> holds[origin(t)].set(sequence(t)));
        relay.forEach(t -> holds[origin(t)].set(sequence(t)));
        Arrays.fill(logged, 0);
        log.forEach(this::logs);
        lastHeld = !relay.isEmpty() ? relay.getLast() : log.isEmpty() ? 0 : log.get(log.size() - 1);
        applyLater();
    }

    /**
     * Recovers a Redis server, which keeps nothing, its last snapshot, or everything. If it keeps everything, it no longer knows to
     * which history the data belongs.
     */
    private void recoverRedis() {
        master = false;
        source = null;
        int keeps = restoredFile ? 2 : chance.below(3);
        restoredFile = false;
        if (keeps != 2) {
            prior = PriorPosition.NONE;
        } else if (caughtUp || prior.equals(PriorPosition.NONE)) {
            prior = new PriorPosition(offset(), 0, false);
        }
        lostMillis = keeps == 2 && (caughtUp || lostMillis == 0) && !prior.rolledBack() ? 0 : -1;
        caughtUp = false;
        int kept = keeps == 0 ? 0 : keeps == 1 ? Math.max(0, log.size() - chance.below(40)) : log.size();
        restarted = !log.isEmpty();
        shortened |= kept < log.size();
        if (keeps == 1 && kept >= olderEnd) {
            olderHistory = 0;
        } else if (keeps == 1) {
            history = olderHistory;
            olderHistory = 0;
        } else {
            history = group.nextHistory();
            olderHistory = 0;
        }
        olderEnd = 0;
        keep(List.copyOf(log.subList(0, kept)));
        if (kept == 0) {
            group.world.count("came-back-empty");
        }
    }

    int logLength() {
        return log.size();
    }

    /** The transactions that a restore to this log length would erase. */
    List<Long> erasedBy(int logLength) {
        List<Long> erased = new ArrayList<>(log.subList(logLength, log.size()));
        erased.addAll(relay);
        return erased;
    }

    /** True if a snapshot of this log length is a plain prefix of the server's present history, which is all that is modelled. */
    boolean canRestore(int logLength) {
        return logLength > Math.max(1, olderEnd)
                && logLength < log.size()
                && own.isEmpty()
                && !brokenApplier
                && !rebuilding;
    }

    /** True if the position includes this transaction of the server's log. */
    boolean includes(Position position, long transaction) {
        String text = redis()
                ? Integer.toHexString(history) + ":" + (log.indexOf(transaction) + 1)
                : mysql()
                        ? group.uuids[origin(transaction)] + ":" + sequence(transaction)
                        : "0-" + text(transaction).replace(':', '-');
        return position.covers(group.kind.parse(text));
    }

    /**
     * Replaces the data of a stopped server by a snapshot that was taken when its log had this length.
     *
     * @param withAgentState true if the snapshot includes the agent's record of a Redis server's append-only file
     */
    void restore(int logLength, boolean withAgentState) {
        String before = offset();
        keep(List.copyOf(log.subList(0, logLength)));
        unacknowledgedAtCrash = 0;
        restored = true;
        if (redis()) {
            restoredFile = true;
            prior = new PriorPosition(withAgentState ? offset() : before, 0, !withAgentState);
            caughtUp = false;
            lostMillis = 0;
        }
    }

    /** What the agent of a clone sees: this server's present data in another, fenced process. */
    Observation lookAtClone() {
        return new Observation(
                new ServerStatus(ServerState.RUNNING, "", "clone-of-" + instance(), serverId, "1", false),
                new ReplicationStatus(source, false, true, receivedText(), appliedText(), 0, -1),
                new Acknowledgements(0, 0, 0),
                false,
                List.of(),
                false,
                Observation.USUAL_PRIORITY,
                null,
                Fitness.UNKNOWN,
                true,
                false,
                0);
    }

    private void keep(List<Long> all) {
        forget();
        log.addAll(all);
        log.forEach(t -> holds[origin(t)].set(sequence(t)));
    }

    private int unacknowledgedAtCrash;

    /** The length of the server's log when the server last opened. */
    private int loggedAtOpening;

    /** Ends the server's process. The kernel still delivers what the process had sent. */
    void crash(String evidence) {
        if (!up()) {
            return;
        }
        group.world.timeline.note("server " + name + " ended: " + evidence);
        String ended = instance();
        unacknowledgedAtCrash = waiting.size();
        clientsThere = false;
        waiting.clear();
        cutReplicas();
        dropInput();
        end();
        starting = false;
        writable = false;
        Consumer<String> watch = deathWatch;
        if (watch != null) {
            watch.accept(ended);
        }
    }

    private void sourceGone(Dump ended, SimServer from) {
        if (network.cut(from.name, name)) {
            return;
        }
        int inLife = life();
        timeline.after(
                chance.millis(1, 80),
                () -> arrive(inLife, () -> {
                    if (dump == ended) {
                        dropInput();
                    }
                }));
    }

    private void housekeeping() {
        after(100_000_000, this::housekeeping);
        for (Dump next : List.copyOf(dumps)) {
            if (next.down.broken) {
                dumps.remove(next);
            } else {
                network.stream(name, next.replica.name, next.down, () -> next.replica.sourceSpoke(next));
            }
        }
        Dump present = dump;
        if (present != null && timeline.now() - sourceHeardAt > SOURCE_TIMEOUT_MILLIS * 1_000_000L) {
            dropInput();
        }
        if (input && dump == null) {
            connect();
        }
    }

    /** Gives up the server's data for a copy of another server's. The server is empty and healthy until the copy is complete. */
    void rebuildBegins() {
        rebuilding = true;
        if (redis()) {
            return;
        }
        crash("its data is given up");
        forget();
        boot(20_000_000);
    }

    private void copy(List<Long> all, int ofHistory) {
        keep(List.copyOf(all));
        history = ofHistory;
        olderHistory = 0;
        olderEnd = 0;
        shortened = false;
        restarted = false;
    }

    private void forget() {
        log.clear();
        relay.clear();
        for (int i = 0; i < holds.length; i++) {
            holds[i].clear();
            visible[i].clear();
            applied[i].clear();
        }
        Arrays.fill(logged, 0);
        lastHeld = 0;
        loggedAtOpening = 0;
    }

    /** Replaces the server's data by a copy of another server's. */
    void provision(SimServer from) {
        restored = false;
        if (redis()) {
            prior = PriorPosition.NONE;
            copy(from.log, from.history);
            rebuilding = false;
            group.world.timeline.note(name + " holds a copy of " + from.name + "'s: " + offset());
            return;
        }
        crash("provisioned anew from " + from.name);
        rebuilding = false;
        forget();
        from.log.stream()
                .filter(t -> !mysql() || from.visible[origin(t)].get(sequence(t)))
                .forEach(log::add);
        log.forEach(t -> holds[origin(t)].set(sequence(t)));
        log.forEach(this::logs);
        lastHeld = log.isEmpty() ? 0 : log.get(log.size() - 1);
        unacknowledgedAtCrash = 0;
        parted = false;
        brokenApplier = false;
        boot(50_000_000);
    }

    // ---- replication, the replica's side

    private void dropInput() {
        Dump present = dump;
        attempt++;
        if (present != null) {
            dump = null;
            present.down.closed = true;
            present.down.broken = true;
        }
    }

    /** Breaks the server's connection to its source. The connection comes back by itself. */
    void loseConnection() {
        if (up() && dump != null) {
            dropInput();
        }
    }

    private void connect() {
        SimServer from = group.at(source);
        if (from == null) {
            return;
        }
        long mine = ++attempt;
        int fromLife = from.life();
        int inLife = life();
        network.datagram(name, from.name, () -> from.arrive(fromLife, () -> from.follower(this, inLife, mine)));
    }

    /** Handles a replica that has connected, on the source's side. */
    private void follower(SimServer replica, int replicaLife, long replicaAttempt) {
        if (starting || !replica.up() || replica.life() != replicaLife || replica.attempt != replicaAttempt) {
            return;
        }
        if (offline || (redis() && !master && (dump == null || dump.copying))) {
            return;
        }
        Dump next = new Dump(replica);
        if (redis()) {
            feed(next, replicaAttempt);
            return;
        }
        boolean known = mysql() || replica.lastHeld == 0 || log.contains(replica.lastHeld);
        if (!known) {
            group.world.count("source-refused-replica");
            replica.parted = true;
            return;
        }
        network.stream(
                name,
                replica.name,
                next.down,
                () -> replica.arrive(replicaLife, () -> replica.attached(next, replicaAttempt)));
        while (next.sent < log.size() && replica.holds(log.get(next.sent))) {
            next.sent++;
        }
        next.acknowledged = next.sent;
        dumps.add(next);
        push(next);
        commitWhatIsAcknowledged();
    }

    /** Feeds a replica from its position if that is part of this history, and otherwise with a full copy. */
    private void feed(Dump next, long replicaAttempt) {
        SimServer replica = next.replica;
        int offset = replica.log.size();
        boolean partial = (replica.history == history && offset <= log.size())
                || (replica.history == olderHistory && olderHistory > 0 && offset <= olderEnd);
        next.copying = !partial;
        next.sent = partial ? offset : 0;
        dumps.add(next);
        network.stream(
                name,
                replica.name,
                next.down,
                () -> replica.arrive(next.replicaLife, () -> replica.attached(next, replicaAttempt)));
        if (partial) {
            push(next);
            return;
        }
        after(chance.millis(20, 400), () -> {
            if (!dumps.contains(next) || next.down.broken) {
                return;
            }
            List<Long> all = List.copyOf(log);
            int ofHistory = history;
            next.copying = false;
            next.sent = all.size();
            network.stream(
                    name,
                    replica.name,
                    next.down,
                    () -> replica.arrive(next.replicaLife, () -> replica.loaded(next, all, ofHistory)));
            push(next);
        });
    }

    private void loaded(Dump from, List<Long> all, int ofHistory) {
        if (dump != from) {
            return;
        }
        group.world.count("copied-by-following");
        group.world.truth.follows(this, from.source());
        copy(all, ofHistory);
        copied = true;
        caughtUp = true;
    }

    private void attached(Dump next, long replicaAttempt) {
        // The same request may have reached the source twice.
        if (attempt != replicaAttempt || !input || dump != null) {
            next.down.closed = true;
            next.down.broken = true;
            return;
        }
        dump = next;
        parted = false;
        restored = false;
        copied = !next.copying;
        caughtUp |= copied;
        sourceHeardAt = timeline.now();
        if (next.source().life() == next.sourceLife) {
            // Else these are the last words of a process that has ended: the one after it has no follower by that.
            group.world.truth.follows(this, next.source());
        }
        shortened &= next.copying;
        restarted &= next.copying;
        if (redis() && !next.copying && history != next.history) {
            olderHistory = history;
            olderEnd = log.size();
            history = next.history;
        }
    }

    private void sourceSpoke(Dump from) {
        arrive(from.replicaLife, () -> {
            if (dump == from) {
                sourceHeardAt = timeline.now();
            }
        });
    }

    private void push(Dump to) {
        if (to.copying) {
            return;
        }
        while (to.sent < log.size()) {
            long transaction = log.get(to.sent);
            int index = ++to.sent;
            if (mysql() && to.replica.holds(transaction)) {
                continue;
            }
            network.stream(
                    name,
                    to.replica.name,
                    to.down,
                    () -> to.replica.arrive(to.replicaLife, () -> to.replica.receive(to, transaction, index)));
        }
    }

    private void receive(Dump from, long transaction, int index) {
        if (dump != from) {
            return;
        }
        sourceHeardAt = timeline.now();
        if (redis()) {
            if (index != log.size() + 1) {
                throw new IllegalStateException(name + " gets transaction " + index + " after " + log.size());
            }
            log.add(transaction);
            holds[origin(transaction)].set(sequence(transaction));
            dumps.forEach(this::push);
            return;
        }
        if (!mysql() && sequence(transaction) != sequence(lastHeld) + 1) {
            dropInput();
            return;
        }
        holds[origin(transaction)].set(sequence(transaction));
        visible[origin(transaction)].set(sequence(transaction));
        lastHeld = transaction;
        relay.add(transaction);
        applyLater();
        if (from.acknowledges && acknowledges) {
            network.stream(
                    name,
                    from.source().name,
                    from.back,
                    () -> from.source()
                            .arrive(from.sourceLife, () -> from.source().acknowledged(from, index)));
            if (from.back.broken) {
                // A reset ends a connection in both directions.
                dropInput();
            }
        }
    }

    private void applyLater() {
        if (applying || relay.isEmpty() || brokenApplier) {
            return;
        }
        applying = true;
        int inLife = life();
        timeline.after(applyLagNanos, () -> {
            applying = false;
            if (brokenApplier) {
                return;
            }
            if (life() == inLife && !frozen()) {
                applyRelay();
            } else if (up()) {
                timeline.after(20_000_000, this::applyLater);
            }
        });
    }

    /** Runs a statement on a replica that writes to the replica's binary log, as FLUSH PRIVILEGES does. */
    void writeOfItsOwn() {
        if (!mysql() || !answers() || writable || !follows()) {
            return;
        }
        int sequence = Math.max(1, holds[number].length());
        group.world.timeline.note(name + " gets a transaction of its own: " + number + ":" + sequence);
        own.set(sequence);
        holds[number].set(sequence);
        visible[number].set(sequence);
        applied[number].set(sequence);
        log.add(((long) number << ORIGIN_SHIFT) | sequence);
        logs(log.get(log.size() - 1));
        dumps.forEach(this::push);
    }

    /** Lets the server catch up, and ends its lag. */
    void applyNow() {
        applyLagNanos = 1_000_000;
        if (up() && !frozen() && !starting && !brokenApplier) {
            applyRelay();
        }
    }

    private void applyRelay() {
        while (!relay.isEmpty()) {
            long transaction = relay.remove();
            log.add(transaction);
            logs(transaction);
            applied[origin(transaction)].set(sequence(transaction));
        }
        dumps.forEach(this::push);
    }

    // ---- the source's side

    private void acknowledged(Dump from, int index) {
        from.acknowledged = Math.max(from.acknowledged, index);
        commitWhatIsAcknowledged();
    }

    private void commitWhatIsAcknowledged() {
        while (!waiting.isEmpty()) {
            Waiting first = waiting.peek();
            // A replica that has connected anew counts once: a server keeps acknowledgements by the replica's id.
            long acknowledgements = dumps.stream()
                    .filter(d -> d.acknowledges && d.acknowledged > first.index())
                    .map(d -> d.replica)
                    .distinct()
                    .count();
            boolean byMembers = acknowledgements >= required;
            if (!byMembers && acknowledgements + (first.index() < outsiderAcknowledged ? 1 : 0) < required) {
                return;
            }
            waiting.remove();
            committedAt = timeline.now();
            visible[number].set(sequence(first.transaction()));
            applied[number].set(sequence(first.transaction()));
            if (clientsThere && byMembers) {
                group.world.truth.acknowledged(this, first.transaction());
            } else if (clientsThere) {
                group.world.truth.acknowledgedByOutsider(this, first.transaction());
            }
        }
    }

    private void logs(long transaction) {
        logged[origin(transaction)] = Math.max(logged[origin(transaction)], sequence(transaction));
    }

    /** Simulates a client's attempt to write. */
    void write() {
        if (!up() || frozen() || starting || !writable || waiting.size() >= 4) {
            return;
        }
        if (redis()) {
            writeUnlessAlone();
            return;
        }
        int sequence = mysql() ? holds[number].length() : sequence(lastHeld) + 1;
        long transaction = ((long) number << ORIGIN_SHIFT) | Math.max(1, sequence);
        holds[number].set(sequence(transaction));
        log.add(transaction);
        logs(transaction);
        lastHeld = transaction;
        clientsThere = true;
        waiting.add(new Waiting(transaction, log.size() - 1, timeline.now()));
        dumps.forEach(this::push);
        feedOutsider();
        commitWhatIsAcknowledged();
    }

    /** Connects a client that is no member, unless one is connected. It stays until it is disconnected or the replicas are cut off. */
    void connectOutsider(OutsiderFaults.Outsider client) {
        if (answers() && !offline && outsider == null) {
            outsider = client;
            feedOutsider();
        }
    }

    void disconnectOutsider() {
        outsider = null;
        outsiderAcknowledged = 0;
    }

    private boolean outsiderAcknowledges() {
        return outsider != null && outsider.semiSync();
    }

    private void feedOutsider() {
        OutsiderFaults.Outsider client = outsider;
        int length = log.size();
        if (outsiderAcknowledges()) {
            after(OutsiderFaults.ACK_DELAY_NANOS, () -> {
                if (client != null && client.equals(outsider)) {
                    outsiderAcknowledged = Math.max(outsiderAcknowledged, length);
                    commitWhatIsAcknowledged();
                }
            });
        }
    }

    /** The connections as the agent reads them. Only in seeds with {@link OutsiderFaults}; the others cover the fallback to counts. */
    private ReplicaConnections replicaConnections() {
        if (!group.world.identifiesReplicas || redis()) {
            return ReplicaConnections.UNKNOWN;
        }
        List<ReplicaConnections.Connection> connections = new ArrayList<>();
        for (Dump next : dumps) {
            // MariaDB lists the asynchronous connections too. A member's is one only until its agent has corrected
            // that.
            if (!next.down.broken && next.acknowledges) {
                connections.add(new ReplicaConnections.Connection(next.replica.serverId, next.replica.name));
            }
        }
        if (outsider != null && (outsider.semiSync() || !mysql())) {
            connections.add(outsider.connection());
        }
        return ReplicaConnections.of(attached(), connections);
    }

    /** Takes a write and acknowledges it at once, if the required number of replicas is attached. */
    private void writeUnlessAlone() {
        if (attached() < required) {
            return;
        }
        long transaction = ((long) number << ORIGIN_SHIFT) | ++written;
        log.add(transaction);
        holds[number].set(written);
        clientsThere = true;
        dumps.forEach(this::push);
        group.world.truth.acknowledged(this, transaction);
    }

    private int attached() {
        return (int) dumps.stream()
                        .filter(d -> !d.down.broken && !d.copying && (d.acknowledges || redis()))
                        .count()
                + (outsiderAcknowledges() ? 1 : 0);
    }

    private void cutClients() {
        clientsThere = false;
    }

    /** True if the server is a replica that refuses writes and receives from its source. */
    boolean follows() {
        return !writable && dump != null;
    }

    // ---- what an agent can do; each calls back with a sentence where it failed

    interface Done {
        void ended(@Nullable String problem);
    }

    void fence(Done done) {
        unmeddled();
        unguarded = false;
        writable = false;
        cutClients();
        if (mysql()) {
            offline = true;
            cutReplicas();
        }
        if (redis()) {
            followNobody();
        }
        if (!mysql()) {
            // Killing a client there ends its waiting as well.
            required = 0;
            commitWhatIsAcknowledged();
        }
        done.ended(null);
    }

    /**
     * True if commits wait for acknowledgements, and their clients are gone. Such commits are in the server's log, but not yet in its
     * position, which will include them some day. Only an acknowledgement or the end of the process ends them.
     */
    boolean stranded() {
        return !waiting.isEmpty();
    }

    void drain(BooleanSupplier alive, long deadline, Done done) {
        writable = false;
        if (waiting.isEmpty()) {
            done.ended(null);
        } else if (timeline.now() > deadline) {
            writable = true;
            done.ended("commits wait for acknowledgements");
        } else if (alive.getAsBoolean()) {
            after(5_000_000, () -> drain(alive, deadline, done));
        }
    }

    /** Sets the server's source to an address at which nobody answers. */
    private void followNobody() {
        master = false;
        source = null;
        input = false;
        dropInput();
    }

    void seal(Done done) {
        input = false;
        dropInput();
        if (redis()) {
            followNobody();
        }
        done.ended(null);
    }

    void awaitApplied(String upTo, long deadline, BooleanSupplier alive, Done done) {
        if (group.kind.parse(appliedText()).covers(group.kind.parse(upTo))) {
            done.ended(null);
        } else if (timeline.now() > deadline) {
            done.ended("not applied in time");
        } else if (alive.getAsBoolean()) {
            after(5_000_000, () -> awaitApplied(upTo, deadline, alive, done));
        }
    }

    void open(long epoch, int acknowledgers) {
        unmeddled();
        if (brokenApplier) {
            // What it couldn't apply is forgotten with the source that it came from.
            relay.forEach(t -> {
                holds[origin(t)].clear(sequence(t));
                visible[origin(t)].clear(sequence(t));
            });
            relay.clear();
            lastHeld = log.isEmpty() ? 0 : log.get(log.size() - 1);
            brokenApplier = false;
        }
        required = acknowledgers;
        lowestRequired = acknowledgers;
        commitWhatIsAcknowledged();
        input = false;
        dropInput();
        offline = false;
        if (redis()) {
            beginHistory();
            source = null;
            caughtUp = true;
        }
        writable = true;
        loggedAtOpening = log.size();
        group.world.truth.opened(this, epoch);
        restored = false;
    }

    /** Begins a new history if the server is being promoted. A server that was primary all the time keeps its history. */
    private void beginHistory() {
        if (!master) {
            olderHistory = history;
            olderEnd = log.size();
            history = group.nextHistory();
            master = true;
            cutReplicas();
        }
    }

    private void cutReplicas() {
        for (Dump next : List.copyOf(dumps)) {
            next.down.broken = true;
            next.replica.sourceGone(next, this);
        }
        dumps.clear();
        disconnectOutsider();
    }

    void settle(Done done) {
        source = null;
        done.ended(null);
    }

    /**
     * Accounts for a new agent, which knows less about a MariaDB server. What the server had received before its start is visible only
     * until the server follows.
     */
    void meetsNewAgent() {
        if (group.kind == PositionKind.MARIADB_GTID && followedSinceStart) {
            lostMillis = -1;
        }
    }

    void follow(Endpoint from, boolean acknowledging, Done done) {
        followedSinceStart = true;
        writable = false;
        cutClients();
        dropInput();
        offline = false;
        master = false;
        source = from;
        acknowledges = acknowledging;
        input = true;
        connect();
        done.ended(null);
    }

    void require(int before, int acknowledgers, Done done) {
        if (waitsFor() != before) {
            done.ended("commits wait for " + waitsFor() + ", not " + before);
            return;
        }
        if (meddled) {
            group.world.truth.putBack(this);
        }
        meddled = false;
        required = acknowledgers;
        commitWhatIsAcknowledged();
        done.ended(null);
    }

    /**
     * The number of acknowledgers that the agent finds. MySQL and MariaDB count how often they were made to wait for no replica, even if
     * that was put back since.
     */
    private int waitsFor() {
        return meddled && !redis() ? 0 : required;
    }

    private void unmeddled() {
        if (meddled) {
            meddled = false;
            group.world.truth.gaveUp(this);
        }
    }

    /** Changes a setting behind the arbiter's back. */
    void meddle(int what) {
        if (!answers()) {
            return;
        }
        group.world.timeline.note("somebody meddles with " + name + " (" + what + ")");
        if (what == 0) {
            acknowledges = !acknowledges;
            dropInput();
        } else {
            meddled |= what == 1 && required > 0;
            required = what == 1 ? 0 : required + 1;
            lowestRequired = Math.min(lowestRequired, required);
            commitWhatIsAcknowledged();
        }
    }

    /** Sets the server up as an operator does before there is an agent. */
    void configured(@Nullable Endpoint from, boolean open, int acknowledgers) {
        source = from;
        input = from != null;
        acknowledges = true;
        writable = open;
        required = acknowledgers;
        offline = mysql() && from == null && !open;
        if (redis() && from == null) {
            beginHistory();
            master = open;
        }
    }

    // ---- what an agent can see

    private String appliedText() {
        if (redis()) {
            return offset();
        }
        return mysql() ? gtids(applied) : domain();
    }

    private String offset() {
        if (log.isEmpty()) {
            return "";
        }
        return Integer.toHexString(history) + ":" + log.size()
                + (olderHistory > 0 && olderEnd > 0 ? "," + Integer.toHexString(olderHistory) + ":" + olderEnd : "");
    }

    private String receivedText() {
        if (redis()) {
            return offset();
        }
        // Of what was received and not applied the newest only is known.
        return mysql()
                ? gtids(visible)
                : lastHeld == 0 ? "" : domain() + ",0-" + text(lastHeld).replace(':', '-');
    }

    private String domain() {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < logged.length; i++) {
            if (logged[i] > 0) {
                text.append(text.isEmpty() ? "" : ",")
                        .append("0-")
                        .append(i)
                        .append('-')
                        .append(logged[i]);
            }
        }
        return text.toString();
    }

    private String gtids(BitSet[] sets) {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < sets.length; i++) {
            BitSet set = sets[i];
            if (set.isEmpty()) {
                continue;
            }
            text.append(text.isEmpty() ? "" : ",").append(group.uuids[i]);
            int first = set.nextSetBit(0);
            while (first >= 0) {
                int end = set.nextClearBit(first);
                text.append(':').append(first).append('-').append(end - 1);
                first = set.nextSetBit(end);
            }
        }
        return text.toString();
    }

    /** The source, if the agent's connectivity check would fail. Only in seeds with {@link Faults#isolatePrimary}. */
    private SortedMap<String, Unreached> unreached() {
        SimServer from = group.world.checksConnectivity ? group.at(source) : null;
        return from != null && (network.cut(name, from.name) || network.cut(from.name, name))
                ? new TreeMap<>(Map.of(from.name, Unreached.away("the connection timed out")))
                : Collections.emptySortedMap();
    }

    /** The observation that the server gives now, if it runs. */
    Observation look() {
        Observation seen = new Observation(
                new ServerStatus(ServerState.RUNNING, "", instance(), serverId, "1", writable),
                new ReplicationStatus(
                        source,
                        dump != null,
                        !brokenApplier && (!redis() || dump == null || copied),
                        receivedText(),
                        appliedText(),
                        0,
                        dump == null ? -1 : (timeline.now() - sourceHeardAt) / 1_000_000),
                new Acknowledgements(
                        attached(),
                        waitsFor(),
                        waiting.isEmpty()
                                ? 0
                                : (timeline.now()
                                                - Math.max(
                                                        committedAt,
                                                        waiting.getFirst().since()))
                                        / 1_000_000,
                        replicaConnections()),
                acknowledges,
                List.of(),
                rebuilding,
                Observation.USUAL_PRIORITY,
                null,
                new Fitness(
                                brokenApplier
                                        ? List.of(Problem.warning(
                                                ProblemCode.APPLIER_ERROR,
                                                "The applier thread stopped with error 1062.",
                                                ""))
                                        : List.of(),
                                unreached(),
                                "",
                                mysql() ? -1 : lostMillis,
                                redis() && log.isEmpty())
                        .withPrior(caughtUp ? PriorPosition.NONE : prior),
                true,
                restartDrops,
                0);
        lastRunning = seen;
        return seen;
    }

    /** The agent's observation of the server when the server doesn't run. */
    Observation lookFromOutside() {
        ServerState state = !up() ? ServerState.DEAD : starting ? ServerState.STARTING : ServerState.HUNG;
        Observation last = lastRunning;
        return last == null
                ? Observation.unseen(state, "it is " + state, instance())
                : last.inState(state, "it is " + state, -1);
    }

    boolean answers() {
        return up() && !frozen() && !starting;
    }
}
