package org.haarbiter.master.daemon;

import java.io.IOException;
import org.haarbiter.common.docs.SettingsPage;
import org.junit.jupiter.api.Test;

/** The configuration reference matches the settings that a master reads. */
class MasterSettingsPageTest {
    @Test
    void pageListsAllMasterSettings() throws IOException {
        SettingsPage.check("## ha-master.yaml", MasterSettings::from);
    }
}
