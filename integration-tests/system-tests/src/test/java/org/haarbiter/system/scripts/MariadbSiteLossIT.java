package org.haarbiter.system.scripts;

import org.junit.jupiter.api.Tag;

@Tag("sites-mariadb")
class MariadbSiteLossIT extends SiteLossContract {
    MariadbSiteLossIT() {
        super("mariadb");
    }
}
