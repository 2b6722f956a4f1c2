package org.haarbiter.agent.engine.mysql;

import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Position;
import org.jspecify.annotations.Nullable;

/**
 * The server's replication state, as the server reports it. Unlike {@link Probe}, reading it takes locks: it may be missing while
 * the server still answers.
 *
 * @param source the source that the server is configured to follow; null for none
 * @param input the state of the receiving thread: running, trying, or stopped
 * @param inputErrno the error that stopped or delays the receiving thread; 0 for none
 * @param applier true if the applier thread runs
 * @param applierErrno the error that stopped the applier; 0 for none
 * @param received everything held, received or applied
 * @param inputs a value that changes whenever something was heard from the source
 * @param semiSync the acknowledgements that the server gives and waits for
 * @param connections the server's client connections
 */
record Replication(
        @Nullable Endpoint source,
        Input input,
        int inputErrno,
        String inputError,
        boolean applier,
        int applierErrno,
        String applierError,
        Position received,
        String inputs,
        SemiSyncState semiSync,
        Connections connections) {
    /**
     * The acknowledgements that the server gives and waits for.
     *
     * @param acknowledging true if this server acknowledges what it receives, once its input runs
     * @param sourceSide true if commits here wait for acknowledgements, or would
     * @param acknowledgers replicas that acknowledge now; -1 if the plugin is missing
     * @param acknowledgersRequired how many acknowledgements a commit waits for without limit; also 0 if {@link SwitchedOff} says that
     *     some commits may not have waited
     * @param waiting commits that wait for an acknowledgement now
     * @param acknowledged commits that have been acknowledged since the start
     */
    record SemiSyncState(
            boolean acknowledging,
            boolean sourceSide,
            int acknowledgers,
            int acknowledgersRequired,
            long waiting,
            long acknowledged) {}

    /**
     * The server's client connections.
     *
     * @param open clients connected now
     * @param limit the most connections allowed
     * @param refused connections that have been turned away since the start
     */
    record Connections(long open, long limit, long refused) {}

    /** The state of the receiving thread. */
    enum Input {
        STOPPED,
        TRYING,
        RUNNING
    }

    /** A copy in which the input isn't known to work. */
    Replication trying() {
        return new Replication(
                source,
                Input.TRYING,
                inputErrno,
                inputError,
                applier,
                applierErrno,
                applierError,
                received,
                inputs,
                semiSync,
                connections);
    }

    /** True if received changes are being applied without error, or if there is no source. */
    boolean applying() {
        return source == null || (applier && applierErrno == 0);
    }
}
