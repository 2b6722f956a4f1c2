package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.OutageView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.WhyView;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.junit.jupiter.api.Test;

class ProblemCollectorTest {
    private static final Problem AUDIT = Problem.warning(ProblemCode.AUDIT_LOG_UNWRITABLE, "The disk is full.", "");
    private static final Problem DOWN = Problem.warning(ProblemCode.SERVER_DOWN, "The server has exited.", "");

    @Test
    void leaderCountsProblemsByGroupCodeAndSeverity() {
        List<GroupSummary> groups = List.of(
                group("healthy"),
                group(
                        "orders",
                        Problem.critical(ProblemCode.SERVER_DOWN, "The server has exited.", ""),
                        DOWN.about("db2"),
                        DOWN.about("db3")));
        StatusView status =
                new StatusView("test", "m1", "m1", 1, 1, List.of(), null, 0, groups, List.of(), List.of(AUDIT));

        assertThat(samples(new ProblemCollector(() -> status, () -> List.of(AUDIT))))
                .containsExactly(
                        "[, AUDIT_LOG_UNWRITABLE, warning] 1.0",
                        "[orders, SERVER_DOWN, critical] 1.0",
                        "[orders, SERVER_DOWN, warning] 2.0");
    }

    @Test
    void followerExportsItsOwnProblems() {
        assertThat(samples(new ProblemCollector(() -> null, () -> List.of(AUDIT))))
                .containsExactly("[, AUDIT_LOG_UNWRITABLE, warning] 1.0");
    }

    private static List<String> samples(ProblemCollector collector) {
        return collector.collect().get(0).samples.stream()
                .map(sample -> sample.labelValues + " " + sample.value)
                .toList();
    }

    private static GroupSummary group(String name, Problem... problems) {
        return new GroupSummary(
                name,
                "mysql",
                "ok",
                new GroupSummary.Writer("db1", "db1:3306", "north"),
                1,
                new GroupSummary.Health(3, 3, 0, List.of(), List.of()),
                "none",
                List.of(),
                List.of(),
                List.of(problems),
                null,
                new GroupSummary.Terms(5, "lossless", "none", false),
                new WhyView.Proof(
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
