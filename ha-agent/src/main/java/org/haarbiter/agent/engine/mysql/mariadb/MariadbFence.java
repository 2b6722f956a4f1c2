package org.haarbiter.agent.engine.mysql.mariadb;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlHousekeeper;
import org.haarbiter.agent.engine.mysql.WriteDrainer;
import org.haarbiter.agent.engine.mysql.checks.CheckRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MariadbOfflineMode;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Disables writes on MariaDB, by a fence or a drain. {@code read_only} alone is not enough: waiting commits block it,
 * and events and privileged sessions can bypass it. {@link #drain} is for the command thread; the rest is thread-safe.
 */
final class MariadbFence {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbFence.class);

    private static final Duration QUERY_WAIT = Duration.ofMillis(20);
    private static final Duration DISCONNECT_TIMEOUT = Duration.ofMillis(60);
    private static final Duration FENCE_TIMEOUT = Duration.ofMillis(100);

    private final MysqlSettings settings;
    private final LocalServer local;
    private final FenceRunner fences;
    private final WriteDrainer drainer;
    private final SqlHousekeeper housekeeper;
    private final MariadbWaitingCommits waitingCommits;
    private final MariadbScheduler scheduler;
    private final PrivilegedWriteGuard privilegedWrites;

    /** True if the agent has the privileges to control the event scheduler, and does so. */
    private volatile boolean controlsScheduler;

    MariadbFence(
            SqlComponents parts,
            MariadbWaitingCommits waitingCommits,
            MariadbScheduler scheduler,
            PrivilegedWriteGuard privilegedWrites) {
        this.settings = parts.local().settings();
        this.local = parts.local();
        this.fences = parts.fences();
        this.drainer = parts.drainer();
        this.housekeeper = parts.housekeeper();
        this.waitingCommits = waitingCommits;
        this.scheduler = scheduler;
        this.privilegedWrites = privilegedWrites;
    }

    void setControlsScheduler(boolean hasPrivileges) {
        controlsScheduler = hasPrivileges;
    }

    /** Keeps the event scheduler off while the server is fenced, and undoes that on a primary. */
    void checkScheduler(CheckRunner checks) throws MysqlException {
        if (controlsScheduler) {
            checks.runAdvisory(
                    "event scheduler",
                    (session, deadline, found) -> scheduler.reconcile(session, local.isAdopted(), deadline, found));
        }
    }

    /** Makes the server read-only, or else offline, or else kills it. */
    void fence(GracePeriod gracePeriod) throws EngineException {
        ServerProcess target = fences.fenceTarget();
        if (target == null) {
            return;
        }
        Deadline start = Deadline.now();
        // It must stay pending for the whole fence, because it holds back new commits.
        ResumableQuery readOnlyQuery = new ResumableQuery("SET SESSION lock_wait_timeout=3600;SET GLOBAL read_only=1");
        boolean fenced = fences.attempt("disabling writes", true, target, readOnlyQuery, start.plus(QUERY_WAIT));
        int resetCount = local.resetConnections();
        ResumableQuery disconnect = new ResumableQuery(MariadbOfflineMode.disconnectSql(settings, resetCount >= 0));
        if (fenced) {
            killClientSessions(target, start.plus(DISCONNECT_TIMEOUT));
        } else {
            fenced = waitingCommits.disconnectOrGoOffline(target, disconnect, start.plus(FENCE_TIMEOUT))
                    || fences.attempt("disabling writes", true, target, readOnlyQuery, start.plus(FENCE_TIMEOUT));
        }
        while (!fenced && gracePeriod.remainingNanos() > 0 && target.pollExit() == null) {
            // Setting read_only waits for running client statements, and one of them may begin to wait for an ack.
            // Connections to a paused server are reset too: their statements would run when it resumes.
            resetCount += Math.max(0, local.resetConnections());
            Deadline graceEnd = Deadline.after(Duration.ofNanos(gracePeriod.remainingNanos()));
            Deadline stepDeadline = graceEnd.atMost(DISCONNECT_TIMEOUT);
            Deadline readOnlyDeadline = graceEnd.atMost(DISCONNECT_TIMEOUT.plus(QUERY_WAIT));
            fenced = waitingCommits.disconnectOrGoOffline(target, disconnect, stepDeadline)
                    || fences.attempt("disabling writes", true, target, readOnlyQuery, readOnlyDeadline);
            if (!fenced) {
                // A server with a full listen queue refuses connections immediately; avoid a busy loop.
                LockSupport.parkNanos(Math.min(stepDeadline.remaining().toNanos(), gracePeriod.remainingNanos()));
            }
        }
        if (controlsScheduler) {
            // A server that is still writable must be killed on time.
            suspendScheduler(target, (fenced ? Deadline.now() : start).plus(FENCE_TIMEOUT));
        }
        if (fenced || target.pollExit() != null) {
            LOG.info("fenced in {} us, {} connections reset", (System.nanoTime() - start.nanos()) / 1_000, resetCount);
            return;
        }
        fences.killUnlessFenced(
                target,
                "it did not become read-only within " + (System.nanoTime() - start.nanos()) / 1_000_000 + " ms");
    }

    private void suspendScheduler(ServerProcess target, Deadline deadline) {
        boolean stopped;
        scheduler.beginSuspension();
        try {
            stopped = fences.attempt(
                    "stopping the event scheduler", false, target, "SET GLOBAL event_scheduler=0", deadline);
        } finally {
            scheduler.endSuspension();
        }
        if (!stopped) {
            // The next check stops it.
            housekeeper.wakeUp();
        }
    }

    /** Kills the clients' sessions. Only for a read-only server, because these kills would complete waiting commits. */
    void killClientSessions(ServerProcess target) {
        killClientSessions(target, Deadline.after(DISCONNECT_TIMEOUT));
    }

    private void killClientSessions(ServerProcess target, Deadline deadline) {
        List<String> users =
                fences.queryOrNull("listing client sessions", target, MariadbQueries.CLIENT_USERS, deadline);
        if (users == null) {
            return;
        }
        for (String user : users) {
            if (!user.equals(settings.agent().user())
                    && !user.equals(settings.replication().user())
                    && !user.equals("system user")
                    && !user.equals("event_scheduler")
                    && !user.equals("unauthenticated user")
                    && !user.isEmpty()) {
                fences.attempt(
                        "killing the sessions of " + user,
                        false,
                        target,
                        "KILL USER " + SqlLiterals.quote(user),
                        deadline);
            }
        }
    }

    /** Returns the final position; null if a separate probe must read it. */
    @Nullable
    Observation drain(ServerProcess server, Deadline deadline) throws EngineException {
        boolean privileged = privilegedWrites.hasActiveSession(deadline);
        Observation drained = drainWithScheduler(server, deadline);
        if (!privileged) {
            return drained;
        }
        privilegedWrites.block(server.instance(), deadline);
        return null;
    }

    private @Nullable Observation drainWithScheduler(ServerProcess server, Deadline deadline) throws EngineException {
        if (!controlsScheduler) {
            return drainer.drain(
                    server, readOnlySql(), MariadbQueries.ALLOW_WRITES, MariadbQueries.VERIFY_LOG, deadline);
        }
        scheduler.beginSuspension();
        try {
            return drainer.drain(
                    server, readOnlySql(), MariadbQueries.ALLOW_WRITES, MariadbQueries.VERIFY_LOG, deadline);
        } finally {
            scheduler.endSuspension();
        }
    }

    private String readOnlySql() {
        // An event whose definer can bypass read_only would keep writing.
        if (!controlsScheduler) {
            return MariadbQueries.READ_ONLY;
        }
        // Twice, because a check that began earlier may turn it on while read_only waits for locks.
        return "SET GLOBAL event_scheduler=0, GLOBAL read_only=1, GLOBAL event_scheduler=0";
    }
}
