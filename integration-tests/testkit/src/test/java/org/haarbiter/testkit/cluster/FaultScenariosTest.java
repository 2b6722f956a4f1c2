package org.haarbiter.testkit.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class FaultScenariosTest {

    @Test
    void everyScenarioIsFoundByUniqueName() {
        assertThat(FaultScenarios.ALL)
                .allSatisfy(s -> assertThat(FaultScenarios.named(s.name())).isSameAs(s));
        assertThat(FaultScenarios.ALL).extracting(FaultScenario::name).doesNotHaveDuplicates();
    }

    @Test
    void unknownNameIsRejectedWithValidNames() {
        assertThatThrownBy(() -> FaultScenarios.named("earthquake"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageStartingWith(
                        "no scenario 'earthquake' (must be one of [kill-primary, kill-primary-and-replica, ");
    }
}
