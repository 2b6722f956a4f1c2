package org.haarbiter.system.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.FlushDelay;
import org.haarbiter.testkit.LoopbackDisk;
import org.haarbiter.testkit.ServerBinaries;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The test bed's storage behaves like a disk: a flush takes time, and only flushed data survives a power loss. */
@Tag("components")
class StorageIT {
    @Test
    void eachPowerLossDiscardsOnlyUnsyncedData(@TempDir Path workDir) throws Exception {
        RootPrivileges.assumeMounts("mount a file system");
        Path data = Files.createDirectory(workDir.resolve("data"));
        Path log = Files.writeString(data.resolve("log"), "0");
        try (LoopbackDisk disk = LoopbackDisk.mountAt(data, 64)) {
            for (String synced : new String[] {"1", "2"}) {
                Files.writeString(log, synced, StandardOpenOption.APPEND, StandardOpenOption.SYNC);
                Files.writeString(log, "unsynced", StandardOpenOption.APPEND);
                // An open file keeps the old file system alive, as a process does that is still exiting.
                try (InputStream open = Files.newInputStream(log)) {
                    assertThat(open.read()).isEqualTo('0');
                    disk.powerOff();
                    disk.powerOn();
                }
            }
            assertThat(log).hasContent("012");
        }
    }

    /** The bound is a lower one, so a slow machine cannot fail it. */
    @Test
    void fsyncAndFdatasyncAreDelayed(@TempDir Path workDir) throws Exception {
        String preload = "LD_PRELOAD=" + new FlushDelay("500.5").preload();
        Path file = Files.createFile(workDir.resolve("file"));
        long startNanos = System.nanoTime();
        ServerBinaries.run("env", preload, "sh", "-c", "sync $0 && sync --data $0", file.toString());
        assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(Duration.ofSeconds(1));
    }

    @Test
    void invalidDelayIsRejected() {
        assertThatThrownBy(() -> new FlushDelay("-1")).hasMessageContaining("0 to 999.999 ms, got '-1'");
    }
}
