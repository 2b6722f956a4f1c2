package org.haarbiter.engine;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Patience;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchEngine;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.lab.ElasticsearchCluster;
import org.haarbiter.lab.ElasticsearchNode;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What people and crashes leave behind in clusters of a single node; whole groups are in {@code ElasticsearchIT}. */
@Tag("servers")
class ElasticsearchEngineIT {
    private static final Duration LIMIT = Duration.ofMinutes(3);
    private static final Duration ORDER = Duration.ofSeconds(10);

    /** What Elasticsearch makes of the index {@code app-writes-1} when it is rolled over. */
    private static final String ROLLED_OVER = "app-writes-000002";

    private static final String ROLLED_OVER_BODY = """
            {"settings": {"number_of_replicas": 0}, "aliases": {"%s": {"is_write_index": false}}}
            """.formatted(ElasticsearchCluster.WRITES);

    private static final String TENANT_ALIAS = """
            {"actions": [{"add": {"index": "app-writes-1", "alias": "app-writes", "is_write_index": false, "is_hidden": true,
              "filter": {"term": {"n": 7}}, "index_routing": "a", "search_routing": "a,b"}}]}
            """;

    @TempDir
    Path work;

    @Test
    void ordersThatStopItAreToldAndGiveWayToAFence() throws IOException, EngineException {
        ServerPlan plan = ServerPlan.of("es", new Endpoint("127.0.216.1", 24_320), 1, work);
        try (ElasticsearchCluster cluster = new ElasticsearchCluster(plan, 1)) {
            cluster.start();
            cluster.awaitReady(LIMIT);
            cluster.provision();
            ElasticsearchNode node = cluster.nodes().get(0);
            demand(cluster, "POST", "/_aliases", TENANT_ALIAS);
            // An index that only has an alias with a similar name, and an archived index behind the alias itself.
            demand(cluster, "PUT", "/other?wait_for_active_shards=0", blockedIndex("app-writes-other"));
            demand(cluster, "PUT", "/app-writes-0?wait_for_active_shards=0", blockedIndex(ElasticsearchCluster.WRITES));
            JsonNode original = configuration(node);
            try (Engine engine = beside(node)) {
                String instance = await(
                                engine,
                                seen -> seen.problems().stream()
                                        .anyMatch(problem -> problem.code() == ProblemCode.CONNECTION_NOT_SECURE))
                        .instance();
                assertThat(configuration(node)).as("before adoption").isEqualTo(original);

                engine.markAdopted();
                assertThat(await(engine, seen -> released(node)).instance()).isEqualTo(instance);
                assertThat(configuration(node).path("indices"))
                        .as("after the start of the shards")
                        .isEqualTo(original.path("indices"));
                demand(cluster, "DELETE", "/other,app-writes-0", "");
                JsonNode closed = configuration(node).path("indices");
                cluster.awaitGreen(LIMIT);
                await(engine, seen -> seen.state() == ServerState.RUNNING);
                engine.promote(new Promotion(1, "", 0), () -> true, ORDER);
                await(engine, Observation::writable);

                settings(node, "\"cluster.routing.allocation.enable\":\"none\"");
                settings(node, "\"cluster.blocks.read_only_allow_delete\":true");
                assertThat(await(engine, seen -> seen.state() == ServerState.REFUSING)
                                .detail())
                        .contains("cluster read-only / allow delete", "null for cluster.blocks.read_only_allow_delete");
                Observation told =
                        await(engine, seen -> seen.problems().toString().contains("cluster.routing.allocation.enable"));
                assertThat(told.problems())
                        .anyMatch(
                                problem -> problem.code() == ProblemCode.UNSAFE_SERVER_SETTING
                                        && problem.remedy()
                                                .contains(
                                                        "PUT _cluster/settings {\"persistent\":{\"cluster.routing.allocation.enable\":null}}"))
                        .anyMatch(problem -> problem.code() == ProblemCode.CONNECTION_NOT_SECURE)
                        .noneMatch(problem -> problem.toString().contains("secret"));

                settings(node, "\"cluster.blocks.read_only_allow_delete\":null");
                String index = "/" + ElasticsearchCluster.WRITES + "/_settings";
                assertThat(node.ask("PUT", index, "{\"index.blocks.read\":true}")
                                .yes())
                        .isTrue();
                assertThat(await(engine, seen -> seen.fitness().refusesReaders())
                                .detail())
                        .contains("has a block: index read");
                assertThat(node.ask("PUT", index, "{\"index.blocks.read\":null}")
                                .yes())
                        .isTrue();
                await(
                        engine,
                        seen -> seen.state() == ServerState.RUNNING
                                && !seen.fitness().refusesReaders());
                settings(node, "\"cluster.blocks.read_only_allow_delete\":true");

                engine.fence(ORDER, Patience.NONE);
                assertThat(await(engine, seen -> !seen.writable()).state()).isEqualTo(ServerState.RUNNING);
                assertThat(configuration(node).findValues("aliases"))
                        .as("after a promotion and a fence")
                        .isEqualTo(closed.findValues("aliases"));
                // A drain that outlasts the lease meets the fence, and finds its work done.
                engine.drain(ORDER);
                // Refused where the aliases had stayed open behind the order.
                engine.promote(new Promotion(2, "", 0), () -> true, ORDER);
                await(engine, Observation::writable);
            }
        }
    }

