package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.ExpectedGroup;
import org.haarbiter.admin.GroupView;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteLoad;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two clusters of masters are one fleet, and a group of real servers moves between them while clients write. */
@Tag("servers")
class ClustersIT {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final int MEMBERS = 3;
    private static final int WRITES = 100;

    /** Long enough for an agent's reload on a busy machine. */
    private static final int LEASE_SECONDS = 6;

    private static final String EAST_AGENTS = "127.0.0.1:17251";
    private static final Endpoint EAST_ADMIN = new Endpoint("127.0.0.1", 17_351);
    private static final String[] MOVE = {
        "group", "move", Arena.GROUP, "--to", "east", "--reason", "the west is full", "--timeout", "60"
    };

    private final Path work = Arena.newWorkDirectory("ha-arbiter-clusters-");
    private final ArbiterApi east = new ArbiterApi(List.of(EAST_ADMIN), Host.here());

    ClustersIT() throws IOException {}

    @Test
    void aGroupMovesWithoutAFailedWriteAndIsKeptWhereItArrives() throws Exception {
        System.out.println("evidence is kept in " + work + " if this fails");
        try (Arena arena = Arena.open(new ArenaPlan(
                        ArenaPlan.Engine.MARIADB,
                        MEMBERS,
                        work,
                        false,
                        1,
                        "normal, lease-millis: " + LEASE_SECONDS + "000",
                        "lossless",
                        ""));
                ServerProcess eastMaster = startEast(arena)) {
            arena.makeWhole(LIMIT);
            SqlServer primary = arena.awaitSteady(LIMIT);
            // The west's term is to be the higher.
            arena.master("m1").kill9();
            arena.master("m1").awaitEnd(LIMIT);
            arena.master("m1").start();
            arena.api().awaitWhole(Arena.GROUP, MEMBERS, LIMIT);
            assertThat(hactl(0, "status").out())
                    .containsPattern("east +m1 +1/1 +0 +0")
                    .containsPattern("west +members +mariadb");
            assertThat(hactl(2, "master", "list").err()).contains("give --cluster with one of east, west");
            hactl(0, "group", "set", Arena.GROUP, "--priority", "1", "--reason", "it matters");
            hactl(0, "class", "set", Arena.GROUP, "reports", "--follow", "replicas", "--reason", "for reports");
            isShownByTheOthersConsole();

            try (WriteLoad load = WriteLoad.start(
                    arena.byName(), WriteLoad.Behaviour.of(2, WRITES).patient().warming(arena.addresses()))) {
                // An agent that opened its server less than a lease ago would fence it before its reload.
                load.awaitAcknowledged(LEASE_SECONDS * WRITES, LIMIT);
                Map<String, Long> failures = Map.copyOf(load.failures());
                assertThat(hactl(6, MOVE).err()).contains("Add " + EAST_AGENTS + " to 'masters'");
                // Called off, and begun again.
                assertThat(hactl(0, "group", "forget", Arena.GROUP, "--cluster", "east", "--reason", "not today")
                                .out())
                        .contains("is called off: it is left to cluster west");
                hactl(6, MOVE);
                setMasters(arena, arena.agentsAddresses().get(0) + "\", \"" + EAST_AGENTS);
                east.await(
                        Arena.GROUP,
                        "is heard whole",
                        LIMIT,
                        g -> g.orders().expected() != null
                                && g.orders().expected().awaited().isEmpty());
                arena.api().awaitWhole(Arena.GROUP, MEMBERS, LIMIT);
                assertThat(hactl(
                                        1,
                                        "promote",
                                        Arena.GROUP,
                                        primary.name(),
                                        "--cluster",
                                        "east",
                                        "--yes",
                                        "--reason",
                                        "too early")
                                .err())
                        .contains("cluster west keeps it");

                assertThat(hactl(0, MOVE).out())
                        .contains("Cluster east keeps group members: primary " + primary.name() + ", epoch 3");
                assertThat(hactl(0, "group", "show", Arena.GROUP, "-o", "json").out())
                        .contains("\"priority\":1", "\"name\":\"reports\"");
                isMovedBackByARunThatWasInterrupted(load);
                hactl(0, MOVE);
                long moved = System.nanoTime();
                setMasters(arena, EAST_AGENTS);
                east.awaitWhole(Arena.GROUP, MEMBERS, LIMIT);
                load.awaitAcknowledged(load.history().ids().size() + WRITES, LIMIT);
                assertThat(load.failures()).as("writes that failed").isEqualTo(failures);
                System.out.printf(
                        "three moves: longest silence of writes %.0f ms%n",
                        load.history().longestSilenceMillis());

                while (!hactl(0, "group", "list", "--cluster", "west").out().contains("No groups")) {
                    assertThat(System.nanoTime() - moved)
                            .as("until the west lists the group no more")
                            .isLessThan(LIMIT.toNanos());
                }
                arena.master("m1").kill9();
                assertThat(hactl(3, "status").out())
                        .containsPattern("ARBITER_CLUSTER_UNAVAILABLE west: .*no master can be reached")
                        .containsPattern("east +members");
                long killed = System.nanoTime();
                primary.kill9();
                load.awaitOutageEnd(killed, primary.address(), LIMIT);
                assertThat(load.verify(arena.database(east.awaitSteady(Arena.GROUP, LIMIT))))
                        .as("lost writes")
                        .isEmpty();
                assertThat(load.history().provenTwoWritersMillis()).isZero();
            }
            assertThat(eastMaster.isAlive()).isTrue();
        }
        Arena.deleteWorkDirectory(work);
    }

