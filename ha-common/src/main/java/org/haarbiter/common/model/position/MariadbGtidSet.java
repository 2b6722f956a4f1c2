package org.haarbiter.common.model.position;

import java.util.Collection;
import java.util.Comparator;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A MariaDB position: for each replication domain, the latest GTID of each server known to be in the history. The
 * format is {@code domain-server-sequence,...}, as in {@code gtid_binlog_state}. Within a domain the history is linear
 * with increasing sequence numbers, so a server that has another's latest GTID has all earlier ones. Sequence numbers
 * alone do not prove this: if both servers accepted writes, the one with the higher number may be missing transactions
 * of the other.
 *
 * <p>A server provisioned from a backup has no record of the servers that wrote before it, so its position understates
 * its data.
 */
public final class MariadbGtidSet implements Position {
    private static final Pattern GTID = Pattern.compile("\\d{1,10}-\\d{1,10}-\\d{1,18}");

    private static final Pattern SERVER = Pattern.compile("\\d{1,10}");

    /** The sequence numbers by domain, then by server. */
    private final TreeMap<Long, TreeMap<Long, Long>> sequences;

    private MariadbGtidSet(TreeMap<Long, TreeMap<Long, Long>> sequences) {
        this.sequences = sequences;
    }

    /** Parses the server's notation; throws {@link IllegalArgumentException} if it is invalid. */
    public static MariadbGtidSet parse(String text) {
        TreeMap<Long, TreeMap<Long, Long>> sequences = new TreeMap<>();
        for (String part : text.split(",", -1)) {
            String gtid = part.strip();
            if (gtid.isEmpty()) {
                continue;
            }
            if (!GTID.matcher(gtid).matches()) {
                throw new IllegalArgumentException(
                        "GTID position: '" + gtid + "' (must be DOMAIN-SERVER-SEQUENCE, e.g. 0-1-100)");
            }
            String[] fields = gtid.split("-", -1);
            sequences
                    .computeIfAbsent(Long.parseLong(fields[0]), d -> new TreeMap<>())
                    .merge(Long.parseLong(fields[1]), Long.parseLong(fields[2]), Math::max);
        }
        return new MariadbGtidSet(sequences);
    }

    /** The union of both positions: for each domain and server the newer GTID of the two. */
    @Override
    public MariadbGtidSet union(Position other) {
        TreeMap<Long, TreeMap<Long, Long>> union = new TreeMap<>();
        sequences.forEach((domain, servers) -> union.put(domain, new TreeMap<>(servers)));
        cast(other).sequences.forEach((domain, servers) -> {
            TreeMap<Long, Long> ownServers = union.computeIfAbsent(domain, d -> new TreeMap<>());
            servers.forEach((server, sequence) -> ownServers.merge(server, sequence, Math::max));
        });
        return new MariadbGtidSet(union);
    }

    /**
     * The position before the newest GTID of each domain, by sequence number only. A domain that begins with that GTID
     * is left out.
     */
    public MariadbGtidSet predecessor() {
        TreeMap<Long, TreeMap<Long, Long>> predecessors = new TreeMap<>();
        sequences.forEach((domain, servers) -> {
            Map.Entry<Long, Long> head = head(servers);
            if (head.getValue() > 1) {
                predecessors.put(domain, new TreeMap<>(Map.of(head.getKey(), head.getValue() - 1)));
            }
        });
        return new MariadbGtidSet(predecessors);
    }

    /** Only the latest GTID of each domain, the format of {@code gtid_slave_pos} and {@code MASTER_GTID_WAIT}. */
    public MariadbGtidSet newest() {
        TreeMap<Long, TreeMap<Long, Long>> heads = new TreeMap<>();
        sequences.forEach((domain, servers) -> {
            Map.Entry<Long, Long> head = head(servers);
            heads.put(domain, new TreeMap<>(Map.of(head.getKey(), head.getValue())));
        });
        return new MariadbGtidSet(heads);
    }

    private static Map.Entry<Long, Long> head(TreeMap<Long, Long> servers) {
        return servers.entrySet().stream()
                .max(Comparator.<Map.Entry<Long, Long>>comparingLong(Map.Entry::getValue)
                        .thenComparing(Map.Entry::getKey))
                .orElseThrow();
    }

    @Override
    public boolean covers(Position other) {
        return other.minus(this).isEmpty();
    }

    /**
     * Compares only sequence numbers, as a source does. A server provisioned from a backup has no record of earlier
     * writers, and needs only the transactions since the backup.
     */
    @Override
    public boolean canResumeFrom(Position purged) {
        return cast(purged).sequences.entrySet().stream().allMatch(domain -> {
            TreeMap<Long, Long> ownServers = sequences.get(domain.getKey());
            return ownServers != null
                    && head(ownServers).getValue() >= head(domain.getValue()).getValue();
        });
    }

    /** The newest GTID of each domain, unless the other position is known to have that GTID. */
    @Override
    public MariadbGtidSet minus(Position other) {
        MariadbGtidSet otherSet = cast(other);
        TreeMap<Long, TreeMap<Long, Long>> difference = new TreeMap<>();
        sequences.forEach((domain, servers) -> {
            Map.Entry<Long, Long> head = head(servers);
            Map<Long, Long> otherServers = otherSet.sequences.getOrDefault(domain, new TreeMap<>());
            if (otherServers.getOrDefault(head.getKey(), 0L) < head.getValue()) {
                difference.put(domain, new TreeMap<>(Map.of(head.getKey(), head.getValue())));
            }
        });
        return new MariadbGtidSet(difference);
    }