    /** Acknowledged writes are gone with a crash, an index was made on the primary only, and the newest one takes the writes. */
    @Test
    void aBackupThatLacksWhatThePrimaryHasIsFoundOut() throws IOException, EngineException {
        ServerPlan first = ServerPlan.of("es-primary", new Endpoint("127.0.216.2", 24_320), 1, work);
        ServerPlan second = ServerPlan.of("es-backup", new Endpoint("127.0.216.3", 24_320), 2, work);
        try (ElasticsearchCluster primary = new ElasticsearchCluster(first, 1);
                ElasticsearchCluster backup = new ElasticsearchCluster(second, 1)) {
            for (ElasticsearchCluster cluster : List.of(primary, backup)) {
                cluster.start();
            }
            for (ElasticsearchCluster cluster : List.of(primary, backup)) {
                cluster.awaitReady(LIMIT);
                cluster.provision();
            }
            primary.liftStartFence(LIMIT);
            ElasticsearchNode node = backup.nodes().get(0);
            try (Engine engine = beside(node)) {
                engine.markAdopted();
                await(engine, seen -> seen.state() == ServerState.RUNNING);
                demand(primary, "PUT", "/" + ROLLED_OVER, ROLLED_OVER_BODY);
                Following following = new Following(primary.address(), true);
                engine.follow(following, ORDER);
                await(
                        engine,
                        seen -> seen.priority() == 0
                                && seen.problems().toString().contains("it lacks [" + ROLLED_OVER + "]"));
                demand(backup, "PUT", "/" + ROLLED_OVER, ROLLED_OVER_BODY);
                await(engine, seen -> seen.priority() > 0);

                String city = "{\"properties\":{\"address\":{\"properties\":{\"city\":{\"type\":\"keyword\"}}}}}";
                demand(primary, "PUT", "/" + ROLLED_OVER + "/_mapping", city);
                awaitMismatch(engine, ROLLED_OVER + " does not map field address");
                demand(backup, "PUT", "/" + ROLLED_OVER + "/_mapping", city);
                await(engine, seen -> seen.fitness().obstacles().isEmpty());
                demand(primary, "PUT", "/" + ROLLED_OVER + "/_doc/lost", "{}");
                demand(backup, "DELETE", "/" + ROLLED_OVER, "");
                demand(backup, "PUT", "/" + ROLLED_OVER, ROLLED_OVER_BODY);
                demand(backup, "PUT", "/" + ROLLED_OVER + "/_mapping", city);
                awaitMismatch(engine, ROLLED_OVER + " was deleted and created again");
                demand(primary, "DELETE", "/" + ROLLED_OVER + "/_doc/lost", "");
                await(engine, seen -> seen.fitness().obstacles().isEmpty());

                demand(
                        backup,
                        "PUT",
                        "/" + ROLLED_OVER + "/_settings",
                        "{\"index.translog.durability\":\"async\",\"index.translog.sync_interval\":\"10m\"}");
                assertThat(await(engine, seen -> !seen.fitness().obstacles().isEmpty())
                                .fitness()
                                .obstacles())
                        .singleElement()
                        .returns(ProblemCode.UNSAFE_SERVER_SETTING, Problem::code)
                        .asString()
                        .contains("index.translog.durability", ROLLED_OVER + " is async");
                String documents = IntStream.range(0, 100)
                        .mapToObj(id -> "{\"index\":{\"_id\":\"" + id + "\"}}\n{\"n\":" + id + "}\n")
                        .collect(Collectors.joining());
                demand(primary, "POST", "/" + ROLLED_OVER + "/_bulk", documents);
                demand(backup, "POST", "/" + ROLLED_OVER + "/_bulk", documents);
                String before = engine.observe(ORDER).instance();
                backup.restart();
                await(
                        engine,
                        seen -> seen.state() == ServerState.RUNNING
                                && !seen.instance().equals(before));
                engine.follow(following, ORDER);
                await(
                        engine,
                        seen -> seen.priority() == 0
                                && seen.problems().toString().contains("has 0 documents here and 100 there"));

                engine.promote(new Promotion(1, "", 0), () -> true, ORDER);
                await(engine, Observation::writable);
                assertThat(node.ask("GET", "/_alias/" + ElasticsearchCluster.WRITES, "")
                                .body()
                                .at("/" + ROLLED_OVER + "/aliases/" + ElasticsearchCluster.WRITES + "/is_write_index")
                                .asBoolean())
                        .as("the newest index takes the writes")
                        .isTrue();
            }
        }
    }

