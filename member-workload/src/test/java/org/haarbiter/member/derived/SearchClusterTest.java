package org.haarbiter.member.derived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.settings.MemberSettings;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how rejections are classified. The consumer continues past a skipped document and reports it as delivered. */
@Tag("ci")
class SearchClusterTest {
    private static void put(int status, String response) throws IOException, DerivedStoreException {
        HttpServer node = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        node.createContext("/", exchange -> {
            boolean lookup = exchange.getRequestMethod().equals("GET");
            byte[] body = (lookup ? "{\"members\": {}}" : response).getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(lookup ? 200 : status, body.length);
            try (OutputStream out = exchange.getResponseBody()) {
                out.write(body);
            }
        });
        node.start();
        List<HostPort> nodes =
                List.of(new HostPort("127.0.0.1", node.getAddress().getPort()));
        try (SearchCluster cluster = new SearchCluster("members", new MemberSettings.Cluster(nodes, null, null))) {
            cluster.put(List.of(new MemberDocument("7", 1, "{}")));
        } finally {
            node.stop(0);
        }
    }

    private static String itemError(String type, String reason) {
        return """
                {"items": [{"index": {"_id": "7", "status": 400, "error": {"type": "%s", "reason": "%s"}}}]}""".formatted(type, reason);
    }

    private static String requestError(String reason) {
        return """
                {"error": {"root_cause": [{"reason": "%s"}]}}""".formatted(reason);
    }

    @Test
    void createWaitsLongerThanOtherRequests() throws IOException {
        HttpServer node = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        node.createContext("/", exchange -> {
            if (exchange.getRequestURI().getPath().equals("/members")) {
                new CompletableFuture<String>()
                        .completeOnTimeout("created", 3_200, TimeUnit.MILLISECONDS)
                        .join();
            }
            exchange.sendResponseHeaders(exchange.getRequestMethod().equals("GET") ? 404 : 200, 2);
            try (OutputStream out = exchange.getResponseBody()) {
                out.write("{}".getBytes(StandardCharsets.UTF_8));
            }
        });
        node.start();
        List<HostPort> nodes =
                List.of(new HostPort("127.0.0.1", node.getAddress().getPort()));
        try (SearchCluster cluster = new SearchCluster("members", new MemberSettings.Cluster(nodes, null, null))) {
            assertThatCode(() -> cluster.create("alias", 1, -1)).doesNotThrowAnyException();
        } finally {
            node.stop(0);
        }
    }

    @Test
    void writesToNewestIndexWhatPreviousOneLacks() throws IOException, DerivedStoreException {
        List<String> bulks = new CopyOnWriteArrayList<>();
        Map<String, String> responses = Map.of(
                "/orders/_settings/index.uuid,index.history.uuid",
                "{\"shrink-a1b2-orders-1\": {}, \"orders-000003\": {}, \"orders-000002\": {}}",
                "/orders-000002/_mget",
                """
                {"docs": [{"_id": "same", "found": true, "_version": 5}, {"_id": "updated", "found": true, "_version": 4}]}""");
        HttpServer node = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        node.createContext("/", exchange -> {
            String path = exchange.getRequestURI().getPath();
            if (path.equals("/_bulk")) {
                bulks.add(new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8));
            }
            byte[] body = responses.getOrDefault(path, "{}").getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(200, body.length);
            try (OutputStream out = exchange.getResponseBody()) {
                out.write(body);
            }
        });
        node.start();
        List<HostPort> nodes =
                List.of(new HostPort("127.0.0.1", node.getAddress().getPort()));
        try (SearchCluster cluster = new SearchCluster("orders", new MemberSettings.Cluster(nodes, null, null))) {
            cluster.put(List.of(new MemberDocument("same", 5, "{}"), new MemberDocument("updated", 5, "{}")));
            assertThatThrownBy(cluster::generation).as("a backfill").hasMessageContaining("several indices");
        } finally {
            node.stop(0);
        }
        assertThat(bulks)
                .singleElement()
                .asString()
                .contains("\"_index\":\"orders-000003\",\"_id\":\"updated\"")
                .doesNotContain("same");
    }

    @Test
    void skipsInvalidDocument() {
        assertThatCode(() -> put(200, itemError("document_parsing_exception", "failed to parse")))
                .doesNotThrowAnyException();
        assertThatCode(() -> put(400, requestError("Validation Failed: 1: id is too long")))
                .doesNotThrowAnyException();
    }

    @Test
    void putFailsWhenIndexRejectsWrites() {
        assertThatThrownBy(() -> put(200, itemError("index_closed_exception", "closed")))
                .hasMessageContaining("closed");
        assertThatThrownBy(() -> put(200, itemError("illegal_argument_exception", "no write index is defined")))
                .hasMessageContaining("no write index");
        assertThatThrownBy(() -> put(400, requestError("no write index is defined")))
                .hasMessageContaining("no write index");
    }
}
