package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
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
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Runs operator commands on one MariaDB group. Each command's outcome matches its exit code, it loses no acknowledged
 * write, and the audit log has its user and reason. A rejected command changes nothing. The tests share the cluster and
 * run in order; {@code EngineContract} covers the engine side of each command.
 */
@Tag("operations")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class OperationsIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int MEMBERS = 4;
    private static final int WRITES = 100;
    private static final String GROUP = TestCluster.GROUP;
    private static final String REASON = "--reason=the week's work";
    private static final String ENDPOINTS = "web";
    private static final int WRITES_PER_SECOND = 200;

    /** hactl records the user who invoked sudo, so the audit log must contain this name. */
    private static final String OPERATOR = "olivia";

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("operations");

    private static TestCluster cluster;

    /** Writes from the start until {@link #noAcknowledgedWriteWasLostSoFar}. Later tests have clients of their own. */
    private static WriteWorkload backgroundLoad;

    private static Path workDir;
    private static Path hookLog;

    @BeforeAll
    static void startCluster() throws Exception {
        workDir = RESOURCES.workDir();
        hookLog = workDir.resolve("hooked");
        Path hook = Files.writeString(workDir.resolve("hook"), """
                #!/bin/sh
                echo "$HA_HOOK $HA_KIND $HA_OLD_PRIMARY $HA_NEW_PRIMARY $HA_OUTCOME" >> %s
                echo "the proxy knows"
                [ ! -e %s ] || { echo "the backup runs"; exit 3; }
                """.formatted(hookLog, vetoFile()));
        Files.setPosixFilePermissions(hook, PosixFilePermissions.fromString("rwxr-xr-x"));
        String hooks = "hooks: {before: %s, after: %s, veto: true}%n".formatted(hook, hook);
        TestClusterSpec spec = new TestClusterSpec(
                TestClusterSpec.Engine.MARIADB,
                MEMBERS,
                workDir,
                false,
                3,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "lossless",
                hooks);
        cluster = RESOURCES.add(TestCluster.open(spec));
        cluster.recover(TIMEOUT);
        backgroundLoad = RESOURCES.add(WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(4, WRITES)
                        .withWarmServers(cluster.servers().addresses())
                        .withHost(cluster.topology().clientHost())
                        .withClient(cluster.servers().dataClient())));
        backgroundLoad.awaitAcknowledged(WRITES, TIMEOUT);
    }

    private static Path vetoFile() {
        return workDir.resolve("no-switch-now");
    }

    @Test
    @Order(1)
    void rejectedCommandsChangeNothing() throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        String other = cluster.servers().sqlGroup().servers().stream()
                .map(SqlServer::name)
                .filter(name -> !name.equals(primary.name()))
                .findFirst()
                .orElseThrow();
        String reason = "--reason=must be rejected";
        long epoch = epoch(cluster);
        assertError(cluster, 5, "no member 'nobody' in group", "promote", GROUP, "nobody", reason);
        assertError(cluster, 5, "no member 'nobody' in group", "demote", GROUP, "nobody", reason);
        assertError(cluster, 1, "is already the primary of group", "promote", GROUP, primary.name(), reason);
        assertError(cluster, 1, "is not the primary of group", "demote", GROUP, other, reason);
        assertError(cluster, 5, "no member 'nobody' in group", "switchover", GROUP, "--to", "nobody", reason);
        assertError(cluster, 1, "is already the primary of group", "switchover", GROUP, "--to", primary.name(), reason);
        assertError(cluster, 1, "is not paused", "resume", GROUP, reason);
        assertError(cluster, 5, "nothing", "promote", "nothing", other, reason);
        assertError(cluster, 5, "nothing", "demote", "nothing", other, reason);
        assertError(cluster, 5, "nothing", "pause", "nothing", reason);
        assertError(cluster, 5, "nothing", "why", "nothing");
        assertError(cluster, 5, "nothing", "group", "show", "nothing");
        assertError(cluster, 2, "must give a reason", "promote", GROUP, other, "--reason", " ");
        assertError(cluster, 2, "--wait-timeout", "promote", GROUP, other, reason, "--wait-timeout", "0");
        assertError(cluster, 2, "add --yes", "promote", GROUP, other, reason, "--accept-data-loss");
        assertError(cluster, 2, "--masters", "--masters", "127.0.0.1", "status");
        String deadMasters = "127.0.0.1:17397,127.0.0.1:17398";
        assertError(
                cluster,
                3,
                "no master can be reached: 127.0.0.1:17397",
                "--masters",
                deadMasters,
                "promote",
                GROUP,
                other,
                reason);
        assertError(cluster, 3, "no master can be reached: 127.0.0.1:17397", "--masters", deadMasters, "status");
        assertError(cluster, 2, "--reason", "promote", GROUP, other);
        assertError(cluster, 2, "--reason", "pause", GROUP);
        assertError(cluster, 2, "--force", "promote", GROUP, other, reason, "--force");
        assertError(cluster, 2, "nonsense", "nonsense");
        assertThat(epoch(cluster)).isEqualTo(epoch);
        assertThat(cluster.awaitSteady(TIMEOUT)).isSameAs(primary);
        assertThat(cluster.api().switches(GROUP))
                .noneMatch(s -> s.origin().actor().contains(OPERATOR));
    }

    /** Asserts the exit code and a single line of explanation on standard error. */
    private static void assertError(TestCluster cluster, int exitCode, String fragment, String... arguments)
            throws Exception {
        CommandOutput result = hactl(cluster, arguments);
        assertThat(result.exitCode()).as("%s: %s", List.of(arguments), result).isEqualTo(exitCode);
        assertThat(result.err().lines().toList())
                .as("output of hactl %s", List.of(arguments))
                .singleElement()
                .asString()
                .startsWith("hactl: ")
                .contains(fragment);
        assertThat(result.out()).isEmpty();
    }

    @Test
    @Order(2)
    void preflightCheckPasses() throws Exception {
        assertThat(hactl(cluster, "check", GROUP).out()).contains(replica(recover(cluster)));
        String replica = replica(recover(cluster));
        assertThat(runPreflightCheck(replica)).contains("ok    server: its agent is running");
        ChildProcess agent = cluster.agent(replica);
        agent.kill9();
        assertThat(runPreflightCheck(replica)).contains("ok    server, version ");
        agent.start();
        recover(cluster);
    }

    private String runPreflightCheck(String member) throws Exception {
        Path settings = workDir.resolve("agent-" + member).resolve("ha-agent.yaml");
        CommandOutput result = CommandOutput.run(
                new ProcessBuilder(Checkout.launcher("ha-agent"), "check", "--config", settings.toString()));
        assertThat(result.exitCode()).as(result.toString()).isZero();
        return result.out();
    }

    @Test
    @Order(3)
    void planIsAppliedOnlyOnce() throws Exception {
        Path planFile = workDir.resolve("plan.yaml");
        Files.writeString(planFile, hactlOk(cluster, "plan", GROUP, "-o", "yaml"));
        String before = recover(cluster).primary();
        assertThat(hactlOk(cluster, "switchover", "--plan", planFile.toString(), REASON))
                .contains("is writable at epoch");
        assertThat(recover(cluster).primary()).isNotEqualTo(before);
        assertRejected(cluster, "the plan was made at epoch", "switchover", "--plan", planFile.toString(), REASON);
    }

    @Test
    @Order(4)
    void hookVetoesSwitchover() throws Exception {
        String before = recover(cluster).primary();
        Files.createFile(vetoFile());
        assertRejected(cluster, "the backup runs", "switchover", GROUP, REASON);
        Files.delete(vetoFile());
        assertThat(recover(cluster).primary()).isEqualTo(before);
    }

    @Test
    @Order(5)
    void downtimeAndFenceTakeReplicaOutOfService() throws Exception {
        String replica = replica(recover(cluster));
        assertThat(hactlOk(cluster, "downtime", GROUP, replica, "--for", "10m", REASON))
                .contains("is in downtime");
        DatabaseServer server = cluster.database(replica);
        server.kill9();
        cluster.api()
                .await(
                        GROUP,
                        "reports the downtime of " + replica,
                        TIMEOUT,
                        group -> group.problems().stream()
                                .anyMatch(p -> p.code() == ProblemCode.MEMBER_IN_DOWNTIME
                                        && p.subject().equals(replica)));
        server.restart();
        hactlOk(cluster, "downtime", GROUP, replica, "--end", REASON);
        recover(cluster);
        assertThat(hactlOk(cluster, "fence", GROUP, replica, REASON)).contains("out of service");
        cluster.api()
                .await(
                        GROUP,
                        replica + " is out of service",
                        TIMEOUT,
                        group -> group.members().stream()
                                .anyMatch(m ->
                                        m.name().equals(replica) && !m.role().equals("replica")));
        assertRejected(cluster, "out of service", "switchover", GROUP, "--to", replica, REASON);
        hactlOk(cluster, "unfence", GROUP, replica, REASON);
        recover(cluster);
    }

    /** As with a backup lock or a long ALTER TABLE. A switch to this replica would have to wait. */
    @Test
    @Order(6)
    void blockedApplierIsReportedAsLag() throws Exception {
        String replica = replica(recover(cluster));
        DatabaseServer server = cluster.database(replica);
        try (Connection session = ((SqlServer) server).connectAsRoot();
                Statement lock = session.createStatement()) {
            lock.execute("FLUSH TABLES WITH READ LOCK");
            cluster.api()
                    .await(
                            GROUP,
                            "reports that " + replica + " is behind",
                            TIMEOUT,
                            group -> group.problems().stream()
                                    .anyMatch(p -> p.code() == ProblemCode.REPLICATION_LAG_HIGH
                                            && p.subject().equals(replica)));
        }
        recover(cluster);
    }

    @Test
    @Order(7)
    void scheduledSwitchoverRunsOnTime() throws Exception {
        String before = recover(cluster).primary();
        hactlOk(
                cluster,
                "switchover",
                GROUP,
                "--at",
                LocalDate.now(ZoneId.systemDefault()).plusDays(7) + "T03:30",
                REASON);
        assertThat(hactlOk(cluster, "status")).contains("Scheduled: switchover of " + GROUP);
        hactlOk(cluster, "switchover", GROUP, "--cancel", REASON);
        String soon = LocalDateTime.now(ZoneId.systemDefault())
                .truncatedTo(ChronoUnit.SECONDS)
                .plusSeconds(5)
                .toString();
        hactlOk(cluster, "switchover", GROUP, "--at", soon, REASON);
        cluster.api()
                .await(
                        GROUP,
                        "has completed the scheduled switchover",
                        TIMEOUT,
                        group -> !group.primary().equals(before) && group.scheduled() == null);
    }

    @Test
    @Order(8)
    void manualFailoverReplacesPrimary() throws Exception {
        String before = recover(cluster).primary();
        assertThat(hactlOk(cluster, "failover", GROUP, "--yes", REASON)).contains("lossless");
        assertThat(recover(cluster).primary()).isNotEqualTo(before);
    }

    @Test
    @Order(9)
    void siteIsEvacuatedAndFailedBack() throws Exception {
        GroupView before = recover(cluster);
        String site = siteOf(before, before.primary());
        assertThat(hactlOk(cluster, "evacuate", site, "--yes", REASON)).contains("1/1  " + GROUP);
        GroupView evacuated = recover(cluster);
        assertThat(siteOf(evacuated, evacuated.primary())).isNotEqualTo(site);
        assertRejected(cluster, "is evacuated", "switchover", GROUP, "--to", before.primary(), REASON);
        assertThat(hactlOk(cluster, "failback", site, "--yes", REASON)).contains("1/1  " + GROUP);
        assertThat(recover(cluster).primary()).isEqualTo(before.primary());
    }

    @Test
    @Order(10)
    void drillsSwitchPrimary() throws Exception {
        assertRejected(cluster, "allows no drills", "drill", GROUP, REASON);
        hactlOk(cluster, "group", "set", GROUP, "--drills", "kill", REASON);
        assertThat(hactlOk(cluster, "drill", GROUP, REASON)).contains("without writes (write pause)", "drill passed");
        DatabaseServer victim = cluster.database(recover(cluster).primary());
        CompletableFuture<Void> supervisor =
                CompletableFuture.runAsync(() -> supervise(victim), Thread.ofPlatform()::start);
        assertThat(hactlOk(cluster, "drill", GROUP, "--kill", "--yes", REASON)).contains("lossless", "drill passed");
        supervisor.join();
        assertThat(hactlOk(cluster, "why", GROUP))
                .contains("last successful switch", "took over from " + victim.name());
    }

    /** Restarts the server when it exits, as a service manager would. */
    private static void supervise(DatabaseServer server) {
        Polling.await(server.name() + " is killed", TIMEOUT)
                .pollInterval(Duration.ofMillis(20))
                .until(() -> !server.isAlive());
        try {
            server.restart();
        } catch (IOException e) {
            throw new IllegalStateException(server.name() + " failed to restart", e);
        }
    }

    @Test
    @Order(11)
    void noAcknowledgedWriteWasLostSoFar() throws Exception {
        backgroundLoad.awaitAcknowledged(backgroundLoad.history().ids().size() + WRITES, TIMEOUT);
        backgroundLoad.close();
        DatabaseServer last = cluster.awaitPrimary(TIMEOUT);
        assertThat(cluster.topology().clientHost().call(() -> backgroundLoad.findLostWrites(last)))
                .as("acknowledged writes lost out of "
                        + backgroundLoad.history().ids().size())
                .isEmpty();
    }

    @Test
    @Order(12)
    void auditLogRecordsAllOperations() throws Exception {
        assertThat(hactlOk(cluster, "log", GROUP, "--kind", "switchover"))
                .contains("completed")
                .doesNotContain("failover ");
        assertThat(hactlOk(cluster, "log", GROUP, "--kind", "drill-started")).contains("for a drill");
        assertThat(hactlOk(cluster, "log", GROUP, "--limit", "1")).contains("succeeded after", ": the proxy knows");
        assertThat(hactlOk(cluster, "group", "history", GROUP)).contains(" so far", "failover", "switchover");
        assertThat(hactlOk(cluster, "report", "--since", "1h")).contains(GROUP);
        assertThat(Files.readAllLines(hookLog))
                .as("the hooks' environment")
                .anyMatch(line -> line.startsWith("before switchover "))
                .anyMatch(line -> line.startsWith("after switchover ") && line.endsWith(" completed"))
                .anyMatch(line -> line.startsWith("after failover ") && line.endsWith(" completed"))
                .anyMatch(line -> line.endsWith(" aborted"));
    }

    @Test
    @Order(13)
    void promoteMovesPrimary() throws Exception {
        String reason = "kernel update on the old host";
        recover(cluster);
        SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
        SqlServer target = cluster.servers().sqlGroup().servers().stream()
                .filter(s -> !s.equals(oldPrimary))
                .findFirst()
                .orElseThrow();
        CompletableFuture<CommandOutput> result = new CompletableFuture<>();
        LoadResult loadResult = runUnderLoad(cluster, oldPrimary, load -> {
            long start = System.nanoTime();
            result.complete(hactl(cluster, "promote", GROUP, target.name(), "--reason", reason));
            return start;
        });
        verifySwitchoverCompleted(cluster, result.join(), oldPrimary, target);
        verifyHistory(cluster, "promote", loadResult, target);
        verifyAuditLog(cluster, "promote", reason, oldPrimary, target);
    }

    @Test
    @Order(14)
    void switchoverMovesPrimary() throws Exception {
        String reason = "rack maintenance";
        SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
        CompletableFuture<CommandOutput> result = new CompletableFuture<>();
        LoadResult loadResult = runUnderLoad(cluster, oldPrimary, load -> {
            long start = System.nanoTime();
            result.complete(hactl(cluster, "switchover", GROUP, "--reason", reason));
            return start;
        });
        SqlServer newPrimary =
                cluster.servers().sqlGroup().serverAt(loadResult.outage().newServer());
        assertThat(result.join().out()).as("reports the write pause").contains("without writes (write pause)");
        verifySwitchoverCompleted(cluster, result.join(), oldPrimary, newPrimary);
        verifyHistory(cluster, "switchover", loadResult, newPrimary);
        verifyAuditLog(cluster, "switchover", reason, oldPrimary, newPrimary);
    }

    @Test
    @Order(15)
    void demoteMovesPrimary() throws Exception {
        String reason = "disk errors on the primary";
        SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
        CompletableFuture<CommandOutput> result = new CompletableFuture<>();
        LoadResult loadResult = runUnderLoad(cluster, oldPrimary, load -> {
            long start = System.nanoTime();
            result.complete(hactl(cluster, "demote", GROUP, oldPrimary.name(), "--reason", reason));
            return start;
        });
        SqlServer newPrimary =
                cluster.servers().sqlGroup().serverAt(loadResult.outage().newServer());
        verifySwitchoverCompleted(cluster, result.join(), oldPrimary, newPrimary);
        verifyHistory(cluster, "demote", loadResult, newPrimary);
        verifyAuditLog(cluster, "demote", reason, oldPrimary, newPrimary);
    }

    @Test
    @Order(16)
    void pauseBlocksFailoverUntilResume() throws Exception {
        String reason = "the network is rebuilt tonight";
        SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
        long epoch = epoch(cluster);
        LoadResult loadResult = runUnderLoad(cluster, oldPrimary, load -> {
            CommandOutput paused = hactl(cluster, "pause", GROUP, "--reason", reason);
            assertThat(paused.exitCode()).as(paused.err()).isZero();
            assertThat(paused.out()).contains("paused");
            long faultedAt = System.nanoTime();
            oldPrimary.kill9();
            verifyPauseKeepsPrimary(cluster, oldPrimary, epoch, reason);
            assertThat(load.lastServer()).contains(oldPrimary.address());
            CommandOutput resumed = hactl(cluster, "resume", GROUP, "--reason", "the network is back");
            assertThat(resumed.exitCode()).as(resumed.err()).isZero();
            assertThat(resumed.out()).contains("resumed");
            return faultedAt;
        });
        SqlServer newPrimary =
                cluster.servers().sqlGroup().serverAt(loadResult.outage().newServer());
        cluster.api().awaitPublished(GROUP, TIMEOUT);
        verifyHistory(cluster, "pause and resume", loadResult, newPrimary);
        assertThat(epoch(cluster)).isGreaterThan(epoch);
        assertThat(cluster.dns().server().lookUp(cluster.dns().writeName()))
                .hasValue(newPrimary.address().host());
        SwitchView newest = cluster.api().switches(GROUP).get(0);
        assertThat(newest.kind()).isEqualTo("failover");
        assertThat(newest.from()).isEqualTo(oldPrimary.name());
        assertThat(newest.to()).isEqualTo(newPrimary.name());
        CommandOutput log = hactl(cluster, "log", GROUP);
        assertThat(log.exitCode()).as(log.err()).isZero();
        assertThat(log.out()).contains(reason, "the network is back", OPERATOR + "@");
        oldPrimary.start();
        // A commit interrupted by the kill may exist only in the old primary's binary log, unacknowledged. The server
        // then stays fenced.
        cluster.api()
                .await(
                        GROUP,
                        "has " + oldPrimary.name() + " back, or reports why it is out of sync",
                        TIMEOUT,
                        g -> g.members().stream()
                                .anyMatch(m -> m.name().equals(oldPrimary.name())
                                        && !m.writes().writable()
                                        && ((m.role().equals("replica") && m.healthy())
                                                || ArbiterApi.needsRebuild(m))));
    }

    /** The dead primary's lease has expired, so from now on only the pause prevents a failover. */
    private static void verifyPauseKeepsPrimary(TestCluster cluster, SqlServer oldPrimary, long epoch, String reason)
            throws Exception {
        cluster.api()
                .await(
                        GROUP,
                        "shows " + oldPrimary.name() + " dead and without a lease",
                        TIMEOUT,
                        g -> g.members().stream()
                                .anyMatch(m -> m.name().equals(oldPrimary.name())
                                        && m.state().equals("dead")
                                        && Objects.equals(m.writes().leaseRemainingMillis(), 0L)));
        JsonNode rule = awaitPauseRuleBlocks(cluster);
        assertThat(rule.get("message").asText()).contains(OPERATOR + "@", reason, "hactl resume");
        CommandOutput why = hactl(cluster, "why", GROUP);
        assertThat(why.exitCode()).as(why.err()).isZero();
        assertThat(why.out()).contains("PAUSED", "blocks", OPERATOR + "@", reason);
        GroupView unchanged =
                cluster.api().await(GROUP, "is paused", TIMEOUT, g -> g.state().equals("paused") || g.pause() != null);
        assertThat(unchanged.epoch()).isEqualTo(epoch);
        assertThat(unchanged.primary()).isEqualTo(oldPrimary.name());
        assertThat(unchanged.phase()).isEqualTo("steady");
        assertThat(cluster.dns().server().lookUp(cluster.dns().writeName()))
                .hasValue(oldPrimary.address().host());
    }

    private static JsonNode awaitPauseRuleBlocks(TestCluster cluster) throws Exception {
        return Polling.await("the rule PAUSED blocks", TIMEOUT)
                .pollInterval(Duration.ofMillis(50))
                .until(
                        () -> findPauseRule(json(cluster, "-o", "json", "why", GROUP)),
                        rule -> rule.path("outcome").asText().equals("blocks"));
    }

    private static JsonNode findPauseRule(JsonNode explanation) {
        for (JsonNode rule : explanation.get("rules")) {
            if (rule.get("rule").asText().equals("PAUSED")) {
                return rule;
            }
        }
        return MissingNode.getInstance();
    }

    @Test
    @Order(17)
    void endpointsArePublishedToExternalDns() throws Exception {
        Path file = Files.writeString(workDir.resolve("web.yaml"), """
                check: {kind: tcp, port: %d}
                endpoints: {own: {address: 127.0.0.1}}
                """.formatted(
                        cluster.dns().server().address().port()));
        CommandOutput result =
                hactl(cluster, "endpoint", "set", ENDPOINTS, "--file", file.toString(), "--reason", "web frontend");
        assertThat(result.exitCode()).as(result.err()).isZero();
        awaitAddresses(cluster, List.of("127.0.0.1"));
    }

    /** docs/reference/hactl.md lists the JSON fields of each command. */
    @Test
    @Order(18)
    void jsonHasDocumentedFields() throws Exception {
        TreeSet<String> seen = new TreeSet<>();
        for (String line : Files.readAllLines(Checkout.root().resolve("docs").resolve("reference/hactl.md"))) {
            // There is no Sentinel to import from here.
            if (!line.startsWith("| `hactl -o json ") || line.startsWith("| `hactl -o json import ")) {
                continue;
            }
            List<String> tokens = new ArrayList<>();
            for (String cell : line.split("`", -1)) {
                if (cell.matches("[A-Za-z][A-Za-z -]*")) {
                    tokens.add(cell);
                }
            }
            String command = tokens.remove(0).substring("hactl ".length());
            JsonNode response = json(
                    cluster,
                    command.replace("GROUP", GROUP)
                            .replace("NAME", ENDPOINTS)
                            .replace("CODE", "AGENT_UNREACHABLE")
                            .replace("SITE", "north")
                            .split(" "));
            List<String> fields = new ArrayList<>();
            response.fieldNames().forEachRemaining(fields::add);
            assertThat(fields).as("JSON fields of hactl %s", command).containsExactlyInAnyOrderElementsOf(tokens);
            seen.add(command);
        }
        assertThat(seen)
                .contains("-o json status", "-o json group show GROUP", "-o json why GROUP", "-o json log GROUP");
        JsonNode status = json(cluster, "-o", "json", "status");
        assertThat(status.at("/groups/0/name").asText()).isEqualTo(GROUP);
        assertThat(status.at("/groups/0/primary").asText())
                .isEqualTo(cluster.awaitSteady(TIMEOUT).name());
        assertThat(json(cluster, "group", "show", GROUP, "-o", "json").get("members"))
                .hasSize(MEMBERS);
    }

    @Test
    @Order(19)
    void endpointsAreRemovedFromExternalDns() throws Exception {
        CommandOutput removed = hactl(cluster, "endpoint", "remove", ENDPOINTS, "--reason", "closed");
        assertThat(removed.exitCode()).as(removed.err()).isZero();
        awaitAddresses(cluster, List.of());
    }

    @Test
    @Order(20)
    void decommissionedMemberIsRemoved() throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        SqlServer retired = cluster.servers().sqlGroup().servers().stream()
                .filter(s -> !s.equals(primary))
                .findFirst()
                .orElseThrow();
        String[] remove = {"member", "remove", GROUP, retired.name(), "--yes", "--reason", "its host is gone"};
        assertError(cluster, 1, "the agent of " + retired.name() + " still reports", remove);
        cluster.agent(retired.name()).terminate();
        retired.terminate();
        assertThat(retryUntilAccepted(cluster, remove).out())
                .contains(retired.name() + " is no longer a member of group");
        // Do not require full recovery: a manual failover may have left an unacknowledged write on the old primary.
        cluster.api()
                .await(
                        GROUP,
                        "no longer lists " + retired.name(),
                        TIMEOUT,
                        group -> group.members().size() == MEMBERS - 1
                                // The primary's agent closes its connection to the removed member shortly afterwards.
                                && group.problems().stream()
                                        .noneMatch(problem -> problem.toString().contains(retired.name())));
        // Unlike the group's view, the status is cached for up to a second. The last failover may name the member.
        Polling.await("the status omits the member", TIMEOUT)
                .untilAsserted(() -> assertThat(hactlOk(cluster, "status").replaceAll("(?m)^Failover of .*", ""))
                        .doesNotContain(retired.name()));
    }

    @Test
    @Order(21)
    void decommissionedGroupIsDeleted() throws Exception {
        String[] forget = {"group", "forget", GROUP, "--yes", "--reason", "its hosts are gone"};
        assertError(cluster, 1, "still report and would add it again immediately", forget);
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            cluster.agent(server.name()).terminate();
            server.terminate();
        }
        assertThat(retryUntilAccepted(cluster, forget).out()).contains("is deleted");
        assertThat(hactl(cluster, "group", "list").out()).doesNotContain(GROUP);
        awaitAddresses(cluster, cluster.dns().writeName(), List.of());
        awaitAddresses(cluster, cluster.dns().readName(), List.of());
    }

    /** The masters consider an agent stopped only after its heartbeat timeout. */
    private static CommandOutput retryUntilAccepted(TestCluster cluster, String... arguments) throws Exception {
        return Polling.await("hactl " + List.of(arguments) + " succeeds", TIMEOUT)
                .pollInterval(Duration.ofMillis(50))
                .until(() -> hactl(cluster, arguments), result -> result.exitCode() == 0);
    }

    private static void awaitAddresses(TestCluster cluster, List<String> expected) throws IOException {
        awaitAddresses(cluster, ENDPOINTS + "." + TestCluster.ZONE, expected);
    }

    private static void awaitAddresses(TestCluster cluster, String name, List<String> expected) throws IOException {
        Polling.await(name + " resolves to " + expected, TIMEOUT)
                .pollInterval(Duration.ofMillis(20))
                .until(() -> DnsQuery.query(cluster.dns().server().address(), name, "A"), expected::equals);
    }

    private record LoadResult(WriteHistory history, SortedSet<Long> lost, WriteHistory.Outage outage) {}

    /** An operation that moves the primary while a client writes. */
    @FunctionalInterface
    private interface Operation {
        /** Returns the earliest start of the outage, as a {@link System#nanoTime} value. */
        long perform(WriteWorkload load) throws Exception;
    }

    /** Writes before, during and after the operation. Returns once a new primary has accepted writes for a while. */
    private static LoadResult runUnderLoad(TestCluster cluster, SqlServer oldPrimary, Operation operation)
            throws Exception {
        long firstId = cluster.topology()
                        .clientHost()
                        .call(() -> Long.parseLong(cluster.awaitSteady(TIMEOUT)
                                .queryAsRoot("SELECT COALESCE(MAX(id), 0) FROM app.writes")))
                + 100_000;
        WriteWorkload load = WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(8, WRITES_PER_SECOND)
                        .withWarmServers(cluster.servers().addresses())
                        .withFirstId(firstId)
                        .withHost(cluster.topology().clientHost()));
        WriteHistory.Outage outage;
        try (load) {
            load.awaitAcknowledged(WRITES_PER_SECOND, TIMEOUT);
            long start = operation.perform(load);
            outage = load.awaitOutageEnd(start, oldPrimary.address(), TIMEOUT);
            load.awaitAcknowledged(load.history().ids().size() + WRITES_PER_SECOND, TIMEOUT);
        }
        SqlServer newPrimary = cluster.servers().sqlGroup().serverAt(outage.newServer());
        return new LoadResult(
                load.history(), cluster.topology().clientHost().call(() -> load.findLostWrites(newPrimary)), outage);
    }

    /** hactl has already waited for the switchover, so this only waits for the old primary to rejoin as a replica. */
    private static void verifySwitchoverCompleted(
            TestCluster cluster, CommandOutput result, SqlServer oldPrimary, SqlServer newPrimary) throws Exception {
        assertThat(result.exitCode()).as(result.err()).isZero();
        assertThat(result.err()).isEmpty();
        assertThat(result.out())
                .contains(
                        "switchover of group '" + GROUP + "' from " + oldPrimary.name(),
                        newPrimary.name() + " is writable at epoch " + epoch(cluster),
                        "all DNS servers are updated");
        assertThat(cluster.dns().server().lookUp(cluster.dns().writeName()))
                .hasValue(newPrimary.address().host());
        GroupView group = cluster.api()
                .await(
                        GROUP,
                        "has " + oldPrimary.name() + " back as a replica of " + newPrimary.name(),
                        TIMEOUT,
                        g -> g.members().stream()
                                .anyMatch(m -> m.name().equals(oldPrimary.name())
                                        && m.role().equals("replica")
                                        && m.healthy()
                                        && !m.writes().writable()
                                        && m.replication().receiving()
                                        && m.replication().applying()
                                        && m.replication()
                                                .source()
                                                .equals(newPrimary.address().toString())));
        assertThat(group.primary()).isEqualTo(newPrimary.name());
        cluster.api().awaitRecovered(GROUP, MEMBERS, TIMEOUT);
    }

    private static void verifyHistory(
            TestCluster cluster, String operation, LoadResult loadResult, SqlServer newPrimary) {
        WriteHistory history = loadResult.history();
        System.out.printf(
                "%s %s: outage %.0f ms, %d acknowledged, %d lost, two writers %.0f ms%n",
                cluster.spec().engine().label(),
                operation,
                loadResult.outage().durationMillis(),
                history.ids().size(),
                loadResult.lost().size(),
                history.provenTwoWritersMillis());
        assertThat(loadResult.lost()).as("acknowledged writes lost").isEmpty();
        assertThat(history.provenTwoWritersMillis()).as("time with two writers").isZero();
        assertThat(history.acks()).anyMatch(a -> a.server().equals(newPrimary.address()));
    }

    private static void verifyAuditLog(
            TestCluster cluster, String operation, String reason, SqlServer oldPrimary, SqlServer newPrimary)
            throws Exception {
        long epoch = epoch(cluster);
        CommandOutput details = hactl(cluster, "log", GROUP, "--switch", Long.toString(epoch));
        assertThat(details.exitCode()).as(details.err()).isZero();
        assertThat(details.out())
                .as("hactl log after %s", operation)
                .contains(
                        "from " + oldPrimary.name() + " to " + newPrimary.name() + ": completed",
                        "Actor:    " + OPERATOR + "@",
                        "Reason:   " + reason);
        CommandOutput summary = hactl(cluster, "log", GROUP);
        assertThat(summary.out().lines().filter(line -> line.contains(OPERATOR + "@")))
                .anySatisfy(line -> assertThat(line).contains(oldPrimary.name(), newPrimary.name(), "completed"));
    }

    private static long epoch(TestCluster cluster) {
        return cluster.api()
                .await(GROUP, "is known to a leader", TIMEOUT, g -> true)
                .epoch();
    }

    private static JsonNode json(TestCluster cluster, String... arguments) throws Exception {
        CommandOutput result = hactl(cluster, arguments);
        assertThat(result.out().lines()).as(result.err()).hasSize(1);
        JsonNode response = new ObjectMapper().readTree(result.out());
        // Only check has a severity, which determines its exit code.
        int expected = switch (response.path("severity").asText()) {
            case "warning" -> 8;
            case "critical" -> 9;
            default -> 0;
        };
        assertThat(result.exitCode()).as(result.err()).isEqualTo(expected);
        return response;
    }

    /** A replaced primary may have been killed if in-flight writes kept it from becoming read-only. */
    private static GroupView recover(TestCluster cluster) throws IOException {
        return cluster.recover(TIMEOUT);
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
                .map(m -> m.site())
                .findFirst()
                .orElseThrow();
    }

    private static String hactlOk(TestCluster cluster, String... arguments) throws Exception {
        CommandOutput result = hactl(cluster, arguments);
        assertThat(result.exitCode())
                .as("hactl %s: %s", List.of(arguments), result)
                .isZero();
        return result.out();
    }

    private static void assertRejected(TestCluster cluster, String fragment, String... arguments) throws Exception {
        CommandOutput result = hactl(cluster, arguments);
        assertThat(result.exitCode())
                .as("hactl %s: %s", List.of(arguments), result)
                .isEqualTo(1);
        assertThat(result.err()).contains(fragment);
    }

    private static CommandOutput hactl(TestCluster cluster, String... arguments) throws Exception {
        CommandOutput result = HactlRunner.captureAs(OPERATOR, cluster, arguments);
        // The documentation's examples are taken from this output.
        System.out.println("$ hactl " + String.join(" ", arguments));
        System.out.println((result.out() + result.err()).indent(2).stripTrailing());
        return result;
    }
}
