package org.haarbiter.testkit;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.SearchCluster;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.stream.StreamConsumer;
import org.haarbiter.member.stream.Topic;
import org.jspecify.annotations.Nullable;

/**
 * The message queue between Elasticsearch clusters, for clients that write to a cluster themselves. The queue is in this process:
 * clients append to it from hosts that are cut off, and the appended messages are their ledger. The consumer is the shipped one,
 * {@link StreamConsumer}. A partition is a sequence of messages with numbers from 1 on. A document's version is its message's number, so a
 * message may be applied again, and late.
 *
 * <p>Each cluster has a <i>checkpoint document</i> for a partition, in the index {@value #CHECKPOINTS}. The cluster holds every
 * message up to {@code position}. The field {@code end} is the queue's newest number when the document was written, and
 * {@code time_millis} is the wall clock then. A position is written only after all of its messages were acknowledged. That is
 * because documents of one request lie on different shards, and may have different outcomes.
 *
 * <p>Threads: any.
 */
public final class MessageStream implements Topic, AutoCloseable {

    /** Index of the checkpoint documents; their ids are the names of the partitions. */
    public static final String CHECKPOINTS = "ha-checkpoint";

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int CONFLICT = 409;

    /**
     * The consumer's pause. It is shorter than the pause of {@code member consume}: a switch waits for two pauses, and the figures should
     * measure the arbiter.
     */
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    private final SortedMap<String, List<MemberDocument>> partitions = new TreeMap<>();
    private final Deque<String> idlePartitions = new ArrayDeque<>();
    private final List<StreamConsumer> consumers = new CopyOnWriteArrayList<>();

    /** Creates a stream with one partition, so that its consumers have something to report from the beginning. */
    public MessageStream() {
        release(lease());
    }

    /** Appends a message, to a partition that may be new, and hands back its number. */
    public synchronized long append(String partition, String id, String body) {
        List<MemberDocument> messages = partitions.computeIfAbsent(partition, p -> new ArrayList<>());
        messages.add(new MemberDocument(id, messages.size() + 1L, body));
        return messages.size();
    }

    @Override
    public synchronized EndOffsets endOffsets() {
        Map<String, Long> ends = new TreeMap<>();
        partitions.forEach((partition, messages) -> ends.put(partition, (long) messages.size()));
        return new EndOffsets(ends, System.currentTimeMillis());
    }

    @Override
    public synchronized long endOffset(String partition) {
        return partitions.getOrDefault(partition, List.of()).size();
    }

    @Override
    public long startOffset(String partition) {
        return 0;
    }

    @Override
    public synchronized Messages read(String partition, long position, int maxMessages) {
        List<MemberDocument> messages = partitions.getOrDefault(partition, List.of());
        int from = (int) Math.min(position, messages.size());
        int to = Math.min(messages.size(), from + maxMessages);
        return new Messages(List.copyOf(messages.subList(from, to)), to);
    }

    /**
     * Leases a partition to which nobody else appends until it is given back. So the holder knows how much of the partition its cluster
     * holds.
     */
    synchronized String lease() {
        String free = idlePartitions.poll();
        if (free != null) {
            return free;
        }
        String added = "app-" + (partitions.size() + 1);
        partitions.put(added, new ArrayList<>());
        return added;
    }

    synchronized void release(String partition) {
        idlePartitions.add(partition);
    }

    /** Starts the consumer of {@code member consume} for this cluster, with its connections on that host. */
    public void startConsumer(ElasticsearchCluster cluster, Host host) throws IOException {
        MemberSettings.Cluster nodes = new MemberSettings.Cluster(
                cluster.nodes().stream().map(ElasticsearchNode::http).toList(), null, null);
        try {
            // Threads are on the host of the thread that has started them.
            consumers.add(host.call(() -> StreamConsumer.start(
                    cluster.name(),
                    this,
                    new SearchCluster(ElasticsearchCluster.STREAM_ALIAS, nodes),
                    (store, start) -> false,
                    POLL_INTERVAL)));
        } catch (Exception e) {
            throw new IOException("feeding " + cluster.name() + ": " + e, e);
        }
    }

    /** Ends all consumers. */
    @Override
    public void close() {
        consumers.forEach(StreamConsumer::close);
    }

    /** A {@code _bulk} request under construction. */
    static final class Bulk {
        private final StringBuilder lines = new StringBuilder();

        void document(String index, MemberDocument message) {
            add(index, message.id(), message.version(), message.body());
        }

        void checkpoint(String partition, long position, long end) {
            ObjectNode body = JSON.createObjectNode();
            body.put("position", position);
            body.put("end", end);
            body.put("time_millis", System.currentTimeMillis());
            // Of two that speak for one partition, the one that is behind doesn't undo what the other wrote.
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

    /** The reason why a bulk request, or its first failed item, was refused. Null if every item is written, or a newer version is there. */
    static @Nullable String rejection(ElasticsearchNode.Response response) {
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

    /** The request for {@link #positions}. */
    static String positionsQuery(Collection<String> partitions) {
        ObjectNode query = JSON.createObjectNode();
        ArrayNode docs = query.putArray("docs");
        partitions.forEach(p -> docs.addObject().put("_index", CHECKPOINTS).put("_id", p));
        return query.toString();
    }

    /** The positions in the answer of {@code _mget}; 0 where there is no checkpoint yet. */
    static SortedMap<String, Long> positions(ElasticsearchNode.Response response) throws IOException {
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
