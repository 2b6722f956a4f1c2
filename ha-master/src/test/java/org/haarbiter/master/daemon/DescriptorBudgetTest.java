package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DescriptorBudgetTest {
    private final ConnectionLimits agents = new ConnectionLimits("agents", 16_000, 2_000);
    private final ConnectionLimits sentinel = new ConnectionLimits("sentinel", 20_000, 5_000);

    @ParameterizedTest
    @ValueSource(ints = {512, 1_024, 4_096})
    void lowLimitKeepsReserveAndIsReported(int limit) {
        DescriptorBudget budget = new DescriptorBudget(limit, agents, sentinel, false);

        assertThat(agents.maxConnections() + sentinel.maxConnections() + 2 * budget.smallPortConnections())
                .isLessThanOrEqualTo(limit - DescriptorBudget.RESERVED);
        assertThat(sentinel.maxConnections()).isPositive().isLessThan(agents.maxConnections());
        assertThat(budget.problem()).extracting(Problem::code).isEqualTo(ProblemCode.OPEN_FILE_LIMIT_LOW);
    }

    @Test
    void systemdUnitLimitRestrictsNoPort() {
        assertThat(new DescriptorBudget(65_536, agents, sentinel, false).problem())
                .isNull();
        assertThat(agents.maxConnections()).isEqualTo(16_000);
        assertThat(sentinel.maxConnections()).isEqualTo(20_000);
    }

    @Test
    void reportsModerateLimitWhenPortIsNearlyFull() {
        DescriptorBudget budget = new DescriptorBudget(10_000, agents, sentinel, false);
        assertThat(budget.problem()).isNull();

        for (int i = 1; i < sentinel.maxConnections(); i++) {
            assertThat(sentinel.tryAcquire("client-" + i, 0)).isTrue();
        }

        assertThat(budget.problem()).extracting(Problem::code).isEqualTo(ProblemCode.OPEN_FILE_LIMIT_LOW);
    }
}
