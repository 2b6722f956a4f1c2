package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.TreeMap;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;

class ProblemMetricsTest {
    private static final Problem AUDIT = Problem.warning(ProblemCode.AUDIT_LOG_UNWRITABLE, "The disk is full.", "");
    private static final Problem DOWN = Problem.warning(ProblemCode.SERVER_DOWN, "The server has exited.", "");

    @Test
    void leaderCountsProblemsByGroupCodeAndSeverity() {
        List<GroupSummary> groups = List.of(
                group("healthy"),
                group(
                        "orders",
                        Problem.critical(ProblemCode.SERVER_DOWN, "The server has exited.", ""),
                        DOWN.withSubject("db2"),
                        DOWN.withSubject("db3")));
        StatusView status =
                new StatusView("test", "m1", "m1", 1, 1, List.of(), null, 0, groups, List.of(), List.of(AUDIT));

        assertThat(samples(new ProblemMetrics(() -> status, () -> List.of(AUDIT))))
                .containsExactly(
                        "[, AUDIT_LOG_UNWRITABLE, warning] 1.0",
                        "[orders, SERVER_DOWN, critical] 1.0",
                        "[orders, SERVER_DOWN, warning] 2.0");
    }

    @Test
    void followerExportsItsOwnProblems() {
        assertThat(samples(new ProblemMetrics(() -> null, () -> List.of(AUDIT))))
                .containsExactly("[, AUDIT_LOG_UNWRITABLE, warning] 1.0");
    }

    private static List<String> samples(ProblemMetrics collector) {
        return collector.collect().get(0).samples.stream()
                .map(sample -> sample.labelValues + " " + sample.value)
                .toList();
    }

    private static GroupSummary group(String name, Problem... problems) {
        return new GroupSummary(
                name,
                "mysql",
                "ok",
                "db1",
                "db1:3306",
                "north",
                1,
                new GroupSummary.Health(3, 3, List.of(), 0L, 250L, List.of(), List.of(), new TreeMap<>()),
                "none",
                List.of(),
                List.of(problems),
                null,
                new GroupSummary.PolicySummary(5, "lossless", "none", false),
                new WhyView.CompletedSwitch(
                        1,
                        "switchover",
                        "db2",
                        "db1",
                        "alice",
                        0,
                        new OutageView(0, 5L, null, 5L, false, null),
                        false));
    }
}
