package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.daemon.WatchdogConnection.Hello;
import org.haarbiter.agent.engine.EngineSettings;
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.settings.Timing;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A sleeping child process stands in for the agent wherever the watchdog might kill it. */
@Timeout(120)
class ServerWatchdogTest {
    private static final long WAIT_MILLIS = 60_000;
    private static final EngineSettings NO_ENGINE = () -> {
        throw new AssertionError("the test replaces the fence");
    };

    @TempDir
    Path directory;

    private final AtomicInteger fences = new AtomicInteger();
    private final Semaphore fenceStarted = new Semaphore(0);
    private final Semaphore fenceMayEnd = new Semaphore(0);
    private AgentSettings settings;
    private Process agent;
    private Thread watchdog;

    private AgentSettings settings(String member) {
        return settings(member, "127.0.0.1");
    }

    private AgentSettings settings(String member, String agentHost) {
        return new AgentSettings(
                new MemberIdentity(
                        "guarded",
                        member,
                        "here",
                        new HostPort("127.0.0.1", 13_306),
                        new HostPort(agentHost, 17_409),
                        true),
                List.of(new HostPort("127.0.0.1", 1)),
                directory,
                null,
                null,
                Timing.Profile.WAN.timing(),
                0,
                List.of(),
                NO_ENGINE,
                null,
                LogSettings.DEFAULTS);
    }

