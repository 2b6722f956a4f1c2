package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class ExemptionTest {
    @Test
    void everyExemptionOfTheCheckerIsDocumented() throws IOException {
        String page = Files.readString(Path.of("../../docs/explanation/write-loss.md"))
                .replaceAll("\\s+", " ");
        assertThat(Exemption.values()).allMatch(exemption -> page.contains(exemption.quote));
    }
}
