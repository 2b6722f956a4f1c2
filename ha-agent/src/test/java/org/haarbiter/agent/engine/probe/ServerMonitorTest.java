package org.haarbiter.agent.engine.probe;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerState;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests races that are rare on real servers: late probe responses that overlap commands and restarts. */
class ServerMonitorTest {
    private static final int NEVER_MILLIS = 600_000;

    private static final class FakeProcess implements WatchedProcess {
        private final int pid;
        private @Nullable String exitReason;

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
            return false;
        }

        @Override
        public long cpuNanos() {
            return 0;
        }

        @Override
        public boolean isBlocked() {
            return true;
        }
    }

    /** A read-only server that responds unless the test injects a failure. */
    private static final class FakeServer implements ServerProbe<FakeProcess> {
        private final ServerMonitor<FakeProcess> monitor;
        private FakeProcess process = new FakeProcess(1);
        private @Nullable ProbeException failure;
        private int requests;

        /** When the response arrives, on the clock of {@link #stallMonitor}. */
        private long responseNanos;

        private boolean maySleep;
        private long nowNanos;
        private final ServerMonitor<FakeProcess> stallMonitor =
                new ServerMonitor<>(new HostPort("db", 1), this, NEVER_MILLIS, NEVER_MILLIS, () -> nowNanos);

        FakeServer(int probeTimeoutMillis) {
            monitor = new ServerMonitor<>(new HostPort("db", 1), this, probeTimeoutMillis, probeTimeoutMillis);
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

        /** Probes a server that responds after this time, and returns the state and the duration of the probe in ms. */
        String probeWithDelay(long millis) {
            long startNanos = nowNanos;
            responseNanos = nowNanos + millis * 1_000_000;
            return stallMonitor.observe(nowNanos + 1_500_000_000).state() + " after "
                    + (nowNanos - startNanos) / 1_000_000;
        }

        @Override
        public boolean maySleep() {
            return maySleep;
        }

        @Override
        public void awaitResponse(long deadlineNanos) throws ProbeException {
            nowNanos = Math.min(deadlineNanos, responseNanos);
            if (nowNanos < responseNanos) {
                throw ProbeException.timeout("late");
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
    void keepsLastStateAndSingleRequestUntilTimeout() {
        assertThat(server.probe(ProbeException.timeout("late")).detail()).isEqualTo("late");
        server.probe(null);
        assertThat(server.probe(ProbeException.timeout("late")).state()).isEqualTo(ServerState.RUNNING);
        server.probe(ProbeException.timeout("late"));
        assertThat(server.requests).isEqualTo(2);

        FakeServer zeroTimeout = new FakeServer(0);
        zeroTimeout.probe(null);
        assertThat(zeroTimeout.probe(ProbeException.timeout("late")).state()).isEqualTo(ServerState.HUNG);
    }

    @Test
    void stalledServerIsHungAfterTwiceItsLongestResponseTime() {
        server.stallMonitor.attach(server.process);
        server.stallMonitor.setStallTimeout(Duration.ofMillis(250));
        assertThat(server.probeWithDelay(200)).isEqualTo("RUNNING after 200");
        assertThat(server.probeWithDelay(1_000)).isEqualTo("HUNG after 400");
        assertThat(server.probeWithDelay(0)).isEqualTo("RUNNING after 0");
        server.nowNanos += 120_000_000_000L;
        assertThat(server.probeWithDelay(1_000)).isEqualTo("HUNG after 250");
        server.maySleep = true;
        assertThat(server.probeWithDelay(1_000)).isEqualTo("RUNNING after 1000");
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
    void lastRunningIncludesRejectingButNotHungServer() {
        server.probe(null);
        server.probe(ProbeException.notListening("no port"));
        assertThat(server.monitor.lastRunning("run 1"))
                .extracting(Observation::state)
                .isEqualTo(ServerState.REJECTING);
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
