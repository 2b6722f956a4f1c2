package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Each planted bug still fits the source, so that whoever changes a core hears of it from the plain build. */
class MutantCatalogTest {

    @Test
    void everyMutantAppliesToCurrentSource() throws IOException {
        for (MutantRunner.Mutant mutant : MutantRunner.all()) {
            assertThat(MutantRunner.mutatedSource(mutant))
                    .as(mutant.description())
                    .isNotBlank();
        }
    }
}
