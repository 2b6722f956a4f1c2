package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Patience;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.probe.Openings;
import org.haarbiter.agent.engine.probe.Watched;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.DeathWatch;
import org.haarbiter.settings.Credentials;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The commands that change the server's role. */
final class Orders {
    private static final Logger LOG = LoggerFactory.getLogger(Orders.class);

    static final String[] STOP_FOLLOWING = {"REPLICAOF", "127.0.0.1", "1"};
    private static final String[] UNPAUSE = {"CLIENT", "UNPAUSE"};

    private static final long FENCE_LOGIN_NANOS = 100_000_000;
    private static final long ASK_NANOS = 50_000_000;
    /** The time limit for cutting clients. Cutting 9,000 clients took 190 ms of the server's own time; nobody can write meanwhile. */
    private static final long CUT_NANOS = 1_000_000_000;
    /** The time limit for an answer from a server that takes no writes. It may be busy for the agent or for others, and harms nobody. */
    private static final long CLOSED_NANOS = 1_000_000_000;

    private static final long UNDO_NANOS = 1_500_000_000;
    private static final long POLL_NANOS = 500_000;
    /** The pause before a refused fence is tried again. */
    private static final long REFUSED_NANOS = 5_000_000;
    /** The wait before a replica asks its source again. A handshake took 3 to 60 ms on a machine whose processors were all busy. */
    private static final long ASK_AGAIN_NANOS = 75_000_000;
    /** The most times that a source is asked again: at 75, 225 and 525 ms. Redis itself asks after a second. */
    private static final int MOST_ASKS = 3;

    /**
     * The length of a drain's pause: longer than a planned switch takes. Writes are refused by min-replicas-to-write, which Redis checks
     * before a pause. But only a pause stops expiry, eviction and publishing, which would make the server's history longer.
     */
    private static final String PAUSE_MILLIS = "60000";

    private final RedisSettings settings;
    private final Links links;
    private final Looks looks;
    private final Watched<Attached> watched;
    private final Openings openings;
    private final DeathWatch watch;
    private final ConnectionReset reset;
    private final Line command;
    private final Line fencing;

    /** How often the present source was asked again. Used by the thread that follows. */
    private int asks = MOST_ASKS;

    private long askAgainNanos;

    Orders(
            RedisSettings settings,
            Links links,
            Looks looks,
            DeathWatch watch,
            ConnectionReset reset,
            Line command,
            Line fencing) {
        this.settings = settings;
        this.links = links;
        this.looks = looks;
        this.watched = looks.watched();
        this.openings = watched.openings();
        this.watch = watch;
        this.reset = reset;
        this.command = command;
        this.fencing = fencing;
    }

    /** The server's state as a command found it. */
    private record Found(Attached server, ServerInfo info, LiveSettings live, List<Object> answers) {}

    private Found find(String aim, long deadline) throws EngineException {
        Attached server = watched.living();
        try {
            List<Object> answers = command.with(server, deadline, link -> link.run(deadline, Looks.LOOK));
            return new Found(
                    server, ServerInfo.parse(Link.text(answers.get(0))), LiveSettings.parse(answers.get(1)), answers);
        } catch (RedisProblem e) {
            throw failed(aim, e);
        }
    }

    private EngineException failed(String aim, RedisProblem e) {
        if (e.kind() == RedisProblem.Kind.LOST) {
            watch.recheck();
        }
        String mend = e.is("NOPERM")
                ? "; the agent's account needs: "
                        + Account.statement(settings.agent().user())
                : "";
        return new EngineException(aim + ": " + e.getMessage() + mend, e);
    }

    // Fencing.

    void kill() throws EngineException {
        watch.kill(watched.reached("killing").process(), "a drill");
    }

    void fence(Patience patience) throws EngineException {
        Attached target = watched.reached("fencing");
        if (target.process().look() != null) {
            return;
        }
        Object unused = aheadOfAgents(target, () -> {
            closeOrKill(target, patience);
            return null;
        });
    }

    private interface Order {
        @Nullable
        Observation give() throws EngineException;
    }

