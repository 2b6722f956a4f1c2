package org.haarbiter.agent.engine.probe;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.polling.Eventually;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests races that are rare on real servers: late probe responses that overlap commands and restarts. */
class ServerMonitorTest {
    private static final int NEVER_MILLIS = 600_000;

    private static final class FakeProcess implements WatchedProcess {
        private final int pid;
        private @Nullable String exitReason;
        private boolean stopped;
        private boolean traced;
        private boolean waitsForDisk;
        private long cpuNanos;

        FakeProcess(int pid) {
            this.pid = pid;
        }

        @Override
        public int pid() {
            return pid;
        }

        @Override
        public String instance() {
            return "run " + pid;
        }

        @Override
        public @Nullable String exitReason() {
            return exitReason;
        }

        @Override
        public @Nullable String pollExit() {
            return exitReason;
        }

        @Override
        public boolean isStopped() {
            return stopped || traced;
        }

        @Override
        public long cpuNanos() {
            return cpuNanos;
        }

        @Override
        public boolean isTraced() {
            return traced;
        }

        @Override
        public boolean waitsForDisk() {
            return waitsForDisk;
        }
    }

    /** A read-only server that responds unless the test injects a failure. */
    private static final class FakeServer implements ServerProbe<FakeProcess> {
        private final ServerMonitor<FakeProcess> monitor;
        private FakeProcess process = new FakeProcess(1);
        private @Nullable ProbeException failure;
        private int requests;

        private boolean maySleep;
        private ShutdownStage shutdown = ShutdownStage.UNKNOWN;
        private long nowNanos;
        private final ServerMonitor<FakeProcess> timedMonitor =
                new ServerMonitor<>(new HostPort("db", 1), this, 1_500, 10_000, 6_000, () -> nowNanos);

        FakeServer(int probeTimeoutMillis) {
            monitor = new ServerMonitor<>(
                    new HostPort("db", 1), this, probeTimeoutMillis, probeTimeoutMillis, probeTimeoutMillis);
        }

        Observation probe(@Nullable ProbeException nextFailure) {
            failure = nextFailure;
            return monitor.observe(System.nanoTime());
        }

        @Override
        public WatchedProcess process(FakeProcess server) {
            return server;
        }

        @Override
        public void send() {
            requests++;
        }

        /** Probes a server that does not respond, after this much time has passed. */
        Observation unansweredAfter(long millis) {
            nowNanos += millis * 1_000_000;
            failure = ProbeException.timeout("late");
            return timedMonitor.observe(nowNanos);
        }

        @Override
        public ShutdownStage checkShutdown(FakeProcess server) {
            return shutdown;
        }

        @Override
        public boolean maySleep() {
            return maySleep;
        }

        @Override
        public void awaitResponse(long deadlineNanos) throws ProbeException {
            if (failure != null) {
                throw failure;
            }
        }

        @Override
        public Observation read(long deadlineNanos) throws ProbeException {
            if (failure != null) {
                throw failure;
            }
            if (!process.equals(monitor.server())) {
                monitor.attach(process);
            }
            monitor.recordWritable(false);
            return Observation.ofState(ServerState.RUNNING, "", process.instance())
                    .withAge(0);
        }

        @Override
        public void disconnect() {}

        @Override
        public void recheckProcess() {}

        @Override
        public long sourceLastSeenMillis(Observation last) {
            return -1;
        }
    }

    private final FakeServer server = new FakeServer(NEVER_MILLIS);

    @Test
    void restartedServerThatRejectsLoginIsNotReportedAsOnlyDown() {
        FakeServer server = new FakeServer(NEVER_MILLIS);
        server.probe(null);
        server.process.exitReason = "killed";

        Observation rejected = server.probe(ProbeException.loginRejected(ServerState.UNKNOWN, "wrong password"));

        assertThat(rejected.state()).as("the state of the known process").isEqualTo(ServerState.DEAD);
        assertThat(rejected.server().cause()).isEqualTo(StateCause.LOGIN_REJECTED);
        assertThat(rejected.problems())
                .singleElement()
                .returns(ProblemCode.AGENT_LOGIN_REJECTED, Problem::code)
                .asString()
                .contains("wrong password");
        Eventually.await("the problem ends with the new process", Duration.ofMinutes(1))
                .until(() -> server.probe(ProbeException.notListening("refused"))
                        .problems()
                        .isEmpty());
        assertThat(server.probe(ProbeException.notListening("refused")).server().cause())
                .isEqualTo(StateCause.OTHER);
    }

