package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.HostLock;
import org.haarbiter.common.model.ServerState;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The hook that systemd runs when the agent has ended, in whatever way: ExecStopPost in {@code conf/systemd/ha-agent@.service}.
 * Nobody keeps the server's lease any more, so the hook fences the server. It doesn't if the agent stopped in good order, or if the
 * server is a working replica. The next agent opens the server again if it still may.
 */
final class StopHook {
    /** The first argument of ha-agent. */
    static final String COMMAND = "fence-after-stop";

    private static final Logger LOG = LoggerFactory.getLogger(StopHook.class);
    private static final long RETRY_NANOS = 20_000_000;

    /**
     * The time that a slow server gets to close. Added to the time in which systemd notices a stalled agent, it is less than the masters
     * wait.
     */
    private static final long FENCE_GRACE_NANOS = 1_000_000_000;

    /**
     * One part in this many of the time limit is spent on a server that isn't there at all. Such a server has no process that could write, and the next agent waits for this
     * hook.
     */
    private static final int ABSENT_FRACTION = 10;

    /** The time limit: longer than a server takes to come up, or to be freed from memory. */
    static final Duration TIMEOUT = Duration.ofSeconds(20);

    /** The time limit among other servers. They stay fenced until the hook ends, and the next agent goes on where it gave up. */
    static final Duration MULTI_SERVER_TIMEOUT = Duration.ofSeconds(2);

    private StopHook() {}

    /**
     * Fences the server of these settings if it must be fenced. A server that was never adopted is left as it is.
     *
     * @return false if the server must be fenced and may still accept writes
     */
    static boolean fence(AgentSettings settings, Engine engine, Duration timeout) {
        if (!EpochFile.exists(settings.stateDirectory()) && !isMarkedAsAdopted(settings, engine)) {
            LOG.info("the server is left as it is: its member was never adopted");
            return true;
        }
        return fence(
                engine,
                Duration.ofMillis(settings.timing().probeTimeoutMillis()),
                Duration.ofMillis(settings.timing().fenceBudgetMillis()),
                timeout);
    }

    /** True if these settings are those of a second agent, which has never managed the server and was kept from starting by the first. */
    static boolean isManagedByAnotherAgent(AgentSettings settings) {
        if (EpochFile.exists(settings.stateDirectory())) {
            return false;
        }
        try (HostLock lock = HostLock.tryAcquire(RunningAgent.lockName(settings))) {
            return lock == null;
        } catch (IOException e) {
            LOG.warn("cannot tell whether another agent manages the server: {}", e.getMessage());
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

    /** The same with an engine of its own, in a process that goes on. The log says how it went. */
    static void fenceAndClose(AgentSettings settings) {
        try (Engine engine = settings.server().open()) {
            fence(settings, engine, TIMEOUT);
        }
    }

    /**
     * Whether the agent stopped in good order, by what systemd tells a hook (systemd.exec(5), SERVICE_RESULT).
     *
     * @return true where the server shall be left as it is; null where systemd told nothing
     */
    static @Nullable Boolean wasCleanStop(Map<String, String> environment) {
        String result = environment.get("SERVICE_RESULT");
        if (result == null || result.isEmpty()) {
            return null;
        }
        return result.equals("success");
    }

    /** How the agent ended, for the log. */
    static String describeExit(Map<String, String> environment) {
        return "result " + environment.getOrDefault("SERVICE_RESULT", "?") + ", "
                + environment.getOrDefault("EXIT_CODE", "?") + " "
                + environment.getOrDefault("EXIT_STATUS", "?");
    }

    /**
     * Fences the server if it must be fenced.
     *
     * @param probeTimeout the longest a probe of the server may take
     * @param fenceTimeout the longest a fence may take
     * @param timeout how long the hook goes on trying
     * @return whether it is sure now that the server takes no writes
     */
    static boolean fence(Engine engine, Duration probeTimeout, Duration fenceTimeout, Duration timeout) {
        long start = System.nanoTime();
        boolean fenced = false;
        String problem = "";
        while (true) {
            Observation observation = engine.observe(probeTimeout);
            if (observation.state() == ServerState.DEAD || observation.state() == ServerState.STARTING) {
                LOG.info("the server takes no writes ({}), and comes up fenced", observation.detail());
                return true;
            }
            if (observation.isStandby() && observation.state() == ServerState.RUNNING) {
                LOG.info("the cluster is left as it is: another agent speaks for it");
                return true;
            }
            boolean readOnly = !observation.writable() && observation.state() == ServerState.RUNNING;
            if (readOnly && observation.receiving()) {
                // One that is being promoted has had its input cut.
                LOG.info("the server is left as it is: it refuses writes and receives from {}", observation.source());
                return true;
            }
            if (readOnly && fenced) {
                if (observation.source() != null) {
                    seal(engine, fenceTimeout);
                }
                LOG.warn(
                        "the server is fenced, after {} ms of this hook's work",
                        (System.nanoTime() - start) / 1_000_000);
                return true;
            }
            try {
                engine.fence(
                        fenceTimeout,
                        allowsSlowFence(engine, observation)
                                ? () -> start + FENCE_GRACE_NANOS - System.nanoTime()
                                : GracePeriod.NONE);
                fenced = true;
            } catch (EngineException e) {
                fenced = false;
                problem = e.getMessage() + (observation.detail().isEmpty() ? "" : "; " + observation.detail());
            }
            boolean absent = observation.state() == ServerState.UNKNOWN
                    && observation.instance().isEmpty();
            Duration gracePeriod = absent ? timeout.dividedBy(ABSENT_FRACTION) : timeout;
            if (System.nanoTime() - start > gracePeriod.toNanos()) {
                if (fenced) {
                    LOG.warn("the server's clients are cut; it isn't read-only yet, since commits still wait");
                } else {
                    LOG.error("the server couldn't be fenced within {} ms: {}", gracePeriod.toMillis(), problem);
                }
                return fenced;
            }
            LockSupport.parkNanos(RETRY_NANOS);
        }
    }

    /**
     * True if the server needn't be killed for being slow to close. No client hears of its writes once its replicas are sealed, and no
     * member is promoted before that.
     */
    private static boolean allowsSlowFence(Engine engine, Observation observation) {
        return observation.requiredAcks() > 0
                && engine.capabilities().positionKind().maxRequiredAcks() > 0;
    }

    /**
     * Seals the server. Its source may be gone for good, or be a primary again some day. Nobody counts on what a server without an agent
     * acknowledges to that source.
     */
    private static void seal(Engine engine, Duration timeout) {
        try {
            engine.seal(timeout);
        } catch (EngineException e) {
            LOG.warn("the server may go on to follow the source that it has: {}", e.getMessage());
        }
    }
}
