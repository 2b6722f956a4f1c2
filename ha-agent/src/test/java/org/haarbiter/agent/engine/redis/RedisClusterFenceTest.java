package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RedisClusterFenceTest {
    private static final String FENCED = "min-replicas-to-write 99\ncluster-replica-no-failover yes\n";

    private final ArrayDeque<Runnable> diskTasks = new ArrayDeque<>();
    private final RedisClusterFence fence = new RedisClusterFence(diskTasks::add);

    @Test
    void fileIsABlockerUntilItHasBeenRead(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("redis.conf"), FENCED);
        assertThat(blockers(file, 0)).containsExactly(ProblemCode.REDIS_CONFIG_UNREADABLE);

        diskTasks.remove().run();
        assertThat(blockers(file, 0)).isEmpty();
        assertThat(diskTasks).isEmpty();
        assertThat(blockers(directory.resolve("other.conf"), 0)).containsExactly(ProblemCode.REDIS_CONFIG_UNREADABLE);
    }

    @Test
    void hungDiskKeepsTheLastResultAndQueuesNoFurtherRead(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("redis.conf"), FENCED);
        assertThat(blockers(file, 0)).isNotEmpty();
        diskTasks.remove().run();

        Files.writeString(file, FENCED + "min-replicas-to-write 0\n");
        assertThat(blockers(file, 10)).isEmpty();
        assertThat(blockers(file, 20)).isEmpty();
        assertThat(diskTasks).hasSize(1);

        diskTasks.remove().run();
        assertThat(blockers(file, 20)).containsExactly(ProblemCode.REDIS_CLUSTER_UNSAFE_SETTING);
    }

    private List<ProblemCode> blockers(Path file, int seconds) {
        return fence
                .blockers(
                        file.toString(),
                        Map.of("cluster-replica-no-failover", "yes"),
                        TimeUnit.SECONDS.toNanos(seconds))
                .stream()
                .map(Problem::code)
                .toList();
    }
}
