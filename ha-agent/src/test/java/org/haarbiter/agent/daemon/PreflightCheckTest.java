package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.junit.jupiter.api.Test;

class PreflightCheckTest {
    private static final Problem INFO = Problem.info(ProblemCode.AGENT_RUNS_AS_ROOT, "Root.", "");
    private static final Problem WARNING = Problem.warning(ProblemCode.MISSING_PRIVILEGES, "Denied.", "Grant it.");
    private static final Problem CRITICAL = Problem.critical(ProblemCode.DISK_FULL, "Full.", "");

    @Test
    void worstSeverityDeterminesExitCode() {
        assertThat(PreflightCheck.exitCode(List.of())).isZero();
        assertThat(PreflightCheck.exitCode(List.of(INFO))).isZero();
        assertThat(PreflightCheck.exitCode(List.of(INFO, WARNING))).isEqualTo(8);
        assertThat(PreflightCheck.exitCode(List.of(WARNING, CRITICAL, INFO))).isEqualTo(9);
    }

    @Test
    void problemsAreListedWorstFirstWithTheirCodes() {
        assertThat(PreflightCheck.report(List.of(INFO, CRITICAL, WARNING.withSubject("db-1"))))
                .containsExactly(
                        "CRITICAL  Full. [DISK_FULL]",
                        "WARNING   db-1: Denied. Grant it. [MISSING_PRIVILEGES]",
                        "INFO      Root. [AGENT_RUNS_AS_ROOT]");
    }

    /** Engines check privileges in the background, so that result arrives some probes after the first. */
    @Test
    void earlyProblemDoesNotHideLaterProblem() {
        Observation early = new Observation(
                new ServerStatus(ServerState.RUNNING, "", "1", "1", "1", false),
                ReplicationStatus.UNKNOWN,
                AckStatus.UNKNOWN,
                false,
                List.of(INFO));
        Observation late = early.withChecks(CheckResults.NONE.withBlockers(List.of(WARNING)));
        AtomicInteger probes = new AtomicInteger();
        Engine engine = (Engine) Proxy.newProxyInstance(
                Engine.class.getClassLoader(),
                new Class<?>[] {Engine.class},
                (proxy, method, arguments) -> probes.incrementAndGet() < 3 ? early : late);

        PreflightCheck.Result result = PreflightCheck.checkServer(engine);

        assertThat(result.problems()).containsExactly(WARNING, INFO);
        assertThat(result.summary()).startsWith("FAIL ");
    }

    @Test
    void portThatIsBoundButNotListeningIsUnavailable() throws IOException {
        try (Socket holder = new Socket()) {
            holder.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            assertThat(PreflightCheck.checkPort("metrics", new HostPort("127.0.0.1", holder.getLocalPort()))
                            .problems())
                    .extracting(Problem::code)
                    .containsExactly(ProblemCode.PORT_UNAVAILABLE);
        }
    }
}
