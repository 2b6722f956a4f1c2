package org.haarbiter.agent.engine.mysql.workarounds;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;

/** No test can make a real server keep its thread after the agent's attempt to unblock it. */
class StuckDumpThreadResolverTest {
    @Test
    void threadIsReportedOnlyAfterAnAttemptToUnblockIt() {
        assertThat(StuckDumpThreadResolver.problemAfter(2)).isNull();
        assertThat(StuckDumpThreadResolver.problemAfter(3))
                .extracting(Problem::code)
                .isEqualTo(ProblemCode.BINLOG_DUMP_THREAD_STUCK);
    }
}
