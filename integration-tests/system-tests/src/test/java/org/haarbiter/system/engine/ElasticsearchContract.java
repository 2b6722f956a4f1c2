package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchEngine;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.server.ServerSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests single-node clusters after crashes and manual changes. {@code ElasticsearchIT} covers whole groups. */
abstract class ElasticsearchContract {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(10);

    /** The name that a rollover of {@code app-writes-1} produces. */
    private static final String ROLLED_OVER = "app-writes-000002";

    private static final String ROLLED_OVER_BODY = """
            {"settings": {"number_of_replicas": 0}, "aliases": {"%s": {"is_write_index": false}}}
            """.formatted(ElasticsearchCluster.WRITE_ALIAS);

    private static final String TENANT_ALIAS = """
            {"actions": [{"add": {"index": "app-writes-1", "alias": "app-writes", "is_write_index": false, "is_hidden": true,
              "filter": {"term": {"n": 7}}, "index_routing": "a", "search_routing": "a,b"}}]}
            """;

    @TempDir
    Path workDir;

    abstract ServerBinaries.Program program();

    @Test
    void clusterBlocksAreReportedAndDoNotPreventFencing() throws IOException, EngineException {
        ServerSpec spec = ServerSpec.of("es", new HostPort("127.0.216.1", 24_320), 1, workDir);
        try (ElasticsearchCluster cluster = new ElasticsearchCluster(spec, 1, program())) {
            cluster.start();
            cluster.awaitReady(TIMEOUT);
            cluster.provision();
            ElasticsearchNode node = cluster.nodes().get(0);
            requestOk(cluster, "POST", "/_aliases", TENANT_ALIAS);
            // An index that only has an alias with a similar name, and an archived index behind the alias itself.
            requestOk(cluster, "PUT", "/other?wait_for_active_shards=0", blockedIndex("app-writes-other"));
            requestOk(
                    cluster,
                    "PUT",
                    "/app-writes-0?wait_for_active_shards=0",
                    blockedIndex(ElasticsearchCluster.WRITE_ALIAS));
            JsonNode original = configuration(node);
            try (Engine engine = newEngine(node)) {
                String instance = await(
                                engine,
                                obs -> obs.problems().stream()
                                        .anyMatch(problem -> problem.code() == ProblemCode.CONNECTION_NOT_SECURE))
                        .instance();
                assertThat(configuration(node)).as("before adoption").isEqualTo(original);

                engine.markAdopted();
                assertThat(await(engine, obs -> hasTransientSettings(node)).instance())
                        .isEqualTo(instance);
                assertThat(configuration(node).path("indices"))
                        .as("after the shards have started")
                        .isEqualTo(original.path("indices"));
                requestOk(cluster, "DELETE", "/other,app-writes-0", "");
                JsonNode fencedIndices = configuration(node).path("indices");
                cluster.awaitGreen(TIMEOUT);
                await(engine, obs -> obs.state() == ServerState.RUNNING);
                engine.promote(new PromoteRequest(1, "", 0), () -> true, COMMAND_TIMEOUT);
                await(engine, Observation::writable);
                assertThat(engine.measureUsage())
                        .map(usage -> usage.resource().label())
                        .containsExactly("disk");

                putSettings(node, "\"cluster.routing.allocation.enable\":\"none\"");
                putSettings(node, "\"cluster.blocks.read_only_allow_delete\":true");
                assertThat(await(engine, obs -> obs.state() == ServerState.BLOCKED)
                                .detail())
                        .contains("cluster read-only / allow delete", "null for cluster.blocks.read_only_allow_delete");
                Observation observation =
                        await(engine, obs -> obs.problems().toString().contains("cluster.routing.allocation.enable"));
                assertThat(observation.problems())
                        .anyMatch(
                                problem -> problem.code() == ProblemCode.UNSAFE_SERVER_SETTING
                                        && problem.remedy()
                                                .contains(
                                                        "PUT _cluster/settings {\"persistent\":{\"cluster.routing.allocation.enable\":null}}"))
                        .anyMatch(problem -> problem.code() == ProblemCode.CONNECTION_NOT_SECURE)
                        .noneMatch(problem -> problem.toString().contains("secret"));

                putSettings(node, "\"cluster.blocks.read_only_allow_delete\":null");
                String index = "/" + ElasticsearchCluster.WRITE_ALIAS + "/_settings";
                assertThat(node.request("PUT", index, "{\"index.blocks.read\":true}")
                                .isSuccess())
                        .isTrue();
                assertThat(await(engine, obs -> obs.checks().rejectsReads()).detail())
                        .contains("has a block: index read");
                assertThat(node.request("PUT", index, "{\"index.blocks.read\":null}")
                                .isSuccess())
                        .isTrue();
                await(
                        engine,
                        obs -> obs.state() == ServerState.RUNNING
                                && !obs.checks().rejectsReads());
                putSettings(node, "\"cluster.blocks.read_only_allow_delete\":true");

                engine.fence(COMMAND_TIMEOUT, GracePeriod.NONE);
                assertThat(await(engine, obs -> !obs.writable()).state()).isEqualTo(ServerState.RUNNING);
                assertThat(configuration(node).findValues("aliases"))
                        .as("after a promotion and a fence")
                        .isEqualTo(fencedIndices.findValues("aliases"));
                // A drain that outlasts the lease overlaps the fence, and finds nothing left to do.
                engine.drain(COMMAND_TIMEOUT);
                assertThatThrownBy(() -> Objects.requireNonNull(engine.preparer())
                                .plan(ServerChange.Purpose.RELEASE, COMMAND_TIMEOUT))
                        .hasMessageContaining("fenced");
                // This would be rejected if the aliases had stayed writable.
                engine.promote(new PromoteRequest(2, "", 0), () -> true, COMMAND_TIMEOUT);
                await(engine, Observation::writable);

                // A fence holds up the stream's consumer, which a candidate needs.
                engine.fence(COMMAND_TIMEOUT, GracePeriod.NONE);
                await(engine, obs -> !obs.writable());
                engine.seal(COMMAND_TIMEOUT);
                assertThat(isReadOnly(node)).isTrue();
                engine.resumeStream(COMMAND_TIMEOUT);
                assertThat(isReadOnly(node)).isFalse();
                assertThat(await(engine, Observation::responded).writable()).isFalse();
                engine.promote(new PromoteRequest(3, "", 0), () -> true, COMMAND_TIMEOUT);
                await(engine, Observation::writable);
                assertReleases(engine, node);
            }
        }
    }

