package org.haarbiter.agent.engine.mysql;

import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ServerProcess;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a copy of a primary's data finish. A copy ends only between commits, and commits wait for a replica. But the only replica
 * that could acknowledge them may be waiting for the copy. So the waiting commits are released after their clients are cut: no
 * client takes them for acknowledged. Use it on the thread that probes the server: otherwise a probe could find that commits wait
 * for no replica.
 */
final class CopyJam implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CopyJam.class);
    private static final long LOOK_NANOS = 1_000_000_000;

    /**
     * The time that commits wait before their clients are cut. Most copies outlast the short loss of a replica, which must cut no
     * client. The recipient gives a copy up after 15 s.
     */
    private static final long PATIENCE_MILLIS = 5_000;

    private static final String ON = "SET GLOBAL rpl_semi_sync_source_enabled=1";

    /** The query that counts the sessions that take a copy by MySQL's clone plugin. */
    private static final String CLONES =
            "SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_COMMAND='clone'";

    /** The query that counts mariadb-backup sessions at the end of their copy, for which later commits wait. */
    private static final String BACKUPS = "SELECT COUNT(*) FROM information_schema.PROCESSLIST"
            + " WHERE STATE LIKE 'Waiting for backup lock%' AND INFO LIKE 'BACKUP STAGE%'";

    private final boolean mariadb;
    private final ConnectionReset reset;
    private final WriteJam clients;
    private final SwitchedOff switchedOff;

    /** The session whose lock keeps new commits from beginning while a clone ends. */
    private final Line lock;

    /** True if the lock is held, or will be once the commits under way have ended. */
    private boolean asked;

    private boolean held;

    /** True while commits may be waiting for no replica; this must be ended before anything else. */
    private volatile boolean off;

    private long lookedNanos = System.nanoTime() - LOOK_NANOS;

    CopyJam(MysqlSettings settings, boolean mariadb, ConnectionReset reset, WriteJam clients, SwitchedOff switchedOff) {
        this.mariadb = mariadb;
        this.reset = reset;
        this.clients = clients;
        this.switchedOff = switchedOff;
        this.lock = new Line(settings);
    }

    /**
     * Turns waiting for replicas on again if this class had turned it off. Call it before each probe, which must never report that brief
     * state.
     */
    void restore(Line line, ServerProcess server, long deadline) throws SqlProblem {
        if (off) {
            turnOn(line, server, deadline);
        }
    }

    /**
     * Drops the pending restore, because the number of required acknowledgements was set anew or the server is another process. Any
     * thread.
     */
    void forget() {
        off = false;
    }

    /**
     * Takes in a probe of a server that takes writes, and releases commits if they block a copy.
     *
     * @param waitedMillis how long a commit has waited for a replica
     */
    void look(Line line, ServerProcess server, Replication now, long waitedMillis, long deadline) throws SqlProblem {
        long nanos = System.nanoTime();
        if (now.semiSync().acknowledgers() >= now.semiSync().acknowledgersRequired()) {
            release();
        } else if ((asked || waitedMillis >= PATIENCE_MILLIS) && nanos - lookedNanos >= LOOK_NANOS) {
            lookedNanos = nanos;
            boolean copying = line.run(server, mariadb ? BACKUPS : CLONES, deadline)
                            .get(0)
                            .number(0, "COUNT(*)", 0)
                    > 0;
            if (!copying) {
                release();
            } else if (!held) {
                LOG.warn("a replica's copy can't end while commits wait for a replica: their clients are cut");
                letGo(line, server, nanos + LOOK_NANOS);
            }
        }
    }

    private void letGo(Line line, ServerProcess server, long deadline) throws SqlProblem {
        try {
            if (!mariadb) {
                letAllGo(line, server, deadline);
            } else if (reset.reset() >= 0) {
                // A client whose connection is still there would hear that its commit is safe.
                clients.cutRemote(line, server, deadline);
            }
        } catch (SqlProblem e) {
            if (e.kind() == SqlProblem.Kind.LOST) {
                throw e;
            }
            LOG.warn("letting them go: {}; trying again", e.getMessage());
        }
    }

    /**
     * Releases all commits that wait for a replica: MySQL can release them only all together, and new changes mustn't begin meanwhile.
     * The statement that makes commits wait again is sent first, so the server runs it even if this agent ends.
     */
    private void letAllGo(Line line, ServerProcess server, long deadline) throws SqlProblem {
        lock.with(server, deadline, session -> {
            if (!asked) {
                session.run("SET SESSION lock_wait_timeout=60", deadline);
                asked = true;
                session.send("FLUSH TABLES WITH READ LOCK;" + ON);
            }
            // Where more are connected than are cut at once, the next look goes on.
            if (isHeldUp(line, server, session, deadline)
                    && clients.cutAll(line, server, deadline) < WriteJam.MOST_CUT) {
                off = true;
                line.run(server, "SET GLOBAL rpl_semi_sync_source_enabled=0", deadline);
                session.await(deadline);
                held = true;
                turnOn(line, server, deadline);
            }
            return server;
        });
    }

    /**
     * True if commits hold up the lock, so that new changes wait behind it. False if the lock is held: no commit needs to be released
     * then.
     */
    private boolean isHeldUp(Line line, ServerProcess server, Session session, long deadline) throws SqlProblem {
        String state = "SELECT STATE FROM information_schema.PROCESSLIST WHERE ID=" + session.connectionId();
        while (true) {
            try {
                session.await(System.nanoTime());
                held = true;
                return false;
            } catch (SqlProblem e) {
                if (e.kind() != SqlProblem.Kind.NO_ANSWER) {
                    asked = false;
                    throw e;
                }
            }
            Rows seen = line.run(server, state, deadline).get(0);
            if (!seen.isEmpty() && seen.text(0, 0).startsWith("Waiting for")) {
                return true;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw SqlProblem.noAnswer("the server hasn't begun to lock");
            }
            LockSupport.parkNanos(1_000_000);
        }
    }

    private void turnOn(Line line, ServerProcess server, long deadline) throws SqlProblem {
        line.run(server, ON, deadline);
        off = false;
        // Nobody has heard that what was let go is safe.
        switchedOff.forget();
    }

    /** Releases the lock, so that new commits may begin. A server that is fenced or follows a source must not stay locked. */
    void release() {
        if (asked) {
            asked = false;
            held = false;
            lock.close();
        }
    }

    @Override
    public void close() {
        lock.close();
    }
}
