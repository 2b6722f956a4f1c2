package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.HandedOverLease;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.HostLock;
import org.haarbiter.agent.state.AdoptionMarker;
import org.haarbiter.agent.state.EpochFile;
import org.haarbiter.agent.state.KillFile;
import org.haarbiter.agent.state.MarkerFile;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The hook that systemd runs after any exit of the agent: ExecStopPost in {@code conf/systemd/ha-agent@.service}. No
 * agent enforces the lease any more, so the hook fences the server, unless the agent stopped gracefully or the server
 * is a running replica. The next agent enables writes again if it gets a lease.
 */
final class StopHook {
    /** The ha-agent subcommand that runs this hook. */
    static final String COMMAND = "fence-after-stop";

    private static final Logger LOG = LoggerFactory.getLogger(StopHook.class);
    private static final long RETRY_NANOS = 20_000_000;

    /** Enough to identify the server's process, which the fence needs. */
    private static final long MIN_PROBE_NANOS = 100_000_000;

    /**
     * The grace period for fencing a slow server. Added to systemd's time to detect a stalled agent, it is less than
     * the masters' wait.
     */
    private static final long FENCE_GRACE_NANOS = 1_000_000_000;

    /**
     * Only 1/n of the timeout is spent on an absent server. It has no process that could write, and the next agent
     * waits for this hook.
     */
    private static final int ABSENT_FRACTION = 10;

    /** Longer than a server takes to start, or to release its memory on exit. */
    static final Duration TIMEOUT = Duration.ofSeconds(20);

    /**
     * The timeout in a multi-server process. The other servers stay fenced until the hook exits, and the next agent
     * completes any unfinished fence.
     */
    static final Duration MULTI_SERVER_TIMEOUT = Duration.ofSeconds(2);

    private StopHook() {}

    /**
     * Fences the configured server if necessary, and then removes its virtual IP addresses. A server that was never
     * adopted is left unchanged.
     *
     * @return false if the server must be fenced and may still accept writes
     */
    static boolean fence(AgentSettings settings, Engine engine, Duration timeout) {
        return fence(settings, engine, timeout, null, () -> false);
    }

    private static boolean fence(
            AgentSettings settings,
            Engine engine,
            Duration timeout,
            @Nullable HandedOverLease lease,
            BooleanSupplier agentStarted) {
        if (!EpochFile.exists(settings.stateDirectory()) && !isMarkedAsAdopted(settings, engine)) {
            LOG.info("leaving the server unchanged: its member was never adopted");
            return true;
        }
        KillFile kills = new KillFile(settings.stateDirectory());
        engine.onKill(kill ->
                kills.record(System.currentTimeMillis(), kill.reason(), "its agent had failed, and " + kill.detail()));
        AtomicBoolean withheld = new AtomicBoolean();
        Predicate<List<InetSocketAddress>> withholding = listeners -> {
            withheld.set(agentStarted.getAsBoolean()
                    || ReplyGateHolder.shut(settings.identity().address(), listeners));
            return withheld.get();
        };
        boolean safe = fence(
                engine,
                MarkerFile.replication(settings.stateDirectory()),
                Duration.ofMillis(settings.timing().probeTimeoutMillis()),
                Duration.ofMillis(settings.timing().fenceBudgetMillis()),
                timeout,
                lease,
                withholding,
                () -> withheld.get() || agentStarted.getAsBoolean());
        if (!agentStarted.getAsBoolean()) {
            VirtualIpHolder.removeLeftovers(settings);
            if (safe && !withheld.get()) {
                ReplyGateHolder.removeLeftover(settings.identity().address(), true);
            }
        }
        kills.awaitWritten();
        return safe;
    }

    /**
     * True if these settings belong to a second agent, which never managed the server and could not start because the
     * first is running.
     */
    static boolean isManagedByAnotherAgent(AgentSettings settings) {
        if (EpochFile.exists(settings.stateDirectory())) {
            return false;
        }
        try (HostLock lock = HostLock.tryAcquire(RunningAgent.lockName(settings))) {
            return lock == null;
        } catch (IOException e) {
            LOG.warn("cannot determine whether another agent manages the server: {}", ErrorText.of(e));
            return false;
        }
    }

