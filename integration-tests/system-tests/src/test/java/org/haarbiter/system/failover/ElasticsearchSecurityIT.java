package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchEngine;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.server.ElasticsearchSecurity;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Two Elasticsearch clusters as they are usually run: with security, and with an alias that is rolled over. The agents
 * have the documented role. Elastic's test build has no ILM, so the test sends the requests that a policy would.
 */
@Tag("faults")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ElasticsearchSecurityIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final String ALIAS = ElasticsearchCluster.WRITE_ALIAS;
    private static final int WRITES = 20;

    private static final String LIFECYCLE = """
            "index.lifecycle.name": "orders", "index.lifecycle.rollover_alias": "%s\"""".formatted(ALIAS);

    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("es-security");

    private static TestCluster cluster;
    private static ElasticsearchCluster north;
    private static ElasticsearchCluster south;

    @SuppressWarnings("NullAway.Init") // The first test starts it.
    private static WriteWorkload load;

    @BeforeAll
    static void start() throws Exception {
        cluster = SHARED.add(TestCluster.open(
                TestClusterSpec.of(TestClusterSpec.Engine.ELASTICSEARCH, SHARED.workDir(), false)
                        .withOneMaster()
                        .withNodes(1)
                        .withProfile(TestClusterSpec.LONG_LEASE_PROFILE + ", probe-timeout-millis: 8000"),
                MysqlServer::new,
                ElasticsearchSecurity.SETTINGS));
        north = (ElasticsearchCluster) cluster.database("elasticsearch-1");
        south = (ElasticsearchCluster) cluster.database("elasticsearch-2");
        assertThat(problems(awaitRecovered(), north))
                .map(Problem::code)
                .doesNotContain(ProblemCode.ES_ACCOUNT_NOT_IN_FILE, ProblemCode.MISSING_PRIVILEGES);
    }

    private static void startLoad() {
        load = SHARED.add(WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(1, WRITES)
                        .withLongTimeouts()
                        .withClient(cluster.servers().dataClient())));
        awaitWrites();
    }

    @Test
    @Order(1)
    void backupFollowsRollover() throws IOException {
        for (ElasticsearchCluster each : List.of(north, south)) {
            request(each, "PUT", "/app-writes-1/_settings", "{" + LIFECYCLE + "}");
        }

        rollOver(north);

        Polling.await("the backup has the new index", TIMEOUT)
                .until(() ->
                        node(south).request("GET", "/app-writes-000002", "").isSuccess());
        assertThat(isComplete(south, "app-writes-1"))
                .as("before the consumer has moved on")
                .isFalse();
        // Only now, because a backup that follows slowly under load rightly holds its old index.
        startLoad();
        awaitFollowed(south, "app-writes-000002");
        Polling.await("the backup's ILM could continue", TIMEOUT).until(() -> isComplete(south, "app-writes-1"));
        JsonNode created = request(south, "GET", "/app-writes-000002", "").path("app-writes-000002");
        assertThat(created.at("/settings/index/gc_deletes").asText()).isEqualTo("1d");
        assertThat(created.at("/settings/index/lifecycle/name").asText()).isEqualTo("orders");
        assertThat(created.at("/mappings/properties/city/type").asText()).isEqualTo("keyword");
        assertThat(node(south).request("PUT", "/" + ALIAS + "/_doc/stray", "{}").toString())
                .contains("no write index");
        awaitRecovered();
    }

    @Test
    @Order(2)
    void blockedAndShrunkIndicesKeepBackupEligible() throws IOException {
        for (ElasticsearchCluster each : List.of(north, south)) {
            request(each, "PUT", "/app-writes-1/_block/write", "");
        }
        request(
                south,
                "POST",
                "/app-writes-1/_shrink/shrink-a1b2-app-writes-1",
                "{\"settings\": {\"index.number_of_replicas\": 0}}");
        south.awaitGreen(TIMEOUT);
        request(south, "POST", "/_aliases", """
                {"actions": [{"remove_index": {"index": "app-writes-1"}},
                  {"add": {"index": "shrink-a1b2-app-writes-1", "alias": "%s", "is_write_index": false}}]}""".formatted(ALIAS));

        // A new agent compares the documents again.
        cluster.agents().restart(node(south).name(), List.of());
        Polling.await("the new agent has compared the clusters", TIMEOUT)
                .until(() -> Files.readString(cluster.agents()
                                        .configFile(node(south).name())
                                        .resolveSibling("log"))
                                .split("matches the primary at", -1)
                                .length
                        > 2);
        awaitRecovered();
    }

    @Test
    @Order(3)
    void accountAndRoleInSecurityIndexAreReported() throws IOException {
        request(north, "PUT", "/_security/role/from_api", """
                {"cluster": ["all"], "indices": [{"names": ["*"], "privileges": ["all"]}]}""");
        request(north, "PUT", "/_security/user/" + TestAccount.AGENT.user(), """
                {"password": "%s", "roles": ["from_api"]}""".formatted(
                        TestAccount.AGENT.password()));

        Files.writeString(
                node(north).configDir().resolve("users_roles"), "from_api:" + TestAccount.AGENT.user() + "\n");
        awaitProblem(north, ProblemCode.ES_ACCOUNT_NOT_IN_FILE, "its role from_api");

        Files.writeString(node(north).configDir().resolve("users"), "");
        awaitProblem(north, ProblemCode.ES_ACCOUNT_NOT_IN_FILE, "native realm");
    }

    @Test
    @Order(4)
    void failoverPromotesNewestIndex() throws IOException {
        north.kill9();
        await(
                "has failed over",
                group -> group.primary().equals(south.name()) && group.phase().equals("steady"));
        awaitWrites();

        assertThat(load.findLostWrites(south)).isEmpty();
        rollOver(south);
        assertThat(request(south, "GET", "/_alias/" + ALIAS, "")
                        .at("/app-writes-000003/aliases/" + ALIAS + "/is_write_index")
                        .asBoolean())
                .isTrue();
    }

    @Test
    @Order(5)
    void restartedClusterStaysFencedUntilItsAgentCanLogIn() throws IOException {
        // As a node that now expects TLS, it accepts connections and closes them.
        HttpServer unusable = HttpServer.create(
                new InetSocketAddress(
                        node(north).http().host(), node(north).http().port()),
                0);
        unusable.createContext("/", HttpExchange::close);
        unusable.start();
        try {
            awaitProblem(north, ProblemCode.AGENT_LOGIN_REJECTED, "ca-file is missing");
        } finally {
            unusable.stop(0);
        }

        north.restart();

        GroupView lockedOut = awaitProblem(north, ProblemCode.AGENT_LOGIN_REJECTED, "file realm");
        assertThat(problems(lockedOut, north)).map(Problem::code).doesNotContain(ProblemCode.SERVER_DOWN);
        assertThat(node(north)
                        .request("PUT", "/" + ALIAS + "/_doc/stray?timeout=100ms", "{}")
                        .isSuccess())
                .isFalse();

        ElasticsearchSecurity.writeAccount(node(north).configDir());
        awaitRecovered();
        awaitFollowed(north, "app-writes-000003");
        assertThat(node(north).request("PUT", "/" + ALIAS + "/_doc/stray", "{}").toString())
                .contains("no write index");
    }

    @Test
    @Order(6)
    void switchesBackAfterBothRollovers() throws IOException {
        cluster.switchOver(north.name(), "failback");
        await(
                "has switched back",
                group -> group.primary().equals(north.name()) && group.phase().equals("steady"));
        awaitWrites();

        assertThat(load.findLostWrites(north)).isEmpty();
        assertThat(node(south).request("PUT", "/" + ALIAS + "/_doc/stray", "{}").isSuccess())
                .isFalse();
    }

    @Test
    @Order(7)
    void primaryThatRejectsItsRestartedAgentIsNotReplaced() throws IOException {
        awaitRecovered();
        // Paused, because a slow start of the agent would look like a lost host.
        cluster.api().command(new AdminCommand.Pause(TestCluster.GROUP, null, 0, "test", "restart the agent"));
        node(north).request("DELETE", "/_security/user/" + TestAccount.AGENT.user(), "");
        Files.writeString(node(north).configDir().resolve("users"), "");
        awaitProblem(north, ProblemCode.SERVER_STATE_UNKNOWN, "denies access");
        ChildProcess agent = cluster.agent(node(north).name());
        agent.kill9();
        agent.awaitExit(TIMEOUT);
        agent.start();
        awaitProblem(north, ProblemCode.SERVER_REJECTS_CLIENTS, "denies access");

        cluster.api().command(new AdminCommand.Resume(TestCluster.GROUP, null, "test", "the agent runs"));

        GroupView blocked = await(
                "has decided about a failover",
                group -> !group.phase().equals("steady")
                        || !group.primary().equals(north.name())
                        || group.problems().stream()
                                .anyMatch(problem -> problem.message().contains("nodes are running")));
        assertThat(blocked).returns("steady", GroupView::phase).returns(north.name(), GroupView::primary);

        ElasticsearchSecurity.writeAccount(node(north).configDir());
        awaitRecovered();
    }

    @Test
    @Order(8)
    void dataStreamAndItsAliasAreReported() throws IOException {
        String stream = ALIAS + "-log";
        String alias = ALIAS + "-all";
        ElasticsearchCluster primary =
                (ElasticsearchCluster) cluster.database(awaitRecovered().primary());
        request(primary, "PUT", "/_index_template/log", """
                {"index_patterns": ["%s"], "data_stream": {}, "allow_auto_create": true,
                 "template": {"settings": {"number_of_replicas": 0}, "aliases": {"%s": {}}}}""".formatted(stream, alias));
        request(primary, "POST", "/" + stream + "/_doc", "{\"@timestamp\": 1}");

        for (String name : List.of(stream, alias)) {
            try (Engine engine = new ElasticsearchEngine(new ElasticsearchSettings(
                    node(primary).http(),
                    TestAccount.AGENT.user(),
                    TestAccount.AGENT.password(),
                    null,
                    List.of(name),
                    "ha-checkpoint",
                    5_000,
                    5_000,
                    false))) {
                Polling.await(name + " is reported", TIMEOUT)
                        .until(() -> engine.observe(TIMEOUT).problems().stream()
                                .anyMatch(problem -> problem.code() == ProblemCode.ES_INDEX_NOT_PROTECTED));
            }
        }
    }

    private static void rollOver(ElasticsearchCluster primary) throws IOException {
        request(primary, "POST", "/" + ALIAS + "/_rollover", """
                {"settings": {"number_of_replicas": 0, "gc_deletes": "1d", %s},
                 "mappings": {"properties": {"n": {"type": "long"}, "city": {"type": "keyword"}}}}""".formatted(LIFECYCLE));
    }

    /** Waits until the backup's consumer writes to the new index. */
    private static void awaitFollowed(ElasticsearchCluster backup, String index) {
        Polling.await(backup.name() + " has followed the rollover to " + index, TIMEOUT)
                .pollInterval(Duration.ofMillis(200))
                .until(() -> node(backup)
                                .request("GET", "/" + index + "/_count", "")
                                .body()
                                .path("count")
                                .asInt()
                        > 0);
    }

    private static boolean isComplete(ElasticsearchCluster member, String index) throws IOException {
        return request(member, "GET", "/" + index + "/_settings", "")
                .at("/" + index + "/settings/index/lifecycle/indexing_complete")
                .asBoolean();
    }

    private static void awaitWrites() {
        load.awaitAcknowledged(load.history().ids().size() + WRITES, TIMEOUT);
    }

    private static GroupView awaitRecovered() {
        return await("has recovered", group -> ArbiterApi.isRecovered(group, 2));
    }

    private static GroupView awaitProblem(ElasticsearchCluster member, ProblemCode code, String text) {
        return await(
                "reports " + code + " with '" + text + "'",
                group -> problems(group, member).stream()
                        .anyMatch(problem ->
                                problem.code() == code && problem.message().contains(text)));
    }

    private static GroupView await(String description, Predicate<GroupView> condition) {
        return cluster.api().await(TestCluster.GROUP, description, TIMEOUT, condition);
    }

    private static List<Problem> problems(GroupView group, ElasticsearchCluster member) {
        return group.members().stream()
                .filter(view -> view.name().equals(member.name()))
                .flatMap(view -> view.problems().stream())
                .toList();
    }

    private static ElasticsearchNode node(ElasticsearchCluster member) {
        return member.nodes().get(0);
    }

    private static JsonNode request(ElasticsearchCluster member, String method, String path, String body)
            throws IOException {
        ElasticsearchNode.Response response = node(member).request(method, path, body);
        assertThat(response.isSuccess()).as("%s %s: %s", method, path, response).isTrue();
        return response.body();
    }
}
