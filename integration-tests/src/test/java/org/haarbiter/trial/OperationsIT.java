package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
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
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.MemberView;
import org.haarbiter.admin.SwitchView;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.DnsQuestion;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteHistory;
import org.haarbiter.lab.WriteLoad;
import org.haarbiter.words.ProblemCode;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * An operator's commands on one MariaDB group. Each command ends as its exit code says, loses no acknowledged write, and is in the audit
 * log with its user and reason. A rejected command changes nothing. The tests share the cluster and run in order; what a command asks of
 * each engine is in {@code EngineContract}.
 */
@Tag("servers")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class OperationsIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final int MEMBERS = 4;
    private static final int WRITES = 100;
    private static final String GROUP = Arena.GROUP;
    private static final String WHY = "--reason=the week's work";
    private static final String ENDPOINTS = "web";
    private static final int WRITES_PER_SECOND = 200;
    private static final long PAUSE_NANOS = 50_000_000;

    /** hactl names the person behind a sudo, so the log must hold this name. */
    private static final String PERSON = "olivia";

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("operations");

    private static Arena arena;

    /** Writes from the start until {@link #noAcknowledgedWriteWasLostSoFar}. Later tests have clients of their own. */
    private static WriteLoad backgroundLoad;

    private static Path work;
    private static Path hooked;

    @BeforeAll
    static void startCluster() throws Exception {
        work = RESOURCES.work();
        hooked = work.resolve("hooked");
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
        arena = RESOURCES.add(Arena.open(plan));
        arena.makeWhole(LIMIT);
        backgroundLoad = RESOURCES.add(WriteLoad.start(
                arena.byName(),
                WriteLoad.Behaviour.of(4, WRITES)
                        .warming(arena.addresses())
                        .on(arena.clients())
                        .by(arena.writes())));
        backgroundLoad.awaitAcknowledged(WRITES, LIMIT);
    }

    private static Path veto() {
        return work.resolve("no-switch-now");
    }

    @Test
    @Order(1)
    void refusedActsChangeNothing() throws Exception {
        SqlServer primary = arena.awaitSteady(LIMIT);
        String other = arena.group().servers().stream()
                .map(SqlServer::name)
                .filter(name -> !name.equals(primary.name()))
                .findFirst()
                .orElseThrow();
        String reason = "--reason=to be refused";
        long epoch = epoch(arena);
        sentence(arena, 5, "no member 'nobody' in group", "promote", GROUP, "nobody", reason);
        sentence(arena, 5, "no member 'nobody' in group", "demote", GROUP, "nobody", reason);
        sentence(arena, 1, "is the primary of group", "promote", GROUP, primary.name(), reason);
        sentence(arena, 1, "isn't the primary of group", "demote", GROUP, other, reason);
        sentence(arena, 5, "no member 'nobody' in group", "switchover", GROUP, "--to", "nobody", reason);
        sentence(arena, 1, "is the primary of group", "switchover", GROUP, "--to", primary.name(), reason);
        sentence(arena, 1, "isn't paused", "resume", GROUP, reason);
        sentence(arena, 5, "nothing", "promote", "nothing", other, reason);
        sentence(arena, 5, "nothing", "demote", "nothing", other, reason);
        sentence(arena, 5, "nothing", "pause", "nothing", reason);
        sentence(arena, 5, "nothing", "why", "nothing");
        sentence(arena, 5, "nothing", "group", "show", "nothing");
        sentence(arena, 2, "must say why", "promote", GROUP, other, "--reason", " ");
        sentence(arena, 2, "--wait-limit", "promote", GROUP, other, reason, "--wait-limit", "0");
        sentence(arena, 2, "add --yes", "promote", GROUP, other, reason, "--accept-data-loss");
        sentence(arena, 2, "--masters", "--masters", "127.0.0.1", "status");
        String dead = "127.0.0.1:17397,127.0.0.1:17398";
        sentence(
                arena,
                3,
                "no master can be reached: 127.0.0.1:17397",
                "--masters",
                dead,
                "promote",
                GROUP,
                other,
                reason);
        sentence(arena, 3, "no master can be reached: 127.0.0.1:17397", "--masters", dead, "status");
        usage(arena, "--reason", "promote", GROUP, other);
        usage(arena, "--reason", "pause", GROUP);
        usage(arena, "--force", "promote", GROUP, other, reason, "--force");
        usage(arena, "nonsense", "nonsense");
        assertThat(epoch(arena)).isEqualTo(epoch);
        assertThat(arena.awaitSteady(LIMIT)).isSameAs(primary);
        assertThat(arena.api().switches(GROUP)).noneMatch(s -> s.origin().by().contains(PERSON));
    }

    /** It ends with this code, and one line on standard error says why. */
    private static void sentence(Arena arena, int code, String part, String... arguments) throws Exception {
        Ended ended = hactl(arena, arguments);
        assertThat(ended.code()).as("%s: %s", List.of(arguments), ended).isEqualTo(code);
        assertThat(ended.err().lines().toList())
                .as("what hactl %s says", List.of(arguments))
                .singleElement()
                .asString()
                .startsWith("hactl: ")
                .contains(part);
        assertThat(ended.out()).isEmpty();
    }

    /** A wrong command line: the first line says what is wrong, the usage or a guess at what was meant follows. */
    private static void usage(Arena arena, String part, String... arguments) throws Exception {
        Ended ended = hactl(arena, arguments);
        assertThat(ended.code()).as("%s: %s", List.of(arguments), ended).isEqualTo(2);
        assertThat(ended.err().lines().findFirst())
                .hasValueSatisfying(line -> assertThat(line).contains(part));
        assertThat(ended.err()).containsAnyOf("Usage: hactl", "Did you mean: hactl");
        assertThat(ended.out()).isEmpty();
    }

    @Test
    @Order(2)
    void theHostIsReady() throws Exception {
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

    @Test
    @Order(3)
    void aPlanIsCarriedOutOnce() throws Exception {
        Path plan = work.resolve("plan.yaml");
        Files.writeString(plan, done(arena, "plan", GROUP, "-o", "yaml"));
        String before = whole(arena).primary();
        assertThat(done(arena, "apply", plan.toString(), WHY)).contains("takes writes under epoch");
        assertThat(whole(arena).primary()).isNotEqualTo(before);
        refused(arena, "it was planned at epoch", "apply", plan.toString(), WHY);
    }

    @Test
    @Order(4)
    void aHookHoldsASwitchBack() throws Exception {
        String before = whole(arena).primary();
        Files.createFile(veto());
        refused(arena, "the backup runs", "switchover", GROUP, WHY);
        Files.delete(veto());
        assertThat(whole(arena).primary()).isEqualTo(before);
    }

    @Test
    @Order(5)
    void aReplicaIsWorkedOn() throws Exception {
        String replica = replica(whole(arena));
        assertThat(done(arena, "downtime", GROUP, replica, "--for", "10m", WHY)).contains("is under maintenance");
        DatabaseServer server = arena.database(replica);
        server.kill9();
        arena.api()
                .await(
                        GROUP,
                        "expects what is wrong with " + replica,
                        LIMIT,
                        group -> group.problems().stream()
                                .anyMatch(p -> p.code() == ProblemCode.MEMBER_IN_DOWNTIME
                                        && p.subject().equals(replica)));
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
    @Test
    @Order(6)
    void aReplicaCantApply() throws Exception {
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
                                    .anyMatch(p -> p.code() == ProblemCode.REPLICATION_LAG_HIGH
                                            && p.subject().equals(replica)));
        }
        whole(arena);
    }

    @Test
    @Order(7)
    void aSwitchIsMadeAtItsTime() throws Exception {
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

    @Test
    @Order(8)
    void aPrimaryIsReplacedAtOnce() throws Exception {
        String before = whole(arena).primary();
        assertThat(done(arena, "failover", GROUP, "--yes", WHY)).contains("lossless");
        assertThat(whole(arena).primary()).isNotEqualTo(before);
    }

    @Test
    @Order(9)
    void aSiteIsEmptiedAndFilledAgain() throws Exception {
        GroupView before = whole(arena);
        String site = siteOf(before, before.primary());
        assertThat(done(arena, "evacuate", site, "--yes", WHY)).contains("1/1  " + GROUP);
        GroupView away = whole(arena);
        assertThat(siteOf(away, away.primary())).isNotEqualTo(site);
        refused(arena, "is evacuated", "switchover", GROUP, "--to", before.primary(), WHY);
        assertThat(done(arena, "return", site, "--yes", WHY)).contains("1/1  " + GROUP);
        assertThat(whole(arena).primary()).isEqualTo(before.primary());
    }

    @Test
    @Order(10)
    void drillsProveThatItSwitches() throws Exception {
        refused(arena, "allows no drills", "drill", GROUP, WHY);
        done(arena, "group", "set", GROUP, "--drills", "kill", WHY);
        assertThat(done(arena, "drill", GROUP, WHY)).contains("without writes (write pause)", "drill passed");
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

    @Test
    @Order(11)
    void noAcknowledgedWriteWasLostSoFar() throws Exception {
        backgroundLoad.awaitAcknowledged(backgroundLoad.history().ids().size() + WRITES, LIMIT);
        backgroundLoad.close();
        DatabaseServer last = arena.awaitPrimary(LIMIT);
        assertThat(arena.clients().call(() -> backgroundLoad.verify(last)))
                .as("acknowledged and lost of " + backgroundLoad.history().ids().size())
                .isEmpty();
    }

    @Test
    @Order(12)
    void theLogTellsOfAllOfIt() throws Exception {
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

    @Test
    @Order(13)
    void promoteMovesThePrimary() throws Exception {
        String reason = "kernel update on the old host";
        whole(arena);
        SqlServer old = arena.awaitSteady(LIMIT);
        SqlServer wanted = arena.group().servers().stream()
                .filter(s -> s != old)
                .findFirst()
                .orElseThrow();
        CompletableFuture<Ended> ended = new CompletableFuture<>();
        Written written = writtenWhile(arena, old, load -> {
            long began = System.nanoTime();
            ended.complete(hactl(arena, "promote", GROUP, wanted.name(), "--reason", reason));
            return began;
        });
        theActIsComplete(arena, ended.join(), old, wanted);
        theHistoryIsWhole(arena, "promote", written, wanted);
        theLogNames(arena, "promote", reason, old, wanted);
    }

    @Test
    @Order(14)
    void switchoverMovesThePrimary() throws Exception {
        String reason = "the rack gets another switch";
        SqlServer old = arena.awaitSteady(LIMIT);
        CompletableFuture<Ended> ended = new CompletableFuture<>();
        Written written = writtenWhile(arena, old, load -> {
            long began = System.nanoTime();
            ended.complete(hactl(arena, "switchover", GROUP, "--reason", reason));
            return began;
        });
        SqlServer fresh = arena.group().at(written.outage().newServer());
        assertThat(ended.join().out()).as("says how long writes were frozen").contains("without writes (write pause)");
        theActIsComplete(arena, ended.join(), old, fresh);
        theHistoryIsWhole(arena, "switchover", written, fresh);
        theLogNames(arena, "switchover", reason, old, fresh);
    }

    @Test
    @Order(15)
    void demoteMovesThePrimary() throws Exception {
        String reason = "the disk of the primary complains";
        SqlServer old = arena.awaitSteady(LIMIT);
        CompletableFuture<Ended> ended = new CompletableFuture<>();
        Written written = writtenWhile(arena, old, load -> {
            long began = System.nanoTime();
            ended.complete(hactl(arena, "demote", GROUP, old.name(), "--reason", reason));
            return began;
        });
        SqlServer fresh = arena.group().at(written.outage().newServer());
        theActIsComplete(arena, ended.join(), old, fresh);
        theHistoryIsWhole(arena, "demote", written, fresh);
        theLogNames(arena, "demote", reason, old, fresh);
    }

    @Test
    @Order(16)
    void aPauseHoldsTheFailoverBackUntilItIsResumed() throws Exception {
        String reason = "the network is rebuilt tonight";
        SqlServer old = arena.awaitSteady(LIMIT);
        long epoch = epoch(arena);
        Written written = writtenWhile(arena, old, load -> {
            Ended paused = hactl(arena, "pause", GROUP, "--reason", reason);
            assertThat(paused.code()).as(paused.err()).isZero();
            assertThat(paused.out()).contains("paused");
            long struck = System.nanoTime();
            old.kill9();
            theOldPrimaryStays(arena, old, epoch, reason);
            assertThat(load.lastServer()).contains(old.address());
            Ended resumed = hactl(arena, "resume", GROUP, "--reason", "the network is back");
            assertThat(resumed.code()).as(resumed.err()).isZero();
            assertThat(resumed.out()).contains("resumed");
            return struck;
        });
        SqlServer fresh = arena.group().at(written.outage().newServer());
        arena.api().awaitPublished(GROUP, LIMIT);
        theHistoryIsWhole(arena, "pause and resume", written, fresh);
        assertThat(epoch(arena)).isGreaterThan(epoch);
        assertThat(arena.dns().lookUp(arena.writeName()))
                .hasValue(fresh.address().host());
        SwitchView newest = arena.api().switches(GROUP).get(0);
        assertThat(newest.kind()).isEqualTo("failover");
        assertThat(newest.from()).isEqualTo(old.name());
        assertThat(newest.to()).isEqualTo(fresh.name());
        Ended log = hactl(arena, "log", GROUP);
        assertThat(log.code()).as(log.err()).isZero();
        assertThat(log.out()).contains(reason, "the network is back", PERSON + "@");
        old.start();
        // A commit that the kill interrupted may be in its binary log alone, acknowledged to nobody: then it stays
        // fenced.
        arena.api()
                .await(
                        GROUP,
                        "has " + old.name() + " back, or says what keeps it away",
                        LIMIT,
                        g -> g.members().stream()
                                .anyMatch(m -> m.name().equals(old.name())
                                        && !m.writes().writable()
                                        && ((m.role().equals("replica") && m.healthy()) || ArbiterApi.keptAway(m))));
    }

    /** Without its permission the dead primary could take no writes: from here on only the pause keeps the arbiter from a switch. */
    private static void theOldPrimaryStays(Arena arena, SqlServer old, long epoch, String reason) throws Exception {
        arena.api()
                .await(
                        GROUP,
                        "shows " + old.name() + " dead and without permission",
                        LIMIT,
                        g -> g.members().stream()
                                .anyMatch(m -> m.name().equals(old.name())
                                        && m.state().equals("dead")
                                        && m.writes().leaseEndsMillis() == 0));
        JsonNode holding = awaitPauseHolds(arena);
        assertThat(holding.get("sentence").asText()).contains(PERSON + "@", reason, "hactl resume");
        Ended why = hactl(arena, "why", GROUP);
        assertThat(why.code()).as(why.err()).isZero();
        assertThat(why.out()).contains("PAUSED", "holds", PERSON + "@", reason);
        GroupView still = arena.api()
                .await(
                        GROUP,
                        "is paused",
                        LIMIT,
                        g -> g.state().equals("paused") || g.orders().pause() != null);
        assertThat(still.epoch()).isEqualTo(epoch);
        assertThat(still.primary()).isEqualTo(old.name());
        assertThat(still.phase()).isEqualTo("steady");
        assertThat(arena.dns().lookUp(arena.writeName())).hasValue(old.address().host());
    }

    private static JsonNode awaitPauseHolds(Arena arena) throws Exception {
        long start = System.nanoTime();
        while (true) {
            JsonNode why = json(arena, "-o", "json", "why", GROUP);
            for (JsonNode rule : why.get("rules")) {
                if (rule.get("rule").asText().equals("PAUSED")
                        && rule.get("outcome").asText().equals("holds")) {
                    return rule;
                }
            }
            assertThat(System.nanoTime() - start)
                    .as("PAUSED should hold: %s", why)
                    .isLessThan(LIMIT.toNanos());
            LockSupport.parkNanos(PAUSE_NANOS);
        }
    }

    @Test
    @Order(17)
    void endpointsAreNamedOnTheServerThatTakesUpdates() throws Exception {
        Path file = Files.writeString(
                work.resolve("web.yaml"), """
                check: {kind: tcp, port: %d}
                endpoints: {own: {address: 127.0.0.1}}
                """.formatted(arena.dns().address().port()));
        Ended set = hactl(arena, "endpoint", "set", ENDPOINTS, "--file", file.toString(), "--reason", "a front");
        assertThat(set.code()).as(set.err()).isZero();
        awaitAddresses(arena, List.of("127.0.0.1"));
    }

    /** docs/hactl.md says of each command which members its JSON has. */
    @Test
    @Order(18)
    void jsonHasTheFieldsThatTheDocumentationNames() throws Exception {
        TreeSet<String> seen = new TreeSet<>();
        for (String line : Files.readAllLines(Arena.home().resolve("docs").resolve("hactl.md"))) {
            // There is no Sentinel to import from here.
            if (!line.startsWith("| `hactl -o json ") || line.startsWith("| `hactl -o json import ")) {
                continue;
            }
            List<String> words = new ArrayList<>();
            for (String cell : line.split("`", -1)) {
                if (cell.matches("[A-Za-z][A-Za-z -]*")) {
                    words.add(cell);
                }
            }
            String command = words.remove(0).substring("hactl ".length());
            JsonNode answer = json(
                    arena,
                    command.replace("GROUP", GROUP)
                            .replace("NAME", ENDPOINTS)
                            .replace("CODE", "AGENT_UNREACHABLE")
                            .replace("SITE", "north")
                            .split(" "));
            List<String> fields = new ArrayList<>();
            answer.fieldNames().forEachRemaining(fields::add);
            assertThat(fields).as("members of hactl %s", command).containsExactlyInAnyOrderElementsOf(words);
            seen.add(command);
        }
        assertThat(seen)
                .contains("-o json status", "-o json group show GROUP", "-o json why GROUP", "-o json log GROUP");
        JsonNode status = json(arena, "-o", "json", "status");
        assertThat(status.at("/groups/0/name").asText()).isEqualTo(GROUP);
        assertThat(status.at("/groups/0/primary").asText())
                .isEqualTo(arena.awaitSteady(LIMIT).name());
        assertThat(json(arena, "group", "show", GROUP, "-o", "json").get("members"))
                .hasSize(MEMBERS);
    }

    @Test
    @Order(19)
    void endpointsLeaveTheServerThatTakesUpdates() throws Exception {
        Ended removed = hactl(arena, "endpoint", "remove", ENDPOINTS, "--reason", "closed");
        assertThat(removed.code()).as(removed.err()).isZero();
        awaitAddresses(arena, List.of());
    }

    @Test
    @Order(20)
    void aMemberThatIsGoneIsRemoved() throws Exception {
        SqlServer primary = arena.awaitSteady(LIMIT);
        SqlServer gone = arena.group().servers().stream()
                .filter(s -> s != primary)
                .findFirst()
                .orElseThrow();
        String[] remove = {"member", "remove", GROUP, gone.name(), "--yes", "--reason", "its host is gone"};
        sentence(arena, 1, "the agent of " + gone.name() + " reports", remove);
        arena.agent(gone.name()).terminate();
        gone.terminate();
        assertThat(onceItIsSilent(arena, remove).out()).contains(gone.name() + " is no member of group");
        // Not that the rest is whole: a failover by hand may have left a write on the old primary that nobody
        // acknowledged.
        arena.api()
                .await(
                        GROUP,
                        "names " + gone.name() + " no more",
                        LIMIT,
                        group -> group.members().size() == MEMBERS - 1
                                // The primary's agent closes its link to the removed one a moment later.
                                && group.problems().stream()
                                        .noneMatch(problem -> problem.toString().contains(gone.name())));
        assertThat(hactl(arena, "status").out()).doesNotContain(gone.name());
    }

    @Test
    @Order(21)
    void aGroupThatIsGoneIsForgotten() throws Exception {
        String[] forget = {"group", "forget", GROUP, "--yes", "--reason", "its hosts are gone"};
        sentence(arena, 1, "report, and would bring it back at once", forget);
        for (SqlServer server : arena.group().servers()) {
            arena.agent(server.name()).terminate();
            server.terminate();
        }
        assertThat(onceItIsSilent(arena, forget).out()).contains("is forgotten");
        assertThat(hactl(arena, "group", "list").out()).doesNotContain(GROUP);
        awaitAddresses(arena, arena.writeName(), List.of());
        awaitAddresses(arena, arena.readName(), List.of());
    }

    /** The masters believe that an agent has ended once they have heard nothing of it for a while. */
    private static Ended onceItIsSilent(Arena arena, String... arguments) throws Exception {
        long end = System.nanoTime() + LIMIT.toNanos();
        Ended ended = hactl(arena, arguments);
        while (ended.code() != 0) {
            assertThat(System.nanoTime() - end).as("%s", ended).isNegative();
            LockSupport.parkNanos(PAUSE_NANOS);
            ended = hactl(arena, arguments);
        }
        return ended;
    }

    private static void awaitAddresses(Arena arena, List<String> wanted) throws IOException {
        awaitAddresses(arena, ENDPOINTS + "." + Arena.ZONE, wanted);
    }

    private static void awaitAddresses(Arena arena, String name, List<String> wanted) throws IOException {
        long end = System.nanoTime() + LIMIT.toNanos();
        List<String> found = DnsQuestion.ask(arena.dns().address(), name, "A");
        while (!found.equals(wanted)) {
            assertThat(System.nanoTime() - end).as("the name holds %s", found).isNegative();
            LockSupport.parkNanos(20_000_000);
            found = DnsQuestion.ask(arena.dns().address(), name, "A");
        }
    }

    private record Written(WriteHistory history, SortedSet<Long> lost, WriteHistory.Outage outage) {}

    /** What moves the primary while a client writes. */
    @FunctionalInterface
    private interface Act {
        /** @return when the outage may begin, by {@link System#nanoTime} */
        long perform(WriteLoad load) throws Exception;
    }

    /** Writes before, during and after the act; ends when another server than the old primary has taken writes for a while. */
    private static Written writtenWhile(Arena arena, SqlServer old, Act act) throws Exception {
        long first = arena.clients()
                        .call(() -> Long.parseLong(
                                arena.awaitSteady(LIMIT).askRoot("SELECT COALESCE(MAX(id), 0) FROM app.writes")))
                + 100_000;
        WriteLoad load = WriteLoad.start(
                arena.byName(),
                WriteLoad.Behaviour.of(8, WRITES_PER_SECOND)
                        .warming(arena.addresses())
                        .startingAt(first)
                        .on(arena.clients()));
        WriteHistory.Outage outage;
        try (load) {
            load.awaitAcknowledged(WRITES_PER_SECOND, LIMIT);
            long began = act.perform(load);
            outage = load.awaitOutageEnd(began, old.address(), LIMIT);
            load.awaitAcknowledged(load.history().ids().size() + WRITES_PER_SECOND, LIMIT);
        }
        SqlServer fresh = arena.group().at(outage.newServer());
        return new Written(load.history(), arena.clients().call(() -> load.verify(fresh)), outage);
    }

    /** hactl waited for all of it: nothing is waited for here but the old primary's way back as a replica. */
    private static void theActIsComplete(Arena arena, Ended ended, SqlServer old, SqlServer fresh) throws Exception {
        assertThat(ended.code()).as(ended.err()).isZero();
        assertThat(ended.err()).isEmpty();
        assertThat(ended.out())
                .contains(
                        "planned switch of group '" + GROUP + "' from " + old.name(),
                        fresh.name() + " takes writes under epoch " + epoch(arena),
                        "every DNS server shows it");
        assertThat(arena.dns().lookUp(arena.writeName()))
                .hasValue(fresh.address().host());
        GroupView group = arena.api()
                .await(
                        GROUP,
                        "has " + old.name() + " back as a replica of " + fresh.name(),
                        LIMIT,
                        g -> g.members().stream()
                                .anyMatch(m -> m.name().equals(old.name())
                                        && m.role().equals("replica")
                                        && m.healthy()
                                        && !m.writes().writable()
                                        && m.replication().receiving()
                                        && m.replication().applying()
                                        && m.replication()
                                                .source()
                                                .equals(fresh.address().toString())));
        assertThat(group.primary()).isEqualTo(fresh.name());
        arena.api().awaitWhole(GROUP, MEMBERS, LIMIT);
    }

    private static void theHistoryIsWhole(Arena arena, String act, Written written, SqlServer fresh) {
        WriteHistory history = written.history();
        System.out.printf(
                "%s %s: silence %.0f ms, %d acknowledged, %d lost, two writers %.0f ms%n",
                arena.plan().engine().word(),
                act,
                written.outage().silenceMillis(),
                history.ids().size(),
                written.lost().size(),
                history.provenTwoWritersMillis());
        assertThat(written.lost()).as("acknowledged writes lost").isEmpty();
        assertThat(history.provenTwoWritersMillis()).as("time with two writers").isZero();
        assertThat(history.acknowledgements()).anyMatch(a -> a.server().equals(fresh.address()));
    }

    private static void theLogNames(Arena arena, String act, String reason, SqlServer old, SqlServer fresh)
            throws Exception {
        long epoch = epoch(arena);
        Ended full = hactl(arena, "log", GROUP, "--switch", Long.toString(epoch));
        assertThat(full.code()).as(full.err()).isZero();
        assertThat(full.out())
                .as("hactl log after %s", act)
                .contains(
                        "from " + old.name() + " to " + fresh.name() + ": completed",
                        "By:      " + PERSON + "@",
                        "Why:     " + reason);
        Ended lines = hactl(arena, "log", GROUP);
        assertThat(lines.out().lines().filter(line -> line.contains(PERSON + "@")))
                .anySatisfy(line -> assertThat(line).contains(old.name(), fresh.name(), "completed"));
    }

    private static long epoch(Arena arena) {
        return arena.api()
                .await(GROUP, "is known to a leader", LIMIT, g -> true)
                .epoch();
    }

    private static JsonNode json(Arena arena, String... arguments) throws Exception {
        Ended ended = hactl(arena, arguments);
        assertThat(ended.out().lines()).as(ended.err()).hasSize(1);
        JsonNode response = new ObjectMapper().readTree(ended.out());
        // Only check has a severity, and exits by it.
        int expected = switch (response.path("severity").asText()) {
            case "warning" -> 8;
            case "critical" -> 9;
            default -> 0;
        };
        assertThat(ended.code()).as(ended.err()).isEqualTo(expected);
        return response;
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
        Ended ended = Hactl.endedAs(PERSON, arena, arguments);
        // What the documentation's examples are taken from.
        System.out.println("$ hactl " + String.join(" ", arguments));
        System.out.println((ended.out() + ended.err()).indent(2).stripTrailing());
        return ended;
    }
}
