package org.haarbiter.master.raft;

import java.io.IOException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.GenerationResponse;

/**
 * Keeps masters of different generations apart. Every restore or recovery starts a new generation with a higher number;
 * a new arbiter cluster starts in generation 0. The logs of two generations have no common history. Raft cannot detect
 * that and would mix them.
 *
 * <p>A master accepts Raft requests only from its own generation. While its log is empty, it joins the generation of
 * the first leader that sends it entries. A master with a log that finds a later generation is superseded. Thread-safe.
 */
final class GenerationGuard {

    /** Receives the changes. Called on the network thread. */
    interface Listener {
        /** Stores the generation durably, before the first entry of it is accepted. */
        void onJoined(long generation) throws IOException;

        /** The peer has a later generation. May be called repeatedly. */
        void onSuperseded(HostPort peer, long generation);
    }

    private final Listener listener;
    private volatile long generation;
    private volatile boolean logEmpty;
    private volatile boolean logOpen;

    /** Creates a guard in generation 0 that reports nothing until {@link #onLogOpened}. */
    GenerationGuard(Listener listener) {
        this.listener = listener;
    }

    /** Creates a guard that stays in generation 0, for a transport without a log. */
    static GenerationGuard withoutLog() {
        return new GenerationGuard(new Listener() {
            @Override
            public void onJoined(long generation) throws IOException {
                throw new IOException("this transport has no log");
            }

            @Override
            public void onSuperseded(HostPort peer, long generation) {
                throw new IllegalStateException("this transport has no log");
            }
        });
    }

    /** Sets the generation of the data directory. Must be called before any connection exists. */
    void setGeneration(long storedGeneration) {
        generation = storedGeneration;
    }

    /** Records that the log is open, and whether it is empty. */
    void onLogOpened(boolean empty) {
        logEmpty = empty;
        logOpen = true;
    }

    /** Records that the log has an entry. */
    void onLogWritten() {
        logEmpty = false;
    }

    long generation() {
        return generation;
    }

    GenerationResponse response() {
        return GenerationResponse.newBuilder()
                .setGeneration(generation)
                .setLogEmpty(logEmpty)
                .setFormatVersion(FormatVersion.CURRENT)
                .build();
    }

    /**
     * Decides whether a request from a master of the given generation is processed. For the network thread.
     *
     * @throws IOException if this master must join that generation and cannot store it
     */
    boolean admits(RaftMessageKind request, long peerGeneration) throws IOException {
        if (request == RaftMessageKind.PING || request == RaftMessageKind.LAST_INDEX) {
            return true;
        }
        if (!logEmpty || peerGeneration < generation) {
            return peerGeneration == generation;
        }
        if (request == RaftMessageKind.APPEND || request == RaftMessageKind.INSTALL_SNAPSHOT) {
            if (peerGeneration != generation) {
                listener.onJoined(peerGeneration);
                generation = peerGeneration;
            }
            logEmpty = false;
        }
        return true;
    }

    /**
     * Evaluates the response of a master that this one has connected to. Incoming connections can never supersede a
     * master.
     */
    void onPeerResponse(HostPort peer, GenerationResponse response) {
        if (logOpen && !logEmpty && response.getGeneration() > generation) {
            listener.onSuperseded(peer, response.getGeneration());
        }
    }
}
