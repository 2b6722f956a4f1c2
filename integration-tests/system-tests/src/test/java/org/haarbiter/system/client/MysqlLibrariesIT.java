package org.haarbiter.system.client;

import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.junit.jupiter.api.Tag;

@Tag("applications")
class MysqlLibrariesIT extends LibraryContract {
    MysqlLibrariesIT() {
        super(Engine.MYSQL);
    }
}
