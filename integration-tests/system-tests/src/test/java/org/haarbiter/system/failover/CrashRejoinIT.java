package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.CrashRejoinScenario;
import org.haarbiter.testkit.cluster.CrashRejoinScenario.Outcome;
import org.haarbiter.testkit.cluster.CrashRejoinScenario.Result;
import org.haarbiter.testkit.cluster.CrashRejoinScenario.Variant;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** The scenario compares the members' data after each crash. */
@Tag("rebuilds")
class CrashRejoinIT {
    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path workDir = Path.of("");

    @BeforeEach
    void printWorkDir() {
        System.out.println("logs are kept in " + workDir + " if this fails");
    }

    /** The load is random, and a few of its crashes need a rebuild, as {@code scripts/bench.sh crash-rejoin} shows. */
    @Test
    @Tag("ci")
    void crashedPrimaryRejoinsWithoutCopy() throws Exception {
        try (CrashRejoinScenario scenario = new CrashRejoinScenario(workDir, ServerBinaries.mysql(), 1)) {
            Result result;
            int crashes = 0;
            do {
                result = scenario.crash(Variant.WAITING_COMMITS);
                System.out.println(result);
            } while (result.outcome() != Outcome.TRUNCATED && ++crashes < 6);
            assertThat(result.outcome()).isEqualTo(Outcome.TRUNCATED);
        }
    }

    @Test
    void preparedTailIsRemovedAndCommittedTailIsRebuilt() throws Exception {
        try (CrashRejoinScenario scenario = new CrashRejoinScenario(workDir, ServerBinaries.mysql(), 1)) {
            Result prepared = scenario.crash(Variant.REBOOT);
            // Sometimes a replica has received all waiting transactions.
            for (int retry = 0; retry < 5 && prepared.outcome() == Outcome.UNCHANGED; retry++) {
                prepared = scenario.crash(Variant.REBOOT);
            }
            assertThat(prepared.outcome()).as("%s", prepared).isEqualTo(Outcome.TRUNCATED);
            assertThat(prepared.evidence()).contains("saved in " + prepared.savedTail());
            assertThat(decode(prepared.savedTail())).contains("GTID_NEXT");

            Result committed = scenario.crash(Variant.COMMITTED_TAIL);
            assertThat(committed.outcome()).isEqualTo(Outcome.REBUILT);
            assertThat(committed.evidence()).contains("saved in " + committed.savedTail());
            assertThat(decode(committed.savedTail()))
                    .as("the log was truncated")
                    .contains("@1=-2");

            assertThat(scenario.crash(Variant.FORCED_START).outcome()).isEqualTo(Outcome.REBUILT);
        }
    }

    private static String decode(String binlog) throws Exception {
        Path program = ServerBinaries.mysql().path().resolveSibling("mysqlbinlog");
        CommandOutput output = CommandOutput.run(new ProcessBuilder(program.toString(), "--no-defaults", "-v", binlog));
        assertThat(output.exitCode()).as(output.combined()).isZero();
        return output.combined();
    }
}