    private static void awaitMismatch(Engine engine, String difference) {
        await(
                engine,
                seen -> seen.fitness().obstacles().stream()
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
        ObjectNode all = JsonNodeFactory.instance.objectNode();
        all.set("cluster", node.ask("GET", "/_cluster/settings", "").body());
        all.set("indices", node.ask("GET", "/app-*,other*,ha-*", "").body());
        assertThat(all.path("indices").has("app-writes-1")).isTrue();
        return all;
    }

    private static boolean released(ElasticsearchNode node) {
        try {
            return !configuration(node).at("/cluster/transient").isEmpty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Engine beside(ElasticsearchNode node) {
        return new ElasticsearchEngine(new ElasticsearchSettings(
                node.http(),
                "agent",
                "secret",
                null,
                List.of(ElasticsearchCluster.WRITES),
                "ha-checkpoint",
                5_000,
                5_000,
                2,
                true));
    }

    private static void demand(ElasticsearchCluster cluster, String method, String path, String body)
            throws IOException {
        ElasticsearchNode.Answer answer = cluster.nodes().get(0).ask(method, path, body);
        assertThat(answer.yes()).as("%s %s: %s", method, path, answer).isTrue();
    }

    private static void settings(ElasticsearchNode node, String persistent) throws IOException {
        ElasticsearchNode.Answer answer =
                node.ask("PUT", "/_cluster/settings", "{\"persistent\":{" + persistent + "}}");
        assertThat(answer.yes()).as("%s: %s", persistent, answer).isTrue();
    }

    private static Observation await(Engine engine, Predicate<Observation> wanted) {
        long deadline = System.nanoTime() + LIMIT.toNanos();
        while (true) {
            Observation seen = engine.observe(ORDER);
            if (wanted.test(seen)) {
                return seen;
            }
            assertThat(System.nanoTime()).as("%s", seen).isLessThan(deadline);
            LockSupport.parkNanos(20_000_000);
        }
    }
}
