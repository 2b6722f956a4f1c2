package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.agent.engine.disk.DiskCanary;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.LoopbackDisk;
import org.haarbiter.testkit.Polling;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An agent that has never seen its disk work must tell a failed disk from its own sandbox. */
@Tag("maintenance")
class FailedDiskIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @Test
    void newAgentDetectsDiskThatHasAlreadyFailed(@TempDir Path tempDir) throws Exception {
        RootPrivileges.assumeMounts("mount a disk");
        Path data = Files.createDirectory(tempDir.resolve("data"));
        try (LoopbackDisk disk = LoopbackDisk.mountAt(data, 16)) {
            remount(data, "bind,ro");
            try (DiskCanary canary = new DiskCanary(data, 60_000, () -> true)) {
                canary.start();
                Polling.await("the sandbox is reported", TIMEOUT).until(() -> canary.unavailable() != null);
                assertThat(canary.failure()).isNull();
            }
            remount(data, "bind,rw");
            remount(data, "ro");
            awaitFailure(data);
            remount(data, "rw");
            disk.fail();
            awaitFailure(data);
        }
    }

    @Test
    void rootAgentOfAnotherUsersServerIsReported(@TempDir Path data) throws Exception {
        RootPrivileges.assumeRoot("change a directory's owner");
        Files.setAttribute(data, "unix:uid", 65_534);
        try (DiskCanary canary = new DiskCanary(data, 60_000, () -> true)) {
            canary.start();
            Polling.await("the owner is checked", TIMEOUT).until(() -> canary.rootProblem() != null);
            assertThat(canary.rootProblem()).extracting(Problem::code).isEqualTo(ProblemCode.AGENT_RUNS_AS_ROOT);
        }
    }

    private static void awaitFailure(Path data) {
        try (DiskCanary canary = new DiskCanary(data, 60_000, () -> true)) {
            canary.start();
            Polling.await("the disk has failed", TIMEOUT).until(() -> canary.persistentError() != null);
            assertThat(canary.failure()).isNotNull();
        }
    }

    private static void remount(Path directory, String options) throws Exception {
        Process mount = new ProcessBuilder("mount", "-o", "remount," + options, directory.toString()).start();
        assertThat(mount.waitFor()).as("the exit code of mount").isZero();
    }
}
