package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.words.Position;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes two obstacles that block all writes on a primary though nothing is broken:
 *
 * <ul>
 *   <li>Commits that wait for replicas fill {@code max_connections}, and no replica can connect any more. The limit is raised until
 *       replicas have connected.
 *   <li>A session held a lock on a replica, such as a backup's {@code FLUSH TABLES WITH READ LOCK}, and that replica was promoted.
 *       If no write comes through after a promotion, the sessions from before it are cut.
 * </ul>
 *
 * <p>Any thread may call {@link #promoted}, {@link #cutAll} and {@link #cutApplications}; the rest is for the thread that probes the server.
 */
final class WriteJam {
    private static final Logger LOG = LoggerFactory.getLogger(WriteJam.class);
    private static final long LOOK_NANOS = 1_000_000_000;
    private static final int LEAST_ROOM = 5;

    /** The most sessions that are cut at once; the next probe cuts the rest. */
    static final int MOST_CUT = 1_000;

    /** The accounts that may manage connections, as {@code 'user'@'host'}. MySQL's offline_mode spares the same accounts. */
    private static final String ADMINISTRATORS = "SELECT DISTINCT GRANTEE FROM information_schema.USER_PRIVILEGES"
            + " WHERE PRIVILEGE_TYPE IN ('SUPER', 'CONNECTION_ADMIN', 'CONNECTION ADMIN')";

    private final MysqlSettings settings;
    private final String sessionsSql;

    private final AtomicInteger promotions = new AtomicInteger();

    /** The number of the promotion that the following fields describe. */
    private int promotion;

    /** True while no write is known to have succeeded since the promotion. */
    private boolean untried;

    private long openedNanos;

    /** The server's position at the first probe after the promotion. */
    private @Nullable Position opened;

    private long lookedNanos;

    /** The id of the newest connection soon after the promotion; 0 while it is unknown. */
    private long newest;

    /** {@code max_connections} as operators have set it; 0 while that value is in force. */
    private long usualLimit;

    /**
     * Creates the watcher for one server.
     *
     * @param sessionsSql the query for each client's session: {@code ID}, {@code USER}, {@code COMMAND}, the {@code TIME} in s spent
     *     on that command, and {@code REMOTE}, which is 1 unless the session uses the Unix socket
     */
    WriteJam(MysqlSettings settings, String sessionsSql) {
        this.settings = settings;
        this.sessionsSql = sessionsSql;
    }

    /** Notes that the server takes writes from now on. */
    void promoted() {
        promotions.incrementAndGet();
    }

    /** The problem of the raised connection limit; null if the limit isn't raised. */
    @Nullable
    Problem problem(Replication now) {
        return usualLimit == 0
                ? null
                : Problem.warning(
                        ProblemCode.MAX_CONNECTIONS_RAISED,
                        "The agent has temporarily raised max_connections to "
                                + now.connections().limit() + ", because waiting clients left no room for replicas.",
                        "Configure a max_connections above " + usualLimit + ".");
    }

    /** Checks a server that takes writes for both obstacles, and removes them. */
    void look(Line line, ServerProcess server, Position applied, Replication now, long deadline) throws SqlProblem {
        makeRoom(line, server, now, deadline);
        if (promotion != promotions.get()) {
            promotion = promotions.get();
            untried = true;
            opened = applied;
            newest = 0;
            openedNanos = System.nanoTime();
        }
        // Not at once: masters and clients wait for what the first look brings.
        if (untried && System.nanoTime() - openedNanos >= LOOK_NANOS / 2) {
            seeWritesThrough(line, server, applied, now, deadline);
        }
    }

    private void makeRoom(Line line, ServerProcess server, Replication now, long deadline) throws SqlProblem {
        boolean lacking = now.semiSync().acknowledgers() < now.semiSync().acknowledgersRequired();
        long limit = now.connections().limit();
        if (lacking && now.connections().open() >= limit && (usualLimit == 0 || limit < 2 * usualLimit)) {
            long usual = usualLimit == 0 ? limit : usualLimit;
            // Replicas are told of settings that differ, and bear a limit that is doubled.
            long more = Math.min(limit + Math.max(LEAST_ROOM, usual / 10), Math.max(2 * usual, usual + LEAST_ROOM));
            LOG.warn(
                    "clients that wait leave no room for replicas to connect: max_connections is {}, was {}",
                    more,
                    limit);
            line.run(server, "SET GLOBAL max_connections=" + more, deadline);
            usualLimit = usual;
        } else if (usualLimit > 0 && !lacking && now.connections().open() * 10 < usualLimit * 9) {
            LOG.info("max_connections is {} again", usualLimit);
            line.run(server, "SET GLOBAL max_connections=" + usualLimit, deadline);
            usualLimit = 0;
        }
    }

    private void seeWritesThrough(Line line, ServerProcess server, Position applied, Replication now, long deadline)
            throws SqlProblem {
        long nanos = System.nanoTime();
        if (opened != null && !opened.covers(applied)) {
            untried = false;
        } else if (newest == 0) {
            try (Line fresh = new Line(settings)) {
                fresh.open(server, deadline);
                newest = fresh.connectionId();
            }
            lookedNanos = nanos;
        } else if (now.semiSync().waiting() == 0 && nanos - lookedNanos >= LOOK_NANOS) {
            lookedNanos = nanos;
            List<Long> older = inTheWay(
                    line.run(server, sessionsSql, deadline).get(0), newest, (nanos - openedNanos) / 1_000_000_000);
            cut(older, line, server, deadline);
            if (!older.isEmpty()) {
                LOG.warn(
                        "no write has come through since this server was promoted: {} sessions of before are cut, one of which"
                                + " may hold a lock",
                        older.size());
            }
        }
    }

    /**
     * Cuts all sessions except those of the agent and of replicas. Any thread.
     *
     * @return the number of sessions cut
     */
    int cutAll(Line line, ServerProcess server, long deadline) throws SqlProblem {
        return cut(line, server, deadline, false, Set.of());
    }

    /** Cuts clients' sessions, except local ones that came by the server's socket. */
    int cutRemote(Line line, ServerProcess server, long deadline) throws SqlProblem {
        return cut(line, server, deadline, true, Set.of());
    }

    /** As {@link #cutRemote}, but also spares the sessions of administrative accounts. Any thread. */
    int cutApplications(Line line, ServerProcess server, long deadline) throws SqlProblem {
        Rows accounts = line.run(server, ADMINISTRATORS, deadline).get(0);
        // A session has no user until its login is complete, and may turn out to be a replica's.
        Set<String> spared = new HashSet<>(Set.of(""));
        for (int i = 0; i < accounts.size(); i++) {
            String account = accounts.text(i, 0);
            spared.add(account.substring(1, account.lastIndexOf("'@'")));
        }
        return cut(line, server, deadline, true, spared);
    }

    private int cut(Line line, ServerProcess server, long deadline, boolean remote, Set<String> sparedUsers)
            throws SqlProblem {
        Rows sessions = line.run(server, sessionsSql, deadline).get(0);
        List<Long> theirs = new ArrayList<>();
        for (int i = 0; i < sessions.size() && theirs.size() < MOST_CUT; i++) {
            if (isClient(sessions, i)
                    && (!remote || sessions.number(i, "REMOTE", 0) == 1)
                    && !sparedUsers.contains(sessions.text(i, "USER"))) {
                theirs.add(sessions.number(i, "ID", Long.MAX_VALUE));
            }
        }
        cut(theirs, line, server, deadline);
        return theirs.size();
    }

    private static void cut(List<Long> sessions, Line line, ServerProcess server, long deadline) throws SqlProblem {
        for (long session : sessions) {
            try {
                line.run(server, "KILL " + session, deadline);
            } catch (SqlProblem e) {
                if (e.kind() != SqlProblem.Kind.REFUSED) {
                    throw e;
                }
                LOG.debug("session {} has ended by itself", session, e);
            }
        }
    }

    private boolean isClient(Rows sessions, int row) {
        String user = sessions.text(row, "USER");
        String command = sessions.text(row, "COMMAND");
        return !user.equals(settings.agent().user())
                && !user.equals(settings.replication().user())
                && !command.startsWith("Binlog Dump")
                // It goes on to wait for a replica, and its client is gone.
                && !command.equals("Killed");
    }

    /**
     * The sessions from before the promotion, if a statement that began after it has waited for a second; otherwise none.
     *
     * @param seconds the time since the promotion
     */
    private List<Long> inTheWay(Rows sessions, long newestBefore, long seconds) {
        boolean waits = false;
        List<Long> older = new ArrayList<>();
        for (int i = 0; i < sessions.size(); i++) {
            if (!isClient(sessions, i)) {
                continue;
            }
            String command = sessions.text(i, "COMMAND");
            long time = sessions.number(i, "TIME", 0);
            waits |= command.equals("Query") && time >= 1 && time <= seconds;
            long session = sessions.number(i, "ID", Long.MAX_VALUE);
            if (session <= newestBefore && older.size() < MOST_CUT) {
                older.add(session);
            }
        }
        return waits ? older : List.of();
    }
}