    @Test
    void slowLoginDoesNotEndRejection() {
        FakeServer server = new FakeServer(NEVER_MILLIS);
        server.probe(null);
        server.process.exitReason = "killed";
        server.probe(ProbeException.loginRejected(ServerState.UNKNOWN, "wrong password"));
        int requests = server.requests;

        Observation retried = Eventually.await("the login is retried", Duration.ofMinutes(1))
                .until(() -> server.probe(ProbeException.timeout("late")), observation -> server.requests > requests);

        assertThat(retried.problems()).map(Problem::code).containsExactly(ProblemCode.AGENT_LOGIN_REJECTED);
    }

    @Test
    void keepsLastStateAndSingleRequestUntilTimeout() {
        assertThat(server.probe(ProbeException.timeout("late")).detail()).isEqualTo("late");
        server.probe(null);
        assertThat(server.probe(ProbeException.timeout("late")).state()).isEqualTo(ServerState.RUNNING);
        server.probe(ProbeException.timeout("late"));
        assertThat(server.requests).isEqualTo(2);

        FakeServer zeroTimeout = new FakeServer(0);
        zeroTimeout.probe(null);
        zeroTimeout.probe(ProbeException.timeout("late"));
        assertThat(zeroTimeout.probe(ProbeException.timeout("late")).state()).isEqualTo(ServerState.HUNG);
    }

    @ParameterizedTest
    @CsvSource({"stopped,1500,FROZEN", "disk,6000,DISK", "sleeping,10000,OTHER", "traced,30000,FROZEN"})
    void timeoutDependsOnWhatTheServerWaitsFor(String cause, long timeoutMillis, StateCause reported) {
        server.timedMonitor.attach(server.process);
        server.maySleep = true;
        server.process.stopped = cause.equals("stopped");
        server.process.waitsForDisk = cause.equals("disk");
        server.process.traced = cause.equals("traced");
        server.unansweredAfter(0);
        assertThat(server.unansweredAfter(timeoutMillis - 1).state()).isNotEqualTo(ServerState.HUNG);
        assertThat(server.unansweredAfter(1).server())
                .returns(ServerState.HUNG, ServerStatus::state)
                .returns(reported, ServerStatus::cause);
    }

    @Test
    void serverIsNotHungAtTheMomentWhenItsWaitEnds() {
        server.timedMonitor.attach(server.process);
        server.process.traced = true;
        server.unansweredAfter(0);
        server.process.traced = false;
        assertThat(server.unansweredAfter(20_000).state()).isNotEqualTo(ServerState.HUNG);
    }

    @Test
    void onlyTimeWithoutAnyCpuUseCountsAsPaused() {
        server.timedMonitor.attach(server.process);
        server.unansweredAfter(0);
        assertThat(server.unansweredAfter(700).server().pausedMillis()).isEqualTo(700);
        server.process.cpuNanos++;
        assertThat(server.unansweredAfter(700).server().pausedMillis()).isZero();
        server.unansweredAfter(300);
        server.process.exitReason = "pid 1 received SIGKILL";
        assertThat(server.unansweredAfter(100).server().pausedMillis()).isEqualTo(300);
    }

    @Test
    void distinguishesFreshLateAndRepeatedResponses() {
        assertThat(server.probe(null).ageNanos()).isZero();
        long before = System.nanoTime();
        assertThat(server.probe(ProbeException.timeout("late")).responded()).isFalse();
        long sentNanos = System.nanoTime();
        assertThat(server.probe(ProbeException.timeout("late")).responded()).isFalse();
        long minLateNanos = System.nanoTime() - sentNanos;
        assertThat(server.probe(null).ageNanos()).isBetween(minLateNanos, System.nanoTime() - before);
        assertThat(server.probe(null).ageNanos()).isZero();
    }