    @BeforeEach
    void listen() throws IOException {
        settings = settings("a");
        agent = new ProcessBuilder("sleep", "300").start();
        ServerWatchdog server = newWatchdog();
        watchdog = new Thread(() -> {
            try {
                server.run();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        watchdog.setDaemon(true);
    }

    private ServerWatchdog newWatchdog() throws IOException {
        return new ServerWatchdog(WatchdogConnection.socket(settings), () -> settings, fenced -> {
            fences.incrementAndGet();
            fenceStarted.release();
            fenceMayEnd.acquireUninterruptibly();
        });
    }

    @AfterEach
    void stop() throws InterruptedException {
        agent.destroyForcibly();
        fenceMayEnd.release(10);
        watchdog.interrupt();
        watchdog.join();
    }

    /** A running watchdog waits only 200 ms for the greeting, so start it afterwards if the test allows that. */
    private WatchdogConnection connect(String namespaces, AgentSettings used) throws IOException {
        Hello own = Hello.of(used);
        WatchdogConnection connection = WatchdogConnection.connect(WatchdogConnection.socket(settings));
        connection.send(
                new Hello((int) agent.pid(), own.namespaces() + namespaces, own.settings(), own.build(), own.details())
                        .line());
        return connection;
    }

    private static void ping(WatchdogConnection connection) throws IOException {
        connection.send(WatchdogConnection.PING);
        assertThat(connection.readLine(WAIT_MILLIS)).isEqualTo(WatchdogConnection.PING);
    }

    /** The digest and the words are those of format version 1, and must not change. */
    @Test
    void guardsAgentOfAnotherReleaseWithTheSameMemberAndLease() throws Exception {
        Hello own = Hello.of(settings);
        String start = "agent " + agent.pid() + " " + own.namespaces() + " ";
        assertThat(own.settings()).isEqualTo("09a2d54f-d548-3928-8faa-84a7dca793f6");
        assertThat(Objects.requireNonNull(Hello.parse(start + own.settings() + " " + own.build() + " other"))
                        .hasSettingsOf(own))
                .isFalse();
        try (WatchdogConnection connection = WatchdogConnection.connect(WatchdogConnection.socket(settings))) {
            connection.send(start + own.settings() + " 99.0.0 other added");
            watchdog.start();
            ping(connection);
        }
    }

    @Test
    void killsSilentAgentAndFences() throws Exception {
        try (WatchdogConnection connection = connect("", settings)) {
            watchdog.start();
            ping(connection);
            fenceStarted.acquire();
            assertThat(agent.waitFor()).isEqualTo(128 + 9);
        }
    }

    @Test
    void sparesSilentAgentWhoseServerNeedsNoFence() throws Exception {
        try (WatchdogConnection connection = connect("", settings)) {
            watchdog.start();
            connection.send(WatchdogTimeout.STARTING.ping);
            assertThat(connection.readLine(WAIT_MILLIS)).isEqualTo(WatchdogConnection.PING);
            assertThat(connection.readLine(WatchdogConnection.timeoutMillis(settings.timing()) + 500))
                    .isNull();
            assertThat(agent.isAlive()).isTrue();
        }
    }

    @Test
    void nextAgentWaitsForFence() throws Exception {
        connect("", settings).close();
        watchdog.start();
        fenceStarted.acquire();

        WatchdogClient next = new WatchdogClient(settings);
        CompletableFuture<Void> started = CompletableFuture.runAsync(
                () -> {
                    try {
                        next.start();
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                Thread.ofPlatform()::start);
        assertThatThrownBy(() -> started.get(500, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);
        fenceMayEnd.release();
        started.get();
        next.close(true);
    }

    @Test
    void lateWatchdogLeavesServerToRunningSuccessorAndGuardsIt() throws Exception {
        connect("", settings).close();
        try (WatchdogConnection successor = connect("", settings)) {
            watchdog.start();
            ping(successor);
            assertThat(fences).hasValue(0);
        }
        fenceStarted.acquire();
    }

    @Test
    void gracefulStopCausesNoFence() throws Exception {
        try (WatchdogConnection connection = connect("", settings)) {
            connection.send(WatchdogConnection.PING);
            connection.send(WatchdogConnection.STOPPED);
        }
        // A refused connection is no successor, and is answered only after the first has been dealt with.
        try (WatchdogConnection other = connect("", settings("b"))) {
            fenceMayEnd.release();
            watchdog.start();
            assertThat(other.readLine(WAIT_MILLIS)).contains("other settings");
        }
        try (WatchdogConnection next = connect("", settings)) {
            ping(next);
            assertThat(fences).hasValue(0);
        }
    }

    @Test
    void agentWhoseNameDoesNotResolveCausesFence() throws Exception {
        watchdog.start();
        AgentSettings unresolvable = settings("a", "agent.invalid");

        assertThatIOException()
                .isThrownBy(() -> new RunningAgent(unresolvable, ServiceManager.none(), this, status -> {}, null))
                .withMessageContaining("own address");
        assertThat(fenceStarted.tryAcquire(WAIT_MILLIS, TimeUnit.MILLISECONDS)).isTrue();
    }

    @Test
    void refusesAgentInOtherNamespace() throws Exception {
        try (WatchdogConnection connection = connect("-other", settings)) {
            watchdog.start();
            assertThat(connection.readLine(WAIT_MILLIS)).contains("another pid or network namespace");
        }
    }

    @Test
    void agentReportsRefusal() throws Exception {
        watchdog.start();
        AgentSettings other = settings("b");
        WatchdogClient client = new WatchdogClient(other);
        WatchdogReporter reporter =
                new WatchdogReporter(ServiceManager.none(), client, this, other.timing(), status -> {});
        client.start();
        Eventually.await("the agent reports a problem", Duration.ofMinutes(1)).until(() -> reporter.problem() != null);
        assertThat(Objects.requireNonNull(reporter.problem()).message()).contains("has other settings");
        assertThat(reporter.status()).isEqualTo(WatchdogStatus.NONE);
        client.close(true);
    }

    @Test
    void secondWatchdogDoesNotStart() {
        watchdog.start();
        assertThatIOException().isThrownBy(this::newWatchdog).withMessageContaining("another watchdog is running");
    }

    @Test
    void timeoutFencesInTimeWherePossible() {
        assertThat(WatchdogConnection.timeoutMillis(Timing.Profile.NORMAL.timing()))
                .isEqualTo(1_000);
        assertThat(kind(Timing.Profile.NORMAL.timing())).isEqualTo(WatchdogStatus.Kind.IN_TIME);
        assertThat(kind(Timing.Profile.WAN.timing())).isEqualTo(WatchdogStatus.Kind.IN_TIME);
        assertThat(kind(new Timing(250, 1500, 1800, 500, 10, 250, 1500, 1000, 1800, 250)))
                .isEqualTo(WatchdogStatus.Kind.IN_TIME);
        assertThat(kind(Timing.Profile.FAST.timing())).isEqualTo(WatchdogStatus.Kind.LATE);
    }

    private static WatchdogStatus.Kind kind(Timing timing) {
        return WatchdogReporter.status(WatchdogConnection.timeoutMillis(timing), true, timing)
                .kind();
    }
}
