package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The simulator catches all but the rarest mutants. This takes minutes, so it runs with the system tests. */
@Tag("components")
class MutantsIT {

    @Test
    void everyMutantIsCaughtWithinItsSeedBudget() throws IOException, InterruptedException {
        assertThat(MutantRunner.search(MutantRunner.defaults()))
                .allSatisfy(result -> assertThat(result.invariant())
                        .as(
                                "the invariant that '%s' violated within %s seeds",
                                result.mutant().description(), result.mutant().seeds())
                        .isNotNull());
    }
}
