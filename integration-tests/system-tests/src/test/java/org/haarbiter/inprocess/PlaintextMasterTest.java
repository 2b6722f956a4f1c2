package org.haarbiter.inprocess;

import java.nio.file.Path;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The leader's status warns of {@code allow-plaintext}, whichever master has it. */
@Tag("full-only")
class PlaintextMasterTest {
    @Test
    void leaderReportsAFollowerThatAllowsPlaintext(@TempDir Path directory) throws Exception {
        try (MemoryArbiter arbiter = new MemoryArbiter(directory, MemoryArbiter.RELAXED_TIMING, 3)) {
            arbiter.startMasters();
            String follower = arbiter.awaitLeader().equals("m1") ? "m2" : "m1";
            arbiter.stopMaster(follower);
            arbiter.plaintextMaster = follower;
            arbiter.startMaster(follower);
            for (String master : new String[] {follower, arbiter.awaitLeader()}) {
                arbiter.await(
                        master + " warns",
                        () -> arbiter.problemCount(master, "", ProblemCode.ACCESS_UNRESTRICTED, "warning") == 1);
            }
        }
    }
}
