package org.haarbiter.common.model.position;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A MySQL GTID set: for each source (a UUID, with an optional tag since 8.3) the ranges of transaction numbers. Written
 * {@code uuid:1-5:7:tag:1-3,uuid:9}, with white space and line ends allowed where the server puts them.
 */
public final class MysqlGtidSet implements Position {
    private static final int UUID_LENGTH = 36;

    /** No number of this many digits overflows a long. */
    private static final int MAX_DIGITS = 18;

    private static final Pattern TAG = Pattern.compile("[a-z_][a-z0-9_]{0,31}");

    /** A closed range of transaction numbers, both at least 1. */
    private record Range(long first, long last) {}

    /** Key: {@code uuid} or {@code uuid:tag}, lower case. Ranges are sorted, disjoint and not adjacent. */
    private @Nullable Parsed parsed;

    /**
     * The result of {@link #toString}. At least one of this and {@link #parsed} is set; the other is derived lazily.
     */
    private @Nullable String canonicalText;

    /** The final field ensures safe publication to other threads. */
    private record Parsed(TreeMap<String, List<Range>> sources) {}

    private MysqlGtidSet(TreeMap<String, List<Range>> sources) {
        this.parsed = new Parsed(sources);
    }

    private MysqlGtidSet(String canonicalText) {
        this.canonicalText = canonicalText;
    }

    private TreeMap<String, List<Range>> sources() {
        Parsed cached = parsed;
        if (cached == null) {
            cached = new Parsed(sources(toString()));
            parsed = cached;
        }
        return cached.sources();
    }

    /** Parses the server's notation; throws {@link IllegalArgumentException} if it is invalid. */
    public static MysqlGtidSet parse(String text) {
        // Parse lazily: most heartbeats carry a new position that is replaced before any rule compares it.
        String singleLine = text.replace(",\n", ",");
        return isCanonical(singleLine) ? new MysqlGtidSet(singleLine) : new MysqlGtidSet(sources(text));
    }

    /** True if the text is a set without tags, written exactly as {@link #toString} would. Allocates nothing. */
    private static boolean isCanonical(String text) {
        int previousStart = -1;
        for (int pos = 0; pos < text.length(); ) {
            if (!isUuid(text, pos) || (previousStart >= 0 && !isAscending(text, previousStart, pos))) {
                return false;
            }
            previousStart = pos;
            int end = text.indexOf(',', pos);
            if (!areCanonicalRanges(text, pos + UUID_LENGTH, end < 0 ? text.length() : end)
                    || end == text.length() - 1) {
                return false;
            }
            pos = end < 0 ? text.length() : end + 1;
        }
        return true;
    }

    private static boolean isAscending(String text, int first, int second) {
        for (int i = 0; i < UUID_LENGTH; i++) {
            if (text.charAt(first + i) != text.charAt(second + i)) {
                return text.charAt(first + i) < text.charAt(second + i);
            }
        }
        return false;
    }

    /** True for one or more of {@code :FIRST} and {@code :FIRST-LAST}, ascending, with gaps between them. */
    private static boolean areCanonicalRanges(String text, int from, int to) {
        long last = -1;
        char lastSeparator = '-';
        int pos = from;
        while (pos < to) {
            char separator = text.charAt(pos++);
            int digitsStart = pos;
            long number = 0;
            while (pos < to && text.charAt(pos) >= '0' && text.charAt(pos) <= '9') {
                number = number * 10 + text.charAt(pos++) - '0';
            }
            boolean valid =
                    separator == ':' ? number > last + 1 : separator == '-' && lastSeparator == ':' && number > last;
            if (!valid || pos == digitsStart || pos - digitsStart > MAX_DIGITS || text.charAt(digitsStart) == '0') {
                return false;
            }
            last = number;
            lastSeparator = separator;
        }
        return last > 0;
    }

