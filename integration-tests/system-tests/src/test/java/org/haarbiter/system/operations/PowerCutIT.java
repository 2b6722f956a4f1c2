package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.DatabaseServer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Three masters are killed at once, and restart with torn files. */
@Tag("masters")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PowerCutIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final List<String> MASTERS = List.of("m1", "m2", "m3");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("power-cut");

    private static TestCluster cluster;

    @BeforeAll
    static void start() throws Exception {
        cluster = RESOURCES.add(
                TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.REDIS, RESOURCES.workDir(), false)
                        .withMembers(3)
                        .withProfile(TestClusterSpec.LONG_LEASE_PROFILE)));
        cluster.recover(TIMEOUT);
    }

    @Test
    @Order(1)
    void mastersWithATornLastPageStartByThemselves() throws Exception {
        cutPowerAfter("before-torn-page");
        byte[] page = new byte[4096];
        new Random(1).nextBytes(page);
        for (String master : MASTERS) {
            for (Path file : files(master, ".*\\.log|MANIFEST.*")) {
                Files.write(file, page, StandardOpenOption.APPEND);
            }
            Files.write(directory(master).resolve("audit.jsonl"), page, StandardOpenOption.APPEND);
            cluster.master(master).start();
        }

        assertThat(hactl("log")).contains("before-torn-page");
    }

    @Test
    @Order(2)
    void entryThatOnlyOneMasterStillHasSurvives() throws Exception {
        cutPowerAfter("on-one-master");
        damage("m1", "on-one-master", true);
        damage("m2", "on-one-master", false);
        cluster.master("m1").start();
        cluster.master("m2").start();
        awaitDamageReported(List.of("m1", "m2"));

        cluster.master("m3").start();

        assertThat(hactl("log")).contains("on-one-master");
    }

    @Test
    @Order(3)
    void entryThatAllMastersHaveLostNeedsTheNamedProcedure() throws Exception {
        hactl("mark", "before-the-loss", "--reason", "test");
        cutPowerAfter("on-no-master");
        for (String master : MASTERS) {
            damage(master, "on-no-master", master.equals("m1"));
            cluster.master(master).start();
        }
        awaitDamageReported(MASTERS);
        assertThat(HactlRunner.capture(cluster, "status").combined()).contains("ha-master recover");

        killAll();
        assertThat(haMaster("m3", "recover", "--dry-run")).contains("ends at term", "has lost entries");
        haMaster("m3", "recover");
        cluster.master("m3").start();
        for (String master : List.of("m1", "m2")) {
            haMaster(master, "reset");
            cluster.master(master).start();
            hactl("master", "add", cluster.masters().raftAddress(master).toString(), "--reason", "rebuilt");
        }

        assertThat(hactl("log")).contains("before-the-loss").doesNotContain("on-no-master");
        Polling.await("the loss is audited", TIMEOUT)
                .until(() -> read(directory("m3").resolve("audit.jsonl")).contains("has lost entries"));
        cluster.recover(TIMEOUT);
        DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
        primary.kill9();
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has failed over",
                        TIMEOUT,
                        group -> group.phase().equals("steady")
                                && !group.primary().equals(primary.name()));
    }

    /** Commits an entry with this text, and kills the masters once all have applied it. */
    private static void cutPowerAfter(String text) throws Exception {
        hactl("mark", text, "--reason", "test");
        for (String master : MASTERS) {
            Polling.await(master + " has applied the entry", TIMEOUT)
                    .until(() -> read(directory(master).resolve("audit.jsonl")).contains(text));
        }
        killAll();
    }

    private static void killAll() throws IOException {
        MASTERS.forEach(master -> cluster.master(master).kill9());
        for (String master : MASTERS) {
            cluster.master(master).awaitExit(TIMEOUT);
        }
    }

    /** Cuts the log off in the entry with this text, or overwrites a part of that entry. */
    private static void damage(String master, String text, boolean truncate) throws IOException {
        Path wal = files(master, ".*\\.log").get(0);
        byte[] bytes = Files.readAllBytes(wal);
        int offset = read(wal).indexOf(text);
        Arrays.fill(bytes, offset, offset + text.length(), (byte) 0x55);
        Files.write(wal, truncate ? Arrays.copyOf(bytes, offset) : bytes);
    }

    private static void awaitDamageReported(List<String> masters) {
        for (String master : masters) {
            StatusView status = Polling.await(master + " reports its damaged log", TIMEOUT)
                    .until(
                            () -> cluster.api().localStatus(cluster.masters().adminAddress(master)),
                            view -> view != null
                                    && view.problems().stream()
                                            .anyMatch(problem -> problem.code() == ProblemCode.MASTER_LOG_DAMAGED));
            assertThat(status.leader()).isEmpty();
        }
    }

    private static String read(Path file) throws IOException {
        return Files.readString(file, StandardCharsets.ISO_8859_1);
    }

    private static Path directory(String master) {
        return RESOURCES.workDir().resolve(master);
    }

    private static List<Path> files(String master, String pattern) throws IOException {
        try (Stream<Path> files = Files.list(directory(master).resolve("raft").resolve("log"))) {
            return files.filter(file -> file.toFile().getName().matches(pattern))
                    .toList();
        }
    }

    /** Waits for a leader, and retries while masters are starting. */
    private static String hactl(String... arguments) {
        cluster.masters().awaitLeader(TIMEOUT);
        return Polling.await("hactl " + String.join(" ", arguments) + " succeeds", TIMEOUT)
                .until(() -> HactlRunner.capture(cluster, arguments), output -> output.exitCode() == 0)
                .combined();
    }

    private static String haMaster(String master, String... arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of(Checkout.launcher("ha-master")));
        command.addAll(List.of(arguments));
        command.addAll(
                List.of("--config", directory(master).resolve("ha-master.yaml").toString()));
        CommandOutput output = CommandOutput.run(new ProcessBuilder(command));
        assertThat(output.exitCode()).as(output.combined()).isZero();
        return output.combined();
    }
}
