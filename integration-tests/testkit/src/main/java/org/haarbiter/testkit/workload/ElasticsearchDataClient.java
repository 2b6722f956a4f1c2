package org.haarbiter.testkit.workload;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.server.HttpSession;
import org.haarbiter.testkit.server.MessageStream;
import org.haarbiter.testkit.server.MessageStream.Bulk;
import org.haarbiter.testkit.workload.HistoryChecker.Writer;

/**
 * A client that writes documents with an ID in the field {@code n}. A write goes to the stream first, then to the
 * server, and is acknowledged when both have it. A write that the server rejects stays in the stream and will reach
 * every cluster. It still counts as rejected, which requires only that its ID is never reused.
 *
 * @param stream the stream that replicates the writes to the other cluster
 * @param clusters all clusters
 */
record ElasticsearchDataClient(MessageStream stream, List<ElasticsearchCluster> clusters) implements DataClient {

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int PAGE_SIZE = 10_000;
    private static final int MAX_MESSAGES = 1_000;
    private static final int PING_TIMEOUT_MILLIS = 1_000;

    @Override
    public HostPort memberAddress(HostPort server) {
        return clusters.stream()
                .filter(cluster ->
                        cluster.nodes().stream().anyMatch(node -> node.http().equals(server)))
                .findFirst()
                .<HostPort>map(ElasticsearchCluster::address)
                .orElse(server);
    }

