package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.MemberView;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteLoad;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** An old primary comes back with a transaction that nobody else holds, and is rebuilt under load. */
@Tag("servers")
class RebuildIT {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final int MEMBERS = 3;
    private static final String COUNT = "SELECT COUNT(*) FROM app.writes";

    @ParameterizedTest
    @EnumSource(
            value = ArenaPlan.Engine.class,
            names = {"MARIADB", "MYSQL"})
    void aPartedOldPrimaryIsRebuiltAndWhatOnlyItHeldIsSaved(ArenaPlan.Engine engine) throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-rebuild-");
        System.out.println(engine + ": evidence is kept in " + work + " if this fails");
        try (Arena arena = Arena.open(
                ArenaPlan.of(engine, work, false).withMembers(MEMBERS).withProfile(ArenaPlan.PATIENT))) {
            arena.makeWhole(LIMIT);
            SqlServer old = arena.awaitSteady(LIMIT);
            // By name only: a client that tries every member would write to the old primary while it is open by hand.
            WriteLoad load = WriteLoad.start(
                    arena.byName(),
                    WriteLoad.Behaviour.of(4, 200).warming(arena.addresses()).on(arena.clients()));
            SqlServer fresh;
            try (load) {
                load.awaitAcknowledged(400, LIMIT);
                part(arena, old, engine);
                fresh = arena.awaitSteady(LIMIT);
                MemberView away = member(
                        arena.api()
                                .await(
                                        Arena.GROUP,
                                        "shows what only " + old.name() + " holds",
                                        LIMIT,
                                        g -> member(g, old).writes().sealedEpoch() == g.epoch()
                                                && member(g, old).role().equals("away")),
                        old);
                assertThat(away.writes().writable()).isFalse();

                Ended refused =
                        Hactl.ended(arena, "rebuild", Arena.GROUP, fresh.name(), "--yes", "--reason", "the wrong one");
                assertThat(refused.code()).as(refused.said()).isEqualTo(1);
                assertThat(refused.err()).contains("is the primary of group");

                long began = System.nanoTime();
                Ended ended = Hactl.ended(
                        arena, "rebuild", Arena.GROUP, old.name(), "--yes", "--reason", "its history has parted");
                System.out.printf(
                        "%s: rebuilt after %.1f s%n%s", engine, (System.nanoTime() - began) / 1e9, ended.said());
                assertThat(ended.code()).as(ended.said()).isZero();
                assertThat(ended.out()).contains(old.name() + " follows " + fresh.name());
                arena.makeWhole(LIMIT);
                load.awaitAcknowledged(load.history().ids().size() + 200, LIMIT);
            }
            assertThat(load.verify(fresh)).as("acknowledged writes lost").isEmpty();
            arena.makeWhole(LIMIT);
            assertThat(old.askRoot("SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME='surplus'"))
                    .isEqualTo("0");
            awaitSameRows(old, fresh);
            assertThat(savedSurplus(work, old)).contains("nobody else has this row");
            theLogTellsOfIt(arena, old);
            // No position shows the first; the second looks like something that was promised.
            String logging = "SET sql_log_bin=" + (engine == ArenaPlan.Engine.MYSQL ? 0 : 1);
            aReplicaThatLostRowsIsRebuilt(arena, old, fresh, logging);
        }
        Arena.deleteWorkDirectory(work);
    }

    private static void aReplicaThatLostRowsIsRebuilt(Arena arena, SqlServer replica, SqlServer primary, String logging)
            throws Exception {
        // A replica of MySQL refuses root as well, and its agent closes it again at once.
        String open = replica.askRoot("SELECT VERSION()").contains("MariaDB") ? "DO 0" : "SET GLOBAL super_read_only=0";
        replica.asRoot(logging, open, "DELETE FROM app.writes LIMIT 5");
        assertThat(replica.askRoot(COUNT)).isNotEqualTo(primary.askRoot(COUNT));
        act(arena, "fence", replica);
        act(arena, "rebuild", replica, "--yes", "--no-wait");
        act(arena, "unfence", replica);
        // Not makeWhole: the rebuild ends the server and starts it again itself.
        arena.api().await(Arena.GROUP, "is whole", LIMIT, g -> ArbiterApi.whole(g, MEMBERS));
        awaitSameRows(replica, primary);
    }

    /** Again where masters must first hear of the act before. */
    private static void act(Arena arena, String act, SqlServer member, String... options) throws Exception {
        List<String> words = new ArrayList<>(List.of(act, Arena.GROUP, member.name(), "--reason", "rows are missing"));
        words.addAll(List.of(options));
        long end = System.nanoTime() + LIMIT.toNanos();
        Ended ended = Hactl.ended(arena, words.toArray(String[]::new));
        while (ended.code() != 0) {
            assertThat(System.nanoTime() - end).as(ended.said()).isNegative();
            LockSupport.parkNanos(200_000_000);
            ended = Hactl.ended(arena, words.toArray(String[]::new));
        }
    }

    /** As somebody does to free disk space: it gives old numbers to new transactions then, which replicas would skip in silence. */
    @ParameterizedTest
    @EnumSource(
            value = ArenaPlan.Engine.class,
            names = {"MARIADB", "MYSQL"})
    void aPrimaryWhoseLogWasResetIsReplacedAndRebuilt(ArenaPlan.Engine engine) throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-reset-");
        System.out.println(engine + ": evidence is kept in " + work + " if this fails");
        try (Arena arena = Arena.open(
                ArenaPlan.of(engine, work, false).withMembers(MEMBERS).withProfile(ArenaPlan.PATIENT))) {
            arena.makeWhole(LIMIT);
            SqlServer old = arena.awaitSteady(LIMIT);
            WriteLoad load = WriteLoad.start(
                    arena.byMembers(), WriteLoad.Behaviour.of(4, 200).on(arena.clients()));
            SqlServer fresh;
            List<Long> beforeReset;
            try (load) {
                load.awaitAcknowledged(400, LIMIT);
                beforeReset = load.history().ids();
                old.asRoot(engine == ArenaPlan.Engine.MYSQL ? "RESET BINARY LOGS AND GTIDS" : "RESET MASTER");
                arena.api()
                        .await(
                                Arena.GROUP,
                                "has another primary than " + old.name(),
                                LIMIT,
                                g -> g.phase().equals("steady") && !g.primary().equals(old.name()));
                fresh = arena.awaitSteady(LIMIT);
                load.awaitAcknowledged(load.history().ids().size() + 200, LIMIT);
                MemberView closed = member(
                        arena.api()
                                .await(
                                        Arena.GROUP,
                                        "has closed " + old.name(),
                                        LIMIT,
                                        g -> member(g, old).writes().sealedEpoch() == g.epoch()
                                                || member(g, old).state().equals("dead")),
                        old);
                if (closed.state().equals("dead")) {
                    // It was killed for its commits that waited, and its service manager starts it again.
                    old.awaitEnd(LIMIT);
                    old.start();
                    old.awaitReady(LIMIT);
                    arena.api()
                            .await(
                                    Arena.GROUP,
                                    "has closed " + old.name() + " again",
                                    LIMIT,
                                    g -> member(g, old).writes().sealedEpoch() == g.epoch());
                }
                assertThat(Hactl.ended(arena, "group", "show", Arena.GROUP).out())
                        .contains("log was reset while it was writable");
                Ended ended = Hactl.ended(
                        arena, "rebuild", Arena.GROUP, old.name(), "--yes", "--reason", "its log was reset");
                assertThat(ended.code()).as(ended.said()).isZero();
                arena.makeWhole(LIMIT);
            }
            // The server itself may acknowledge writes between the reset and the fence: each must be in the saved file.
            String saved = savedSurplus(work, old);
            assertThat(saved).contains("from the reset of its binary log");
            SortedSet<Long> missing = load.verify(fresh);
            System.out.printf(
                    "%s: %d writes are missing, %d are saved%n",
                    engine,
                    missing.size(),
                    saved.lines().filter(line -> line.contains("@1=")).count());
            assertThat(missing)
                    .as("acknowledged writes that the new primary lacks")
                    .doesNotContainAnyElementsOf(beforeReset)
                    .allSatisfy(id -> assertThat(saved).contains("@1=" + id + " "));
            assertThat(arena.api().events()).anySatisfy(event -> {
                assertThat(event.kind()).isEqualTo("rebuild-started");
                assertThat(event.details().get("surplus_acknowledged")).startsWith("unknown");
            });
            awaitSameRows(old, fresh);
        }
        Arena.deleteWorkDirectory(work);
    }

    private static void awaitSameRows(SqlServer one, SqlServer other) throws Exception {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!one.askRoot(COUNT).equals(other.askRoot(COUNT))) {
            assertThat(System.nanoTime()).as("ends with all rows").isLessThan(end);
            LockSupport.parkNanos(20_000_000);
        }
    }

    /** Somebody writes to the old primary while its agent is away. */
    private static void part(Arena arena, SqlServer old, ArenaPlan.Engine engine) throws Exception {
        old.kill9();
        arena.api()
                .await(
                        Arena.GROUP,
                        "has another primary",
                        LIMIT,
                        g -> !g.primary().equals(old.name()) && g.phase().equals("steady"));
        arena.agent(old.name()).kill9();
        old.restart();
        old.awaitReady(LIMIT);
        if (engine == ArenaPlan.Engine.MYSQL) {
            old.asRoot("SET GLOBAL super_read_only=0", "SET GLOBAL offline_mode=0");
        }
        old.asRoot(
                "SET GLOBAL read_only=0",
                "CREATE TABLE app.surplus (id INT PRIMARY KEY, words VARCHAR(40))",
                "INSERT INTO app.surplus VALUES (1, 'nobody else has this row')");
        // More than the commits that a crashed MariaDB server drops and its replica may have: it gives their numbers
        // away again.
        for (int i = 0; i < 20; i++) {
            old.asRoot("UPDATE app.surplus SET id=id+1");
        }
        old.asRoot("SET GLOBAL read_only=1");
        arena.agent(old.name()).start();
    }

    private static MemberView member(GroupView group, SqlServer server) {
        return group.members().stream()
                .filter(m -> m.name().equals(server.name()))
                .findFirst()
                .orElseThrow();
    }

    private static String savedSurplus(Path work, SqlServer old) throws IOException {
        Path directory = work.resolve("agent-" + old.name()).resolve("state").resolve("surplus");
        List<Path> files;
        try (Stream<Path> found = Files.list(directory)) {
            files = found.toList();
        }
        assertThat(files).hasSize(1);
        return Files.readString(files.get(0), StandardCharsets.ISO_8859_1);
    }

    private static void theLogTellsOfIt(Arena arena, SqlServer old) {
        assertThat(arena.api().events()).anySatisfy(event -> {
            assertThat(event.kind()).isEqualTo("rebuild-started");
            assertThat(event.text()).contains(old.name()).contains("its history has parted");
            assertThat(event.details()).containsKey("surplus").containsKey("surplus_acknowledged");
        });
        assertThat(arena.api().events()).anySatisfy(event -> {
            assertThat(event.kind()).isEqualTo("member-rejoined");
            assertThat(event.details().get("evidence")).contains("are saved in");
        });
    }
}
