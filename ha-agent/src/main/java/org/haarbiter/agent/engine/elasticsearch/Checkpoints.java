package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayDeque;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Tracks how far the cluster has applied its message stream. The stream's consumer keeps one checkpoint document per
 * partition, in which {@code position} is the latest applied message and {@code end} the latest message as of the
 * consumer's last query. Not thread-safe.
 */
public final class Checkpoints {
    private static final int MAX_SAMPLES = 64;
    private static final long UNKNOWN = Long.MIN_VALUE;

    /**
     * The checkpoint of one partition.
     *
     * @param version the document's version, which changes with each write by the consumer
     * @param changedNanos when this version was first seen
     * @param currentNanos the start of the last request that showed this version, so the next one was written later
     * @param writtenNanos this version was written after this time; {@link #UNKNOWN} if no earlier one was seen
     * @param queriedNanos {@code end} covers all messages up to this time. It is the previous version's
     *     {@code writtenNanos}, since the consumer queries the end after each write
     */
    private record Partition(
            long position,
            long end,
            String version,
            long changedNanos,
            long currentNanos,
            long writtenNanos,
            long queriedNanos) {}

    private record Sample(TreeMap<String, Long> ends, long nanos) {}

    private final TreeMap<String, Partition> partitions = new TreeMap<>();
    private final ArrayDeque<Sample> samples = new ArrayDeque<>();

    /**
     * The request path for the checkpoints. Prefers a local shard copy, because a randomly selected node might hang.
     */
    static String path(ElasticsearchSettings settings) {
        return "/" + settings.checkpointIndex() + "/_mget?preference=_local";
    }

    /**
     * The request body for the checkpoint documents.
     *
     * @param ids the documents' ids, as JSON strings separated by commas
     */
    static String requestBody(String ids) {
        return "{\"ids\":[" + ids + "]}";
    }

    /**
     * Processes the checkpoint documents returned by {@code _mget}.
     *
     * @param requestedNanos a time before the request was sent
     */
    public void update(JsonNode docs, long requestedNanos, long nowNanos) {
        for (JsonNode doc : docs) {
            String name = doc.path("_id").asText();
            if (!doc.path("found").asBoolean()) {
                partitions.remove(name);
                continue;
            }
            String version = doc.path("_primary_term").asText() + "/"
                    + doc.path("_seq_no").asText();
            JsonNode source = doc.path("_source");
            long position = Math.max(0, source.path("position").asLong(0));
            long end = Math.max(position, source.path("end").asLong(0));
            Partition before = partitions.get(name);
            // A checkpoint that moved backwards was restored from a snapshot, so its end is not recent.
            Partition next;
            if (before == null || position < before.position() || end < before.end()) {
                next = new Partition(position, end, version, nowNanos, requestedNanos, UNKNOWN, UNKNOWN);
            } else if (before.version().equals(version)) {
                next = new Partition(
                        position,
                        end,
                        version,
                        before.changedNanos(),
                        requestedNanos,
                        before.writtenNanos(),
                        before.queriedNanos());
            } else {
                next = new Partition(
                        position, end, version, nowNanos, requestedNanos, before.currentNanos(), before.writtenNanos());
            }
            partitions.put(name, next);
        }
        TreeMap<String, Long> ends = new TreeMap<>();
        partitions.forEach((name, partition) -> ends.put(name, partition.end()));
        if (samples.isEmpty() || !samples.getLast().ends().equals(ends)) {
            samples.addLast(new Sample(ends, nowNanos));
            if (samples.size() > MAX_SAMPLES) {
                samples.removeFirst();
            }
        }
    }

    /** The applied position of each partition. */
    public String applied() {
        return partitions.entrySet().stream()
                .map(e -> e.getKey() + ":" + e.getValue().position())
                .collect(Collectors.joining(","));
    }

    /** The stream's end in each partition, as the consumer last reported it. */
    public String ends() {
        return partitions.entrySet().stream()
                .map(e -> e.getKey() + ":" + e.getValue().end())
                .collect(Collectors.joining(","));
    }

    /** How many messages are left to apply. */
    long pendingMessages() {
        return partitions.values().stream()
                .mapToLong(p -> p.end() - p.position())
                .sum();
    }

    /** The lag: how long the oldest unapplied message has been in the stream, in ms; 0 if none is left. */
    long lagMillis(long nowNanos) {
        if (pendingMessages() == 0) {
            return partitions.isEmpty() ? -1 : 0;
        }
        long since = nowNanos;
        for (Sample sample : samples) {
            boolean applied = sample.ends().entrySet().stream().allMatch(end -> {
                Partition partition = partitions.get(end.getKey());
                return partition == null || partition.position() >= end.getValue();
            });
            if (!applied) {
                since = sample.nanos();
                break;
            }
        }
        return (nowNanos - since) / 1_000_000;
    }

    /** The time since the consumer is known to have queried the end of every partition, in ms; -1 if unknown. */
    public long endAgeMillis(long nowNanos) {
        long oldest = Long.MAX_VALUE;
        for (Partition partition : partitions.values()) {
            oldest = Math.min(oldest, partition.queriedNanos());
        }
        return oldest == Long.MAX_VALUE || oldest == UNKNOWN ? -1 : (nowNanos - oldest) / 1_000_000;
    }

    /** The time since the consumer wrote the oldest of the partitions' checkpoints, in ms; -1 if it never wrote one. */
    long lastSeenMillis(long nowNanos) {
        long oldest = Long.MAX_VALUE;
        for (Partition partition : partitions.values()) {
            oldest = Math.min(oldest, partition.changedNanos());
        }
        return oldest == Long.MAX_VALUE ? -1 : (nowNanos - oldest) / 1_000_000;
    }
}
