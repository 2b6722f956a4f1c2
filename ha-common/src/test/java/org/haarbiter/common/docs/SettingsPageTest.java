package org.haarbiter.common.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The configuration reference matches the settings that the code reads. */
class SettingsPageTest {
    @Test
    void pageDocumentsCommonSettings() throws IOException {
        SettingsPage.check("## Masters and agents", SettingsPage.COMMON);
    }

    /** Includes commented-out keys, which must be valid when a user enables them. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "master/ha-master.yaml",
                "master/ha-master-shared.yaml",
                "agent/ha-agent.yaml",
                "agent/ha-agent-redis.yaml",
                "agent/ha-agent-redis-cluster.yaml",
                "agent/ha-agent-elasticsearch.yaml"
            })
    void samplesUseOnlyDocumentedKeys(String sample) throws IOException {
        assertThat(SettingsPage.documentedKeys()).containsAll(SettingsPage.keysOf(Path.of("..", "conf", sample)));
    }
}