    /**
     * Gives the order while the server is scheduled ahead of the agents, which normally go before the servers of their host. A server
     * mustn't wait behind them while it may be killed for being late, or while clients wait.
     */
    private @Nullable Observation aheadOfAgents(Attached server, Order order) throws EngineException {
        Runnable asBefore = server.process().stepForward();
        try {
            return order.give();
        } finally {
            asBefore.run();
            links.changes().add("raised its CPU priority for the duration of the step, if CAP_SYS_NICE allows it");
        }
    }

    private void closeOrKill(Attached target, Patience patience) throws EngineException {
        String why;
        int opened = openings.count();
        Patience whileAlive = () -> target.process().look() == null ? patience.leftNanos() : 0;
        do {
            try {
                // Mostly it is open. Where this process has only just started, its own login mustn't pass for a server
                // that doesn't obey.
                fencing.prepare(target, System.nanoTime() + FENCE_LOGIN_NANOS);
                boolean was = stopWritesPatiently(target, whileAlive);
                openings.closedByCommand(opened);
                if (was) {
                    cutClients(fencing, target);
                }
                return;
            } catch (RedisProblem e) {
                if (target.process().look() != null) {
                    watch.recheck();
                    return;
                }
                why = String.valueOf(e.getMessage());
                if (e.kind() != RedisProblem.Kind.NO_ANSWER) {
                    LockSupport.parkNanos(REFUSED_NANOS);
                }
            }
        } while (patience.leftNanos() > 0);
        openings.spareIfClosed(why);
        watch.kill(target.process(), why);
    }

    /**
     * Stops writes, and allows more time to a server that takes none anyway. Its answer may wait behind the clients that the agent
     * itself is cutting.
     */
    private boolean stopWritesPatiently(Attached target, Patience patience) throws RedisProblem {
        try {
            return stopWrites(target, System.nanoTime() + ASK_NANOS, patience);
        } catch (RedisProblem e) {
            if (e.kind() != RedisProblem.Kind.NO_ANSWER || !openings.closed()) {
                throw e;
            }
            return stopWrites(target, System.nanoTime() + CLOSED_NANOS, patience);
        }
    }

    /**
     * Makes the server refuse writes, after ending a script that is in the way.
     *
     * @return true if the server was a primary
     */
    private boolean stopWrites(Attached target, long deadline, Patience patience) throws RedisProblem {
        try {
            return refuse(target, deadline, patience);
        } catch (RedisProblem e) {
            if (!e.is("BUSY")) {
                throw e;
            }
            endScript(fencing, target, e, deadline);
            return refuse(target, deadline, patience);
        }
    }

    private boolean refuse(Attached target, long deadline, Patience patience) throws RedisProblem {
        long start = System.nanoTime();
        List<String[]> commands = List.of(
                new String[] {"INFO", "replication"}, new String[] {"CONFIG", "SET", "replica-read-only", "yes"});
        List<Object> said = fencing.with(target, deadline, link -> link.all(deadline, patience, commands));
        Link.check(said.get(0));
        ServerInfo info = ServerInfo.parse(Link.text(said.get(0)));
        boolean primary = info.primary();
        if (primary) {
            List<String[]> demote = List.<String[]>of(STOP_FOLLOWING);
            Link.check(fencing.with(target, deadline, link -> link.all(deadline, patience, demote))
                    .get(0));
        }
        if (!info.readOnly()) {
            // Else it matters to nobody whether the setting could be made.
            Link.check(said.get(1));
        }
        LOG.info("writes refused in {} us", (System.nanoTime() - start) / 1_000);
        return primary;
    }

