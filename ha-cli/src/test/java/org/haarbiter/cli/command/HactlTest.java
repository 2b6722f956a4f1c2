package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringReader;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.command.base.TimeParser;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.os.BuildVersion;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

@Tag("ci")
class HactlTest {
    private static final String REASON = "--reason=planned work";

    @TempDir
    private Path directory;

    private SingleNodeArbiter arbiter;

    @BeforeEach
    void start() throws IOException {
        arbiter = SingleNodeArbiter.withOrders();
    }

    @AfterEach
    void stop() {
        arbiter.close();
    }

    private HactlResult hactl(String... arguments) {
        return hactl(Map.of("HA_MASTERS", arbiter.address()), "", false, arguments);
    }

    private HactlResult hactl(Map<String, String> environment, String input, boolean terminal, String... arguments) {
        return HactlResult.run(directory, environment, input, terminal, arguments);
    }

    private static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    @Test
    void statusShowsProblemsFirst() {
        HactlResult result = hactl("status");

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.out())
                .startsWith("PROBLEMS\n  warning MASTER_UNREACHABLE m3: ")
                .contains("127.0.0.3:7100 is unreachable from m1");
        assertThat(result.out())
                .containsPattern("orders +mysql +ok +db-1 +127.0.1.1:3306 +1 +3/3 +0 ms +250 ms +current");
        assertThat(result.out()).doesNotContain("\u001b");
    }

    @Test
    void usesColorOnlyOnTerminal() {
        Map<String, String> environment = Map.of("HA_MASTERS", arbiter.address());

        assertThat(hactl(environment, "", true, "status").out()).contains("\u001b[32mok");
        assertThat(hactl(environment, "", true, "status", "--no-color").out()).doesNotContain("\u001b");
        assertThat(hactl(environment, "", true, "status", "-o", "json").out()).doesNotContain("\u001b");
    }

    @Test
    void acceptErrantShowsItsWarningOnce() {
        Map<String, String> environment = Map.of("HA_MASTERS", arbiter.address());
        String warning = "They may have changed rows on db-3";
        arbiter.addGroup("carts", 2);
        arbiter.server("carts/db-1").serverId = SingleNodeArbiter.WRITER_UUID;
        arbiter.converge();
        // Too many for the agent to read, so the command does not wait for that.
        arbiter.server("carts/db-3").errantGtids = ",4e11fa47-71ca-11e1-9e33-c80aa9429562:1-101";

        HactlResult prompted = hactl(environment, "db-3\n", true, "accept-errant", "carts", "db-3", REASON);

        assertThat(prompted.code()).as(prompted.err()).isZero();
        assertThat(prompted.err()).contains(warning);
        assertThat(prompted.out()).contains("without executing anything").doesNotContain(warning);

        arbiter.server("carts/db-3").errantGtids = ",4e11fa47-71ca-11e1-9e33-c80aa9429562:1-202";

        assertThat(hactl("accept-errant", "carts", "db-3", "--yes", REASON).out())
                .containsOnlyOnce(warning);
    }

    @Test
    void groupShowPrintsTheJdbcUrl() throws IOException {
        assertThat(hactl("group", "show", "orders").out()).doesNotContain("JDBC");

        arbiter.clientParameters = "haMasters=m1:7601&haCluster=PIN";

        assertThat(hactl("group", "show", "orders").out())
                .containsPattern("JDBC URL: +jdbc:mysql://[\\d.]+:3306/DATABASE\\?socketFactory=")
                .contains("=org.haarbiter.client.MysqlSocketFactory&haGroup=orders&haMasters=m1:7601&haCluster=PIN");
    }

    @Test
    void jsonOutputMatchesApiResponse() throws IOException {
        JsonNode status = hactl("status", "-o", "json").json();

        assertThat(status.at("/leader").asText()).isEqualTo("m1");
        assertThat(status.at("/groups/0/state").asText()).isEqualTo("ok");
        assertThat(status.at("/groups/0/health/healthyMembers").asInt()).isEqualTo(3);
        assertThat(hactl("group", "show", "orders", "-o", "json")
                        .json()
                        .at("/members/0/role")
                        .asText())
                .isEqualTo("primary");
        assertThat(hactl("why", "orders", "-o", "json")
                        .json()
                        .at("/rules/0/rule")
                        .asText())
                .isEqualTo("ADOPT");
        assertThat(hactl("log", "-o", "json").json().at("/switches/0/kind").asText())
                .isEqualTo("adoption");
        assertThat(hactl("master", "list", "-o", "json")
                        .json()
                        .at("/masters/2/state")
                        .asText())
                .isEqualTo("unreachable");
    }

    @Test
    void yamlOutputIsOneDocumentPerResponse() {
        HactlResult result = hactl("group", "show", "orders", "-o", "yaml");
        assertThat(result.out()).startsWith("---\nname: orders\n");
        assertThat(new Load(LoadSettings.builder().build()).loadFromString(result.out()))
                .asInstanceOf(InstanceOfAssertFactories.map(String.class, Object.class))
                .containsEntry("primary", "db-1")
                .containsEntry("epoch", 1)
                .containsEntry("pause", null);
        HactlResult rejected = hactl("demote", "orders", "-o", "yaml", "--yes", "--reason=");
        assertThat(rejected.code()).isEqualTo(ExitCode.USAGE);
        assertThat(hactl("pause", "orders", "-o", "yaml", REASON).out()).startsWith("---\naccepted: true\n");
        assertThat(hactl("pause", "nobody", "-o", "yaml", REASON).out()).contains("error: not-found");
        assertThat(hactl("traffic-class", "remove", "orders", "none", "-o", "yaml", REASON)
                        .out())
                .contains("accepted: false");
    }

    @Test
    void topologyShowsTreeAndDetachedMembers() {
        HactlResult healthy = hactl("topology", "orders");
        assertThat(healthy.code()).as(healthy.err()).isZero();
        assertThat(healthy.out())
                .startsWith("Group orders: ok, epoch 1, lossless")
                .containsPattern("(?m)^db-1 +north +127.0.1.1:3306 +primary +running +- +0 ms")
                .containsPattern("(?m)^\\+ db-2 +north +127.0.1.2:3306 +replica +running +receiving, applying +0 ms")
                .containsPattern("(?m)^\\+ db-3 ")
                .doesNotContain("are not in the replication tree");
        SingleNodeArbiter.Server chained = arbiter.server("orders/db-3");
        chained.appliesGoals = false;
        chained.source = arbiter.server("orders/db-2").address;
        assertThat(hactl("topology", "orders").out()).containsPattern("(?m)^  \\+ db-3 ");
        chained.source = null;
        assertThat(hactl("topology", "orders").out())
                .containsPattern("(?m)^db-3 ")
                .endsWith("1 of 3 are not in the replication tree of the primary, db-1\n");
        assertThat(hactl("topology", "nobody").code()).isEqualTo(ExitCode.NOT_FOUND);
    }

    @Test
    void watchRefreshesAndContinuesWhenUnreachable() {
        HactlResult twice = hactl("watch", "--count", "2", "--interval", "0.1");
        assertThat(twice.code()).isZero();
        assertThat(twice.out().split("At ", -1)).hasSize(3);
        assertThat(twice.out()).contains("every 0.1 s").doesNotContain("\u001b[2J");
        assertThat(hactl("watch", "orders", "--count", "1").out()).contains("Group orders: ok, primary db-1");
        assertThat(hactl(Map.of("HA_MASTERS", arbiter.address()), "", true, "watch", "--count", "1")
                        .out())
                .startsWith("\u001b[H\u001b[2JAt ")
                .contains("press Ctrl-C to exit");
        assertThat(hactl("watch", "nobody").code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(hactl("watch", "--interval", "0").err()).contains("--interval: 0.0 (must be 0.1 to 3600 seconds)");
        HactlResult unreachable =
                hactl(Map.of("HA_MASTERS", "127.0.0.1:1"), "", false, "watch", "--count", "2", "--interval", "0.1");
        assertThat(unreachable.code()).isEqualTo(ExitCode.UNREACHABLE);
        assertThat(unreachable.out().split("At ", -1)).hasSize(3);
    }

    @Test
    void logFollowPrintsNewEvents() throws InterruptedException {
        StringWriter out = new StringWriter();
        Thread logThread = new Thread(() -> Hactl.run(
                new CliEnvironment(
                        Map.of("HA_MASTERS", arbiter.address()),
                        List.of(),
                        "alice@desk",
                        false,
                        new BufferedReader(new StringReader("")),
                        new PrintWriter(out),
                        new PrintWriter(new StringWriter())),
                "log",
                "orders",
                "--follow",
                "--since",
                "1h"));
        logThread.start();
        try {
            awaitOutput(out, "orders@1  group-adopted");
            hactl("pause", "orders", REASON);
            awaitOutput(out, "orders@1  paused");
            assertThat(out.toString().lines().filter(line -> line.contains("  paused  ")))
                    .as("each entry once")
                    .hasSize(1);
        } finally {
            logThread.interrupt();
            logThread.join();
        }
        assertThat(hactl("log", "--follow", "--full").err()).contains("--follow cannot be combined with --full");
    }

    private static void awaitOutput(StringWriter out, String text) {
        Eventually.await("the output contains '" + text + "'", Duration.ofSeconds(30))
                .pollInterval(Duration.ofMillis(20))
                .until(out::toString, output -> output.contains(text));
    }

    @Test
    void logFiltersBySince() {
        assertThat(hactl("log", "--since", "10m").out()).contains("adoption");
        assertThat(hactl("log", "--since", "0s").out()).isEqualTo("The audit log has no matching entries.\n");
        assertThat(hactl("log", "--since", "yesterday").err())
                .contains("--since: 'yesterday' (must be a number and s, m, h or d, such as 90s or 12h)");
    }

    @Test
    void logFiltersByKindActorMemberAndTime() {
        hactl("promote", "orders", "db-3", REASON);
        hactl("pause", "orders", REASON);

        assertThat(hactl("log", "--kind", "switchover").out())
                .contains("switchover")
                .doesNotContain("adoption", "paused");
        assertThat(hactl("log", "--kind", "paused").out()).contains("paused").doesNotContain("switchover");
        assertThat(hactl("log", "--actor", "ALICE").out())
                .contains("switchover")
                .doesNotContain("adoption");
        assertThat(hactl("log", "--member", "db-3").out())
                .contains("switchover")
                .doesNotContain("adoption");
        assertThat(hactl("log", "--member", "db-2").out()).doesNotContain("switchover");
        assertThat(hactl("log", "--until", "1h").out()).isEqualTo("The audit log has no matching entries.\n");
        assertThat(hactl("log", "--follow", "--actor", "alice").code()).isEqualTo(ExitCode.USAGE);
    }

    @Test
    void historyListsPrimariesWithTimeAndReason() {
        hactl("promote", "orders", "db-3", REASON);

        List<String> lines = hactl("group", "history", "orders").out().lines().toList();
        assertThat(lines).hasSize(3);
        assertThat(lines.get(1)).containsPattern("db-3 +2 .*so far +switchover +alice@desk +planned work");
        assertThat(lines.get(2)).containsPattern("db-1 +1 .*adoption +rule ADOPT");
    }

    @Test
    void reportCountsSwitchoverDowntime() throws IOException {
        hactl("switchover", "orders", "--to", "db-3", REASON);

        HactlResult report = hactl("report", "--since", "1h");
        assertThat(report.code()).as(report.err()).isZero();
        assertThat(report.out())
                // On a fast machine the switchover takes less than a millisecond, which is shown as "all" nines.
                .containsPattern("orders +[\\d.]+ m?s +[\\d.]+ % +(\\d|all) .* 0 +1\n")
                .contains("planned work");
        JsonNode json =
                hactl("report", "orders", "--site", "north", "-o", "json").json();
        assertThat(json.at("/outages/0/planned").asBoolean()).isTrue();
        assertThat(json.at("/sites/0/name").asText()).isEqualTo("north");
        String page = hactl("report", "-o", "html").out();
        assertThat(page)
                .startsWith("<!DOCTYPE html>")
                .contains("<td>orders</td>")
                .endsWith("</html>\n");
        assertThat(hactl("report", "nope").code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(hactl("report", "--site", "nope").err()).contains("no site 'nope' (known: north)");
        assertThat(hactl("status", "-o", "html").err()).contains("only hactl report writes HTML");
    }

    @Test
    void groupShowListsMembersLeaseAndDns() {
        HactlResult result = hactl("group", "show", "orders", "--positions");

        assertThat(result.code()).isZero();
        assertThat(result.out())
                .contains("primary db-1, epoch 1, lossless")
                .containsPattern("db-1 +north +127.0.1.1:3306 +primary +running +writable ")
                .containsPattern("db-2 +north +127.0.1.2:3306 +replica +running +read-only|fenced")
                .contains("orders-rw -> 127.0.1.1 (ttl 1 s)")
                .contains("db-1 received 3e11fa47");
        assertThat(hactl("group", "list").out()).contains("orders").doesNotContain("PROBLEMS");
    }

    @Test
    void whyExplainsEachRule() {
        HactlResult result = hactl("why", "orders", "--rules");

        assertThat(result.code()).isZero();
        assertThat(result.out())
                .contains("healthy: db-1 is writable at epoch 1")
                .contains("- Primary fails: survived; loses nothing")
                .contains("Automatic failover to db-2 or db-3. Every commit waits for 1 of 2 replicas")
                .containsPattern("PRIMARY_DEAD +skipped")
                .contains("When the primary's process exits, a replica is promoted.");
        assertThat(hactl("why", "orders").out())
                .contains("hactl why orders --rules")
                .doesNotContain("skipped", "SHARD");
    }

    /** Each guarantee of a group as {@code FAILURE: SURVIVED}, followed by {@code !} for a warning. */
    private List<String> guarantees(String group) throws IOException {
        List<String> rows = new ArrayList<>();
        for (var row : hactl("why", group, "-o", "json").json().path("guarantees")) {
            rows.add(row.path("failure").asText() + ": " + row.path("survived").asBoolean()
                    + (row.path("warning").asBoolean() ? "!" : ""));
        }
        return rows;
    }

    @Test
    void guaranteesReflectRemainingReplicas() throws IOException {
        assertThat(guarantees("orders"))
                .containsExactly(
                        "Primary fails: true",
                        "Replica fails: true",
                        "Primary and a replica fail: false",
                        "Primary's agent fails: true",
                        "Masters lose quorum: true",
                        "Site north is lost: false");

        assertThat(hactl("fence", "orders", "db-3", REASON).code()).isZero();

        assertThat(guarantees("orders")).contains("Primary fails: false!", "Replica fails: false!");
    }

    @Test
    void guaranteesReflectPolicyAndPause() throws IOException {
        arbiter.addGroup("carts", 2, 4);
        assertThat(hactl("group", "set", "carts", "--durability", "available", REASON)
                        .code())
                .isZero();
        assertThat(guarantees("carts")).contains("Primary and a replica fail: true", "Primary's agent fails: false!");
        assertThat(hactl("why", "carts").out()).contains("Primary fails: survived; loses recent writes");

        assertThat(hactl("pause", "carts", REASON).code()).isZero();

        assertThat(guarantees("carts")).contains("Primary fails: false!", "Primary and a replica fail: false");
    }

    @Test
    void statusGivesSiteOfEachMemberWithProblem() throws IOException {
        arbiter.server("orders/db-3").state = ServerState.DEAD;

        assertThat(hactl("status", "-o", "json")
                        .json()
                        .at("/groups/0/health/problemSites")
                        .toString())
                .isEqualTo("{\"db-3\":\"north\"}");
    }

    @Test
    void historyReportsHighestLagOfRunningReplicas() throws IOException, InterruptedException {
        arbiter.server("orders/db-1").lagMillis = 900;
        arbiter.server("orders/db-2").lagMillis = 40;
        arbiter.server("orders/db-3").lagMillis = 70;
        assertThat(send("GET", "/v1/groups/orders/history", "").body())
                .contains("\"lagMillis\":70,\"commitWaitMillis\":0");

        arbiter.server("orders/db-3").state = ServerState.HUNG;

        assertThat(send("GET", "/v1/groups/orders/history", "").body()).contains("\"lagMillis\":40,");
        assertThat(send("GET", "/v1/groups/nope/history", "").statusCode()).isEqualTo(404);
    }

    @Test
    void wrongCredentialsAreReportedWithRemedy() {
        SingleNodeArbiter.Server replica = arbiter.server("orders/db-3");
        replica.state = ServerState.UNKNOWN;
        replica.detail = "access denied for 'ha'@'localhost' (correct credentials-file and restart the agent)";

        assertThat(hactl("status").out())
                .containsPattern("SERVER_STATE_UNKNOWN orders/db-3: .*access denied for 'ha'@'localhost'")
                .containsPattern("orders +mysql +degraded");
        assertThat(hactl("why", "orders").out()).contains("SERVER_STATE_UNKNOWN db-3: ");
    }

    @Test
    void showsAgentLossProtection() {
        String sealed = "lossless: db-1 cannot acknowledge writes once its replicas are sealed";
        assertThat(hactl("why", "orders").out())
                .contains("- Primary's agent fails: survived; loses nothing", sealed.substring(1))
                .contains("no service manager fences it (WatchdogSec and ExecStopPost, or a watchdog container)");

        arbiter.server("orders/db-1").watchdog = new WatchdogStatus(WatchdogStatus.Kind.IN_TIME, 2_000);
        arbiter.server("orders/db-2").watchdog = new WatchdogStatus(WatchdogStatus.Kind.ALWAYS, 1_500);
        assertThat(hactl("group", "show", "orders").out())
                .contains("On agent loss:   " + sealed)
                .contains("the service manager fences it within 2000 ms of its agent's last watchdog ping, before its"
                        + " lease expires; protection is weaker on db-3, which may be promoted");
        arbiter.server("orders/db-1").watchdog = new WatchdogStatus(WatchdogStatus.Kind.STOP_HOOK, 0);
        assertThat(hactl("why", "orders").out()).contains("but does not detect a hung agent (WatchdogSec)");
    }

    @Test
    void rebuildShowsItsStageInsteadOfRemedies() {
        assertThat(hactl("fence", "orders", "db-3", REASON).code()).isZero();
        arbiter.server("orders/db-3").problems = List.of(
                Problem.critical(ProblemCode.REBUILD_INCOMPLETE, "The data is incomplete.", "Rebuild it."),
                Problem.warning(ProblemCode.REBUILD_IN_PROGRESS, "Rebuilding: COPY, 8 of 16 MB.", ""));

        HactlResult result = hactl("rebuild", "orders", "db-3", "--yes", "--wait-timeout", "1", REASON);

        assertThat(result.out().lines())
                .as(result.err())
                .containsExactly("db-3 will be rebuilt from db-2", "  Rebuilding: COPY, 8 of 16 MB.");
    }

    @Test
    void explainsWhyGroupIsNotAdopted() {
        arbiter.addGroup("carts", 2);
        arbiter.server("carts/db-3").source = null;

        assertThat(hactl("status").out())
                .containsPattern("carts +mysql +not-adopted +- +- +0")
                .containsPattern("GROUP_NOT_ADOPTED carts: .*db-1, db-3");
        assertThat(hactl("why", "carts").out()).contains("rule ADOPT blocks all later rules");
    }

    @Test
    void failoverCompletesWithDnsPendingWhenDnsIsDown() {
        arbiter.dnsProblem = "127.0.0.53:53: no answer within 1 s (is named running?)";
        arbiter.server("orders/db-1").state = ServerState.DEAD;
        arbiter.server("orders/db-1").detail = "exited on signal 9";

        HactlResult status = hactl("status");
        assertThat(status.out())
                .containsPattern("DNS_PENDING orders: .*epoch 2.*127.0.0.53:53: no answer")
                .containsPattern("SERVER_DOWN orders/db-1: .*exited on signal 9")
                .containsPattern("orders +mysql +degraded +db-2 +127.0.1.2:3306 +2 +2/3 +0 ms +250 ms +pending")
                .containsPattern("Failover of orders .* ago: db-2 took over from db-1 after .* without writes");
        HactlResult log = hactl("log", "orders", "--limit", "1");
        assertThat(log.out())
                .contains("Group orders, epoch 2: failover from db-1 to db-2: completed")
                .contains("DNS pending")
                .contains("Actor:    rule PRIMARY_DEAD")
                .contains("Reason:   the process of db-1 has exited: exited on signal 9 (PRIMARY_DEAD)")
                .containsPattern("Proof:    lossless: 2 of 2 replicas are sealed.* \\(sealed-quorum\\)")
                .contains("Position: 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-100")
                .contains("db-1: dead (exited on signal 9), last seen")
                .containsPattern("\\+\\d+ ms +candidate-selected +db-2: lossless")
                .containsPattern("promoted +\\d+\\.\\d ms");
    }

    @Test
    void failoverOfHealthyPrimaryRequiresConfirmation() {
        Map<String, String> environment = Map.of("HA_MASTERS", arbiter.address());
        HactlResult unconfirmed = hactl("failover", "orders", REASON);
        assertThat(unconfirmed.code()).isEqualTo(2);
        assertThat(unconfirmed.err()).contains("will be fenced immediately", "add --yes");

        HactlResult result = hactl(environment, "orders\n", true, "failover", "orders", "--to", "db-3", REASON);
        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.out())
                .contains(
                        "failover of group 'orders' from db-1 to db-3 started",
                        "db-3 is writable at epoch 2",
                        "lossless: 2 of 2 replicas are sealed");
        assertThat(hactl("log", "orders").out())
                .containsPattern("orders +[\\d.]+ m?s +\\d+ ms +[\\d.]+ m?s +2 +manual +db-1 +db-3 +completed");

        arbiter.server("orders/db-2").state = ServerState.HUNG;
        arbiter.server("orders/db-1").state = ServerState.HUNG;
        HactlResult rejected = hactl("failover", "orders", "--yes", REASON);
        assertThat(rejected.code()).isEqualTo(1);
        assertThat(rejected.err()).contains("would not succeed: Only 0 of the");
    }

    @Test
    void savedPlanAppliesOnlyAtSameEpoch() throws IOException {
        arbiter.server("orders/db-2").state = ServerState.HUNG;
        HactlResult plan = hactl("plan", "orders");
        assertThat(plan.code()).as(plan.err()).isZero();
        assertThat(plan.out())
                .contains(
                        "Group orders, epoch 1: switchover from db-1 to db-3\n",
                        "Data loss: nothing: db-3 becomes writable only after it has applied everything from db-1",
                        "Outage:    unknown",
                        "orders-rw: 127.0.1.1 -> 127.0.1.3")
                .containsPattern("db-3 +north +127.0.1.3:3306 +yes +0 +-")
                .containsPattern("db-2 +north +127.0.1.2:3306 +no +0 +db-2 cannot be promoted: it is hung");
        HactlResult rejected = hactl("plan", "orders", "--to", "db-2");
        assertThat(rejected.code()).isEqualTo(1);
        assertThat(rejected.out()).contains("rejected: db-2 cannot be promoted");
        assertThat(hactl("log", "orders").out()).as("no switch was started").doesNotContain("switch");

        arbiter.server("orders/db-2").state = ServerState.RUNNING;
        Path saved = directory.resolve("plan.yaml");
        Files.writeString(
                saved, hactl("plan", "orders", "--to", "db-3", "-o", "yaml").out());
        assertThat(hactl("switchover", "--plan", saved.toString(), "--at", "03:30", REASON)
                        .err())
                .contains("--plan cannot be combined with --at");
        assertThat(hactl("switchover", "orders", "--plan", saved.toString(), REASON)
                        .err())
                .contains("--plan cannot be combined with GROUP");
        HactlResult applied = hactl("switchover", "--plan", saved.toString(), REASON);
        assertThat(applied.code()).as(applied.err()).isZero();
        assertThat(applied.out()).contains("db-3 is writable at epoch 2");

        HactlResult stale = hactl("switchover", "--plan", saved.toString(), REASON);
        assertThat(stale.code()).isEqualTo(1);
        assertThat(stale.err())
                .contains("the plan was made at epoch 1, but group 'orders' is at epoch 2 with primary db-3");
        assertThat(hactl("plan", "orders").out()).containsPattern("Outage: +\\d+ ms without writes, the median of 1");
    }

    @Test
    void failoverPlanShowsPossibleLossAndSavesAsJson() throws IOException {
        Path saved = directory.resolve("plan.json");
        Files.writeString(
                saved, hactl("plan", "orders", "--failover", "-o", "json").out());
        assertThat(hactl("plan", "orders", "--failover").out())
                .contains("failover from db-1 to db-2", "nothing that was acknowledged")
                .containsPattern("orders-ro.* -> 127.0.1.3\\R");
        assertThat(hactl("switchover", "--plan", saved.toString(), REASON).err())
                .contains("the plan is for a failover (must be for a switchover");
        assertThat(hactl("failover", "--plan", saved.toString(), REASON).err())
                .contains("The primary of orders will be fenced", "add --yes");
        assertThat(hactl("failover", "--plan", saved.toString(), "--accept-data-loss", REASON)
                        .err())
                .contains("--plan cannot be combined with --accept-data-loss");
        arbiter.server("orders/db-2").state = ServerState.HUNG;
        HactlResult ineligible = hactl("failover", "--plan", saved.toString(), "--yes", REASON);
        assertThat(ineligible.code()).isEqualTo(1);
        assertThat(ineligible.err()).contains("db-2 cannot be promoted: it is hung");

        Files.writeString(saved, "kind: switchover\n");
        assertThat(hactl("switchover", "--plan", saved.toString(), REASON).err())
                .contains("to: missing (must be a plan written by hactl plan");
        assertThat(hactl("plan", "nothing").code()).isEqualTo(5);
    }

    @Test
    void fencedReplicaIsOutOfServiceUntilUnfenced() {
        HactlResult primary = hactl("fence", "orders", "db-1", REASON);
        assertThat(primary.code()).isEqualTo(1);
        assertThat(primary.err()).contains("db-1 is the primary of group 'orders'", "hactl switchover orders");
        HactlResult fenced = hactl("fence", "orders", "db-3", REASON);
        assertThat(fenced.code()).as(fenced.err()).isZero();
        HactlResult show = hactl("group", "show", "orders");
        assertThat(show.out())
                .containsPattern("db-3 +north +127.0.1.3:3306 +fenced +running")
                .containsPattern("MEMBER_OUT_OF_SERVICE db-3: .*planned work.\n.*hactl unfence orders db-3 --reason");
        assertThat(hactl("log", "orders").out())
                .contains("member-fenced", "db-3 is out of sync and no longer counts as a sync replica");
        assertThat(hactl("dns", "orders").out()).contains("127.0.1.2").doesNotContain("127.0.1.3");
        assertThat(hactl("promote", "orders", "db-3", REASON).err())
                .contains("(hactl unfence orders db-3 --reason ... ends it)");
        assertThat(hactl("switchover", "orders", "--to", "db-3", REASON).err()).contains("is out of service");
        assertThat(hactl("fence", "orders", "db-3", REASON).err()).contains("already out of service");

        assertThat(hactl("unfence", "orders", "db-3", REASON).code()).isZero();
        assertThat(hactl("group", "show", "orders").out()).containsPattern("db-3 +north +127.0.1.3:3306 +replica");
        assertThat(hactl("unfence", "orders", "db-3", REASON).err()).contains("is not fenced by an operator");
    }

    @Test
    void schedulesShowsAndCancelsSwitchover() throws Exception {
        String soon = LocalDateTime.now(ZoneId.systemDefault()).plusHours(2).toString();
        HactlResult scheduled = hactl("switchover", "orders", "--to", "db-2", "--at", soon, REASON);
        assertThat(scheduled.code()).as(scheduled.err()).isZero();
        assertThat(scheduled.out()).contains("group 'orders': switchover to db-2 at 2");
        assertThat(hactl("status").out())
                .contains("Scheduled: switchover of orders to db-2 at " + soon.substring(0, 10));
        assertThat(hactl("group", "show", "orders").out())
                .contains("Scheduled: switchover of orders to db-2", "planned work");
        assertThat(hactl("switchover", "orders", "--cancel", REASON).out()).contains("is cancelled");
        assertThat(hactl("status").out()).doesNotContain("Scheduled");
        assertThat(hactl("switchover", "orders", "--cancel", REASON).err())
                .contains("no switchover of group 'orders' is scheduled");
        assertThat(hactl("switchover", "orders", "--at", "2020-01-01T00:00", REASON)
                        .err())
                .contains("must be in the future");
        assertThat(hactl("switchover", "orders", "--at", "tonight", REASON).err())
                .contains("--at: 'tonight' (must be a time such as");

        ZonedDateTime now = ZonedDateTime.parse("2026-12-18T22:00:00+01:00[Europe/Berlin]");
        assertThat(Instant.ofEpochMilli(TimeParser.parseMillis("--at", "03:30", now)))
                .isEqualTo("2026-12-19T02:30:00Z");
        assertThat(Instant.ofEpochMilli(TimeParser.parseMillis("--at", "2026-12-24T03:30", now)))
                .isEqualTo("2026-12-24T02:30:00Z");
        assertThat(Instant.ofEpochMilli(TimeParser.parseMillis("--at", "2026-12-24T03:30-05:00", now)))
                .isEqualTo("2026-12-24T08:30:00Z");
    }

    @Test
    void promoteWaitsForCompletion() {
        HactlResult result = hactl("promote", "orders", "db-3", REASON);

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.out())
                .contains("switchover of group 'orders' from db-1 to db-3 started")
                .contains("db-3 is writable at epoch 2")
                .contains("all DNS servers are updated")
                .contains("it has all transactions of the drained primary db-1");
        assertThat(hactl("log", "orders", "--switch", "2").out())
                .contains("Actor:    alice@desk")
                .contains("planned work");
        assertThat(hactl("log").out()).containsPattern("orders +([\\d.]+ m?s) +- +\\1 +2 +\\S+ +db-1 +db-3 +completed");
    }

    @Test
    void switchoverReportsWritePause() {
        HactlResult result = hactl("switchover", "orders", "--to", "db-3", "--yes", REASON);

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(hactl("status").out()).doesNotContain("Failover of");
        assertThat(result.out())
                .contains("switchover of group 'orders' from db-1 to db-3 started")
                .contains("db-3 is writable at epoch 2")
                .containsPattern("\\d m?s without writes \\(write pause\\)\\Rdb-3 is writable");
    }

    @Test
    void rejectsSwitchoverToHungMember() {
        arbiter.server("orders/db-3").appliesGoals = false;
        arbiter.server("orders/db-3").state = ServerState.HUNG;

        HactlResult rejected = hactl("switchover", "orders", "--to", "db-3", REASON);

        assertThat(rejected.code()).isEqualTo(1);
        assertThat(rejected.err()).contains("db-3 cannot be promoted: it is hung");
    }

    @Test
    void demoteLetsArbiterSelectCandidate() throws IOException {
        HactlResult result = hactl("demote", "orders", "db-1", REASON, "-o", "json");

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.json().at("/accepted").asBoolean()).isTrue();
        assertThat(result.json().at("/epoch").asLong()).isEqualTo(2);
        assertThat(hactl("group", "list").out()).containsPattern("orders +mysql +ok +db-2");
    }

    @Test
    void switchTimeoutExitsWithSix() {
        arbiter.server("orders/db-1").appliesGoals = false;

        HactlResult result = hactl("promote", "orders", "db-3", REASON, "--wait-timeout", "1");

        assertThat(result.code()).isEqualTo(6);
        assertThat(result.err())
                .contains("accepted, but not complete after 1 s: db-1 is not drained yet (hactl why orders)");
        assertThat(hactl("group", "show", "orders").out()).contains("Phase:           draining for");
    }

    @Test
    void noWaitReturnsImmediately() {
        arbiter.server("orders/db-1").appliesGoals = false;

        assertThat(hactl("promote", "orders", "db-3", REASON, "--no-wait").code())
                .isZero();
    }

    @Test
    void rejectionPrintsReasonAndExitsWithOne() throws IOException {
        HactlResult result = hactl("promote", "orders", "db-1", REASON, "-o", "json");

        assertThat(result.code()).isEqualTo(1);
        assertThat(result.err()).isEqualTo("hactl: rejected: db-1 is already the primary of group 'orders'\n");
        assertThat(result.json().at("/accepted").asBoolean(true)).isFalse();
    }

    @Test
    void dataLossRequiresConfirmation() {
        arbiter.server("orders/db-1").state = ServerState.DEAD;
        Map<String, String> environment = Map.of("HA_MASTERS", arbiter.address());
        String[] command = {"promote", "orders", "db-3", REASON, "--accept-data-loss"};

        HactlResult noTerminal = hactl(environment, "", false, command);
        assertThat(noTerminal.code()).isEqualTo(2);
        assertThat(noTerminal.err()).contains("Cannot prompt without a terminal: add --yes");
        HactlResult unconfirmed = hactl(environment, "yes\n", true, command);
        assertThat(unconfirmed.code()).isEqualTo(2);
        assertThat(unconfirmed.err()).contains("Type orders to continue").contains("not confirmed; nothing was done");
        HactlResult confirmed = hactl(environment, "orders\n", true, command);
        assertThat(confirmed.code()).as(confirmed.err()).isZero();
        assertThat(hactl("log", "orders", "--limit", "1").out())
                .contains("an operator accepted that acknowledged writes");
    }

    @Test
    void downtimeDowngradesMemberProblems() {
        assertThat(hactl("downtime", "orders", "db-1", "--for", "2h", REASON).err())
                .contains(
                        "rejected: db-1 is the primary of group 'orders' (first: hactl switchover orders --reason ...)");
        assertThat(hactl("downtime", "orders", "db-9", "--for", "2h", REASON).err())
                .contains("no member 'db-9'");
        assertThat(hactl("downtime", "orders", "db-2", REASON).code()).isEqualTo(ExitCode.USAGE);
        assertThat(hactl("downtime", "orders", "db-2", "--for", "0s", REASON).err())
                .contains("--for: '0s'");
        assertThat(hactl("downtime", "orders", "db-2", "--end", REASON).err())
                .contains("rejected: db-2 of group 'orders' is not in downtime");
        assertThat(hactl("downtime", "orders", "db-2", "--for", "2h", REASON).out())
                .isEqualTo("db-2 is in downtime for 2 h\n");

        arbiter.server("orders/db-2").problems =
                List.of(Problem.warning(ProblemCode.DISK_FULL, "Its disk is out.", ""));

        assertThat(hactl("why", "orders").out())
                .containsPattern("info MEMBER_IN_DOWNTIME db-2: .*alice@desk until [0-9T:Z-]+: planned work")
                .contains("hactl downtime orders db-2 --end --reason", "info DISK_FULL db-2: ");
        assertThat(hactl("status").out())
                .contains("info MEMBER_IN_DOWNTIME orders/db-2: ")
                .containsPattern("orders +mysql +ok ");
        assertThat(hactl("group", "show", "orders").out()).contains("orders-ro -> 127.0.1.3 (ttl");
        assertThat(hactl("switchover", "orders", REASON).out()).contains("to db-3");
        assertThat(hactl("downtime", "orders", "db-2", "--end", REASON).out())
                .isEqualTo("db-2 is no longer in downtime\n");
        assertThat(hactl("status").out()).containsPattern("orders +mysql +degraded ");
    }

    @Test
    void pauseAndResume() {
        assertThat(hactl("pause", "orders", "--for", "15m", REASON).out()).isEqualTo("paused for 15 min\n");
        assertThat(hactl("status").out())
                .containsPattern("FAILOVER_PAUSED orders: .*alice@desk until 2[0-9T:-]+Z: planned work");
        assertThat(hactl("pause", "orders", "--for", "0s", REASON).err()).contains("--for: '0s'");
        assertThat(hactl("pause", "orders", "--for", "900d", REASON).err())
                .contains("rejected: for: 77760000000 ms (must be 1 to 31622400000, or 0 for no expiry)");
        assertThat(hactl("pause", "orders", REASON).code()).isZero();
        assertThat(hactl("status").out())
                .containsPattern("orders +mysql +paused")
                .containsPattern("FAILOVER_PAUSED orders: .*alice@desk: planned work.\n.*hactl resume orders --reason");
        assertThat(hactl("pause", "--fleet", REASON).code()).isZero();
        assertThat(hactl("status").out())
                .containsPattern("FAILOVER_PAUSED.*alice@desk.*\n.*hactl resume --fleet --reason");
        assertThat(hactl("resume", "--fleet", REASON).code()).isZero();
        assertThat(hactl("resume", "orders", REASON).code()).isZero();
        HactlResult again = hactl("resume", "orders", REASON);
        assertThat(again.code()).isEqualTo(1);
        assertThat(again.err()).contains("group 'orders' is not paused");
        assertThat(hactl("log", "orders").out())
                .contains("Other events:")
                .contains("resumed  planned work  (alice@desk)");
    }

    @Test
    void clearCooldownEndsFailoverCooldown() {
        HactlResult early = hactl("clear-cooldown", "orders", REASON);
        assertThat(early.code()).isEqualTo(1);
        assertThat(early.err()).contains("group 'orders' has no cooldown to clear");
        arbiter.server("orders/db-1").state = ServerState.DEAD;
        assertThat(hactl("group", "list").out()).containsPattern("orders +mysql +degraded +db-2");
        assertThat(hactl("why", "orders").out()).contains("FAILOVER_COOLDOWN orders: ");
        assertThat(hactl("clear-cooldown", "orders", REASON).out())
                .contains("the cooldown of group 'orders' is cleared (consecutive failovers: 1)");
        assertThat(hactl("why", "orders").out()).doesNotContain("FAILOVER_COOLDOWN");
        assertThat(hactl("log", "orders").out()).contains("cooldown-cleared  planned work  (alice@desk)");
    }

    @Test
    void groupPriorityMustBeInRange() {
        assertThat(hactl("group", "set", "orders", REASON).err()).contains("nothing to change: give --durability");
        HactlResult set = hactl("group", "set", "orders", "--priority", "1", REASON);
        assertThat(set.out()).contains("wait, priority 1 (before: lossless, on-no-sync-replica wait)");
        HactlResult outOfRange = hactl("group", "set", "orders", "--priority", "10", REASON);
        assertThat(outOfRange.code()).isEqualTo(1);
        assertThat(outOfRange.err()).contains("priority is 10 (must be 1, switched first, to 9, switched last)");
        assertThat(hactl("group", "show", "orders").out()).contains("priority 1");
    }

    @Test
    void trafficClassHasOwnDnsName() {
        HactlResult set =
                hactl("traffic-class", "set", "orders", "marketing", "--pin", "db-3", "--fallback", "replicas", REASON);
        assertThat(set.out())
                .contains("traffic class 'marketing' of group 'orders': pinned to db-3, falls back to replicas");
        assertThat(hactl("group", "show", "orders").out())
                .contains("marketing -> 127.0.1.3 (ttl 1 s), pinned to db-3, falls back to replicas")
                .contains("orders-ro -> 127.0.1.2 (ttl 1 s)\n");

        arbiter.server("orders/db-3").state = ServerState.DEAD;
        assertThat(hactl("status").out())
                .containsPattern("TRAFFIC_CLASS_UNHEALTHY orders: .*marketing.*db-3.*fallen back to db-2");
        arbiter.server("orders/db-3").state = ServerState.RUNNING;

        assertThat(hactl("traffic-class", "set", "orders", "reports", "--follow", "replicas", REASON)
                        .code())
                .isZero();
        assertThat(hactl("traffic-class", "remove", "orders", "marketing", REASON)
                        .out())
                .contains(": removed (before: pinned");
        assertThat(hactl("group", "show", "orders").out())
                .contains("reports -> 127.0.1.2, 127.0.1.3 (ttl 1 s), follows the replicas")
                .doesNotContain("marketing");
        assertThat(hactl("log", "--limit", "5").out()).contains("traffic-class-deleted");
    }

    @Test
    void dnsShowsServersAndDifferences() {
        HactlResult healthy = hactl("dns");
        assertThat(healthy.code()).isZero();
        assertThat(healthy.out())
                .contains("Zone db.test, managed by a test")
                .contains("127.0.0.53:53  all records match")
                .containsPattern("orders-rw +127.0.1.1 +1 s +orders +1 +current");
        assertThat(hactl("dns", "diff").code()).isZero();
        assertThat(hactl("dns", "diff").out()).contains("no difference");

        arbiter.dnsProblem = "no response";
        assertThat(hactl("dns").out())
                .contains("127.0.0.53:53  does not match for 1 of 1 groups")
                .contains("orders: unreachable: no response");
        HactlResult diff = hactl("dns", "diff", "orders");
        assertThat(diff.code()).isEqualTo(1);
        assertThat(diff.out()).isEqualTo("orders  127.0.0.53:53  unreachable: no response\n");
        assertThat(hactl("dns", "diff", "nobody").err()).contains("no group 'nobody' (known: orders)");
        assertThat(hactl("dns", "repair", "--wait-timeout", "1", REASON).code()).isEqualTo(6);
    }

    @Test
    void setsAndRemovesStaticRecords() {
        assertThat(hactl("dns", "set", "Mail", "a", "10.0.0.9", "10.0.0.10", "--ttl", "30", REASON)
                        .out())
                .contains("set: mail A 30 s: 10.0.0.9, 10.0.0.10");
        assertThat(hactl("dns").out()).containsPattern("mail +A 10.0.0.9, 10.0.0.10 +30 s +- +- +static");
        assertThat(hactl("dns", "set", "mail", "A", "10.0.0.9", "10.0.0.10", "--ttl", "30", REASON)
                        .err())
                .contains("the records mail A already have these values");
        assertThat(hactl("dns", "set", "mail", "CNAME", "www", REASON).err())
                .contains("'mail' has A records, and a CNAME record cannot coexist with other records");
        assertThat(hactl("dns", "remove", "mail", "TXT", REASON).err()).contains("there are no records mail TXT");
        assertThat(hactl("dns", "remove", "mail", "A", REASON).out()).contains("removed: mail A 30 s");
        assertThat(hactl("log").out()).contains("records-removed");
    }

    @Test
    void rejectsInvalidTrafficClass() {
        assertThat(hactl("traffic-class", "set", "orders", "marketing", "--pin", "db-9", REASON)
                        .err())
                .contains("no member 'db-9' in group 'orders' (known: db-1, db-2, db-3)");
        assertThat(hactl("traffic-class", "set", "orders", "marketing", "--follow", "clients", REASON)
                        .err())
                .contains("target: 'clients' (must be one of primary, replicas, members)");
        assertThat(hactl("traffic-class", "set", "orders", "marketing", "--pin", "db-3", "--fallback", "all", REASON)
                        .err())
                .contains("fallback: 'all' (must be one of none, replicas, any)");
        assertThat(hactl("traffic-class", "set", "orders", "for_sale", "--pin", "db-3", REASON)
                        .err())
                .contains("trafficClass: name: 'for_sale'");
        assertThat(hactl("traffic-class", "set", "orders", "marketing", "--follow", "members", REASON)
                        .err())
                .contains("a pinned traffic class needs at least one member");
        assertThat(hactl("traffic-class", "remove", "orders", "marketing", REASON)
                        .err())
                .contains("group 'orders' has no traffic class 'marketing'");
        assertThat(hactl(
                                "traffic-class",
                                "set",
                                "orders",
                                "marketing",
                                "--follow",
                                "primary",
                                "--fallback",
                                "any",
                                REASON)
                        .code())
                .isEqualTo(2);
        assertThat(hactl("traffic-class", "set", "orders", "marketing", REASON).code())
                .isEqualTo(2);
    }

    private String endpointFile(String text) throws IOException {
        return "--file=" + Files.writeString(directory.resolve("web.yaml"), text);
    }

    private static final String WEB = """
            check: {kind: http, port: 8080, path: /up, expected-body: ok}
            load: 900
            endpoints:
              n-1: {address: 10.1.0.1, site: n1, capacity: 400}
              n-2: {address: 10.1.0.2, site: n1, capacity: 400}
              s-1: {address: "2001:DB8:0::1", site: s1, weight: 2, capacity: 400}
            """;

    @Test
    void setsChecksOverridesAndRemovesEndpoints() throws IOException {
        assertThat(hactl("endpoint", "list").out()).contains("No endpoint groups");
        assertThat(hactl("endpoint", "set", "web", endpointFile(WEB), REASON).out())
                .contains(
                        "set: n-1 10.1.0.1 in n1, n-2 10.1.0.2 in n1, s-1 2001:db8::1 in s1; all of the healthy endpoints,"
                                + " at least 1; HTTP port 8080 /up, status 200 to 399, body contains 'ok' every 2000 ms");
        assertThat(hactl("endpoint", "list").out()).containsPattern("web +0/3 +n-1, n-2, s-1 +all +HTTP port 8080 /up");
        assertThat(hactl("endpoint", "show", "web").out())
                .contains("ENDPOINT_UNCHECKED web: n-1 (10.1.0.1)")
                .containsPattern("ENDPOINT_UNCHECKED web: .*from m1");

        arbiter.reportEndpoints("web", Map.of("n-1", true, "n-2", false, "s-1", true));
        HactlResult show = hactl("endpoint", "show", "web");
        assertThat(show.code()).as(show.err()).isZero();
        assertThat(show.out())
                .contains("Endpoints web, mode all, min-healthy 1, TTL 5 s")
                .contains("Check: HTTP port 8080 /up, status 200 to 399, body contains 'ok', every 2000 ms, timeout"
                        + " 1000 ms, rise 2, fall 3")
                .contains("ENDPOINT_UNHEALTHY web: n-2 (10.1.0.2) is unhealthy: m1: connecting: refused")
                .containsPattern("ENDPOINT_CAPACITY_EXCEEDED web: .*900, 100 more")
                .containsPattern("n-1 +10.1.0.1 +n1 +healthy +\\S+ \\S+ +in +- +\\d+\\.\\d % +m1 healthy")
                .containsPattern("n-2 +10.1.0.2 +n1 +unhealthy +\\S+ \\S+ +out +- +- +m1 unhealthy")
                .contains("n-2, as checked by m1: connecting: refused");
        assertThat(hactl("status").out())
                .contains("ENDPOINT_UNHEALTHY web: n-2 (10.1.0.2)", "It returns automatically");

        assertThat(hactl("endpoint", "drain", "web", "n-1", REASON).out())
                .contains("n-1 is drained; 'web' resolves to s-1");
        assertThat(hactl("endpoint", "show", "web").out())
                .contains("n-1 is drained by alice@desk: planned work")
                .containsPattern("n-1 +10.1.0.1 +n1 +healthy +\\S+ \\S+ +out +drained +-");
        assertThat(hactl("endpoint", "drain", "web", "s-1", REASON).err())
                .contains("rejected: no other endpoint of 'web' is healthy");
        assertThat(hactl("endpoint", "override", "web", "n-2", "--up", REASON).out())
                .contains("n-2 is forced up; 'web' resolves to n-2, s-1");
        assertThat(hactl("status").out()).contains("It stays forced up").doesNotContain("It returns automatically");
        assertThat(hactl("endpoint", "override", "web", "n-2", "--up", "--down", REASON)
                        .code())
                .isEqualTo(2);
        assertThat(hactl("endpoint", "override", "web", "s-1", "--down", REASON).code())
                .isZero();
        assertThat(hactl("endpoint", "override", "web", "s-1", "--clear", REASON)
                        .code())
                .isZero();
        assertThat(hactl("endpoint", "undrain", "web", "n-1", REASON).out())
                .contains("n-1 is controlled by health checks again; 'web' resolves to n-1, n-2, s-1");
        assertThat(hactl("endpoint", "override", "web", "n-3", REASON).err()).contains("no endpoint 'n-3' in 'web'");
        assertThat(hactl("log", "web").out()).contains("endpoint-overridden").contains("endpoint-health-changed");

        assertThat(hactl("endpoint", "remove", "web", REASON).code()).isZero();
        HactlResult removed = hactl("endpoint", "show", "web");
        assertThat(removed.code()).isEqualTo(5);
        assertThat(removed.err()).contains("no endpoint group 'web' (there is none)");
    }

    @Test
    void acceptsEveryEndpointSample() throws IOException {
        try (Stream<Path> files = Files.list(Path.of("..", "conf", "endpoints"))) {
            assertThat(files.toList()).isNotEmpty().allSatisfy(file -> {
                HactlResult set = hactl("endpoint", "set", "sample", "--file=" + file, REASON);
                assertThat(set.code()).as(set.err()).isZero();
            });
        }
    }

    @Test
    void rejectsSettingsThatAProtocolCheckDoesNotUse() throws IOException {
        HactlResult errors = hactl("endpoint", "set", "web", endpointFile("""
                        check: {kind: kafka-controller, port: 9093, service: a, certificate: trusted}
                        endpoints: {a: {address: 10.1.0.1}}
                        """), REASON);
        assertThat(errors.code()).isEqualTo(2);
        assertThat(errors.err()).contains("check.service", "check.certificate");
        assertThat(hactl("endpoint", "list").out()).contains("No endpoint groups");
    }

    @Test
    void endpointGroupJsonIncludesAllSettings() throws IOException {
        hactl("endpoint", "set", "web", endpointFile(WEB), REASON);
        JsonNode json = hactl("endpoint", "show", "web", "-o", "json").json();
        assertThat(json.at("/settings/check/timeoutMillis").asInt()).isEqualTo(1_000);
        assertThat(json.at("/settings/endpoints/s-1/weight").asInt()).isEqualTo(2);
        assertThat(json.at("/settings/loads").path("").asLong()).isEqualTo(900);
        assertThat(hactl("endpoint", "list", "-o", "json")
                        .json()
                        .at("/groups/0/name")
                        .asText())
                .isEqualTo("web");
    }

    @Test
    void rejectsInvalidEndpointsAndListsAllErrors() throws IOException {
        HactlResult errors = hactl("endpoint", "set", "web", endpointFile("""
                        mod: first
                        check: {kind: tcp, port: 0, path: /up}
                        endpoints:
                          a: {site: n1, weight: 0}
                        """), REASON);
        assertThat(errors.code()).isEqualTo(2);
        assertThat(errors.err())
                .contains("mod")
                .contains("check.port: 0")
                .contains("check.path")
                .contains("endpoints.a.address")
                .contains("endpoints.a.weight: 0");
        assertThat(hactl("endpoint", "set", "web", "--file=" + directory.resolve("none.yaml"), REASON)
                        .code())
                .isEqualTo(2);
        assertThat(hactl("endpoint", "set", "web", endpointFile(WEB.replace("10.1.0.2", "web-2.example")), REASON)
                        .err())
                .contains("endpoint n-2: address: 'web-2.example' (must be an IPv4 or IPv6 address, not a host name)");
        assertThat(hactl("endpoint", "set", "web", endpointFile(WEB.replace("10.1.0.2", "10.1.0.1")), REASON)
                        .err())
                .contains("endpoint n-2: address: 10.1.0.1 (already used by n-1)");
        assertThat(hactl("endpoint", "set", "Web", endpointFile(WEB), REASON).err())
                .contains("'Web' (must be lower case");
        assertThat(hactl("endpoint", "set", "orders", endpointFile(WEB), REASON).err())
                .contains("a database group 'orders' already exists");
        assertThat(hactl("endpoint", "set", "web", endpointFile(WEB)).code()).isEqualTo(2);
    }

    @Test
    void activatesFormatOnlyAfterConfirmation() {
        assertThat(hactl("master", "activate-format", "2", REASON).err()).contains("cannot run", "--yes");
        assertThat(hactl("master", "activate-format", "0", REASON, "--yes").err())
                .contains("VERSION is 0");
        assertThat(hactl("master", "activate-format", "2", REASON, "--yes").code())
                .isZero();
        assertThat(arbiter.lastMastersCommand).hasFieldOrPropertyWithValue("version", 2L);
    }

    @Test
    void addsAndRemovesMastersAndTransfersLeadership() {
        assertThat(hactl("master", "list").out()).containsPattern("m3 +unreachable +127.0.0.3:7100");
        assertThat(hactl("master", "add", "127.0.0.4:7100", REASON).code()).isZero();
        assertThat(arbiter.lastMastersCommand).isInstanceOf(AdminCommand.AddMaster.class);
        assertThat(hactl("master", "remove", "m3", REASON).code()).isEqualTo(2);
        assertThat(hactl("master", "remove", "m3", REASON, "--yes").code()).isZero();
        assertThat(arbiter.lastMastersCommand).hasFieldOrPropertyWithValue("member", "127.0.0.3:7100");
        assertThat(hactl("master", "transfer-leader", "m2", REASON).out()).contains("transfer-leader");
        assertThat(hactl("master", "transfer-leader", "m9", REASON).code()).isEqualTo(5);
        assertThat(hactl("master", "add", "nonsense", REASON).code()).isEqualTo(2);
    }

    @Test
    void followsRedirectToLeader() throws IOException {
        try (SingleNodeArbiter follower = new SingleNodeArbiter()) {
            follower.isLeader = false;
            follower.otherLeader = HostPort.parse(arbiter.address());
            Map<String, String> environment = Map.of("HA_MASTERS", follower.address());

            assertThat(hactl(environment, "", false, "group", "list").out()).contains("orders");
            assertThat(hactl(environment, "", false, "pause", "orders", REASON).code())
                    .isZero();
        }
    }

    @Test
    void statusWithoutLeaderShowsLocalStateAndExitsWithFour() {
        arbiter.isLeader = false;

        HactlResult status = hactl("status", "--timeout", "0.5");
        assertThat(status.code()).isEqualTo(4);
        assertThat(status.out()).contains("critical NO_LEADER: ", "Recover from a lost quorum", "orders");
        HactlResult pause = hactl("pause", "--fleet", REASON, "--timeout", "0.5");
        assertThat(pause.code()).isEqualTo(4);
        assertThat(pause.err()).contains("there is no leader");
    }

    @Test
    void respondingLeaderIsNotReportedUnreachable() throws IOException {
        arbiter.isLeader = false;
        arbiter.otherLeader = HostPort.parse(arbiter.address().toString());
        assertThat(hactl("status").err()).contains("responds, but is not acting as the leader");

        arbiter.otherLeader = HostPort.parse("127.0.0.1:" + freePort());
        assertThat(hactl("status").err()).contains("cannot be reached");
    }

    @Test
    void triesMastersInOrderAndListsUnreachableOnes() throws IOException {
        String dead = "127.0.0.1:" + freePort();

        assertThat(hactl("--masters", dead + "," + arbiter.address(), "status").code())
                .isZero();
        HactlResult none = hactl("status", "--masters", dead);
        assertThat(none.code()).isEqualTo(3);
        assertThat(none.err()).contains("no master can be reached: " + dead + ": connection refused");
    }

    @Test
    void unresponsiveMasterTimesOut() throws IOException {
        try (ServerSocket unresponsive = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            String address = "127.0.0.1:" + unresponsive.getLocalPort();

            assertThat(hactl("status", "--masters", address, "--timeout", "0.3").code())
                    .isEqualTo(3);
            HactlResult pause = hactl("pause", "--fleet", REASON, "--masters", address, "--timeout", "0.3");
            assertThat(pause.code()).isEqualTo(6);
            assertThat(pause.err()).contains("the command was sent, but no response arrived");
        }
    }

    @Test
    void notFoundExitsWithFive() {
        HactlResult group = hactl("group", "show", "nope");
        assertThat(group.code()).isEqualTo(5);
        assertThat(group.err()).isEqualTo("hactl: no group 'nope' (known: orders)\n");
        assertThat(hactl("why", "nope").code()).isEqualTo(5);
        assertThat(hactl("log", "nope").code()).isEqualTo(5);
        assertThat(hactl("log", "orders", "--switch", "99").code()).isEqualTo(5);
        assertThat(hactl("pause", "nope", REASON).code()).isEqualTo(5);
        HactlResult member = hactl("promote", "orders", "db-9", REASON);
        assertThat(member.code()).isEqualTo(5);
        assertThat(member.err()).contains("no member 'db-9' in group 'orders' (known: db-1, db-2, db-3)");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "nonsense",
                "status -o xml",
                "status --timeout 0",
                "status --masters nowhere",
                "group",
                "group show",
                "promote orders db-2",
                "promote orders db-2 --reason=",
                "pause --reason=x",
                "pause orders --fleet --reason=x",
                "log --switch 2",
                "log --limit 0"
            })
    void usageErrorExitsWithTwo(String line) {
        HactlResult result = hactl(line.isEmpty() ? new String[0] : line.split(" ", -1));

        assertThat(result.code()).isEqualTo(2);
        assertThat(result.err()).isNotBlank();
    }

    @Test
    void readsMastersFromSettingsFile() throws IOException {
        assertThat(hactl(Map.of(), "", false, "status").err()).contains("give --masters HOST:PORT,...");
        Path file = directory.resolve("hactl.yaml");
        Files.writeString(file, "masters: [\"" + arbiter.address() + "\"]\n");
        assertThat(hactl(Map.of(), "", false, "status").code()).isZero();
        Files.writeString(file, "master: [\"" + arbiter.address() + "\"]\n");
        HactlResult invalid = hactl(Map.of(), "", false, "status");
        assertThat(invalid.code()).isEqualTo(2);
        assertThat(invalid.err()).contains("hactl.yaml:1: master:");
    }

    @Test
    void versionListsEachConfiguredMaster() throws IOException {
        String unreachable = "127.0.0.1:" + freePort();
        HactlResult result = hactl("version", "--masters", arbiter.address() + "," + unreachable);

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.out().lines().map(line -> line.replaceAll(" +", " ")))
                .startsWith("hactl " + BuildVersion.VERSION)
                .contains(
                        "m1 " + arbiter.address() + " " + BuildVersion.VERSION,
                        "- " + unreachable + " unknown: unreachable");
        assertThat(hactl("version", "-o", "json")
                        .json()
                        .at("/masters/0/version")
                        .asText())
                .isEqualTo(BuildVersion.VERSION);
    }

    @Test
    void serverRejectsCrossSiteAndMalformedRequests() throws IOException, InterruptedException {
        String command = "{\"command\":\"pause\",\"actor\":\"x\",\"reason\":\"y\"}";

        assertThat(send("POST", "/v1/commands", command).body()).contains("needs the header X-HA-Arbiter");
        assertThat(send("POST", "/v1/commands", command, "X-HA-Arbiter", "1", "Origin", "http://evil.test")
                        .body())
                .contains("cross-origin commands are rejected");
        assertThat(send("POST", "/v1/commands", command, "X-HA-Arbiter", "1", "Origin", "http://" + arbiter.address())
                        .statusCode())
                .as("from the console")
                .isEqualTo(200);
        assertThat(hactl("resume", "--fleet", REASON).code()).isZero();
        assertThat(send("POST", "/v1/commands", command.replace("actor", "yb"), "X-HA-Arbiter", "1")
                        .body())
                .contains("unknown field 'yb'");
        assertThat(send("POST", "/v1/commands", "[", "X-HA-Arbiter", "1").statusCode())
                .isEqualTo(400);
        assertThat(send("POST", "/v1/commands", " ".repeat(20_000), "X-HA-Arbiter", "1")
                        .body())
                .contains("16384 bytes");
        assertThat(send("POST", "/v1/commands", "{\"command\":\"pause\",\"actor\":\"x\"}", "X-HA-Arbiter", "1")
                        .body())
                .contains("reason: missing (required by pause)");
        assertThat(send("POST", "/v1/status", "").statusCode()).isEqualTo(405);
        assertThat(hactl("status").out()).doesNotContain("paused");
    }

    @Test
    void servesDocumentation() throws IOException, InterruptedException {
        assertThat(send("GET", "/docs/", "").body()).contains("<a href=\"how-to/troubleshooting.md\">");
        assertThat(send("POST", "/docs/", "").statusCode()).isEqualTo(405);
    }

    @Test
    void servesConsoleWithStrictContentSecurityPolicy() throws IOException, InterruptedException {
        assertThat(send("GET", "/", "", "Accept", "text/html").headers().firstValue("Location"))
                .contains("/console/");
        HttpResponse<String> page = send("GET", "/console/", "");
        assertThat(page.body()).contains("/console/app.js");
        assertThat(page.headers().firstValue("Content-Security-Policy").orElse(""))
                .contains("default-src 'none'")
                .contains("script-src 'self'")
                .contains("require-trusted-types-for 'script'")
                .doesNotContain("unsafe");
        // A deep link into the console.
        assertThat(send("GET", "/console/groups/orders", "").body()).isEqualTo(page.body());
        assertThat(send("GET", "/console/lit-html.js", "").body()).contains("litHtmlVersions");
        String tag = page.headers().firstValue("ETag").orElse("");
        assertThat(send("GET", "/console/", "", "If-None-Match", tag).statusCode())
                .isEqualTo(304);
        assertThat(send("POST", "/console/", "").statusCode()).isEqualTo(405);
        assertThat(send("GET", "/v1/me", "").body()).startsWith("{\"name\":\"\",\"role\":\"admin\",");
    }

    @Test
    void planEndpointValidatesCommandWithoutRunningIt() throws IOException, InterruptedException {
        String pause = "{\"command\":\"pause\",\"group\":\"orders\",\"actor\":\"me\",\"reason\":\"work\"}";
        assertThat(send("POST", "/v1/plans", pause, "X-HA-Arbiter", "1").body())
                .contains("\"accepted\":true", "paused");
        assertThat(send("POST", "/v1/plans", pause.replace("pause", "resume"), "X-HA-Arbiter", "1")
                        .body())
                .contains("\"accepted\":false");
        assertThat(hactl("log", "orders").out()).doesNotContain("paused");
        assertThat(send("GET", "/v1/status", "", "Accept-Encoding", "gzip")
                        .headers()
                        .firstValue("Content-Encoding"))
                .contains("gzip");
    }

    @Test
    void servesHealthChecksAndMetrics() throws IOException, InterruptedException {
        assertThat(send("GET", "/leader", "").statusCode()).isEqualTo(200);
        assertThat(send("GET", "/health", "").body()).isEqualTo("{\"healthy\":true,\"leader\":true,\"message\":\"\"}");
        assertThat(send("GET", "/metrics", "").statusCode()).isEqualTo(200);
        assertThat(send("GET", "/v2/x", "").body()).contains("unknown path /v2/x (GET / lists the routes)");
        assertThat(send("GET", "/v1/log?limit=x", "").statusCode()).isEqualTo(400);
        arbiter.isLeader = false;
        assertThat(send("GET", "/leader", "").statusCode()).isEqualTo(503);
        arbiter.otherLeader = HostPort.parse("127.0.0.9:7300");
        HttpResponse<String> redirect = send("GET", "/v1/status", "");
        assertThat(redirect.statusCode()).isEqualTo(307);
        assertThat(redirect.headers().firstValue("Location")).contains("http://127.0.0.9:7300/v1/status");
    }

    private HttpResponse<String> send(String method, String path, String body, String... headers)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://" + arbiter.address() + path))
                .method(method, HttpRequest.BodyPublishers.ofString(body));
        for (int i = 0; i < headers.length; i += 2) {
            request.header(headers[i], headers[i + 1]);
        }
        return HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString());
    }
}
