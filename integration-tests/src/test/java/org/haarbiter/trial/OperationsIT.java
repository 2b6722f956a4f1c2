package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.MemberView;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteLoad;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A week of a group's operator, on one set of real servers: planned switches, work on replicas, a data centre that is emptied and
 * filled again, drills, and what the log says of all that. A client writes the whole time, and loses nothing.
 */
@Tag("servers")
class OperationsIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final int MEMBERS = 4;
    private static final int WRITES = 100;
    private static final String GROUP = Arena.GROUP;
    private static final String WHY = "--reason=the week's work";

    private final Path work;
    private final Path hooked;

    OperationsIT() throws IOException {
        work = Arena.newWorkDirectory("ha-arbiter-operations-");
        hooked = work.resolve("hooked");
    }

    @Test
    void nothingIsLostInAnOperatorsWeek() throws Exception {
        System.out.println("OPERATIONS: evidence is kept in " + work + " if this fails");
        Path hook = Files.writeString(work.resolve("hook"), """
                #!/bin/sh
                echo "$HA_HOOK $HA_KIND $HA_OLD_PRIMARY $HA_NEW_PRIMARY $HA_OUTCOME" >> %s
                echo "the proxy knows"
                [ ! -e %s ] || { echo "the backup runs"; exit 3; }
                """.formatted(hooked, veto()));
        Files.setPosixFilePermissions(hook, PosixFilePermissions.fromString("rwxr-xr-x"));
        String hooks = "hooks: {before: %s, after: %s, veto: true}%n".formatted(hook, hook);
        ArenaPlan plan =
                new ArenaPlan(ArenaPlan.Engine.MARIADB, MEMBERS, work, false, 3, ArenaPlan.PATIENT, "lossless", hooks);
        try (Arena arena = Arena.open(plan)) {
            arena.makeWhole(LIMIT);
            theHostIsReady(arena);
            WriteLoad load = WriteLoad.start(
                    arena.byName(),
                    WriteLoad.Behaviour.of(4, WRITES)
                            .warming(arena.addresses())
                            .on(arena.clients())
                            .by(arena.writes()));
            try (load) {
                load.awaitAcknowledged(WRITES, LIMIT);
                aPlanIsCarriedOutOnce(arena);
                aHookHoldsASwitchBack(arena);
                aReplicaIsWorkedOn(arena);
                aReplicaCantApply(arena);
                aSwitchIsMadeAtItsTime(arena);
                aPrimaryIsReplacedAtOnce(arena);
                aSiteIsEmptiedAndFilledAgain(arena);
                drillsProveThatItSwitches(arena);
                load.awaitAcknowledged(load.history().ids().size() + WRITES, LIMIT);
            }
            DatabaseServer last = arena.awaitPrimary(LIMIT);
            assertThat(arena.clients().call(() -> load.verify(last)))
                    .as("acknowledged and lost of " + load.history().ids().size())
                    .isEmpty();
            theLogTellsOfAllOfIt(arena);
        }
        Arena.deleteWorkDirectory(work);
    }

    private Path veto() {
        return work.resolve("no-switch-now");
    }

    private void theHostIsReady(Arena arena) throws Exception {
        assertThat(hactl(arena, "check", GROUP).out()).contains(replica(whole(arena)));
        String replica = replica(whole(arena));
        assertThat(checked(replica)).contains("ok    server: its agent runs");
        ServerProcess agent = arena.agent(replica);
        agent.kill9();
        assertThat(checked(replica)).contains("ok    server, version ");
        agent.start();
        whole(arena);
    }

    private String checked(String member) throws Exception {
        Path settings = work.resolve("agent-" + member).resolve("ha-agent.yaml");
        Ended checked =
                Ended.of(new ProcessBuilder(Arena.launcher("ha-agent"), "check", "--config", settings.toString()));
        assertThat(checked.code()).as(checked.toString()).isZero();
        return checked.out();
    }

    private void aPlanIsCarriedOutOnce(Arena arena) throws Exception {
        Path plan = work.resolve("plan.yaml");
        Files.writeString(plan, done(arena, "plan", GROUP, "-o", "yaml"));
        String before = whole(arena).primary();
        assertThat(done(arena, "apply", plan.toString(), WHY)).contains("takes writes under epoch");
        assertThat(whole(arena).primary()).isNotEqualTo(before);
        refused(arena, "it was planned at epoch", "apply", plan.toString(), WHY);
    }

    private void aHookHoldsASwitchBack(Arena arena) throws Exception {
        String before = whole(arena).primary();
        Files.createFile(veto());
        refused(arena, "the backup runs", "switchover", GROUP, WHY);
        Files.delete(veto());
        assertThat(whole(arena).primary()).isEqualTo(before);
    }

    private static void aReplicaIsWorkedOn(Arena arena) throws Exception {
        String replica = replica(whole(arena));
        assertThat(done(arena, "downtime", GROUP, replica, "--for", "10m", WHY)).contains("is under maintenance");
        DatabaseServer server = arena.database(replica);
        server.kill9();
        arena.api()
                .await(
                        GROUP,
                        "expects what is wrong with " + replica,
                        LIMIT,
                        group -> group.problems().stream().anyMatch(p -> p.startsWith("expected: " + replica)));
        server.restart();
        done(arena, "downtime", GROUP, replica, "--end", WHY);
        whole(arena);
        assertThat(done(arena, "fence", GROUP, replica, WHY)).contains("out of service");
        arena.api()
                .await(
                        GROUP,
                        replica + " is out of service",
                        LIMIT,
                        group -> group.members().stream()
                                .anyMatch(m ->
                                        m.name().equals(replica) && !m.role().equals("replica")));
        refused(arena, "out of service", "switchover", GROUP, "--to", replica, WHY);
        done(arena, "unfence", GROUP, replica, WHY);
        whole(arena);
    }

    /** As under a backup's lock, or a long ALTER TABLE: a switch to it would wait. */
    private static void aReplicaCantApply(Arena arena) throws Exception {
        String replica = replica(whole(arena));
        DatabaseServer server = arena.database(replica);
        try (Connection session = ((SqlServer) server).root();
                Statement lock = session.createStatement()) {
            lock.execute("FLUSH TABLES WITH READ LOCK");
            arena.api()
                    .await(
                            GROUP,
                            "says that " + replica + " is behind",
                            LIMIT,
                            group -> group.problems().stream()
                                    .anyMatch(p -> p.startsWith(replica + ": is ") && p.contains(" s behind")));
        }
        whole(arena);
    }

    private static void aSwitchIsMadeAtItsTime(Arena arena) throws Exception {
        String before = whole(arena).primary();
        done(
                arena,
                "switchover",
                GROUP,
                "--at",
                LocalDate.now(ZoneId.systemDefault()).plusDays(7) + "T03:30",
                WHY);
        assertThat(done(arena, "status")).contains("Scheduled: switchover of " + GROUP);
        done(arena, "switchover", GROUP, "--cancel", WHY);
        String soon = LocalDateTime.now(ZoneId.systemDefault())
                .truncatedTo(ChronoUnit.SECONDS)
                .plusSeconds(5)
                .toString();
        done(arena, "switchover", GROUP, "--at", soon, WHY);
        arena.api()
                .await(
                        GROUP,
                        "has switched at its time",
                        LIMIT,
                        group -> !group.primary().equals(before)
                                && group.orders().scheduled() == null);
    }

    private static void aPrimaryIsReplacedAtOnce(Arena arena) throws Exception {
        String before = whole(arena).primary();
        assertThat(done(arena, "failover", GROUP, "--yes", WHY)).contains("lossless");
        assertThat(whole(arena).primary()).isNotEqualTo(before);
    }

    private static void aSiteIsEmptiedAndFilledAgain(Arena arena) throws Exception {
        GroupView before = whole(arena);
        String site = siteOf(before, before.primary());
        assertThat(done(arena, "evacuate", site, "--yes", WHY)).contains("1/1  " + GROUP);
        GroupView away = whole(arena);
        assertThat(siteOf(away, away.primary())).isNotEqualTo(site);
        refused(arena, "is evacuated", "switchover", GROUP, "--to", before.primary(), WHY);
        assertThat(done(arena, "return", site, "--yes", WHY)).contains("1/1  " + GROUP);
        assertThat(whole(arena).primary()).isEqualTo(before.primary());
    }

    private static void drillsProveThatItSwitches(Arena arena) throws Exception {
        refused(arena, "allows no drills", "drill", GROUP, WHY);
        done(arena, "group", "set", GROUP, "--drills", "kill", WHY);
        assertThat(done(arena, "drill", GROUP, WHY)).contains("nobody took writes for", "drill passed");
        DatabaseServer struck = arena.database(whole(arena).primary());
        CompletableFuture<Void> supervisor = CompletableFuture.runAsync(() -> supervise(struck));
        assertThat(done(arena, "drill", GROUP, "--kill", "--yes", WHY)).contains("lossless", "drill passed");
        supervisor.join();
        assertThat(done(arena, "why", GROUP)).contains("last proved", "took over from " + struck.name());
    }

    /** Starts the server again once it has ended, as its service would. */
    private static void supervise(DatabaseServer server) {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (server.isAlive()) {
            assertThat(System.nanoTime() - end)
                    .as(server.name() + " should be killed")
                    .isNegative();
            LockSupport.parkNanos(20_000_000);
        }
        try {
            server.restart();
        } catch (IOException e) {
            throw new IllegalStateException(server.name() + " can't be started again", e);
        }
    }

    private void theLogTellsOfAllOfIt(Arena arena) throws Exception {
        assertThat(done(arena, "log", GROUP, "--kind", "switchover"))
                .contains("completed")
                .doesNotContain("failover ");
        assertThat(done(arena, "log", GROUP, "--kind", "drill-started")).contains("for a drill");
        assertThat(done(arena, "log", GROUP, "--limit", "1")).contains("ended well after", ": the proxy knows");
        assertThat(done(arena, "group", "history", GROUP)).contains("till now", "failover", "switchover");
        assertThat(done(arena, "report", "--since", "1h")).contains(GROUP);
        assertThat(Files.readAllLines(hooked))
                .as("what the hooks were told")
                .anyMatch(line -> line.startsWith("before switchover "))
                .anyMatch(line -> line.startsWith("after switchover ") && line.endsWith(" completed"))
                .anyMatch(line -> line.startsWith("after failover ") && line.endsWith(" completed"))
                .anyMatch(line -> line.endsWith(" given-up"));
    }

    /** A primary that was replaced may have been killed, where writes under way kept it from becoming read-only. */
    private static GroupView whole(Arena arena) throws IOException {
        return arena.makeWhole(LIMIT);
    }

    private static String replica(GroupView group) {
        return group.members().stream()
                .map(MemberView::name)
                .filter(name -> !name.equals(group.primary()))
                .findFirst()
                .orElseThrow();
    }

    private static String siteOf(GroupView group, String member) {
        return group.members().stream()
                .filter(m -> m.name().equals(member))
                .map(one -> one.place().site())
                .findFirst()
                .orElseThrow();
    }

    private static String done(Arena arena, String... arguments) throws Exception {
        Ended ended = hactl(arena, arguments);
        assertThat(ended.code()).as("hactl %s: %s", List.of(arguments), ended).isZero();
        return ended.out();
    }

    private static void refused(Arena arena, String part, String... arguments) throws Exception {
        Ended ended = hactl(arena, arguments);
        assertThat(ended.code()).as("hactl %s: %s", List.of(arguments), ended).isEqualTo(1);
        assertThat(ended.err()).contains(part);
    }

    private static Ended hactl(Arena arena, String... arguments) throws Exception {
        Ended ended = Hactl.ended(arena, arguments);
        // What the documentation's examples are taken from.
        System.out.println("$ hactl " + String.join(" ", arguments));
        System.out.println((ended.out() + ended.err()).indent(2).stripTrailing());
        return ended;
    }
}
