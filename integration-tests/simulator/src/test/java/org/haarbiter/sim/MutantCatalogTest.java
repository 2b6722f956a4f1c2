package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Every mutant still applies to the sources, so that a change to a core that invalidates one fails the unit tier. */
class MutantCatalogTest {

    @Test
    void everyMutantHasARecordedTest() throws IOException {
        assertThat(MutantRunner.recordedTests().keySet())
                .containsExactlyInAnyOrderElementsOf(MutantRunner.all().stream()
                        .map(MutantRunner.Mutant::description)
                        .toList());
    }

    @Test
    void everyMutantAppliesToCurrentSource() throws IOException {
        for (MutantRunner.Mutant mutant : MutantRunner.all()) {
            assertThat(MutantRunner.mutatedSource(mutant))
                    .as(mutant.description())
                    .isNotBlank();
        }
    }
}
