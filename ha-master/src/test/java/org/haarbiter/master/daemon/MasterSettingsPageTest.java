package org.haarbiter.master.daemon;

import java.io.IOException;
import org.haarbiter.common.docs.SettingsPage;
import org.junit.jupiter.api.Test;

/** The reference of settings says what a master reads. */
class MasterSettingsPageTest {
    @Test
    void pageListsAllMasterSettings() throws IOException {
        SettingsPage.check("## ha-master.yaml", MasterSettings::from);
    }
}
