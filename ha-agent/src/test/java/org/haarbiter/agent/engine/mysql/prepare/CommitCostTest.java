package org.haarbiter.agent.engine.mysql.prepare;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CommitCostTest {
    @ParameterizedTest
    @CsvSource({
        "sync_binlog:0:1, 600, 1, adds at least 1.0 ms",
        "sync_binlog:0:1, 600, , is assumed to take 1.0 ms",
        "sync_binlog:0:1, 400, 1, ",
        "sync_binlog:0:1, 5000, 0.05, ",
        "sync_binlog:0:1 log_bin:OFF:ON, 100, 5, adds at least 5.0 ms",
        "innodb_flush_log_at_trx_commit:1:3, 100, 5, fewer than 200 commits",
        "sync_binlog:0:1 innodb_flush_log_at_trx_commit:2:3, 200, 1, adds at least 3.0 ms",
        "binlog_format:MIXED:ROW, 5000, 5, "
    })
    void warnsOnlyIfClientsWouldNotice(
            String plan, double rate, @Nullable Double flushMillis, @Nullable String warning) {
        List<ServerChange> changes = Stream.of(plan.split(" ", -1))
                .map(change -> change.split(":", -1))
                .map(parts -> new ServerChange(parts[0], parts[1], parts[2], ServerChange.Method.ONLINE, 1, ""))
                .toList();

        List<ServerChange> annotated =
                CommitCost.annotate(changes, new CommitCost(changes, rate, flushMillis).problem());

        if (warning == null) {
            assertThat(annotated).isEqualTo(changes);
        } else {
            assertThat(annotated.get(0).reason()).startsWith("Warning: ").contains(warning);
        }
    }

    @Test
    void warningOfAReplicaKeepsTheReasonOfItsChange() {
        ServerChange change = new ServerChange("read_only", "OFF", "ON", ServerChange.Method.ONLINE, 1, "Reason.");
        Problem warning = Problem.warning(ProblemCode.ADOPTION_SLOWS_COMMITS, "Cost.", "Remedy.");

        assertThat(CommitCost.annotate(List.of(change), warning))
                .containsExactly(change.withReason("Reason. Warning: Cost. Remedy."));
    }
}