    /**
     * The latest GTIDs of servers for which the other position has only older GTIDs. The other history diverged at that
     * point.
     */
    @Override
    public MariadbGtidSet conflictsWith(Position other) {
        MariadbGtidSet otherSet = cast(other);
        TreeMap<Long, TreeMap<Long, Long>> conflicts = new TreeMap<>();
        sequences.forEach((domain, servers) -> {
            Map<Long, Long> otherServers = otherSet.sequences.getOrDefault(domain, new TreeMap<>());
            servers.forEach((server, sequence) -> {
                if (otherServers.getOrDefault(server, Long.MAX_VALUE) < sequence) {
                    conflicts.computeIfAbsent(domain, d -> new TreeMap<>()).put(server, sequence);
                }
            });
        });
        return new MariadbGtidSet(conflicts);
    }

    /**
     * The GTIDs that the later position has lost. A missing domain proves nothing, since an operator may delete whole
     * domains.
     */
    @Override
    public MariadbGtidSet lostIn(Position later) {
        return conflictsWith(later);
    }

    @Override
    public MariadbGtidSet guaranteedPart(Collection<String> writers, Position minPosition) {
        MariadbGtidSet minSet = cast(minPosition);
        if (!writers.stream().allMatch(writer -> SERVER.matcher(writer).matches())) {
            return this;
        }
        TreeMap<Long, TreeMap<Long, Long>> guaranteed = new TreeMap<>();
        sequences.forEach((domain, servers) -> {
            Map<Long, Long> minServers = minSet.sequences.getOrDefault(domain, new TreeMap<>());
            servers.forEach((server, sequence) -> {
                long lastSequence = writers.contains(Long.toString(server))
                        ? sequence
                        : Math.min(sequence, minServers.getOrDefault(server, 0L));
                if (lastSequence > 0) {
                    guaranteed.computeIfAbsent(domain, d -> new TreeMap<>()).put(server, lastSequence);
                }
            });
        });
        return new MariadbGtidSet(guaranteed);
    }

    /** For each domain and server that both positions have, the older GTID of the two. */
    @Override
    public MariadbGtidSet intersect(Position other) {
        MariadbGtidSet otherSet = cast(other);
        TreeMap<Long, TreeMap<Long, Long>> common = new TreeMap<>();
        sequences.forEach((domain, servers) -> servers.forEach((server, sequence) -> {
            Long otherSequence =
                    otherSet.sequences.getOrDefault(domain, new TreeMap<>()).get(server);
            if (otherSequence != null) {
                common.computeIfAbsent(domain, d -> new TreeMap<>()).put(server, Math.min(sequence, otherSequence));
            }
        }));
        return new MariadbGtidSet(common);
    }

    private static MariadbGtidSet cast(Position other) {
        if (other instanceof MariadbGtidSet otherSet) {
            return otherSet;
        }
        throw new IllegalArgumentException("cannot compare a MariaDB position with '" + other + "'");
    }

    /**
     * Counts the sequence numbers missing from the other position: at least one per domain whose latest GTID is
     * missing.
     */
    @Override
    public long countAheadOf(Position other) {
        long count = 0;
        for (Map.Entry<Long, TreeMap<Long, Long>> domain :
                minus(other).sequences.entrySet()) {
            TreeMap<Long, Long> otherServers = ((MariadbGtidSet) other).sequences.get(domain.getKey());
            long otherHead = otherServers == null ? 0 : head(otherServers).getValue();
            count += Math.max(1, head(domain.getValue()).getValue() - otherHead);
        }
        return count;
    }

    /**
     * The writes begin after the newest GTID that both have, which is older than the other's newest if they have
     * diverged.
     */
    @Override
    public String describeAheadOf(Position other) {
        MariadbGtidSet last = minus(other);
        TreeMap<Long, TreeMap<Long, Long>> shared =
                new TreeMap<>(intersect(other).newest().sequences);
        shared.keySet().retainAll(last.sequences.keySet());
        return (shared.isEmpty() ? "" : "after " + new MariadbGtidSet(shared).abbreviated() + " ") + "up to "
                + last.abbreviated();
    }

    /** A sequence number also counts the transactions of other servers, which may be interleaved with these. */
    @Override
    public OptionalLong sizeOfDifference() {
        return OptionalLong.empty();
    }

    @Override
    public long transactions() {
        return sequences.values().stream()
                .mapToLong(servers -> head(servers).getValue())
                .sum();
    }

    @Override
    public boolean isEmpty() {
        return sequences.isEmpty();
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof MariadbGtidSet gtids && sequences.equals(gtids.sequences);
    }

    @Override
    public int hashCode() {
        return sequences.hashCode();
    }

    @Override
    public String toString() {
        return sequences.entrySet().stream()
                .flatMap(domain -> domain.getValue().entrySet().stream()
                        .map(server -> domain.getKey() + "-" + server.getKey() + "-" + server.getValue()))
                .collect(Collectors.joining(","));
    }
}
