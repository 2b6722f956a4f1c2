package org.haarbiter.common.model.position;

import java.util.Collection;
import org.haarbiter.common.model.text.TextSanitizer;

/**
 * How far a server's history goes. Positions are partially ordered: two servers that both took writes have positions of
 * which neither covers the other. Implementations are immutable, and {@code toString} gives the engine's own form in a
 * canonical order, so that equal positions have equal texts.
 */
public sealed interface Position permits MysqlGtidSet, MariadbGtidSet, ReplicationOffset, StreamOffsets {
    /**
     * The longest text of a position in a sentence: some hundred MySQL ranges. Nobody reads more, and no agent must fill a log of
     * sentences with its position.
     */
    int MAX_DISPLAY_LENGTH = 2_000;

    /**
     * True where this history holds everything of the other's.
     *
     * @throws IllegalArgumentException where the other is of another kind
     */
    boolean covers(Position other);

    /**
     * The part of this history that the other lacks, in the engine's own form; empty where the other covers this.
     *
     * @throws IllegalArgumentException where the other is of another kind
     */
    Position minus(Position other);

    /**
     * True if a server with this history can go on as a replica of a source that has purged the given history.
     *
     * @throws IllegalArgumentException where the other is of another kind
     */
    default boolean canResumeFrom(Position purged) {
        return covers(purged);
    }

    /**
     * The number of transactions in this history, as far as the kind can count them. For MariaDB it is the sum of the sequence numbers,
     * for Redis the bytes of its replication stream.
     */
    long transactions();

    /**
     * How many transactions, as {@link #transactions} counts them, this history has and the other lacks.
     *
     * @throws IllegalArgumentException where the other is of another kind
     */
    default long countAheadOf(Position other) {
        return minus(other).transactions();
    }

    /**
     * The evidence that this history isn't a part of the other's, although the other {@linkplain #covers covers} it. A server that lost
     * the end of its log gives the same numbers to other transactions. Empty if there is no evidence.
     *
     * @param other the applied position of a server whose history is complete up to there; this must be such a position, too
     * @throws IllegalArgumentException where the other is of another kind
     */
    default Position conflictsWith(Position other) {
        return minus(this);
    }

    /**
     * The part of this position that a server no longer has at a later position, because its log was reset. The server gives the same
     * numbers to other transactions from then on. Empty if its history has gone on, and for engines that begin a history of another name
     * after a reset.
     *
     * @throws IllegalArgumentException where the other is of another kind
     */
    default Position lostIn(Position later) {
        return minus(this);
    }

    /**
     * The part of this history that clients can have been promised: what these servers wrote, and what the floor has. The rest came
     * from elsewhere: a statement on a replica, another replication channel. Engines whose positions don't name a writer give all.
     *
     * @param writers the lasting identities of the servers that may have taken writes. If one of them isn't valid in a position, the
     *     whole history counts as promised
     * @param floor the position that was known to be promised before these servers took writes
     * @throws IllegalArgumentException where the floor is of another kind
     */
    default Position guaranteedPart(Collection<String> writers, Position floor) {
        return this;
    }

    /** True for the position before everything. */
    boolean isEmpty();

    /** The position's text for a sentence: as {@code toString} has it, but cut if it is longer than {@link #MAX_DISPLAY_LENGTH}. */
    default String abbreviated() {
        return TextSanitizer.truncate(toString(), MAX_DISPLAY_LENGTH);
    }
}
