package org.haarbiter.system;

import java.io.IOException;
import java.nio.file.Path;
import org.haarbiter.testkit.ServerBinaries;
import org.junit.jupiter.api.Assumptions;

/** The older MySQL versions, which not every machine can install. A test that needs a missing one is skipped. */
public final class MysqlVersions {
    private MysqlVersions() {}

    /** Returns MySQL 8.0, or skips the test. */
    public static ServerBinaries.Program assume80() {
        return ServerBinaries.mysql80().orElseGet(() -> skip("8.0", "HA_MYSQLD_80"));
    }

    /** Returns the directory in which MySQL 8.0 is installed, or skips the test. */
    public static Path assumeHome80() throws IOException {
        return assume80().path().toRealPath().resolve("../..").normalize();
    }

    /** Returns MySQL 8.4, or skips the test. */
    public static ServerBinaries.Program assume84() {
        return ServerBinaries.mysql84().orElseGet(() -> skip("8.4", "HA_MYSQLD_84"));
    }

    private static ServerBinaries.Program skip(String series, String variable) {
        return Assumptions.abort("needs micromamba, to install MySQL " + series
                + " with scripts/install-servers.sh mysql-8; or set " + variable + " to its mysqld");
    }
}