    @Override
    public Session connect(HostPort server, int connectTimeoutMillis, int socketTimeoutMillis) throws Failure {
        // An HTTP client starts a thread, so check first that the server accepts connections.
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(server.host(), server.port()), connectTimeoutMillis);
        } catch (IOException e) {
            throw connectionFailure(e);
        }
        return new ElasticsearchSession(new HttpSession(server, connectTimeoutMillis), socketTimeoutMillis);
    }

    @Override
    public Set<Long> storedIds(DatabaseServer server, long firstId) throws IOException {
        if (!(server instanceof ElasticsearchCluster cluster)) {
            throw new IllegalArgumentException(
                    server.name() + " isn't an Elasticsearch cluster: its documents can't be read");
        }
        cluster.execute("POST", "/" + ElasticsearchCluster.WRITE_ALIAS + "/_refresh", "");
        Set<Long> ids = new HashSet<>();
        long from = firstId;
        while (true) {
            ObjectNode query = JSON.createObjectNode();
            query.put("size", PAGE_SIZE).put("_source", false);
            query.putObject("query").putObject("range").putObject("n").put("gte", from);
            query.putArray("sort").addObject().put("n", "asc");
            JsonNode hits = cluster.execute(
                            "POST", "/" + ElasticsearchCluster.WRITE_ALIAS + "/_search", query.toString())
                    .path("hits")
                    .path("hits");
            for (JsonNode hit : hits) {
                from = hit.path("sort").path(0).asLong() + 1;
                ids.add(from - 1);
            }
            if (hits.size() < PAGE_SIZE) {
                return ids;
            }
        }
    }

    @Override
    public String summary(DatabaseServer server) throws IOException {
        Set<Long> ids = storedIds(server, 0);
        return ids.size() + " documents, sum " + ids.stream().reduce(0L, (a, b) -> a ^ b);
    }

    private static Failure connectionFailure(IOException e) {
        return new Failure(Kind.BROKEN, String.valueOf(e.getMessage()), e);
    }

    private final class ElasticsearchSession implements Session {
        private final HttpSession http;
        private final int responseTimeoutMillis;
        private final String partition = stream.lease();
        private final AtomicBoolean open = new AtomicBoolean(true);
        /** The partition offset up to which the server has the messages; -1 until it is fetched. */
        private long position = -1;

        private ElasticsearchSession(HttpSession http, int responseTimeoutMillis) {
            this.http = http;
            this.responseTimeoutMillis = responseTimeoutMillis;
        }

        @Override
        public void write(long id) throws Failure {
            if (position < 0) {
                position = fetchPosition();
            }
            // Write the backlog before appending. Otherwise the clients of a fenced cluster would flood the stream.
            catchUpTo(stream.endOffset(partition));
            String body = JSON.createObjectNode().put("n", id).toString();
            catchUpTo(stream.append(partition, Long.toString(id), body));
        }

        private void catchUpTo(long targetPosition) throws Failure {
            while (position < targetPosition) {
                Bulk bulk = new Bulk();
                long reached = position;
                // Include earlier messages that the server rejected, because there must be no gaps below a checkpoint.
                for (MessageStream.Message message : stream.read(partition, position, MAX_MESSAGES)) {
                    bulk.document(ElasticsearchCluster.WRITE_ALIAS, message);
                    reached = message.version();
                }
                bulk.checkpoint(partition, position, stream.endOffset(partition));
                String rejection = MessageStream.rejection(request(
                        "POST",
                        "/_bulk?timeout=" + responseTimeoutMillis + "ms",
                        bulk.toString(),
                        responseTimeoutMillis));
                if (rejection != null) {
                    throw new Failure(Kind.REJECTED, rejection);
                }
                position = reached;
            }
        }

        private long fetchPosition() throws Failure {
            ElasticsearchNode.Response response =
                    request("POST", "/_mget", MessageStream.positionsQuery(List.of(partition)), responseTimeoutMillis);
            try {
                return MessageStream.positions(response).getOrDefault(partition, 0L);
            } catch (IOException e) {
                throw new Failure(Kind.REJECTED, String.valueOf(e.getMessage()), e);
            }
        }

        @Override
        public List<Long> latestIds(List<Writer> writers) throws Failure {
            ObjectNode query = JSON.createObjectNode().put("size", 0);
            ObjectNode aggregations = query.putObject("aggs");
            for (int i = 0; i < writers.size(); i++) {
                ObjectNode aggregation = aggregations.putObject("w" + i);
                aggregation
                        .putObject("filter")
                        .putObject("range")
                        .putObject("n")
                        .put("gte", writers.get(i).first())
                        .put("lt", writers.get(i).end());
                aggregation
                        .putObject("aggs")
                        .putObject("newest")
                        .putObject("max")
                        .put("field", "n");
            }
            execute("/" + ElasticsearchCluster.WRITE_ALIAS + "/_refresh", "");
            JsonNode found = execute("/" + ElasticsearchCluster.WRITE_ALIAS + "/_search", query.toString())
                    .path("aggregations");
            List<Long> latestIds = new ArrayList<>();
            for (int i = 0; i < writers.size(); i++) {
                latestIds.add(found.path("w" + i).path("newest").path("value").asLong());
            }
            return latestIds;
        }

        private JsonNode execute(String path, String body) throws Failure {
            ElasticsearchNode.Response response = request("POST", path, body, responseTimeoutMillis);
            // A partial result, with failed shards, would look like a stale read.
            if (!response.isSuccess()
                    || response.body().path("_shards").path("failed").asInt() > 0) {
                throw new Failure(Kind.REJECTED, response.toString());
            }
            return response.body();
        }

        @Override
        public void sendInvalidRequest() throws Failure {
            ElasticsearchNode.Response response =
                    request("PUT", "/app-nothing/_doc/1?require_alias=true", "{}", responseTimeoutMillis);
            if (!response.isSuccess()) {
                throw new Failure(Kind.REJECTED, response.toString());
            }
        }

        @Override
        public boolean ping() {
            try {
                return http.request(
                                "GET",
                                "/_cluster/health?local=true&timeout=0s",
                                "",
                                Math.min(PING_TIMEOUT_MILLIS, responseTimeoutMillis))
                        .isSuccess();
            } catch (IOException e) {
                return false;
            }
        }

        private ElasticsearchNode.Response request(String method, String path, String body, int timeoutMillis)
                throws Failure {
            try {
                return http.request(method, path, body, timeoutMillis);
            } catch (IOException e) {
                throw connectionFailure(e);
            }
        }

        @Override
        public void abort() {
            http.abort();
            if (open.getAndSet(false)) {
                stream.release(partition);
            }
        }
    }
}
