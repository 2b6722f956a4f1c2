package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The simulator finds the planted bugs but the rarest. Takes minutes, so it runs with the tests on real servers. */
@Tag("servers")
class MutantsIT {

    @Test
    void everyMutantIsCaughtWithinItsSeedBudget() throws IOException, InterruptedException {
        assertThat(MutantRunner.search(MutantRunner.defaults()))
                .allSatisfy(result -> assertThat(result.invariant())
                        .as(
                                "what '%s' broke within %s seeds",
                                result.mutant().description(), result.mutant().seeds())
                        .isNotNull());
    }
}
