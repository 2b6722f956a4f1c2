package org.haarbiter.agent.engine.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The directory's owner plants symbolic links to a file that only the agent may write. */
class DurableFilesTest {
    private static final String SECRET = "root's own";
    private static final int ATTEMPTS = 5_000;

    @TempDir
    Path directory;

    private Path victim;

    @BeforeEach
    void createVictim() throws IOException {
        victim = Files.writeString(directory.resolve("victim"), SECRET);
    }

    @Test
    void neverWritesThroughRacingSymlink() throws Exception {
        Path canary = directory.resolve("canary");
        Thread attacker = new Thread(() -> {
            while (!Thread.currentThread().isInterrupted()) {
                try {
                    Files.createSymbolicLink(canary, victim);
                } catch (IOException e) {
                    Thread.onSpinWait();
                }
            }
        });
        attacker.start();
        for (int i = 0; i < ATTEMPTS; i++) {
            try (FileChannel channel = DurableFiles.recreate(canary)) {
                channel.write(ByteBuffer.allocate(SECRET.length()));
            } catch (FileAlreadyExistsException e) {
                // The attacker won this race.
            }
        }
        attacker.interrupt();
        attacker.join();
        assertThat(victim).hasContent(SECRET);
    }

    @Test
    void replacesSymlinkAtTempFilePath() throws Exception {
        Files.createSymbolicLink(directory.resolve("rebuilding.new"), victim);
        new RebuildMarker(directory).write(new HostPort("10.0.1.22", 3306), "");
        assertThat(victim).hasContent(SECRET);
        assertThat(new RebuildMarker(directory).content()).isNotNull();
    }
}
