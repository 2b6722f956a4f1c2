package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.admin.GroupView;
import org.haarbiter.lab.MariadbServer;
import org.haarbiter.lab.MysqlServer;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteLoad;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ProblemCode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What a group promises, and what becomes of it when replicas are gone or somebody meddles, on real servers. */
@Tag("servers")
class DurabilityIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final int MEMBERS = 3;
    private static final int WRITES_PER_SECOND = 100;

    @ParameterizedTest
    @EnumSource(
            value = ArenaPlan.Engine.class,
            names = {"MARIADB", "MYSQL"})
    void theLogSaysBeforeCommitsWaitForFewer(ArenaPlan.Engine engine) throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-durability-");
        System.out.println(engine + ": evidence is kept in " + work + " if this fails");
        ArenaPlan plan =
                new ArenaPlan(engine, MEMBERS, work, false, 3, "normal", "lossless", "no-acknowledger-millis: 2000\n");
        try (Arena arena = Arena.open(plan)) {
            arena.makeWhole(LIMIT);
            aSemiSyncOutsiderIsReportedInPlaceOfAMember(arena, engine);
            whatSomebodyChangedIsPutBack(arena, engine);
            writesWaitForAReplicaOrGoOnByPolicy(arena);
            aBoundedGroupWaitsForNobodyAndIsLosslessAgain(arena);
        }
        Arena.deleteWorkDirectory(work);
    }

    /** The outsider acknowledges while a member is down, so the primary counts as many semi-sync replicas as before. */
    private static void aSemiSyncOutsiderIsReportedInPlaceOfAMember(Arena arena, ArenaPlan.Engine engine)
            throws Exception {
        SqlServer primary = arena.awaitSteady(LIMIT);
        boolean mysql = engine == ArenaPlan.Engine.MYSQL;
        ServerPlan plan = ServerPlan.of(
                "outsider",
                new Endpoint("127.0.1.99", primary.address().port()),
                99,
                arena.plan().work());
        SqlServer member = arena.group().servers().stream()
                .filter(server -> server != primary)
                .findFirst()
                .orElseThrow();
        try (SqlServer outsider = mysql ? new MysqlServer(plan) : new MariadbServer(plan)) {
            outsider.start();
            outsider.awaitReady(LIMIT);
            String semiSync = "SET GLOBAL " + (mysql ? "rpl_semi_sync_replica_enabled" : "rpl_semi_sync_slave_enabled");
            outsider.asRoot(semiSync + "=0");
            outsider.provisionReplicaOf(primary);
            outsider.replicateByHand(primary);
            awaitDumpThreads(primary, MEMBERS);
            member.kill9();
            arena.api()
                    .await(
                            Arena.GROUP,
                            "no longer counts " + member.name(),
                            LIMIT,
                            g -> g.members().stream().anyMatch(m -> m.role().equals("away")));
            assertThat(texts(arena, "unmanaged-acks-changed"))
                    .as("an asynchronous outsider does no harm")
                    .isEmpty();

            outsider.asRoot("STOP REPLICA", semiSync + "=1", "START REPLICA");
            String identity = outsider.askRoot(mysql ? "SELECT @@server_uuid" : "SELECT @@server_id");
            arena.api()
                    .await(
                            Arena.GROUP,
                            "names the outsider",
                            LIMIT,
                            g -> g.problems().stream()
                                    .anyMatch(p -> p.code() == ProblemCode.UNMANAGED_SYNC_REPLICAS
                                            && p.message()
                                                    .matches(".*by 127\\.0\\.[0-9.:]+ \\(server ID " + identity
                                                            + "\\)\\.")));
            Ended rejected = Hactl.ended(arena, "failover", Arena.GROUP, "--yes", "--reason", "a test");
            assertThat(rejected.err()).contains("No failover is lossless");
        }
        member.restart();
        arena.api()
                .await(
                        Arena.GROUP,
                        "is ready again",
                        LIMIT,
                        g -> g.problems().stream().noneMatch(p -> p.code() == ProblemCode.UNMANAGED_SYNC_REPLICAS));
        arena.makeWhole(LIMIT);
    }

    private static void awaitDumpThreads(SqlServer primary, int count) {
        await(count + " replicas are connected", () -> {
            try {
                return primary.askRoot(
                                "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
                        .equals(String.valueOf(count));
            } catch (java.sql.SQLException e) {
                throw new AssertionError(e);
            }
        });
    }

    private static void whatSomebodyChangedIsPutBack(Arena arena, ArenaPlan.Engine engine) throws Exception {
        SqlServer primary = arena.awaitSteady(LIMIT);
        boolean mysql = engine == ArenaPlan.Engine.MYSQL;
        String setting = mysql ? "rpl_semi_sync_source_timeout" : "rpl_semi_sync_master_enabled";
        long before = events(arena, "acknowledgers-changed");
        primary.asRoot("SET GLOBAL " + setting + "=" + (mysql ? "1000" : "0"));
        await(
                "the log says that commits waited for fewer, and that they wait again",
                () -> events(arena, "acknowledgers-changed") >= before + 2);
        assertThat(texts(arena, "acknowledgers-changed"))
                .anyMatch(text -> text.contains("commits wait for 0 acknowledgements (before: 1)"));
        GroupView group = arena.api()
                .await(
                        Arena.GROUP,
                        "has commits wait again",
                        LIMIT,
                        g -> g.promise().acknowledgers() == 1
                                && g.problems().stream()
                                        .anyMatch(p -> p.code() == ProblemCode.SERVER_CHANGED_EXTERNALLY
                                                && p.toString().contains("set to 0")));
        assertThat(primary.askRoot("SELECT @@global." + setting))
                .as(group.problems().toString())
                .isEqualTo(mysql ? "4294967295" : "1");
        SqlServer replica = arena.group().servers().stream()
                .filter(server -> server != primary)
                .findFirst()
                .orElseThrow();
        String flag = mysql ? "rpl_semi_sync_replica_enabled" : "rpl_semi_sync_slave_enabled";
        replica.asRoot("SET GLOBAL " + flag + "=0");
        await("the replica acknowledges again", () -> {
            try {
                return replica.askRoot("SELECT @@global." + flag).equals("1");
            } catch (java.sql.SQLException e) {
                throw new AssertionError(e);
            }
        });
        arena.api()
                .await(
                        Arena.GROUP,
                        "tells of the replica that somebody meddled with",
                        LIMIT,
                        g -> g.problems().stream()
                                .anyMatch(p -> p.code() == ProblemCode.SERVER_CHANGED_EXTERNALLY
                                        && !p.subject().equals(primary.name())));
        arena.api().awaitWhole(Arena.GROUP, MEMBERS, LIMIT);
    }

    private static void writesWaitForAReplicaOrGoOnByPolicy(Arena arena) throws Exception {
        SqlServer primary = arena.awaitSteady(LIMIT);
        List<SqlServer> replicas = arena.group().servers().stream()
                .filter(server -> server != primary)
                .toList();
        WriteLoad load = WriteLoad.start(
                arena.byName(),
                WriteLoad.Behaviour.of(4, WRITES_PER_SECOND)
                        .warming(arena.addresses())
                        .on(arena.clients()));
        try (load) {
            load.awaitAcknowledged(WRITES_PER_SECOND, LIMIT);
            replicas.forEach(SqlServer::kill9);
            arena.api()
                    .await(
                            Arena.GROUP,
                            "says that writes wait",
                            LIMIT,
                            g -> g.problems().stream().anyMatch(p -> p.code() == ProblemCode.WRITES_WAITING_FOR_ACKS));
            String why = Hactl.ended(arena, "why", Arena.GROUP).out();
            assertThat(why).contains("ACKNOWLEDGERS_LOST");
            Ended ended = Hactl.ended(
                    arena,
                    "group",
                    "set",
                    Arena.GROUP,
                    "--on-no-acknowledger",
                    "degrade",
                    "--reason",
                    "the shop must go on");
            assertThat(ended.code()).as(ended.said()).isZero();
            assertThat(ended.out()).contains("lossless, on-no-acknowledger degrade (before: lossless");
            await("the log says that the group is degraded", () -> events(arena, "degraded") == 1);
            load.awaitAcknowledged(load.history().ids().size() + WRITES_PER_SECOND, LIMIT);

            long epoch =
                    arena.api().await(Arena.GROUP, "is there", LIMIT, g -> true).epoch();
            primary.kill9();
            arena.api()
                    .await(
                            Arena.GROUP,
                            "refuses an automatic switch that could lose writes",
                            LIMIT,
                            g -> g.problems().stream().anyMatch(p -> p.code() == ProblemCode.FAILOVER_BLOCKED));
            for (SqlServer replica : replicas) {
                replica.restart();
            }
            for (SqlServer replica : replicas) {
                replica.awaitReady(LIMIT);
            }
            GroupView still = arena.api().await(Arena.GROUP, "is there", LIMIT, g -> true);
            assertThat(still.primary()).isEqualTo(primary.name());
            assertThat(still.epoch()).isEqualTo(epoch);
            primary.restart();
            primary.awaitReady(LIMIT);
            arena.makeWhole(LIMIT);
            load.awaitAcknowledged(load.history().ids().size() + WRITES_PER_SECOND, LIMIT);
            arena.api()
                    .await(
                            Arena.GROUP,
                            "is lossless again",
                            LIMIT,
                            g -> g.promise().acknowledgers() == 1);
        }
        assertThat(load.verify(arena.awaitSteady(LIMIT)))
                .as("acknowledged writes lost")
                .isEmpty();
    }

    private static void aBoundedGroupWaitsForNobodyAndIsLosslessAgain(Arena arena) throws Exception {
        Ended refused = Hactl.ended(arena, "group", "set", Arena.GROUP, "--durability", "bounded", "--reason", "speed");
        assertThat(refused.code()).as(refused.said()).isEqualTo(1);
        assertThat(refused.err()).contains("durability bounded needs a limit");
        Ended tooShort = Hactl.ended(
                arena,
                "group",
                "set",
                Arena.GROUP,
                "--durability",
                "bounded",
                "--max-lag-millis",
                "100",
                "--reason",
                "speed");
        assertThat(tooShort.code()).as(tooShort.said()).isEqualTo(1);
        assertThat(tooShort.err()).contains("max-lag-millis is 100 (must be at least");
        set(arena, "bounded", "--max-lag-millis", "5000");
        arena.api()
                .await(
                        Arena.GROUP,
                        "waits for nobody",
                        LIMIT,
                        g -> g.promise().durability().equals("bounded to 5000 ms")
                                && g.promise().acknowledgers() == 0);
        SqlServer old = arena.awaitSteady(LIMIT);
        old.kill9();
        arena.api()
                .await(
                        Arena.GROUP,
                        "has another primary",
                        LIMIT,
                        g -> !g.primary().equals(old.name()) && g.phase().equals("steady"));
        old.restart();
        set(arena, "lossless");
        arena.api()
                .await(Arena.GROUP, "is lossless again", LIMIT, g -> g.promise().acknowledgers() == 1);
    }

    private static void set(Arena arena, String durability, String... more) throws Exception {
        List<String> words = new java.util.ArrayList<>(
                List.of("group", "set", Arena.GROUP, "--durability", durability, "--reason", "a test"));
        words.addAll(List.of(more));
        Ended ended = Hactl.ended(arena, words.toArray(String[]::new));
        assertThat(ended.code()).as(ended.said()).isZero();
    }

    private static long events(Arena arena, String kind) {
        return texts(arena, kind).size();
    }

    private static List<String> texts(Arena arena, String kind) {
        return arena.api().events().stream()
                .filter(event -> event.kind().equals(kind))
                .map(org.haarbiter.admin.EventView::text)
                .toList();
    }

    private static void await(String what, BooleanSupplier condition) {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime()).as(what).isLessThan(end);
            LockSupport.parkNanos(20_000_000);
        }
    }
}
