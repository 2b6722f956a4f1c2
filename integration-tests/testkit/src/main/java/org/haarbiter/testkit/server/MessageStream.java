package org.haarbiter.testkit.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.haarbiter.testkit.Host;
import org.jspecify.annotations.Nullable;

/**
 * An in-process message queue that carries clients' writes from one Elasticsearch cluster to the
 * others. Because it is in-process, clients on isolated hosts can still append, and the queue is the record of their
 * writes. {@link StreamConsumerFactory} starts its consumers. Messages in a partition are numbered from 1. The
 * message number is the document version, so duplicate or late delivery is harmless.
 *
 * <p>Each cluster has one <i>checkpoint document</i> per partition, in the index {@value #CHECKPOINTS}. The cluster has
 * applied every message up to {@code position}. The fields {@code end} and {@code time_millis} are the partition's last
 * message number and the wall-clock time when the document was written. A position is written only after all messages
 * up to it are acknowledged, because the documents of one request go to different shards and can fail independently.
 *
 * <p>Thread-safe.
 */
public final class MessageStream implements AutoCloseable {

    /** Index of the checkpoint documents; their ids are the names of the partitions. */
    public static final String CHECKPOINTS = "ha-checkpoint";

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int CONFLICT = 409;

    /** A document, whose version is its number in its partition. */
    public record Message(String id, long version, String body) {}

    private final SortedMap<String, List<Message>> partitions = new TreeMap<>();
    private final Deque<String> idlePartitions = new ArrayDeque<>();
    private final List<Runnable> stopActions = new CopyOnWriteArrayList<>();

    /** Creates a stream with one partition, so that consumers can report a position from the start. */
    public MessageStream() {
        release(lease());
    }

    /** Appends a message and returns its number. Creates the partition if necessary. */
    public synchronized long append(String partition, String id, String body) {
        List<Message> messages = partitions.computeIfAbsent(partition, p -> new ArrayList<>());
        messages.add(new Message(id, messages.size() + 1L, body));
        return messages.size();
    }

    /** The number of the last message, by partition. */
    public synchronized Map<String, Long> endOffsets() {
        Map<String, Long> ends = new TreeMap<>();
        partitions.forEach((partition, messages) -> ends.put(partition, (long) messages.size()));
        return ends;
    }

    /** The number of the last message; 0 for none. */
    public synchronized long endOffset(String partition) {
        return partitions.getOrDefault(partition, List.of()).size();
    }

    /** The messages that follow the one with the number {@code position}. */
    public synchronized List<Message> read(String partition, long position, int maxMessages) {
        List<Message> messages = partitions.getOrDefault(partition, List.of());
        int from = (int) Math.min(position, messages.size());
        int to = Math.min(messages.size(), from + maxMessages);
        return List.copyOf(messages.subList(from, to));
    }

    /**
     * Leases a partition for exclusive use until it is released. As the only producer, the holder knows how much of the
     * partition its cluster has applied.
     */
    public synchronized String lease() {
        String free = idlePartitions.poll();
        if (free != null) {
            return free;
        }
        String added = "app-" + (partitions.size() + 1);
        partitions.put(added, new ArrayList<>());
        return added;
    }

    public synchronized void release(String partition) {
        idlePartitions.add(partition);
    }

    /** Starts the consumer used by {@code member consume} for the cluster. It connects from the given host. */
    public void startConsumer(ElasticsearchCluster cluster, Host host) throws IOException {
        StreamConsumerFactory factory = ServiceLoader.load(StreamConsumerFactory.class)
                .findFirst()
                .orElseThrow(() -> new IOException("Elasticsearch needs the module benchmarks on the class path."));
        try {
            // The consumer's threads inherit the network namespace of the thread that starts them.
            stopActions.add(host.call(() -> factory.start(this, cluster)));
        } catch (Exception e) {
            throw new IOException("cannot start the consumer of " + cluster.name() + ": " + e, e);
        }
    }

    /** Stops all consumers. */
    @Override
    public void close() {
        stopActions.forEach(Runnable::run);
    }

    /** A {@code _bulk} request under construction. */
    public static final class Bulk {
        private final StringBuilder lines = new StringBuilder();

        public void document(String index, Message message) {
            add(index, message.id(), message.version(), message.body());
        }

        public void checkpoint(String partition, long position, long end) {
            ObjectNode body = JSON.createObjectNode();
            body.put("position", position);
            body.put("end", end);
            body.put("time_millis", System.currentTimeMillis());
            // The position is the document version, so a lagging writer can't overwrite a newer checkpoint.
            add(CHECKPOINTS, partition, position, body.toString());
        }

        private void add(String index, String id, long version, String body) {
            ObjectNode action = JSON.createObjectNode();
            action.putObject("index")
                    .put("_index", index)
                    .put("_id", id)
                    .put("version", version)
                    .put("version_type", "external_gte");
            lines.append(action).append('\n').append(body).append('\n');
        }

        boolean isEmpty() {
            return lines.length() == 0;
        }

        @Override
        public String toString() {
            return lines.toString();
        }
    }

    /**
     * Returns the error of a bulk request or of its first failed item, or null if every item was written or already has
     * a newer version.
     */
    public static @Nullable String rejection(ElasticsearchNode.Response response) {
        if (!response.isSuccess()) {
            return response.toString();
        }
        for (JsonNode item : response.body().path("items")) {
            JsonNode result = item.elements().next();
            int status = result.path("status").asInt();
            if (status >= 300 && status != CONFLICT) {
                return new ElasticsearchNode.Response(status, result).toString();
            }
        }
        return null;
    }

    /** Builds the {@code _mget} request body whose response {@link #positions} parses. */
    public static String positionsQuery(Collection<String> partitions) {
        ObjectNode query = JSON.createObjectNode();
        ArrayNode docs = query.putArray("docs");
        partitions.forEach(p -> docs.addObject().put("_index", CHECKPOINTS).put("_id", p));
        return query.toString();
    }

    /**
     * Parses the checkpoint positions from an {@code _mget} response. A partition without a checkpoint has position 0.
     */
    public static SortedMap<String, Long> positions(ElasticsearchNode.Response response) throws IOException {
        if (!response.isSuccess()) {
            throw new IOException("no checkpoints: " + response);
        }
        SortedMap<String, Long> positions = new TreeMap<>();
        for (JsonNode document : response.body().path("docs")) {
            if (document.has("error")) {
                throw new IOException("no checkpoint: " + new ElasticsearchNode.Response(response.status(), document));
            }
            positions.put(
                    document.path("_id").asText(),
                    document.path("_source").path("position").asLong());
        }
        return positions;
    }
}
