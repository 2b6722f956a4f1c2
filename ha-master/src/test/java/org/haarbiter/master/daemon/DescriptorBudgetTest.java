package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.link.PortLimits;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DescriptorBudgetTest {
    private final PortLimits agents = new PortLimits("agents", 16_000, 2_000);
    private final PortLimits sentinel = new PortLimits("sentinel", 20_000, 5_000);

    @ParameterizedTest
    @ValueSource(ints = {512, 1_024, 4_096})
    void fullPortsLeaveTheReserveAndTheLimitIsReported(int limit) {
        DescriptorBudget budget = new DescriptorBudget(limit, agents, sentinel);

        assertThat(agents.maxConnections() + sentinel.maxConnections() + 2 * budget.smallPortConnections())
                .isLessThanOrEqualTo(limit - DescriptorBudget.RESERVED);
        assertThat(sentinel.maxConnections()).isPositive().isLessThan(agents.maxConnections());
        assertThat(budget.problem()).extracting(Problem::code).isEqualTo(ProblemCode.OPEN_FILE_LIMIT_LOW);
    }

    @Test
    void theLimitOfTheSystemdUnitRestrictsNothing() {
        assertThat(new DescriptorBudget(65_536, agents, sentinel).problem()).isNull();
        assertThat(agents.maxConnections()).isEqualTo(16_000);
        assertThat(sentinel.maxConnections()).isEqualTo(20_000);
    }

    @Test
    void aModerateLimitIsReportedOnceAPortIsNearlyFull() {
        DescriptorBudget budget = new DescriptorBudget(10_000, agents, sentinel);
        assertThat(budget.problem()).isNull();

        for (int i = 1; i < sentinel.maxConnections(); i++) {
            assertThat(sentinel.opened("client-" + i, 0)).isTrue();
        }

        assertThat(budget.problem()).extracting(Problem::code).isEqualTo(ProblemCode.OPEN_FILE_LIMIT_LOW);
    }
}
