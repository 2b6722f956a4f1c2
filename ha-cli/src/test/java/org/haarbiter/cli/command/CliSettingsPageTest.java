package org.haarbiter.cli.command;

import java.io.IOException;
import org.haarbiter.cli.client.ClientConfig;
import org.haarbiter.cli.command.groups.GroupFile;
import org.haarbiter.common.docs.SettingsPage;
import org.junit.jupiter.api.Test;

/** The configuration reference matches the settings that hactl reads. */
class CliSettingsPageTest {
    @Test
    void referenceMatchesHactlSettings() throws IOException {
        SettingsPage.check("## hactl.yaml", ClientConfig::from);
    }

    @Test
    void referenceMatchesGroupFileSettings() throws IOException {
        SettingsPage.check("## Group policy files", GroupFile::from);
    }
}
