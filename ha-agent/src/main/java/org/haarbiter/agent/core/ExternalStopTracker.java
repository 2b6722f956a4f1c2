package org.haarbiter.agent.core;

import java.util.stream.Stream;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ReplicationThreads;

/**
 * Tells the replication threads that an operator or a tool has stopped from those that the arbiter must start. The
 * server does not record who stopped a thread. So a stop counts as external if the thread has no error, a follow step
 * has succeeded in this server process, and no step since may have stopped that thread. Not thread-safe.
 */
final class ExternalStopTracker {
    /** The threads that no step may have left stopped. */
    private ReplicationThreads settled = ReplicationThreads.NONE;

    /**
     * The external stop that the latest follow step kept. A probe from before its end also shows the stops that it has
     * undone.
     */
    private ReplicationThreads kept = ReplicationThreads.NONE;

    private long followedNanos = Long.MIN_VALUE;

    /** False if the server has restarted since the latest follow step began. */
    private boolean followApplies;

    /** The previous agent's marker, until this agent knows whether it applies. */
    private String inherited = "";

    private String marker = "";

    /** See {@link AgentCore#replicationMarker}. */
    String marker() {
        return marker;
    }

    /** See {@link AgentCore#inheritReplicationMarker}. */
    void inherit(String previous) {
        inherited = previous;
    }

    /**
     * Call it while the goal is a replica's. A marker of an earlier epoch is void, because a seal may have come before
     * its update.
     */
    void update(String instance, long epoch) {
        if (!inherited.isEmpty()) {
            for (ReplicationThreads threads : ReplicationThreads.values()) {
                settled = inherited.equals(markerOf(threads, instance, epoch)) ? threads : settled;
            }
            inherited = "";
        }
        marker = markerOf(settled, instance, epoch);
    }

    private static String markerOf(ReplicationThreads threads, String instance, long epoch) {
        return threads == ReplicationThreads.NONE ? threads.name() : threads + " " + instance + " " + epoch;
    }

    /** See {@link AgentCore#isReceiverStoppedExternally}. */
    static boolean isReceiverStoppedExternally(String marker, Observation server) {
        return server.stoppedThreads().hasReceiver()
                && Stream.of(ReplicationThreads.RECEIVER, ReplicationThreads.BOTH)
                        .anyMatch(threads -> marker.startsWith(threads + " " + server.instance() + " "));
    }

    /**
     * The threads whose stop would be external. The engine applies that to their current state, which a probe may not
     * have seen yet.
     */
    ReplicationThreads settled() {
        return settled;
    }

    /**
     * The threads that are known to be stopped externally.
     *
     * @param fullResponseNanos when the replication state in this observation was requested
     */
    ReplicationThreads stopped(Observation server, long fullResponseNanos) {
        return settled.intersect(server.stoppedThreads())
                .intersect(fullResponseNanos >= followedNanos ? settled : kept);
    }

    /**
     * Records the start of a follow step.
     *
     * @param keptStopped the external stop that it leaves in place
     * @param reconfigures true if it stops the other threads for a moment
     */
    void onFollowStarted(ReplicationThreads keptStopped, boolean reconfigures) {
        kept = keptStopped;
        followApplies = true;
        if (reconfigures) {
            onFollowInterrupted();
        }
    }

    /** Records that a follow step may end with threads that it has stopped itself. */
    void onFollowInterrupted() {
        settled = kept;
        marker = settled == ReplicationThreads.NONE ? settled.name() : marker;
    }

    void onFollowSucceeded(long nowNanos) {
        settled = followApplies ? ReplicationThreads.BOTH : settled;
        followedNanos = nowNanos;
    }

    /**
     * Makes the next follow step start both threads: the server has a new process, or another step takes control of its
     * replication.
     */
    void reset() {
        settled = ReplicationThreads.NONE;
        kept = ReplicationThreads.NONE;
        followApplies = false;
        inherited = "";
        marker = settled.name();
    }
}
