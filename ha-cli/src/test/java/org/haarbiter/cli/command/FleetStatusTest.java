package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FleetStatusTest {
    @TempDir
    private Path directory;

    @Test
    void reportsAClusterWithoutGroupsAndAGroupInTwoClusters() throws IOException {
        try (SingleNodeArbiter east = new SingleNodeArbiter();
                SingleNodeArbiter west = new SingleNodeArbiter()) {
            Files.writeString(directory.resolve("hactl.yaml"), """
                    clusters:
                      east: {masters: ["%s"]}
                      west: {masters: ["%s"]}
                    """.formatted(east.address(), west.address()));
            east.addGroup("orders", 1);
            assertThat(status()).contains("NO_GROUPS").doesNotContain("GROUP_ADOPTED_TWICE");

            west.addGroup("orders", 1);
            assertThat(status()).contains("critical GROUP_ADOPTED_TWICE").doesNotContain("NO_GROUPS");
        }
    }

    private String status() {
        return HactlResult.run(directory, Map.of(), "", false, "status").out();
    }
}
