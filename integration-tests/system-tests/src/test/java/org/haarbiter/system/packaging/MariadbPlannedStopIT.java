package org.haarbiter.system.packaging;

import org.haarbiter.system.SharedResources;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Planned stops under Debian's unit and package. */
@Tag("maintenance")
class MariadbPlannedStopIT extends SqlPlannedStopContract {
    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("planned-stop");

    MariadbPlannedStopIT() {
        super(SHARED, "mariadb");
    }

    @Test
    @Order(4)
    void packageUpgradeSwitchesOverFirst() throws Exception {
        reinstall("mariadb-server");
    }
}
