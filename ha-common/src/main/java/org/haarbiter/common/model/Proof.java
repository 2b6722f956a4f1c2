package org.haarbiter.common.model;

import java.util.Locale;

/**
 * Why a member may become the primary, and what its promotion may lose.
 *
 * @param basis the kind of evidence
 * @param loss what may be lost since the group last had a writable primary, including any superseded selections
 * @param explanation the evidence, for operators; no code reads it
 */
public record Proof(Basis basis, DataLoss loss, String explanation) {

    /** The kind of evidence on which a primary was selected. */
    public enum Basis {
        /** So many replicas were sealed that one of them has each acknowledged write, and it was the most advanced. */
        SEALED_QUORUM,
        /** It had received everything from the drained primary. */
        DRAINED,
        /** It is the old primary, and still has every write that it acknowledged. */
        OWN_HISTORY,
        /** It was left behind for a candidate that wrote nothing that it lacks. */
        UNUSED_CANDIDATE,
        /** All members were compared after a restart, and it was the most advanced. */
        ALL_MEMBERS,
        /** It applies the stream that holds every acknowledged write to its end. */
        END_OF_STREAM,
        /** It was the most advanced replica of a group whose commits do not wait for replicas. */
        MOST_ADVANCED,
        /** It had the newest data that survived a restart. */
        LEAST_LOSS,
        /** Redis Cluster elected it. */
        ELECTED,
        /** An operator accepted data loss. */
        OPERATOR;

        /** The name in lower case with hyphens, for hooks and metrics. */
        public String label() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /** This proof with a further clause in its explanation. The clause includes its separator. */
    public Proof append(String clause) {
        return new Proof(basis, loss, explanation + clause);
    }
}
