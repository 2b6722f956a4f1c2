package org.haarbiter.common.model.position;

import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.common.model.text.TextSanitizer;

/**
 * A position in a message stream: the number of the last applied message of each partition, formatted as
 * {@code orders-0:1234,orders-1:99}. Messages within a partition are ordered, so a server that has a message has all
 * earlier ones. Applying a message is idempotent, so the extra messages of one server never conflict with another
 * server.
 */
public final class StreamOffsets implements Position {
    private static final Pattern OFFSET = Pattern.compile("[^:;\\s]+:\\d{1,18}");

    /** The offsets by partition; all at least 1. */
    private final TreeMap<String, Long> offsets;

    private StreamOffsets(TreeMap<String, Long> offsets) {
        this.offsets = offsets;
    }

    static StreamOffsets parse(String text) {
        TreeMap<String, Long> offsets = new TreeMap<>();
        for (String part : text.split(",", -1)) {
            String field = part.strip();
            if (field.isEmpty()) {
                continue;
            }
            if (!OFFSET.matcher(field).matches()
                    || !TextSanitizer.sanitize(field).equals(field)) {
                throw new IllegalArgumentException("stream position: '" + field + "' in '" + text
                        + "' (must be PARTITION:NUMBER, e.g. orders-0:100)");
            }
            int colon = field.indexOf(':');
            long number = Long.parseLong(field.substring(colon + 1));
            if (number > 0) {
                offsets.merge(field.substring(0, colon), number, Math::max);
            }
        }
        return new StreamOffsets(offsets);
    }

    @Override
    public boolean covers(Position other) {
        return other.minus(this).isEmpty();
    }

    /** The partitions in which this position is ahead of the other, with this position's offsets. */
    @Override
    public StreamOffsets minus(Position other) {
        TreeMap<String, Long> otherOffsets = offsetsOf(other);
        TreeMap<String, Long> difference = new TreeMap<>();
        offsets.forEach((partition, number) -> {
            if (number > otherOffsets.getOrDefault(partition, 0L)) {
                difference.put(partition, number);
            }
        });
        return new StreamOffsets(difference);
    }

    /** The number of messages that are in this position but not in the other. */
    @Override
    public long countAheadOf(Position other) {
        TreeMap<String, Long> otherOffsets = offsetsOf(other);
        long count = 0;
        for (var entry : offsets.entrySet()) {
            count += Math.max(0, entry.getValue() - otherOffsets.getOrDefault(entry.getKey(), 0L));
        }
        return count;
    }

    @Override
    public String describeAheadOf(Position other) {
        StreamOffsets last = minus(other);
        TreeMap<String, Long> shared = new TreeMap<>(offsetsOf(other));
        shared.keySet().retainAll(last.offsets.keySet());
        return (shared.isEmpty() ? "" : "after " + new StreamOffsets(shared).abbreviated() + " ") + "up to "
                + last.abbreviated();
    }

    private static TreeMap<String, Long> offsetsOf(Position other) {
        if (!(other instanceof StreamOffsets stream)) {
            throw new IllegalArgumentException("cannot compare a stream position with '" + other + "'");
        }
        return stream.offsets;
    }

    /** An offset also counts the messages that both positions have. */
    @Override
    public OptionalLong sizeOfDifference() {
        return OptionalLong.empty();
    }

    @Override
    public long transactions() {
        return offsets.values().stream().mapToLong(Long::longValue).sum();
    }

    @Override
    public boolean isEmpty() {
        return offsets.isEmpty();
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof StreamOffsets stream && offsets.equals(stream.offsets);
    }

    @Override
    public int hashCode() {
        return offsets.hashCode();
    }

    @Override
    public String toString() {
        return offsets.entrySet().stream()
                .map(offset -> offset.getKey() + ":" + offset.getValue())
                .collect(Collectors.joining(","));
    }
}
