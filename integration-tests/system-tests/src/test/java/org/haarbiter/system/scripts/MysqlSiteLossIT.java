package org.haarbiter.system.scripts;

import org.junit.jupiter.api.Tag;

@Tag("sites-mysql")
class MysqlSiteLossIT extends SiteLossContract {
    MysqlSiteLossIT() {
        super("mysql");
    }
}
