package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.master.raft.RaftCluster.TIMEOUT;
import static org.haarbiter.master.raft.RaftCluster.await;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.haarbiter.master.raft.RaftCluster.Member;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Makes one node's disk full or read-only. Uses a small tmpfs, so it needs root. */
class DiskFullTest {
    @TempDir
    Path root;

    private static void run(String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException(String.join(" ", command) + ": " + output);
        }
    }

    private static void fill(Path file) throws IOException {
        byte[] block = new byte[64 << 10];
        try (OutputStream out = Files.newOutputStream(file)) {
            while (true) {
                out.write(block);
            }
        } catch (IOException noSpace) {
            assertThat(noSpace).hasMessageContaining("No space");
        }
    }

    @Test
    void memberWithFullDiskStopsWithReasonWhileOthersContinue() throws Exception {
        Assumptions.assumeTrue(
                "root".equals(System.getProperty("user.name")), "needs root, to mount a tmpfs of its own");
        RaftCluster cluster = RaftCluster.of(3, root, UnaryOperator.identity());
        Path mount = Files.createDirectories(cluster.get(0).settings.dataDirectory());
        try {
            run("mount", "-t", "tmpfs", "-o", "size=40m", "tmpfs", mount.toString());
        } catch (IOException e) {
            Assumptions.abort("needs CAP_SYS_ADMIN, to mount a tmpfs: " + e.getMessage());
        }
        try (cluster) {
            runDiskFullScenario(cluster.get(0), mount, cluster);
        } finally {
            run("umount", mount.toString());
        }
    }

    private static void runDiskFullScenario(Member victim, Path mount, RaftCluster cluster) throws Exception {
        // Start the node with the tmpfs last: the first node loads the native library from its directory, which
        // prevents unmounting.
        for (int i = 2; i >= 0; i--) {
            cluster.get(i).start();
        }
        Member leader = cluster.awaitLeader();
        if (leader != victim) {
            leader.node().transferLeadership(victim.address()).get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            assertThat(cluster.awaitLeader()).isSameAs(victim);
        }
        fill(mount.resolve("filler"));
        String large = "x".repeat(100_000);
        // The periodic disk probe may report first. Only a failed append makes this node step down.
        boolean failed = false;
        for (int i = 0; !failed && i < 1000; i++) {
            CompletableFuture<Long> entry = victim.propose(large + i);
            await("a response", entry::isDone);
            failed = entry.isCompletedExceptionally();
        }
        await("the fatal error", () -> victim.state.fatalError.get() != null);
        assertThat(victim.state.fatalError.get())
                .contains("the disk of " + mount + " is full or read-only")
                .contains("free space");
        Member newLeader = cluster.awaitLeaderOtherThan(victim);
        newLeader.propose("goes on").get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);

        victim.stop();
        fill(mount.resolve("filler-2")); // the storage freed some blocks when it was closed
        assertThatThrownBy(victim::start)
                .isInstanceOf(RaftStartException.class)
                .hasMessageContaining("is full or read-only");
        victim.node = null;
        Files.delete(mount.resolve("filler"));
        Files.delete(mount.resolve("filler-2"));
        victim.start();
        cluster.awaitReplicated(newLeader.state.values());
    }
}
