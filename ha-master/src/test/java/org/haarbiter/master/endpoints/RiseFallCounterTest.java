package org.haarbiter.master.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RiseFallCounterTest {
    private final RiseFallCounter counter = new RiseFallCounter(2, 3);

    /** Takes one letter per check (y for success, n for failure) and returns the health after each (? for unknown). */
    private String healthAfter(String checks) {
        StringBuilder states = new StringBuilder();
        for (int i = 0; i < checks.length(); i++) {
            counter.recordResult(checks.charAt(i) == 'y');
            states.append(counter.healthy() == null ? '?' : counter.healthy() ? 'Y' : 'N');
        }
        return states.toString();
    }

    @Test
    void healthIsUnknownUntilFirstCheckDecides() {
        assertThat(counter.healthy()).isNull();
        assertThat(healthAfter("n")).isEqualTo("N");
    }

    @Test
    void stateChangeRequiresConsecutiveResults() {
        assertThat(healthAfter("ynnnyy")).isEqualTo("YYYNNY");
    }

    @Test
    void flappingDoesNotChangeState() {
        assertThat(healthAfter("ynnynnynnyn")).isEqualTo("YYYYYYYYYYY");
        assertThat(counter.consecutiveOpposite()).isEqualTo(1);
        assertThat(healthAfter("nn")).isEqualTo("YN");
        assertThat(healthAfter("ynynyn")).isEqualTo("NNNNNN");
    }
}
