package org.haarbiter.common.model.report;

import org.haarbiter.common.model.position.ReplicationProtocol;

/**
 * The acks that a server's commits wait for.
 *
 * @param syncReplicas the number of replicas that currently acknowledge commits; -1 if the engine has no sync replicas
 * @param requiredAcks the number of acks that a commit waits for without a timeout; 0 if it does not wait, -1 if
 *     the server responds, but has not shown its settings to this agent yet
 * @param waitingMillis how long commits have waited for acks without any completing, in ms; 0 if none is waiting, -1 if
 *     unknown
 * @param waitingCommits the server's own commits that have begun but are not in its position yet, as a GTID set.
 *     Replicas may already have received and acknowledged them. Empty for MariaDB, whose position includes such
 *     commits, and for engines whose commits do not wait
 * @param cancelled the commits that the server has completed without the required acks
 * @param unackedUpTo for a MariaDB primary that has required acks, a position that contains every commit that it has
 *     completed without one; empty if unknown. It may include commits that were still waiting. After a restart it is
 *     reported only if the server has all the others, so no client saw the part succeed that the server now lacks
 * @param replicas the connections that may acknowledge
 */
public record AckStatus(
        int syncReplicas,
        int requiredAcks,
        long waitingMillis,
        String waitingCommits,
        CancelledCommits cancelled,
        String unackedUpTo,
        ReplicaConnections replicas) {
    /** Nothing is known. */
    public static final AckStatus UNKNOWN = new AckStatus(-1, 0, -1);

    /** Creates a value whose connections are unknown. */
    public AckStatus(int syncReplicas, int requiredAcks, long waitingMillis) {
        this(syncReplicas, requiredAcks, waitingMillis, "", CancelledCommits.NONE, "", ReplicaConnections.UNKNOWN);
    }

    /** True if commits are known to wait for fewer acks than this. */
    public boolean requiresFewerThan(int acks) {
        return requiredAcks >= 0 && requiredAcks < acks;
    }

    /** See {@link CancelledCommits#upTo}. */
    public String cancelledUpTo() {
        return cancelled.upTo();
    }

    /** A copy with these cancelled commits. */
    public AckStatus withCancelled(CancelledCommits commits) {
        return new AckStatus(syncReplicas, requiredAcks, waitingMillis, waitingCommits, commits, unackedUpTo, replicas);
    }

    /** A copy with these waiting commits. */
    public AckStatus withWaiting(long millis, String commits) {
        return millis == waitingMillis && commits.equals(waitingCommits)
                ? this
                : new AckStatus(syncReplicas, requiredAcks, millis, commits, cancelled, unackedUpTo, replicas);
    }

    /** True if too few replicas are attached to a primary that cannot wait for them, such as Redis (NOREPLICAS). */
    public boolean rejectsWrites(ReplicationProtocol protocol) {
        return protocol.maxRequiredAcks() == 0 && syncReplicas >= 0 && syncReplicas < requiredAcks;
    }
}
