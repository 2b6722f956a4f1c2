package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The simulator or a scenario catches every mutant. This takes minutes, so it runs with the system tests. */
@Tag("components")
class MutantsIT {

    @Test
    void everyMutantIsCaught() throws IOException, InterruptedException {
        assertThat(MutantRunner.run(MutantRunner.all(), true))
                .hasSameSizeAs(MutantRunner.all())
                .allMatch(result -> result.test() != null, "caught by a seed or a scenario");
    }
}
