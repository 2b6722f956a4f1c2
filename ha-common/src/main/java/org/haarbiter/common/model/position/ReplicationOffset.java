package org.haarbiter.common.model.position;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A Redis position: a history's replication ID and the offset in its replication stream. Redis starts a new history at
 * each promotion and remembers the previous one, so a position has up to two parts, current history first:
 * {@code ID:OFFSET,OLD-ID:OFFSET}. These are {@code master_replid:master_repl_offset} and
 * {@code master_replid2:second_repl_offset - 1} from {@code INFO replication}.
 *
 * <p>Offsets of unrelated histories are not comparable: neither covers the other. Histories that the server no longer
 * remembers are invisible, so its data may be underestimated but never overestimated.
 */
public final class ReplicationOffset implements Position {
    private static final Pattern PART = Pattern.compile("[0-9a-f]{1,40}:(\\d{1,18}-)?\\d{1,18}");

    /**
     * The maximum length of a position, about 60 histories. After repeated promotions, the masters may record a few
     * more histories than the server does.
     */
    private static final int MAX_LENGTH = 4_000;

    /** The most histories that {@link #withAncestors} keeps. A primary begins one after each fence. */
    private static final int MAX_HISTORIES = 32;

    /** The bytes {@code after + 1} to {@code to} of the stream of a history. The oldest part is never empty. */
    private record Part(String id, long after, long to) {}

    /** The parts of the position, newest first. */
    private final List<Part> parts;

    private ReplicationOffset(List<Part> parts) {
        this.parts = List.copyOf(parts);
    }

    static ReplicationOffset parse(String text) {
        if (text.length() > MAX_LENGTH) {
            throw new IllegalArgumentException("replication offset: " + text.length() + " characters (must be at most "
                    + MAX_LENGTH + ": a server records only two histories)");
        }
        List<Part> parts = new ArrayList<>();
        String[] fields = text.isBlank() ? new String[0] : text.split(",", -1);
        long previousEnd = 0;
        for (int i = fields.length - 1; i >= 0; i--) {
            String field = fields[i].strip().toLowerCase(Locale.ROOT);
            if (!PART.matcher(field).matches()) {
                throw new IllegalArgumentException("replication offset: '" + fields[i] + "' in '" + text
                        + "' (must be ID:OFFSET or ID:FIRST-LAST with a hexadecimal replication ID)");
            }
            String id = field.substring(0, field.indexOf(':'));
            String range = field.substring(field.indexOf(':') + 1);
            int dash = range.indexOf('-');
            long after = dash < 0 ? previousEnd : Long.parseLong(range.substring(0, dash)) - 1;
            long to = Long.parseLong(range.substring(dash + 1));
            if (after < 0 || to < after) {
                throw new IllegalArgumentException("replication offset: '" + fields[i] + "' in '" + text
                        + "' (must not end before it begins; a history starts where the previous one ended)");
            }
            // A history without bytes of its own still shows that a replica on it has no more than this server.
            if (to > after || !parts.isEmpty()) {
                parts.add(0, new Part(id, after, to));
            }
            previousEnd = to;
        }
        return new ReplicationOffset(parts);
    }

    /**
     * Extends a server's position by the histories that Redis has forgotten.
     *
     * @param position as Redis reports it
     * @param earlier the previous result for this server; ignored unless it contains the position's previous history
     * @throws IllegalArgumentException if either is not a Redis position
     */
    public static String withAncestors(String position, String earlier) {
        List<Part> parts = parse(position).parts;
        if (parts.size() != 2) {
            return position;
        }
        Part previous = parts.get(1);
        List<Part> ancestors = parse(earlier).parts.stream()
                .dropWhile(part -> !part.id().equals(previous.id()))
                .skip(1)
                .limit(MAX_HISTORIES - 2)
                .toList();
        return ancestors.stream()
                .filter(part -> part.to() <= previous.to())
                .map(part -> "," + part.id() + ":" + part.to())
                .collect(Collectors.joining("", position, ""));
    }

    /** The inverse of {@link #withAncestors}: only the two histories that Redis remembers. */
    public static String withoutAncestors(String position) {
        int secondComma = position.indexOf(',', position.indexOf(',') + 1);
        return secondComma < 0 ? position : position.substring(0, secondComma);
    }

    /** The replication ID of a position's current history; empty for an empty position. */
    public static String newestHistory(String position) {
        return position.split(":", 2)[0];
    }

    @Override
    public boolean covers(Position other) {
        return other.minus(this).isEmpty();
    }

    /** The bytes that this position has and the other isn't known to have. */
    @Override
    public ReplicationOffset minus(Position other) {
        if (!(other instanceof ReplicationOffset otherOffset)) {
            throw new IllegalArgumentException("cannot compare a Redis replication offset with '" + other + "'");
        }
        List<Part> difference = new ArrayList<>();
        // Offsets count from the start of the oldest history. A server that has a newer history up to an offset also
        // has the older ones up to that offset, even if it switched to the newer one early and records less of the
        // older.
        long coveredOffset = 0;
        for (Part part : parts) {
            coveredOffset = Math.max(coveredOffset, otherOffset.endOffset(part.id()));
            long after = Math.max(part.after(), coveredOffset);
            if (after < part.to()) {
                difference.add(new Part(part.id(), after, part.to()));
            }
        }
        return new ReplicationOffset(difference);
    }

    /** The offset up to which this position contains a history; 0 if it is not known to contain any of it. */
    private long endOffset(String id) {
        return parts.stream()
                .filter(part -> part.id().equals(id))
                .mapToLong(Part::to)
                .max()
                .orElse(0);
    }

    /** The number of bytes of the replication stream in this position. */
    @Override
    public long transactions() {
        return parts.stream().mapToLong(part -> part.to() - part.after()).sum();
    }

    @Override
    public boolean isEmpty() {
        return parts.isEmpty();
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof ReplicationOffset offset && parts.equals(offset.parts);
    }

    @Override
    public int hashCode() {
        return parts.hashCode();
    }

    @Override
    public String toString() {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < parts.size(); i++) {
            Part part = parts.get(i);
            long previousEnd = i + 1 < parts.size() ? parts.get(i + 1).to() : 0;
            text.append(i == 0 ? "" : ",").append(part.id()).append(':');
            if (part.after() != previousEnd) {
                text.append(part.after() + 1).append('-');
            }
            text.append(part.to());
        }
        return text.toString();
    }
}
