package org.haarbiter.common.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The reference of settings says what the code reads. */
class SettingsPageTest {
    @Test
    void pageDocumentsCommonSettings() throws IOException {
        SettingsPage.check("## Masters and agents", SettingsPage.COMMON);
    }

    /** Comments, too: whoever takes the mark away finds a key that is known. */
    @ParameterizedTest
    @ValueSource(strings = {"ha-master.yaml", "ha-agent.yaml", "ha-agent-redis.yaml", "ha-agent-elasticsearch.yaml"})
    void samplesUseOnlyDocumentedKeys(String sample) throws IOException {
        assertThat(SettingsPage.documentedKeys()).containsAll(SettingsPage.keysOf(Path.of("..", "conf", sample)));
    }
}
