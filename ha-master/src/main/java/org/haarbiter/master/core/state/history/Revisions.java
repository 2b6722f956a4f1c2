package org.haarbiter.master.core.state.history;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.master.core.state.audit.AuditEvent;

/**
 * The tokens of the newest decisions about a group, by which a leader recognizes the {@link EpochStamp}s that its own
 * log issued. Immutable.
 *
 * @param newest the number of the newest decision; 0 before the first
 * @param tokens the tokens of at most {@value #MAX_TOKENS} decisions, the newest last
 */
public record Revisions(long newest, List<Long> tokens) {
    /** No decision yet. */
    public static final Revisions NONE = new Revisions(0, List.of());

    /** A failover and the rejoin of the old primary take about five decisions. */
    private static final int MAX_TOKENS = 64;

    public Revisions {
        tokens = List.copyOf(tokens);
    }

    /**
     * Adds a decision. Its token combines the entry's index with the leader's wall clock, which serves as a nonce and
     * is never ordered: two logs share a token only if both wrote the same index in the same millisecond.
     */
    Revisions next(AuditEvent event) {
        List<Long> retained = new ArrayList<>(tokens.subList(tokens.size() < MAX_TOKENS ? 0 : 1, tokens.size()));
        retained.add(token(event.index(), event.timestampMillis()));
        return new Revisions(newest + 1, retained);
    }

    public static long token(long index, long timestampMillis) {
        return (index << 44) ^ timestampMillis;
    }

    public long newestToken() {
        return tokens.isEmpty() ? 0 : tokens.getLast();
    }

    /** True if the stamp belongs to one of these decisions, or is too old to check. */
    public boolean includes(EpochStamp stamp) {
        long age = newest - stamp.revision();
        return age >= 0 && (age >= tokens.size() || tokens.get(tokens.size() - 1 - (int) age) == stamp.token());
    }
}