    /**
     * Ends a script that keeps the server from doing anything else.
     *
     * @throws RedisProblem if the script can't be ended because it has written
     */
    private static void endScript(Line line, Attached target, RedisProblem busy, long deadline) throws RedisProblem {
        String kind = String.valueOf(busy.getMessage()).contains("FUNCTION KILL") ? "FUNCTION" : "SCRIPT";
        LOG.warn("ending a script of a client: {}", busy.getMessage());
        Object said = line.all(target, deadline, new String[] {kind, "KILL"}).get(0);
        if (!Link.text(said).startsWith("NOTBUSY")) {
            Link.check(said);
        }
        while (true) {
            Object answer = line.all(target, deadline, new String[] {"INFO", "replication"})
                    .get(0);
            if (!Link.text(answer).startsWith("BUSY")) {
                return;
            }
            if (System.nanoTime() - deadline > 0) {
                throw RedisProblem.noAnswer("a script that was told to end goes on");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Cuts the clients of a server that isn't the primary any more, so that they look for the new one. Their writes are refused already. */
    private void cutClients(Line line, Attached target) {
        long start = System.nanoTime();
        long deadline = start + CUT_NANOS;
        try {
            long cut = line.with(target, deadline, link -> {
                Object list =
                        link.run(deadline, List.<String[]>of(Link.CLIENTS)).get(0);
                List<String[]> kills =
                        Kills.of(Link.text(list), settings.agent().user(), links.own(), link.id());
                kills.add(new String[] {"CLIENT", "KILL", "TYPE", "pubsub"});
                kills.add(UNPAUSE);
                // A client that has gone by itself meanwhile is an error among the answers.
                long clients = 0;
                for (Object said : link.all(deadline, kills)) {
                    clients += said instanceof Long number ? number : 0;
                }
                return clients;
            });
            LOG.info("cut {} clients in {} us", cut, (System.nanoTime() - start) / 1_000);
        } catch (RedisProblem e) {
            LOG.warn("cutting the clients, whose writes are refused already: {}", e.getMessage());
            reset.reset();
        }
    }

    @Nullable
    Observation seal(long deadline) throws EngineException {
        Attached server = watched.living();
        return aheadOfAgents(server, () -> seal(server, deadline));
    }

    private @Nullable Observation seal(Attached server, long deadline) throws EngineException {
        String aim = "stopping the input";
        try {
            if (looks.replicaMayBePaused()) {
                // Redis forgets how far a paused replica has come when its link ends, and it counts as one that lacks
                // everything. This takes a turn of the server's for itself, which clients wait for.
                command.with(server, deadline, link -> link.all(deadline, List.<String[]>of(UNPAUSE)));
            }
            try {
                return stopInput(server, deadline);
            } catch (RedisProblem e) {
                if (!e.is("BUSY")) {
                    throw e;
                }
                endScript(command, server, e, deadline);
                return stopInput(server, deadline);
            }
        } catch (RedisProblem e) {
            throw failed(aim, e);
        }
    }

    /** Stops the input and reads the position in one turn of the server, since all that waits for the position waits for this. */
    private @Nullable Observation stopInput(Attached server, long deadline) throws RedisProblem {
        List<String[]> commands = new ArrayList<>();
        commands.add(new String[] {"INFO", "replication"});
        commands.add(STOP_FOLLOWING);
        commands.addAll(Looks.LOOK);
        int opened = openings.count();
        List<Object> said = command.with(server, deadline, link -> link.run(deadline, commands));
        if (ServerInfo.parse(Link.text(said.get(2))).closed()) {
            openings.closedByCommand(opened);
        }
        if (ServerInfo.parse(Link.text(said.get(0))).primary()) {
            cutClients(command, server);
        }
        return looks.seen(server, said.subList(2, said.size()));
    }

    // Planned switches.

    @Nullable
    Observation drain(long deadline) throws EngineException {
        String aim = "refusing new writes for a switch";
        Found before;
        try {
            before = find(aim, deadline);
        } catch (EngineException e) {
            throw new EngineException(e.getMessage() + ": nothing was changed, writes are open where they were", e);
        }
        if (!before.info().primary() || before.live().drained()) {
            return looks.seen(before.server(), before.answers());
        }
        LiveSettings live = before.live();
        int lagLimit = live.lagLimitSeconds() == 0 ? LiveSettings.USUAL_LAG_LIMIT_SECONDS : live.lagLimitSeconds();
        List<String[]> drain = new ArrayList<>();
        drain.add(new String[] {"CLIENT", "PAUSE", PAUSE_MILLIS, "WRITE"});
        drain.add(settings(LiveSettings.DRAINED, lagLimit, LiveSettings.NO_PINGS));
        drain.addAll(Looks.LOOK);
        try {
            List<Object> said = command.with(before.server(), deadline, link -> {
                try {
                    return link.run(deadline, drain);
                } catch (RedisProblem e) {
                    // Behind what may still be carried out, on the same connection: whatever becomes of it, this comes
                    // after.
                    link.send(List.of(
                            settings(live.minReplicas(), live.lagLimitSeconds(), looks.pingSeconds()), UNPAUSE));
                    link.await(System.nanoTime() + UNDO_NANOS);
                    throw e;
                }
            });
            return looks.seen(before.server(), said.subList(2, 4));
        } catch (RedisProblem e) {
            throw failed(
                    aim,
                    e.kind() == RedisProblem.Kind.NO_ANSWER || e.is("BUSY")
                            ? RedisProblem.noAnswer(e.getMessage()
                                    + ": a script or another long command holds it up; writes are open again")
                            : e);
        }
    }

    private static String[] settings(int minReplicas, int lagLimit, int pingSeconds) {
        return new String[] {
            "CONFIG",
            "SET",
            "min-replicas-to-write",
            Integer.toString(minReplicas),
            "min-replicas-max-lag",
            Integer.toString(lagLimit),
            "repl-ping-replica-period",
            Integer.toString(pingSeconds)
        };
    }

    // Opening.

    void promote(Promotion promotion, BooleanSupplier permitted, long deadline) throws EngineException {
        Object unused = aheadOfAgents(watched.living(), () -> {
            open(promotion, permitted, deadline);
            return null;
        });
    }

    private void open(Promotion promotion, BooleanSupplier permitted, long deadline) throws EngineException {
        String aim = "opening writes";
        Found now = awaitPosition(aim, promotion.upTo(), deadline);
        boolean replica = !now.info().primary();
        String[] opened = settings(promotion.acknowledgers(), now.live().lagLimitSeconds(), looks.pingSeconds());
        boolean ordered = false;
        try {
            // Not both at once: where the setting fails, writes must stay closed.
            if (replica && !isSet(now.live(), promotion.acknowledgers())) {
                command.run(now.server(), deadline, opened);
            }
            if (!permitted.getAsBoolean()) {
                throw new EngineException(
                        aim + ": the permission for epoch " + promotion.epoch() + " has run out: writes stay closed");
            }
            ordered = true;
            // An order that is lost on its way must not be given again: there is no permission for that.
            command.with(
                    now.server(),
                    deadline,
                    once(link -> replica
                            ? link.run(deadline, List.of(new String[] {"REPLICAOF", "NO", "ONE"}, UNPAUSE))
                            : link.run(deadline, List.of(opened, UNPAUSE))));
        } catch (RedisProblem e) {
            if (ordered
                    && e.kind() == RedisProblem.Kind.NO_ANSWER
                    && now.server().process().look() == null) {
                watch.kill(
                        now.server().process(),
                        "an order to open writes wasn't answered in time, and might be carried out when there is no"
                                + " permission any more");
            }
            throw failed(aim, e);
        }
    }

    private boolean isSet(LiveSettings live, int minReplicas) {
        return live.minReplicas() == minReplicas && live.pingSeconds() == looks.pingSeconds();
    }

    private static <T> Line.Work<T> once(Line.Work<T> work) {
        boolean[] tried = {false};
        return link -> {
            if (tried[0]) {
                throw RedisProblem.lost("the connection ended with an order to open writes on its way");
            }
            tried[0] = true;
            return work.with(link);
        };
    }

    private Found awaitPosition(String aim, String upTo, long deadline) throws EngineException {
        PositionKind kind = PositionKind.REPLICATION_OFFSET;
        Position wanted = kind.parse(upTo);
        while (true) {
            Found now = find(aim, deadline);
            String has = now.info().position();
            boolean there = !now.info().loading() && !now.info().syncing();
            if (there && kind.parse(has).covers(wanted)) {
                return now;
            }
            if (System.nanoTime() - deadline > 0) {
                throw new EngineException(aim + ": it has '" + has + "' of the history (must have '" + upTo + "'"
                        + (there ? ")" : ", and be without a copy or a file to be read)"));
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    void requireAcknowledgers(int before, int acknowledgers, long deadline) throws EngineException {
        String aim = "setting min-replicas-to-write to " + acknowledgers;
        Found found = find(aim, deadline);
        int now = found.live().acknowledgersRequired();
        if (now != before) {
            throw new EngineException(
                    aim + ": it is " + now + " (must be " + before + " still): somebody else has changed it");
        }
        run(aim, found.server(), deadline, new String[] {
            "CONFIG", "SET", "min-replicas-to-write", Integer.toString(acknowledgers)
        });
    }

    void settle(long deadline) throws EngineException {
        run("ending a pause of clients", watched.living(), deadline, UNPAUSE);
    }

    private void run(String aim, Attached server, long deadline, String[]... commands) throws EngineException {
        try {
            command.run(server, deadline, commands);
        } catch (RedisProblem e) {
            throw failed(aim, e);
        }
    }

    // Following.

    void follow(Following following, long deadline) throws EngineException {
        String aim = "following " + following.source();
        Found now = find(aim, deadline);
        boolean primary = now.info().primary();
        List<String[]> commands = new ArrayList<>();
        boolean asDrained = now.live().minReplicas() != 0 || now.live().pingSeconds() == LiveSettings.NO_PINGS;
        Credentials account = settings.replication();
        if (account != null) {
            commands.add(
                    new String[] {"CONFIG", "SET", "masteruser", account.user(), "masterauth", account.password()});
        }
        if (!now.info().readOnly()) {
            commands.add(new String[] {"CONFIG", "SET", "replica-read-only", "yes"});
        }
        boolean goesOver = primary || !following.source().equals(now.info().source());
        if (goesOver) {
            asks = 0;
            askAgainNanos = System.nanoTime() + ASK_AGAIN_NANOS;
            commands.add(replicaOf(following.source()));
        } else if (asksAgain(now.info())) {
            // The same order again does nothing by itself. The history stays, so what follows is still a partial copy.
            commands.add(STOP_FOLLOWING);
            commands.add(replicaOf(following.source()));
        }
        if (asDrained) {
            // Only now that it is a replica: the other way round it would take writes in between.
            commands.add(settings(0, now.live().lagLimitSeconds(), looks.pingSeconds()));
        }
        int opened = openings.count();
        if (!commands.isEmpty()) {
            run(aim, now.server(), deadline, commands.toArray(String[][]::new));
        }
        // A replica, and read-only: one or the other may have taken a command of these.
        openings.closedByCommand(opened);
        looks.acknowledges(following.acknowledges());
        if (goesOver) {
            // Also where it was a replica already: a client of the primary that was just demoted may have come back
            // before it
            // was told of the new one, and would stay.
            cutClients(command, now.server());
        }
    }

    int disconnectClients(long deadline) throws EngineException {
        Credentials replication = settings.replication();
        try {
            return command.with(watched.living(), deadline, link -> {
                Object list =
                        link.run(deadline, List.<String[]>of(Link.CLIENTS)).get(0);
                List<String[]> kills = Kills.ofApplications(
                        Link.text(list), replication == null ? null : replication.user(), links.own(), link.id());
                int clients = 0;
                for (Object answer : kills.isEmpty() ? List.of() : link.run(deadline, kills)) {
                    clients += answer instanceof Long number ? number.intValue() : 0;
                }
                return clients;
            });
        } catch (RedisProblem e) {
            throw failed("disconnecting the clients of a former primary", e);
        }
    }

    private static String[] replicaOf(Endpoint source) {
        return new String[] {"REPLICAOF", source.host(), Integer.toString(source.port())};
    }

    /**
     * True if the replica should ask its source again now. A new primary answers NOMASTERLINK just before its promotion, and Redis
     * retries only within a second: meanwhile no replica gets its writes. The retries come later and later, and then end, since each one
     * breaks off an answer that is only slow.
     */
    private boolean asksAgain(ServerInfo info) {
        long now = System.nanoTime();
        if (info.link().up() || info.syncing() || asks >= MOST_ASKS || now - askAgainNanos < 0) {
            return false;
        }
        asks++;
        askAgainNanos = now + (ASK_AGAIN_NANOS << asks);
        return true;
    }
}