    private static TreeMap<String, List<Range>> sources(String text) {
        TreeMap<String, List<Range>> sources = new TreeMap<>();
        for (String part : text.split(",", -1)) {
            String trimmed = part.strip();
            if (trimmed.isEmpty()) {
                continue;
            }
            String[] fields = trimmed.toLowerCase(java.util.Locale.ROOT).split(":", -1);
            if (!isUuid(fields[0]) || fields.length < 2) {
                throw new IllegalArgumentException("GTID set: '" + trimmed
                        + "' (must be UUID:FIRST-LAST, e.g. 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5)");
            }
            String source = fields[0];
            for (int i = 1; i < fields.length; i++) {
                String field = fields[i].strip();
                // Skip the tag regex for ranges; a set may have a hundred thousand.
                boolean number = !field.isEmpty() && field.charAt(0) <= '9';
                if (!number && TAG.matcher(field).matches()) {
                    source = fields[0] + ":" + field;
                } else {
                    sources.computeIfAbsent(source, s -> new ArrayList<>()).add(parseRange(field, trimmed));
                }
            }
        }
        sources.replaceAll((source, ranges) -> normalize(ranges));
        return sources;
    }

    /** True if the text is a UUID in lower case. Each heartbeat has several UUIDs, so no regular expression is used. */
    public static boolean isUuid(String text) {
        return text.length() == UUID_LENGTH && isUuid(text, 0);
    }

    private static boolean isUuid(String text, int pos) {
        if (text.length() - pos < UUID_LENGTH) {
            return false;
        }
        for (int i = 0; i < UUID_LENGTH; i++) {
            char c = text.charAt(pos + i);
            boolean dash = i == 8 || i == 13 || i == 18 || i == 23;
            if (dash ? c != '-' : (c < '0' || c > '9') && (c < 'a' || c > 'f')) {
                return false;
            }
        }
        return true;
    }

    private static Range parseRange(String field, String element) {
        int dash = field.indexOf('-');
        try {
            long first = Long.parseLong(dash < 0 ? field : field.substring(0, dash));
            long last = dash < 0 ? first : Long.parseLong(field.substring(dash + 1));
            if (first >= 1 && last >= first) {
                return new Range(first, last);
            }
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException(
                    "GTID set: '" + field + "' in '" + element + "' (must be FIRST-LAST)", e);
        }
        throw new IllegalArgumentException(
                "GTID set: '" + field + "' in '" + element + "' (must be 1 or more, ascending)");
    }

    private static List<Range> normalize(List<Range> ranges) {
        if (ranges.size() == 1) {
            return List.copyOf(ranges);
        }
        List<Range> sorted = new ArrayList<>(ranges);
        sorted.sort(java.util.Comparator.comparingLong(Range::first));
        List<Range> merged = new ArrayList<>();
        for (Range next : sorted) {
            Range previous = merged.isEmpty() ? null : merged.getLast();
            if (previous != null && next.first() <= previous.last() + 1) {
                merged.set(merged.size() - 1, new Range(previous.first(), Math.max(previous.last(), next.last())));
            } else {
                merged.add(next);
            }
        }
        return List.copyOf(merged);
    }

    /** True if the set has this transaction of a server, whose UUID is in lower case. */
    public boolean contains(String uuid, long number) {
        for (Range range : sources().getOrDefault(uuid, List.of())) {
            if (number <= range.last()) {
                return number >= range.first();
            }
        }
        return false;
    }

    /** The first transactions of the set, each as a value for {@code gtid_next}. */
    public List<String> first(int limit) {
        List<String> gtids = new ArrayList<>();
        sources().forEach((source, ranges) -> {
            for (Range range : ranges) {
                for (long number = range.first(); number <= range.last() && gtids.size() < limit; number++) {
                    gtids.add(source + ":" + number);
                }
            }
        });
        return gtids;
    }

