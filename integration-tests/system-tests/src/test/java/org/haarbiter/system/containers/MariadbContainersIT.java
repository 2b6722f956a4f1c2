package org.haarbiter.system.containers;

import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;

/** MariaDB with sidecar agents. */
@Tag("containers")
class MariadbContainersIT extends SidecarContract {
    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("mariadb-containers");

    MariadbContainersIT() {
        super(Engine.MARIADB, RESOURCES);
    }
}
