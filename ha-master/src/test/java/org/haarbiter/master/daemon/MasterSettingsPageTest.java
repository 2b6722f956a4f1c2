package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.haarbiter.common.docs.SettingsPage;
import org.haarbiter.common.settings.SettingsKeyScanner;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;
import org.junit.jupiter.api.Test;

/** The configuration reference matches the settings that a master reads. */
class MasterSettingsPageTest {
    private static final MasterSettings LOCAL = SettingsReader.text("test", """
            {cluster-id: c, name: m, data-directory: d, audit-file: a, files-directory: files-directory,
             masters: {m: {raft: "127.0.0.1:1", agents: "127.0.0.1:2", admin: "127.0.0.1:3"}}}
            """).read(MasterSettings::ownKeys);

    @Test
    void pageListsAllMasterSettings() throws IOException {
        SettingsPage.check("## ha-master.yaml", MasterSettings::ownKeys);
    }

    @Test
    void pageListsAllSharedSettings() throws IOException {
        SettingsPage.check("## Shared settings", MasterSettingsPageTest::shared);
    }

    @Test
    void everySharedKeyIsRejectedInTheFile() {
        assertThat(SettingsKeyScanner.of(root -> SharedSettings.read(root, LOCAL)).keySet().stream()
                        .map(key -> key.replaceFirst("\\..*", ""))
                        .distinct())
                .containsExactlyInAnyOrderElementsOf(SharedSettings.KEYS);
    }

    /** Some ranges and defaults depend on the timing profile. */
    static SharedSettings shared(SettingsSection root) {
        return SharedSettings.read(
                root,
                new MasterSettings(
                        LOCAL.clusterId(),
                        LOCAL.name(),
                        LOCAL.masters(),
                        false,
                        LOCAL.storage(),
                        Timing.read(root.section("timing")),
                        LOCAL.onQuorumLoss(),
                        LOCAL.security(),
                        LOCAL.filesDirectory(),
                        LOCAL.initial(),
                        LOCAL.log()));
    }
}
