package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class ExemptionTest {
    @Test
    void everyExemptionOfTheCheckerIsDocumented() throws IOException {
        for (Exemption exemption : Exemption.values()) {
            String page = Files.readString(Path.of("../../docs", exemption.page));
            assertThat(page.replaceAll("\\s+", " ")).as(exemption.name()).contains(exemption.quote);
        }
    }
}