    private static void assertReleases(Engine engine, ElasticsearchNode node) throws IOException, EngineException {
        ServerPreparer preparer = Objects.requireNonNull(engine.preparer());
        putSettings(node, "\"cluster.metadata.ha_arbiter.mismatch\":\"an index is missing\"");
        JsonNode before = configuration(node);
        engine.markReleased();
        preparer.applyOnline(ServerChange.Purpose.RELEASE, 1, COMMAND_TIMEOUT);
        await(engine, obs -> obs.writable() && !engine.hasAdoptionMarker());
        assertThat(preparer.plan(ServerChange.Purpose.RELEASE, COMMAND_TIMEOUT)).isEmpty();
        assertThat(configuration(node).findValues("aliases")).isEqualTo(before.findValues("aliases"));
        // This node's file has 0 recoveries, so the agent's value must stay.
        assertThat(configuration(node).toString())
                .doesNotContain("ha_arbiter")
                .contains("node_initial_primaries_recoveries");
    }

    /**
     * Covers acknowledged writes lost in a crash, an index that exists only on the primary, and the choice of the write
     * index.
     */
    @Test
    void detectsBackupThatDiffersFromPrimary() throws IOException, EngineException {
        ServerSpec primarySpec = ServerSpec.of("es-primary", new HostPort("127.0.216.2", 24_320), 1, workDir);
        ServerSpec backupSpec = ServerSpec.of("es-backup", new HostPort("127.0.216.3", 24_320), 2, workDir);
        try (ElasticsearchCluster primary = new ElasticsearchCluster(primarySpec, 1, program());
                ElasticsearchCluster backup = new ElasticsearchCluster(backupSpec, 1, program())) {
            for (ElasticsearchCluster cluster : List.of(primary, backup)) {
                cluster.start();
            }
            for (ElasticsearchCluster cluster : List.of(primary, backup)) {
                cluster.awaitReady(TIMEOUT);
                cluster.provision();
            }
            primary.liftStartFence(TIMEOUT);
            ElasticsearchNode node = backup.nodes().get(0);
            try (Engine engine = newEngine(node)) {
                engine.markAdopted();
                await(engine, obs -> obs.state() == ServerState.RUNNING);
                requestOk(primary, "PUT", "/" + ROLLED_OVER, ROLLED_OVER_BODY);
                FollowRequest request = new FollowRequest(primary.address(), true);
                engine.follow(request, COMMAND_TIMEOUT);
                await(
                        engine,
                        obs -> obs.priority() == 0
                                && obs.problems().toString().contains("this cluster is missing [" + ROLLED_OVER + "]"));
                requestOk(backup, "PUT", "/" + ROLLED_OVER, ROLLED_OVER_BODY);
                await(engine, obs -> obs.priority() > 0);

                String cityMapping =
                        "{\"properties\":{\"address\":{\"properties\":{\"city\":{\"type\":\"keyword\"}}}}}";
                requestOk(primary, "PUT", "/" + ROLLED_OVER + "/_mapping", cityMapping);
                awaitMismatch(engine, ROLLED_OVER + " does not map field address");
                requestOk(backup, "PUT", "/" + ROLLED_OVER + "/_mapping", cityMapping);
                await(engine, obs -> obs.checks().blockers().isEmpty());
                requestOk(primary, "PUT", "/" + ROLLED_OVER + "/_doc/lost", "{}");
                requestOk(backup, "DELETE", "/" + ROLLED_OVER, "");
                requestOk(backup, "PUT", "/" + ROLLED_OVER, ROLLED_OVER_BODY);
                requestOk(backup, "PUT", "/" + ROLLED_OVER + "/_mapping", cityMapping);
                awaitMismatch(engine, ROLLED_OVER + " was deleted and created again");
                requestOk(primary, "DELETE", "/" + ROLLED_OVER + "/_doc/lost", "");
                await(engine, obs -> obs.checks().blockers().isEmpty());

                requestOk(
                        backup,
                        "PUT",
                        "/" + ROLLED_OVER + "/_settings",
                        "{\"index.translog.durability\":\"async\",\"index.translog.sync_interval\":\"10m\"}");
                assertThat(await(engine, obs -> !obs.checks().blockers().isEmpty())
                                .checks()
                                .blockers())
                        .singleElement()
                        .returns(ProblemCode.UNSAFE_SERVER_SETTING, Problem::code)
                        .asString()
                        .contains("index.translog.durability", ROLLED_OVER + " is async");
                String documents = IntStream.range(0, 100)
                        .mapToObj(id -> "{\"index\":{\"_id\":\"" + id + "\"}}\n{\"n\":" + id + "}\n")
                        .collect(Collectors.joining());
                requestOk(primary, "POST", "/" + ROLLED_OVER + "/_bulk", documents);
                requestOk(backup, "POST", "/" + ROLLED_OVER + "/_bulk", documents);
                String before = engine.observe(COMMAND_TIMEOUT).instance();
                backup.restart();
                await(
                        engine,
                        obs -> obs.state() == ServerState.RUNNING
                                && !obs.instance().equals(before));
                engine.follow(request, COMMAND_TIMEOUT);
                await(
                        engine,
                        obs -> obs.priority() == 0
                                && obs.problems().toString().contains("has 0 documents here and 100 on the primary"));

                engine.promote(new PromoteRequest(1, "", 0), () -> true, COMMAND_TIMEOUT);
                await(engine, Observation::writable);
                assertThat(node.request("GET", "/_alias/" + ElasticsearchCluster.WRITE_ALIAS, "")
                                .body()
                                .at("/" + ROLLED_OVER + "/aliases/" + ElasticsearchCluster.WRITE_ALIAS
                                        + "/is_write_index")
                                .asBoolean())
                        .as("the newest index is the write index")
                        .isTrue();
            }
        }
    }