    /** The run ends after the release. The primary outlasts a lease without masters, and the next run finishes. */
    private void isMovedBackByARunThatWasInterrupted(WriteLoad load) throws Exception {
        String[] back = {"group", "move", Arena.GROUP, "--to", "west", "--reason", "room again", "--timeout", "60"};
        GroupView view = east.await(
                Arena.GROUP, "has its peers", LIMIT, g -> g.promise().peers().size() == MEMBERS - 1);
        ArbiterApi west = new ArbiterApi(List.of(new Endpoint("127.0.0.1", 17_301)), Host.here());
        List<String> addresses =
                view.members().stream().map(member -> member.place().address()).toList();
        assertThat(List.of(
                        west.command(new Act.ReserveGroup(Arena.GROUP, "east", view.epoch(), "ann", "back")),
                        west.command(new Act.ExpectGroup(
                                Arena.GROUP,
                                new ExpectedGroup(view.engine(), view.promise().positionKind(), addresses),
                                null,
                                "ann",
                                "back")),
                        east.command(new Act.ReleaseGroup(Arena.GROUP, "west", view.epoch(), "ann", "back"))))
                .allMatch(CommandResult::accepted);
        load.awaitAcknowledged(load.history().ids().size() + (LEASE_SECONDS + 2) * WRITES, LIMIT);
        assertThat(hactl(0, back).out()).contains("Cluster west keeps group members");
    }

    private void isShownByTheOthersConsole() throws Exception {
        try (Browser browser = new Browser()) {
            browser.open("http://" + EAST_ADMIN + "/console/");
            browser.await("h1", "The group takes writes");
            browser.await(".clusters", "1 group, leader m1");
            browser.assertUsable("the fleet of two clusters");
            browser.click(".row a");
            browser.await(".brand", "arena");
        }
    }

    private ServerProcess startEast(Arena arena) throws IOException {
        Path directory = Files.createDirectories(work.resolve("east"));
        Path file = Files.writeString(
                directory.resolve("ha-master.yaml"),
                Files.readString(work.resolve("m1").resolve("ha-master.yaml"))
                                .replace("cluster-id: arena", "cluster-id: east")
                                .replaceAll("(:17[1237])01", "$151")
                        + "console: {clusters: {west: {masters: [\"" + arena.admin("m1") + "\"]}}}\n");
        Files.writeString(
                Files.createDirectories(work.resolve(".config/ha-arbiter")).resolve("hactl.yaml"),
                "clusters:\n  west: {masters: [\"" + arena.admin("m1") + "\"]}\n  east: {masters: [\"" + EAST_ADMIN
                        + "\"]}\n");
        ServerProcess master = new ServerProcess(
                "east",
                Host.here(),
                List.of(Arena.launcher("ha-master"), "--config", file.toString()),
                directory.resolve("log"));
        master.start();
        return master;
    }

    /** Changes each agent's settings, and has it read them again. */
    private static void setMasters(Arena arena, String masters) throws Exception {
        for (DatabaseServer server : arena.databases().servers()) {
            Path file = arena.agentSettings(server.name());
            Files.writeString(
                    file, Files.readString(file).replaceFirst("masters: .*", "masters: [\"" + masters + "\"]"));
            Ended.of(new ProcessBuilder(
                    "sh", "-c", "kill -HUP " + arena.agent(server.name()).pid()));
        }
    }

    private Ended hactl(int code, String... arguments) throws Exception {
        List<String> words = new ArrayList<>(List.of(Arena.launcher("hactl")));
        words.addAll(List.of(arguments));
        ProcessBuilder command = new ProcessBuilder(words);
        command.environment().put("HOME", work.toString());
        Ended ended = Ended.of(command);
        assertThat(ended.code()).as(ended.said()).isEqualTo(code);
        return ended;
    }
}
