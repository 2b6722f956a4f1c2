package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.Objects;
import org.haarbiter.common.model.position.Position;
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

    /**
     * The control of {@code crashKeepsCancelledCommitAndRemovesOnlyWhatWaitedBehindIt}. The restored server creates
     * binary logs of the same names again.
     */
    final void checkRestoreIsNotTakenForCrashRecovery() throws Exception {
        RealServers group = Objects.requireNonNull(servers);
        Path snapshot = group.takeSnapshot();
        group.promote();
        Write cancelled = group.insert();
        group.cancelQuery();
        group.await("the commit", cancelled::succeeded);
        Position all = group.protocol().parse(group.probe(PRIMARY).applied());
        group.await(
                "its record",
                () -> group.protocol().parse(unackedUpTo(group)).covers(all) && group.hasStateFile("unacked-commits"));
        group.restore(snapshot);
        group.await("the end of the record", () -> {
            assertThat(unackedUpTo(group)).isEmpty();
            return !group.hasStateFile("unacked-commits");
        });
    }

    private static String unackedUpTo(RealServers group) {
        return group.probe(PRIMARY).ackStatus().unackedUpTo();
    }

    @AfterAll
    void stopServers() throws IOException, SQLException {
        if (servers != null) {
            servers.close();
        }
    }
}
