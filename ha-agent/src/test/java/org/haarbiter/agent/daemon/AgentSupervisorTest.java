package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.EngineSettings;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.agent.state.EpochFile;
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.settings.Timing;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AgentSupervisorTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private static final CompletableFuture<Void> NOW = CompletableFuture.completedFuture(null);
    private final MemoryFleet fleet = new MemoryFleet();
    private final MemoryServer server = fleet.add(new HostPort("127.0.0.1", 13_306));

    private AgentSettings writablePrimary(Path directory) throws Exception {
        new MemoryEngine(fleet, server).promote(new PromoteRequest(1, "", 0), () -> true, TIMEOUT);
        return settings(directory, 17_409);
    }

    private AgentSettings settings(Path directory, int agentPort) {
        return new AgentSettings(
                new MemberIdentity(
                        "members", "a", "here", server.address(), new HostPort("127.0.0.1", agentPort), true),
                List.of(new HostPort("127.0.0.1", 1)),
                directory,
                null,
                null,
                Timing.Profile.NORMAL.timing(),
                0,
                List.of(),
                () -> new MemoryEngine(fleet, server),
                null,
                LogSettings.DEFAULTS);
    }

    @Test
    void stopHookFencesOnlyAdoptedServer(@TempDir Path directory) throws Exception {
        AgentSettings settings = writablePrimary(directory);
        MemoryEngine observer = new MemoryEngine(fleet, server);

        StopHook.fenceAndClose(settings);
        assertThat(observer.observe(TIMEOUT).writable()).isTrue();

        new EpochFile(directory).write(new EpochStamp(-2, 1, 1, -1, "db-1"));
        StopHook.fenceAndClose(settings, null, () -> true);
        assertThat(observer.observe(TIMEOUT).writable())
                .as("writable under an agent that has started")
                .isTrue();

        StopHook.fenceAndClose(settings);
        assertThat(observer.observe(TIMEOUT).writable()).isFalse();
    }

    @Test
    void secondAgentStartsOnlyAfterFirstStops(@TempDir Path directory) throws Exception {
        AgentSettings second = settings(directory.resolve("second"), 17_410);
        AgentSettings first = writablePrimary(directory.resolve("first"));
        RunningAgent running = new RunningAgent(first, ServiceManager.none(), this, status -> {}, null);
        try {
            assertThatIOException()
                    .isThrownBy(() -> new RunningAgent(second, ServiceManager.none(), this, status -> {}, null).close())
                    .withMessageContaining("another agent on this host already manages members/a at 127.0.0.1:13306");
            assertThat(StopHook.isManagedByAnotherAgent(second)).isTrue();

            // Any local user can take the lock, so it must not disarm the hook of an agent that has had a lease.
            new EpochFile(first.stateDirectory()).write(new EpochStamp(1, 1, 1, 1, "a"));
            assertThat(StopHook.isManagedByAnotherAgent(first)).isFalse();
        } finally {
            running.close();
        }
        assertThat(StopHook.isManagedByAnotherAgent(second)).isFalse();
        new RunningAgent(second, ServiceManager.none(), this, status -> {}, null).close();
    }

    @Test
    void fencesAdoptedPrimaryWhenAgentCannotStart(@TempDir Path directory) throws Exception {
        AgentSettings settings = writablePrimary(directory);
        Files.writeString(directory.resolve("epoch"), "no number");
        AgentSupervisor supervisor = new AgentSupervisor(
                new AgentSupervisor.Version(settings, ""), ServiceManager.none(), status -> {}, "a", NOW);
        await(() -> supervisor.failure() != null);
        MemoryEngine observer = new MemoryEngine(fleet, server);
        await(() -> {
            supervisor.checkLiveness(100, 0);
            return !observer.observe(TIMEOUT).writable();
        });
        supervisor.setDesired(null);
        supervisor.terminated().get();
    }

    @Test
    void fencesServerAndReplacesStalledAgent(@TempDir Path directory) throws Exception {
        AgentSettings settings = writablePrimary(directory);
        ServiceManager unit = ServiceManager.of(
                Map.of("NOTIFY_SOCKET", directory.resolve("notify").toString()), 1, directory);
        AtomicBoolean stall = new AtomicBoolean();
        Semaphore release = new Semaphore(0);
        // The agent's loop calls the status callback, so the test can block it there.
        AgentSupervisor supervisor = new AgentSupervisor(
                new AgentSupervisor.Version(settings, ""),
                unit,
                status -> {
                    if (stall.getAndSet(false)) {
                        release.acquireUninterruptibly();
                    }
                },
                "a",
                NOW);
        await(supervisor::isReady);
        assertThat(server.write("before", 1_000)).isTrue();

        Files.writeString(directory.resolve("epoch"), "1 1 7f 5e db-1");
        stall.set(true);
        await(release::hasQueuedThreads);
        await(() -> {
            supervisor.checkLiveness(100, 1_000);
            return !supervisor.isReady();
        });
        MemoryEngine observer = new MemoryEngine(fleet, server);
        await(() -> !observer.observe(TIMEOUT).writable());

        release.release();
        await(supervisor::isReady);
        supervisor.setDesired(null);
        assertThat(supervisor.stopResult().get()).isTrue();
        supervisor.terminated().get();
    }

    @Test
    void rejectedListenerLeavesAgentRunning(@TempDir Path directory) throws Exception {
        AgentSettings settings = writablePrimary(directory);
        AtomicInteger engines = new AtomicInteger();
        EngineSettings engine = () -> {
            engines.incrementAndGet();
            return settings.server().open();
        };
        IntFunction<AgentSupervisor.Version> withMetrics = port -> new AgentSupervisor.Version(
                withEngine(settings, new HostPort("127.0.0.1", port), engine), "port " + port);
        AgentSupervisor supervisor =
                new AgentSupervisor(withMetrics.apply(17_411), ServiceManager.none(), status -> {}, "a", NOW);
        await(supervisor::isReady);

        supervisor.setDesired(withMetrics.apply(17_412));
        await(() -> isListening(17_412) && !isListening(17_411));
        // The agent's own peer port.
        supervisor.setDesired(withMetrics.apply(17_409));
        await(() ->
                Objects.requireNonNull(supervisor.desired()).fingerprint.equals("port 17412") && isListening(17_412));

        assertThat(engines).as("engines opened").hasValue(1);

        // A touch replaces the agent.
        supervisor.setDesired(new AgentSupervisor.Version(withMetrics.apply(17_412).settings, "touched"));
        await(() -> engines.get() == 2 && supervisor.isReady());
        supervisor.setDesired(null);
        supervisor.terminated().get();
    }

    /** A fence that a starved process cannot complete kills the server. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void slowReloadRunsStopHookUnlessTheStopHasFenced(boolean stopCanFence, @TempDir Path directory) throws Exception {
        AgentSettings settings = writablePrimary(directory);
        new EpochFile(directory).write(new EpochStamp(1, 1, 1, 1, "a"));
        AtomicBoolean finished = new AtomicBoolean();
        Semaphore engines = new Semaphore(1);
        AgentSettings slow = withEngine(settings, null, () -> {
            engines.acquireUninterruptibly();
            // Until the stop, the server stays writable.
            return fencingOnlyIf(
                    () -> finished.get() || (stopCanFence && isFenceBeforeStop()),
                    settings.server().open());
        });
        AgentSupervisor supervisor = new AgentSupervisor(
                new AgentSupervisor.Version(slow, ""), ServiceManager.none(), status -> {}, "a", NOW);
        await(supervisor::isReady);
        await(() -> !isStopHookRunning());
        try {
            supervisor.setDesired(new AgentSupervisor.Version(slow, "touched"));
            await(engines::hasQueuedThreads);

            supervisor.checkLiveness(TIMEOUT.toMillis(), 0);
            assertThat(isStopHookRunning()).isEqualTo(!stopCanFence);
        } finally {
            finished.set(true);
            engines.release(3);
            supervisor.setDesired(null);
            supervisor.terminated().get();
        }
    }

    @Test
    void slowStopHookDoesNotFenceDuringLaterReload(@TempDir Path directory) throws Exception {
        AgentSettings settings = writablePrimary(directory);
        new EpochFile(directory).write(new EpochStamp(1, 1, 1, 1, "a"));
        Semaphore agents = new Semaphore(0);
        Semaphore hooks = new Semaphore(0);
        AtomicBoolean hookFenced = new AtomicBoolean();
        AgentSettings slow = withEngine(settings, null, () -> {
            boolean hook = isStopHook(Thread.currentThread());
            (hook ? hooks : agents).acquireUninterruptibly();
            return fencingOnlyIf(
                    () -> {
                        hookFenced.compareAndSet(false, hook);
                        return true;
                    },
                    settings.server().open());
        });
        AgentSupervisor supervisor = new AgentSupervisor(
                new AgentSupervisor.Version(slow, ""), ServiceManager.none(), status -> {}, "a", NOW);
        try {
            await(agents::hasQueuedThreads);
            supervisor.checkLiveness(TIMEOUT.toMillis(), 0);
            await(hooks::hasQueuedThreads);
            agents.release();
            await(supervisor::isReady);
            supervisor.setDesired(new AgentSupervisor.Version(slow, "touched"));
            await(agents::hasQueuedThreads);

            hooks.release();
            await(() -> !isStopHookRunning());

            assertThat(hookFenced).isFalse();
        } finally {
            agents.release(3);
            hooks.release();
            supervisor.setDesired(null);
            supervisor.terminated().get();
        }
    }

    private static Engine fencingOnlyIf(BooleanSupplier allowed, Engine engine) {
        InvocationHandler handler = (proxy, method, arguments) -> {
            if (method.getName().startsWith("fence") && !allowed.getAsBoolean()) {
                throw new EngineException("the test rejects the fence");
            }
            try {
                return method.invoke(engine, arguments);
            } catch (InvocationTargetException e) {
                throw Objects.requireNonNull(e.getCause());
            }
        };
        return (Engine) Proxy.newProxyInstance(Engine.class.getClassLoader(), new Class<?>[] {Engine.class}, handler);
    }

    private static boolean isFenceBeforeStop() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("tryFence")));
    }

    private static boolean isStopHookRunning() {
        return Thread.getAllStackTraces().keySet().stream().anyMatch(AgentSupervisorTest::isStopHook);
    }

    private static boolean isStopHook(Thread thread) {
        return thread.getName().contains("fence-hook");
    }

    private static AgentSettings withEngine(AgentSettings settings, @Nullable HostPort metrics, EngineSettings engine) {
        return new AgentSettings(
                settings.identity(),
                settings.masters(),
                settings.stateDirectory(),
                metrics,
                null,
                settings.timing(),
                0,
                List.of(),
                engine,
                null,
                settings.log());
    }

    private static boolean isListening(int port) {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            return socket.isConnected();
        } catch (IOException e) {
            return false;
        }
    }

    private static void await(BooleanSupplier condition) {
        Eventually.await("the condition holds", TIMEOUT).until(condition::getAsBoolean);
    }
}