    private static boolean isReadOnly(ElasticsearchNode node) throws IOException {
        return node.request("GET", "/_cluster/settings?flat_settings=true", "")
                .body()
                .toString()
                .contains("\"cluster.blocks.read_only\":\"true\"");
    }

    private static void awaitMismatch(Engine engine, String difference) {
        await(
                engine,
                obs -> obs.checks().blockers().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.ES_INDEX_MISMATCH
                                && problem.message().contains(difference)));
    }

    private static String blockedIndex(String alias) {
        return """
                {"settings": {"number_of_replicas": 0, "index.blocks.write": true},
                 "aliases": {"%s": {"is_write_index": false, "is_hidden": true}}}
                """.formatted(alias);
    }

    /** The cluster's settings, and the aliases, mappings and settings of every index. */
    private static JsonNode configuration(ElasticsearchNode node) throws IOException {
        ObjectNode config = JsonNodeFactory.instance.objectNode();
        config.set("cluster", node.request("GET", "/_cluster/settings", "").body());
        config.set("indices", node.request("GET", "/app-*,other*,ha-*", "").body());
        assertThat(config.path("indices").has("app-writes-1")).isTrue();
        return config;
    }

    private static boolean hasTransientSettings(ElasticsearchNode node) {
        try {
            return !configuration(node).at("/cluster/transient").isEmpty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Engine newEngine(ElasticsearchNode node) {
        return new ElasticsearchEngine(new ElasticsearchSettings(
                node.http(),
                "agent",
                "secret",
                null,
                List.of(ElasticsearchCluster.WRITE_ALIAS),
                "ha-checkpoint",
                5_000,
                5_000,
                true));
    }

    private static void requestOk(ElasticsearchCluster cluster, String method, String path, String body)
            throws IOException {
        ElasticsearchNode.Response response = cluster.nodes().get(0).request(method, path, body);
        assertThat(response.isSuccess()).as("%s %s: %s", method, path, response).isTrue();
    }

    private static void putSettings(ElasticsearchNode node, String persistent) throws IOException {
        ElasticsearchNode.Response response =
                node.request("PUT", "/_cluster/settings", "{\"persistent\":{" + persistent + "}}");
        assertThat(response.isSuccess()).as("%s: %s", persistent, response).isTrue();
    }

    private static Observation await(Engine engine, Predicate<Observation> condition) {
        return Polling.await("the expected observation", TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(() -> engine.observe(COMMAND_TIMEOUT), condition);
    }
}
