package org.haarbiter.agent.engine.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class DiskCanaryTest {
    @Test
    void checksDirectoryWithoutWritingBeforeAdoption(@TempDir Path tempDir) throws Exception {
        Path data = tempDir.resolve("data");
        AtomicBoolean adopted = new AtomicBoolean();
        try (DiskCanary canary = new DiskCanary(data, 60_000, adopted::get)) {
            canary.start();
            await(() -> canary.unavailable() != null);
            assertThat(canary.unavailable()).extracting(Problem::code).isEqualTo(ProblemCode.DISK_NOT_MONITORED);
            Files.createDirectory(data);
            await(() -> canary.unavailable() == null);
            assertThat(data).isEmptyDirectory();

            adopted.set(true);
            await(() -> Files.exists(data.resolve(".ha-arbiter-canary")));
        }
    }

    private static void await(BooleanSupplier condition) {
        Eventually.await("the condition holds", Duration.ofSeconds(60)).until(condition::getAsBoolean);
    }
}
