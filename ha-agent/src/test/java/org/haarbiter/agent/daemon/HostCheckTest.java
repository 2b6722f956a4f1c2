package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.junit.jupiter.api.Test;

class HostCheckTest {
    private static final Problem INFO = Problem.info(ProblemCode.AGENT_RUNS_AS_ROOT, "Root.", "");
    private static final Problem WARNING = Problem.warning(ProblemCode.MISSING_PRIVILEGES, "Denied.", "Grant it.");
    private static final Problem CRITICAL = Problem.critical(ProblemCode.PORT_UNAVAILABLE, "Taken.", "");

    @Test
    void theWorstSeverityDecidesTheExitCode() {
        assertThat(HostCheck.exitCode(List.of())).isZero();
        assertThat(HostCheck.exitCode(List.of(INFO))).isZero();
        assertThat(HostCheck.exitCode(List.of(INFO, WARNING))).isEqualTo(8);
        assertThat(HostCheck.exitCode(List.of(WARNING, CRITICAL, INFO))).isEqualTo(9);
    }

    @Test
    void problemsAreListedWorstFirstWithTheirCodes() {
        assertThat(HostCheck.report(List.of(INFO, CRITICAL, WARNING.about("db-1"))))
                .containsExactly(
                        "CRITICAL  Taken. [PORT_UNAVAILABLE]",
                        "WARNING   db-1: Denied. Grant it. [MISSING_PRIVILEGES]",
                        "INFO      Root. [AGENT_RUNS_AS_ROOT]");
    }

    /** Engines check privileges in the background, so that result arrives some probes after the first. */
    @Test
    void anEarlyProblemDoesNotHideALaterOne() {
        Observation early = new Observation(
                new ServerStatus(ServerState.RUNNING, "", "1", "1", "1", false),
                ReplicationStatus.UNKNOWN,
                Acknowledgements.UNKNOWN,
                false,
                List.of(INFO));
        Observation late = early.withFitness(Fitness.UNKNOWN.withObstacles(List.of(WARNING)));
        AtomicInteger probes = new AtomicInteger();
        Engine engine = (Engine) Proxy.newProxyInstance(
                Engine.class.getClassLoader(),
                new Class<?>[] {Engine.class},
                (proxy, method, arguments) -> probes.incrementAndGet() < 3 ? early : late);

        HostCheck.Finding finding = HostCheck.server(engine);

        assertThat(finding.problems()).containsExactly(WARNING, INFO);
        assertThat(finding.summary()).startsWith("NOT ");
    }
}
