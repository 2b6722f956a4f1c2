package org.haarbiter.system.engine;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import org.haarbiter.sim.AssumptionContract;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link AssumptionContract} on one group of real servers. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class RealServerAssumptions extends AssumptionContract {
    private Path workDir = Path.of("");
    private @Nullable RealServers servers;

    /** The classes of a suite run at the same time, so each has its own addresses. */
    abstract String addressPrefix();

    abstract SqlServer newServer(ServerSpec spec);

    @BeforeAll
    void setWorkDir(@TempDir Path directory) {
        workDir = directory;
    }

    @Override
    protected Servers prepare() throws Exception {
        if (servers == null) {
            servers = new RealServers(workDir, addressPrefix(), this::newServer);
        }
        return servers.reset();
    }

    @AfterAll
    void stopServers() throws IOException, SQLException {
        if (servers != null) {
            servers.close();
        }
    }
}
