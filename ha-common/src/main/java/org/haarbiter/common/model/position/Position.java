package org.haarbiter.common.model.position;

import java.util.Collection;
import java.util.OptionalLong;
import org.haarbiter.common.model.text.TextSanitizer;

/**
 * A position in a server's history. Positions are partially ordered: if two servers both accepted writes, neither
 * position covers the other. Implementations are immutable, and {@code toString} returns the engine's format in
 * canonical order, so that equal positions have equal strings.
 */
public sealed interface Position permits MysqlGtidSet, MariadbGtidSet, ReplicationOffset, StreamOffsets {
    /**
     * The maximum length of a position in a message, enough for a few hundred MySQL ranges. Keeps messages readable and
     * prevents an agent from flooding a log with its position.
     */
    int MAX_DISPLAY_LENGTH = 2_000;

    /**
     * Whether this history contains all of the other.
     *
     * @throws IllegalArgumentException if the other is of a different kind
     */
    boolean covers(Position other);

    /**
     * The part of this history that is missing from the other; empty if the other covers this.
     *
     * @throws IllegalArgumentException if the other is of a different kind
     */
    Position minus(Position other);

    /**
     * Whether a server with this history can replicate from a source that has purged the given history.
     *
     * @throws IllegalArgumentException if the other is of a different kind
     */
    default boolean canResumeFrom(Position purged) {
        return covers(purged);
    }

    /**
     * The number of transactions in this history, as far as the kind can count them. For MariaDB it is the sum of the
     * sequence numbers, for Redis the bytes of its replication stream. For a part of a history, use
     * {@link #sizeOfDifference}.
     */
    long transactions();

    /**
     * The number of transactions in a result of {@link #minus} or {@link #conflictsWith}; empty if it shows only where
     * they end, but not where they begin.
     */
    default OptionalLong sizeOfDifference() {
        return OptionalLong.of(transactions());
    }

    /**
     * The number of transactions, as counted by {@link #transactions}, that are in this history but not in the other.
     *
     * @throws IllegalArgumentException if the other is of a different kind
     */
    default long countAheadOf(Position other) {
        return minus(other).transactions();
    }

    /**
     * Evidence that this history has diverged from the other, although the other {@linkplain #covers covers} it; empty
     * if there is none. A server that lost the tail of its log reuses the same numbers for different transactions.
     *
     * @param other the applied position of a server whose history is complete up to it; the same must hold for this
     *     position
     * @throws IllegalArgumentException if the other is of a different kind
     */
    default Position conflictsWith(Position other) {
        return minus(this);
    }

    /**
     * The part of this position that a server no longer has at a later position, because its log was reset. The server
     * then reuses the same numbers for different transactions. Empty if the history is continuous, and for engines that
     * start a new history ID after a reset.
     *
     * @throws IllegalArgumentException if the other is of a different kind
     */
    default Position lostIn(Position later) {
        return minus(this);
    }

    /**
     * The part of this history that may have been acknowledged to clients: the minimum position, plus the transactions
     * of the given writers. The rest has another origin, such as a statement on a replica or another replication
     * channel. Engines whose positions do not identify the writer return the whole history.
     *
     * @param writers the persistent identities of the servers that may have accepted writes. If any is not valid in a
     *     position, the whole history is returned
     * @param minPosition the position known to be guaranteed before these servers accepted writes
     * @throws IllegalArgumentException if the minimum position is of a different kind
     */
    default Position guaranteedPart(Collection<String> writers, Position minPosition) {
        return this;
    }

    /**
     * The part of this history that the other has too, judged by transaction IDs. Only GTID sets can express it.
     *
     * @throws IllegalArgumentException if either is not a GTID set, or the other is of a different kind
     */
    default Position intersect(Position other) {
        throw new IllegalArgumentException("cannot intersect '" + this + "' (must be a GTID set)");
    }

    /**
     * The transactions of both histories. Only GTID sets can express that.
     *
     * @throws IllegalArgumentException if either is not a GTID set, or the other is of a different kind
     */
    default Position union(Position other) {
        throw new IllegalArgumentException("cannot extend '" + this + "' (must be a GTID set)");
    }

    /**
     * The result of {@link #minus} for messages, to follow "the writes". It shows where they begin, which that result
     * may not.
     *
     * @throws IllegalArgumentException if the other is of a different kind
     */
    default String describeAheadOf(Position other) {
        return minus(other).abbreviated();
    }

    /** Whether the history is empty. */
    boolean isEmpty();

    /** Returns {@code toString} truncated to {@link #MAX_DISPLAY_LENGTH}, for messages. */
    default String abbreviated() {
        return TextSanitizer.truncate(toString(), MAX_DISPLAY_LENGTH);
    }
}
