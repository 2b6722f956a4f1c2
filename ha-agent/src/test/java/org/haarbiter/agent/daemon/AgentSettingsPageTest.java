package org.haarbiter.agent.daemon;

import java.io.IOException;
import org.haarbiter.common.docs.SettingsPage;
import org.junit.jupiter.api.Test;

/** The configuration reference matches the settings that an agent reads. */
class AgentSettingsPageTest {
    @Test
    void referenceMatchesAgentSettings() throws IOException {
        SettingsPage.check("## ha-agent.yaml", AgentSettings::from);
    }
}