    private static boolean isMarkedAsAdopted(AgentSettings settings, Engine engine) {
        if (engine.dataDirectory() == null) {
            // The engine may learn the directory from the server.
            engine.observe(Duration.ofMillis(settings.timing().probeTimeoutMillis()));
        }
        return engine.hasAdoptionMarker()
                || AdoptionMarker.exists(
                        settings.identity().group(), settings.identity().member(), engine.dataDirectory());
    }

    /**
     * Fences the server using a temporary engine, for callers whose process keeps running. The outcome is only logged.
     */
    static void fenceAndClose(AgentSettings settings) {
        fenceAndClose(settings, null, () -> false);
    }

    /** The same while the next agent is starting. Once it has probed the server, the server is left to it. */
    static void fenceAndClose(AgentSettings settings, @Nullable HandedOverLease lease, BooleanSupplier agentStarted) {
        try (Engine engine = openEngine(settings)) {
            fence(settings, engine, TIMEOUT, lease, agentStarted);
        }
    }

    /** Opens an engine that needs no resolver to reach the server. */
    static Engine openEngine(AgentSettings settings) {
        OwnAddressFile.load(settings);
        return settings.server().open();
    }

    /**
     * Determines from SERVICE_RESULT (see systemd.exec(5)) whether the agent stopped gracefully.
     *
     * @return true if the server should be left unchanged; null if the variable is not set
     */
    static @Nullable Boolean wasCleanStop(Map<String, String> environment) {
        String result = environment.get("SERVICE_RESULT");
        if (result == null || result.isEmpty()) {
            return null;
        }
        return result.equals("success");
    }

    /** Describes the agent's exit for the log. */
    static String describeExit(Map<String, String> environment) {
        return "result " + environment.getOrDefault("SERVICE_RESULT", "?") + ", "
                + environment.getOrDefault("EXIT_CODE", "?") + " "
                + environment.getOrDefault("EXIT_STATUS", "?");
    }

    /**
     * Fences the server if necessary.
     *
     * @param probeTimeout the timeout for one probe
     * @param fenceTimeout the timeout for one fence attempt
     * @param timeout how long the hook keeps retrying
     * @param lease the lease that the server is known to have; null for none
     * @param withholding see {@link GracePeriod#withholdReplies}
     * @param leftToAgent true once another agent enforces the lease, or the server's replies are withheld until one
     *     does
     * @return true if the server is known not to accept writes, or needs no fence
     */
    static boolean fence(
            Engine engine,
            MarkerFile replication,
            Duration probeTimeout,
            Duration fenceTimeout,
            Duration timeout,
            @Nullable HandedOverLease lease,
            Predicate<List<InetSocketAddress>> withholding,
            BooleanSupplier leftToAgent) {
        if (!engine.capabilities().protocol().usesLeases()) {
            LOG.info("leaving the server unchanged: its own cluster elects the primary");
            return true;
        }

        long start = System.nanoTime();
        boolean fenced = false;
        String problem = "";
        boolean acksOff = false;
        Duration nextProbeTimeout = lease == null ? probeTimeout : firstProbeTimeout(probeTimeout, lease, start);
        while (true) {
            Observation observation = engine.observe(nextProbeTimeout);
            nextProbeTimeout = probeTimeout;
            acksOff |= observation.showsAcksOff();
            if (leftToAgent.getAsBoolean()) {
                LOG.info("leaving the server to the next agent");
                return true;
            }
            if (observation.state() == ServerState.DEAD || observation.state() == ServerState.STARTING) {
                LOG.info("the server accepts no writes ({}) and starts read-only", observation.detail());
                return true;
            }
            if (observation.isStandby() && observation.state() == ServerState.RUNNING) {
                LOG.info("leaving the cluster unchanged: another agent manages it");
                return true;
            }
            boolean readOnly = !observation.writable() && observation.state() == ServerState.RUNNING;
            if (readOnly && !fenced) {
                limitAcks(engine, probeTimeout);
            }
            if (readOnly && observation.receiving()) {
                // It is not being promoted: a promotion stops the receiver first.
                LOG.info("leaving the server unfenced: it is read-only and replicates from {}", observation.source());
                return true;
            }
            if (readOnly && !fenced && isStoppedByOperator(replication, observation)) {
                LOG.info("leaving the server unfenced: it is read-only, and an operator has stopped its replication");
                return true;
            }
            if (readOnly && fenced) {
                if (observation.source() != null) {
                    seal(engine, replication, fenceTimeout);
                }
                LOG.warn("the stop hook fenced the server in {} ms", (System.nanoTime() - start) / 1_000_000);
                return true;
            }
            try {
                engine.fenceProvisionally(
                        fenceTimeout,
                        grace(allowsSlowFence(engine, observation), acksOff, lease, start)
                                .orElse(withholding));
                fenced = true;
            } catch (EngineException e) {
                if (leftToAgent.getAsBoolean()) {
                    LOG.warn("leaving the server to the next agent: {}", e.getMessage());
                    return true;
                }
                fenced = false;
                problem = e.getMessage() + (observation.detail().isEmpty() ? "" : "; " + observation.detail());
            }
            // A cluster node that rejects the login cannot be fenced, and only the next agent's report prevents a
            // failover.
            boolean absent = observation.instance().isEmpty()
                    && (observation.state() == ServerState.UNKNOWN
                            || engine.capabilities().protocol().streamed());
            Duration gracePeriod = absent ? timeout.dividedBy(ABSENT_FRACTION) : timeout;
            if (System.nanoTime() - start > gracePeriod.toNanos()) {
                if (fenced) {
                    LOG.warn(
                            "the server's clients are disconnected, but it is not read-only yet because commits are still waiting");
                } else {
                    LOG.error("cannot fence the server within {} ms: {}", gracePeriod.toMillis(), problem);
                }
                return fenced;
            }
            LockSupport.parkNanos(RETRY_NANOS);
        }
    }