    @Override
    public MysqlGtidSet union(Position other) {
        TreeMap<String, List<Range>> union = new TreeMap<>(sources());
        cast(other)
                .sources()
                .forEach((source, ranges) -> union.merge(source, ranges, (ownRanges, otherRanges) -> {
                    List<Range> combined = new ArrayList<>(ownRanges);
                    combined.addAll(otherRanges);
                    return normalize(combined);
                }));
        return new MysqlGtidSet(union);
    }

    @Override
    public boolean covers(Position other) {
        return other.minus(this).isEmpty();
    }

    @Override
    public MysqlGtidSet intersect(Position other) {
        return minus(minus(other));
    }

    @Override
    public MysqlGtidSet lostIn(Position later) {
        return minus(later);
    }

    @Override
    public MysqlGtidSet minus(Position other) {
        MysqlGtidSet otherSet = cast(other);
        TreeMap<String, List<Range>> difference = new TreeMap<>();
        sources().forEach((source, ranges) -> {
            List<Range> remaining = subtract(ranges, otherSet.sources().getOrDefault(source, List.of()));
            if (!remaining.isEmpty()) {
                difference.put(source, remaining);
            }
        });
        return new MysqlGtidSet(difference);
    }

    @Override
    public MysqlGtidSet guaranteedPart(Collection<String> writers, Position minPosition) {
        MysqlGtidSet difference = minus(minPosition);
        TreeMap<String, List<Range>> foreign = new TreeMap<>(difference.sources());
        for (String writer : writers) {
            String uuid = writer.toLowerCase(java.util.Locale.ROOT);
            if (!isUuid(uuid)) {
                return this;
            }
            // The key of a tagged source begins with its UUID.
            foreign.keySet().removeIf(source -> source.startsWith(uuid));
        }
        return minus(new MysqlGtidSet(foreign));
    }

    private static MysqlGtidSet cast(Position other) {
        if (other instanceof MysqlGtidSet set) {
            return set;
        }
        throw new IllegalArgumentException("cannot compare a MySQL GTID set with '" + other + "'");
    }

    private static List<Range> subtract(List<Range> ranges, List<Range> holes) {
        List<Range> remaining = new ArrayList<>();
        int hole = 0;
        for (Range range : ranges) {
            long from = range.first();
            while (hole < holes.size() && holes.get(hole).last() < from) {
                hole++;
            }
            for (int i = hole; i < holes.size() && holes.get(i).first() <= range.last() && from <= range.last(); i++) {
                if (holes.get(i).first() > from) {
                    remaining.add(new Range(from, holes.get(i).first() - 1));
                }
                from = Math.max(from, holes.get(i).last() + 1);
            }
            if (from <= range.last()) {
                remaining.add(new Range(from, range.last()));
            }
        }
        return List.copyOf(remaining);
    }

    @Override
    public long transactions() {
        return sources().values().stream()
                .flatMap(List::stream)
                .mapToLong(range -> range.last() - range.first() + 1)
                .sum();
    }

    @Override
    public boolean isEmpty() {
        String text = canonicalText;
        return text == null ? sources().isEmpty() : text.isEmpty();
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof MysqlGtidSet otherSet && toString().equals(otherSet.toString());
    }

    @Override
    public int hashCode() {
        return toString().hashCode();
    }

    @Override
    public String toString() {
        String text = canonicalText;
        if (text == null) {
            text = format();
            canonicalText = text;
        }
        return text;
    }

    private String format() {
        StringBuilder text = new StringBuilder();
        String uuid = "";
        for (Map.Entry<String, List<Range>> source : sources().entrySet()) {
            String key = source.getKey();
            // Use the server's format for tags, so that the output is never longer than the parsed input.
            boolean tagged = !uuid.isEmpty() && key.startsWith(uuid);
            text.append(text.isEmpty() || tagged ? "" : ",").append(tagged ? key.substring(uuid.length()) : key);
            uuid = key.substring(0, UUID_LENGTH);
            for (Range range : source.getValue()) {
                text.append(':').append(range.first());
                if (range.last() > range.first()) {
                    text.append('-').append(range.last());
                }
            }
        }
        return text.toString();
    }
}