    @Test
    void shutdownCountsAsExitOnceNoConnectionIsLeft() {
        server.probe(null);
        server.shutdown = ShutdownStage.CLOSING;
        assertThat(server.probe(ProbeException.notListening("no port")).state()).isEqualTo(ServerState.STOPPING);
        server.shutdown = ShutdownStage.CLOSED;
        assertThat(server.probe(ProbeException.notListening("no port")).state()).isEqualTo(ServerState.DEAD);

        // The process is still there, and a next server's socket may already accept connections.
        Observation later = server.probe(ProbeException.unreachable("the listen queue is full"));
        assertThat(later.state()).isEqualTo(ServerState.DEAD);
        assertThat(later.server().cause()).isEqualTo(StateCause.SHUTDOWN);
    }

    @ParameterizedTest
    @CsvSource({"CLOSING, HUNG", "UNKNOWN, STOPPING", "LISTENING, INACCESSIBLE"})
    void onlyProvenShutdownEndsAsHang(ShutdownStage stage, ServerState expected) {
        server.timedMonitor.attach(server.process);
        server.probe(null);
        server.timedMonitor.observe(0);
        server.shutdown = stage;
        server.failure = ProbeException.notListening("no port");
        assertThat(server.timedMonitor.observe(0).state()).isNotEqualTo(ServerState.HUNG);

        server.nowNanos += 30_000_000_000L;

        assertThat(server.timedMonitor.observe(0).state()).isEqualTo(expected);
    }

    @Test
    void serverThatOnlyAnswersBusyIsHungAfterTheBusyTimeoutAndHasPausedMeanwhile() {
        server.timedMonitor.attach(server.process);
        server.probe(null);
        server.timedMonitor.observe(0);
        server.failure = ProbeException.busy("a script");
        assertThat(server.timedMonitor.observe(0).state()).isEqualTo(ServerState.BLOCKED);

        server.nowNanos += 30_000_000_000L;
        Observation hung = server.timedMonitor.observe(0);
        assertThat(hung.state()).isEqualTo(ServerState.HUNG);
        assertThat(hung.server().pausedMillis()).isEqualTo(30_000);

        server.failure = null;
        server.timedMonitor.observe(0);
        server.failure = ProbeException.busy("the next script");
        assertThat(server.timedMonitor.observe(0).state()).isEqualTo(ServerState.BLOCKED);
    }

    @Test
    void lastRunningIncludesBlockedButNotHungServer() {
        server.probe(null);
        server.probe(ProbeException.rejected(ServerState.BLOCKED, "busy with a script"));
        assertThat(server.monitor.lastRunning("run 1"))
                .extracting(Observation::state)
                .isEqualTo(ServerState.BLOCKED);
        server.probe(ProbeException.unreachable("no route"));
        assertThat(server.monitor.lastRunning("run 1")).isNull();
    }

    @Test
    void probeSentBeforeEnablingWritesDoesNotProveFence() {
        server.probe(null);
        assertThat(server.monitor.writability().isFenced()).isTrue();
        server.probe(ProbeException.timeout("late"));
        server.monitor.writability().beginEnablingWrites();
        server.monitor.writability().endEnablingWrites();
        server.probe(null);
        assertThat(server.monitor.writability().isFenced()).isFalse();
        server.probe(null);
        assertThat(server.monitor.writability().isFenced()).isTrue();
    }

    @Test
    void exitedProcessIsDeadAndSlowSuccessorIsProbedOnce() {
        server.probe(null);
        server.probe(ProbeException.timeout("late"));
        server.process.exitReason = "pid 1 is a zombie";
        for (ProbeException failure : List.of(
                ProbeException.notListening("x"),
                ProbeException.unreachable("x"),
                ProbeException.connectionLost("x"),
                ProbeException.timeout("x"))) {
            assertThat(server.probe(failure).detail()).isEqualTo("pid 1 is a zombie");
        }
        int requestsBefore = server.requests;
        server.probe(ProbeException.timeout("it reads its file"));
        server.process = new FakeProcess(2);
        assertThat(server.probe(null).instance()).isEqualTo("run 2");
        assertThat(server.requests).isEqualTo(requestsBefore);
    }
}