    /** What this hook does for a replica, for an agent that stops gracefully. */
    static void leaveReplica(Engine engine, MarkerFile replication, Deadline deadline) {
        if (!limitAcks(engine, deadline.half().remaining())) {
            seal(engine, replication, deadline.remaining());
        }
    }

    /**
     * See {@link Engine#limitAcksToConnection}. A failure is only logged, because a fence would do more harm.
     *
     * @return false if a seal is needed
     */
    static boolean limitAcks(Engine engine, Duration timeout) {
        try {
            return engine.limitAcksToConnection(timeout);
        } catch (EngineException e) {
            LOG.warn("this replica may reconnect with acks until an agent runs again: {}", e.getMessage());
            return true;
        }
    }

    /**
     * A server that is slow to accept a login must still be fenced within its lease, so the probe gets half of the time
     * left.
     */
    private static Duration firstProbeTimeout(Duration probeTimeout, HandedOverLease lease, long nowNanos) {
        long nanos = Math.max(MIN_PROBE_NANOS, (lease.killWithAcksNanos() - nowNanos) / 2);
        return Duration.ofNanos(Math.min(nanos, probeTimeout.toNanos()));
    }

    private static GracePeriod grace(boolean slow, boolean acksOff, @Nullable HandedOverLease lease, long startNanos) {
        long ownNanos = startNanos + (slow ? FENCE_GRACE_NANOS : 0);
        long endNanos =
                lease == null ? ownNanos : Math.max(ownNanos, acksOff ? lease.killNanos() : lease.killWithAcksNanos());
        return () -> Math.max(0, endNanos - System.nanoTime());
    }

    /**
     * A seal or a promotion would have cleared the marker. A fence would disconnect the backup, and the seal start the
     * applier.
     */
    private static boolean isStoppedByOperator(MarkerFile replication, Observation observation) {
        try {
            return observation.stoppedThreads().hasReceiver()
                    && AgentCore.isReceiverStoppedExternally(replication.read(), observation);
        } catch (IOException e) {
            LOG.warn("cannot tell who has stopped replication: {}", ErrorText.of(e));
            return false;
        }
    }

    /**
     * True if a server that is slow to fence need not be killed. It acknowledges no write once its replicas are sealed,
     * and no member is promoted before that.
     */
    private static boolean allowsSlowFence(Engine engine, Observation observation) {
        return observation.requiredAcks() > 0
                && engine.capabilities().protocol().maxRequiredAcks() > 0;
    }

    /**
     * Seals the server. Its source may be gone permanently, or may become a primary again. Acks from a server without
     * an agent must not be relied on.
     */
    private static void seal(Engine engine, MarkerFile replication, Duration timeout) {
        try {
            replication.delete();
        } catch (IOException e) {
            LOG.warn(
                    "the next agent may take this seal for an operator's stop, and leave replication stopped: {}",
                    ErrorText.of(e));
        }
        try {
            engine.seal(timeout);
        } catch (EngineException e) {
            LOG.warn("cannot seal the server, so it may resume replicating from its source: {}", e.getMessage());
        }
    }
}
