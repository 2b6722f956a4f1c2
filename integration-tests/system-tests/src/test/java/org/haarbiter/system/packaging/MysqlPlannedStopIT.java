package org.haarbiter.system.packaging;

import java.io.IOException;
import java.util.List;
import org.haarbiter.system.SharedResources;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Planned stops of MySQL 8.0, for which Debian has no package. */
@Tag("maintenance")
class MysqlPlannedStopIT extends SqlPlannedStopContract {
    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("planned-stop");

    MysqlPlannedStopIT() {
        super(SHARED, "mysql");
    }

    @Override
    List<String> containerOptions() throws IOException {
        return List.of(TutorialHosts.bindMysql80());
    }

    /** The server aborts when it cannot write its binary log. */
    @Override
    String diskFailureReason() {
        return "failed a write|has exited";
    }
}
