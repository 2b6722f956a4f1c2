package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Progress;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.settings.Credentials;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/** Replaces a server's data by its donor's. The server follows the donor until it has everything, and no source after that. */
final class Replacement {
    private static final long POLL_NANOS = 20_000_000;
    private static final long TELL_NANOS = 500_000_000;
    private static final long ANSWER_NANOS = 2_000_000_000;

    /** The time to wait for a copy to begin or resume. The server tries again each second. */
    private static final long PATIENCE_NANOS = 6_000_000_000L;

    private final RedisSettings settings;
    private final Line line;
    private final RebuildMarker marker;

    Replacement(RedisSettings settings, Line line, RebuildMarker marker) {
        this.settings = settings;
        this.line = line;
        this.marker = marker;
    }

    void run(Attached server, Endpoint donor, Progress progress, long deadline) throws EngineException {
        String aim = "rebuilding from " + donor;
        ServerInfo before = look(aim, server);
        if (before.primary() || !before.readOnly()) {
            throw new EngineException(aim + ": the server takes writes, or may at any moment (must be fenced)");
        }
        boolean wasWhole = marker.note() == null;
        mark(aim, donor, before.position());
        String history = before.history().id();
        try {
            history = tell(aim, server, donor);
            awaitCopy(aim, server, donor, history, progress, deadline);
            order(aim, server, Orders.STOP_FOLLOWING);
        } catch (EngineException e) {
            throw abandoned(aim, server, wasWhole ? before : null, history, e);
        }
        try {
            marker.remove();
        } catch (IOException e) {
            throw new EngineException(
                    aim + ": the copy is whole, but the mark that says otherwise can't be removed: " + e, e);
        }
    }

    private void mark(String aim, Endpoint donor, String before) throws EngineException {
        try {
            marker.write(donor, before);
        } catch (IOException e) {
            throw new EngineException(
                    aim + ": the mark that it began can't be written, so it doesn't begin; the data is as before: " + e,
                    e);
        }
    }

    /**
     * Makes the server follow the donor with a new history, which it begins as a primary. With a history that the donor knows, it would
     * get only the changes after its position, and keep whatever differs. No client can write at that moment.
     *
     * @return the new history
     */
    private String tell(String aim, Attached server, Endpoint donor) throws EngineException {
        Credentials account = settings.replication();
        if (account != null) {
            order(aim, server, new String[] {
                "CONFIG", "SET", "masteruser", account.user(), "masterauth", account.password()
            });
        }
        LiveSettings live =
                LiveSettings.parse(order(aim, server, LiveSettings.COMMAND).get(0));
        // First, and alone: where it fails, there must be no primary.
        order(aim, server, writesNeed(LiveSettings.DRAINED, Math.max(1, live.lagLimitSeconds())));
        Object begun = order(
                        aim,
                        server,
                        new String[] {"REPLICAOF", "NO", "ONE"},
                        new String[] {"INFO", "replication"},
                        new String[] {"REPLICAOF", donor.host(), Integer.toString(donor.port())})
                .get(1);
        order(aim, server, writesNeed(live.minReplicas(), live.lagLimitSeconds()));
        return ServerInfo.parse(Link.text(begun)).history().id();
    }

    private static String[] writesNeed(int replicas, int lagLimitSeconds) {
        return new String[] {
            "CONFIG",
            "SET",
            "min-replicas-to-write",
            Integer.toString(replicas),
            "min-replicas-max-lag",
            Integer.toString(lagLimitSeconds)
        };
    }

    /**
     * Waits until the server has the donor's full copy.
     *
     * @param formerId the history to which the server's old data belongs
     */
    private void awaitCopy(
            String aim, Attached server, Endpoint donor, String formerId, Progress progress, long deadline)
            throws EngineException {
        long heard = System.nanoTime();
        long told = heard - TELL_NANOS;
        boolean began = false;
        while (true) {
            long now = System.nanoTime();
            ServerInfo info = look(aim, server);
            if (!donor.equals(info.source())) {
                throw new EngineException(aim + ": it follows " + info.source() + " now: somebody else has changed it");
            }
            // Since Redis 8 a child of the donor sends the copy, and finishes it though the donor has died. Only with a
            // whole copy does the server take over the donor's history.
            boolean replaced = info.link().up() || !info.history().id().equals(formerId);
            if (replaced && !info.syncing() && !info.loading()) {
                progress.at("the copy is whole", info.link().copiedBytes(), -1);
                return;
            }
            if (info.syncing()) {
                began = true;
                heard = now;
            }
            if (now - heard > PATIENCE_NANOS) {
                throw new EngineException(
                        aim + (began ? ": the copy broke off" : ": it can't be reached, or doesn't let this server in")
                                + " (the server's log says why)");
            }
            if (now - deadline > 0) {
                throw new EngineException(aim + ": it isn't whole after the time that it was given");
            }
            if (now - told >= TELL_NANOS) {
                told = now;
                progress.at(
                        info.loading() ? "reading the copy" : info.syncing() ? "copying" : "reaching the donor",
                        info.link().copiedBytes(),
                        info.link().copyBytes() > 0 ? info.link().copyBytes() : -1);
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /**
     * Stops following, and says whether anything was lost.
     *
     * @param before the server's state before the rebuild; null if its data was incomplete then, too
     * @param history the history of that data, which only a full copy replaces
     */
    private EngineException abandoned(
            String aim, Attached server, @Nullable ServerInfo before, String history, EngineException failure) {
        String end = failure.getMessage() + ": its data isn't whole: ask for a rebuild again";
        try {
            order(aim, server, Orders.STOP_FOLLOWING);
            ServerInfo after = look(aim, server);
            boolean same = before != null
                    && after.history().id().equals(history)
                    && after.memory().keys() == before.memory().keys();
            if (same) {
                marker.remove();
                end = failure.getMessage() + "; the data is as before";
            }
        } catch (EngineException | IOException e) {
            failure.addSuppressed(e);
        }
        return new EngineException(end, failure);
    }

    private List<Object> order(String aim, Attached server, String[]... commands) throws EngineException {
        try {
            return line.run(server, System.nanoTime() + ANSWER_NANOS, commands);
        } catch (RedisProblem e) {
            throw failed(aim, server, e);
        }
    }

    /** Asks for the server's state until it answers: a server that reads a large copy may not answer for a while. */
    private ServerInfo look(String aim, Attached server) throws EngineException {
        while (true) {
            try {
                return ServerInfo.parse(Link.text(line.run(server, System.nanoTime() + ANSWER_NANOS, ServerInfo.COMMAND)
                        .get(0)));
            } catch (RedisProblem e) {
                if (e.kind() != RedisProblem.Kind.NO_ANSWER) {
                    throw failed(aim, server, e);
                }
            }
        }
    }

    private static EngineException failed(String aim, Attached server, RedisProblem e) {
        String end = server.process().look();
        return new EngineException(
                aim + ": " + (end == null ? e.getMessage() : "the server process has ended: " + end), e);
    }
}
