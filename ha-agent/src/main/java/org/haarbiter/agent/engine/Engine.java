package org.haarbiter.agent.engine;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.jspecify.annotations.Nullable;

/**
 * The agent's interface to one database server. Every command is idempotent.
 *
 * <p>Threading: one thread calls {@link #observe}, another the commands, and a third {@link #fence}. A fence may be
 * called at any time and must not wait for a running command. {@link #disconnectClients} may also be called during an
 * export or a rebuild. A command honours its timeout to within a few milliseconds and then throws
 * {@link EngineException}; the agent retries it while the goal is unchanged.
 */
public interface Engine extends AutoCloseable {

    /** The constant properties that the rules and the agent may use without knowing the engine's name. */
    EngineCapabilities capabilities();

    /**
     * Probes the server. Server conditions are results, not exceptions: dead, hung, rejecting, starting and unknown are
     * returned as {@link Observation#state()} with a detail message.
     */
    Observation observe(Duration timeout);

    /**
     * Registers a listener that is called once per process, from any thread, within milliseconds of the first sign of
     * its exit. Called once, before the first {@link #observe}.
     */
    void onExit(ExitListener listener);

    /**
     * Registers a listener that gets the request whenever this engine has killed the server's process. It is called on
     * the killing thread, and must not block.
     */
    default void onKill(Consumer<KillRequest> listener) {}

    /**
     * The path of the server's data directory as seen by the agent; null if the agent keeps no files there.
     * Thread-safe; does not block.
     */
    default @Nullable Path dataDirectory() {
        return null;
    }

    /**
     * True if the last probe showed that an agent has managed the server since it started. For engines without a
     * {@link #dataDirectory}, which store this marker in the server. Thread-safe; does not block.
     */
    default boolean hasAdoptionMarker() {
        return false;
    }

    /**
     * Notifies the engine that its member is adopted. Until then, probes, checks and housekeeping must not modify the
     * server. Thread-safe and idempotent; does not block.
     */
    default void markAdopted() {}

    /**
     * Reverses {@link #markAdopted}: from now on, probes, checks and housekeeping do not modify the server. Thread-safe
     * and idempotent; does not block.
     */
    default void markReleased() {}

    /**
     * Notifies the engine that the member is to be the primary of this epoch, before any promotion in that epoch.
     * Thread-safe; does not block.
     */
    default void markPrimary(long epoch) {}

    /**
     * Notifies the engine that a leader has confirmed this primary, and so receives what the probes find. Thread-safe;
     * does not block.
     *
     * @param validity how long the engine may assume that without another call; zero or negative ends the assumption
     */
    default void markLeaderContact(Duration validity) {}

    /**
     * Lets a replica send acks only on the connection that it has now, until the next {@link #follow}. Call it when no
     * agent will supervise the server: the leader drops a replica that stays disconnected, and no proof would count
     * the acks that it sent afterwards. Does nothing on any other server. Call after a probe, on any thread.
     *
     * <p>If the connection breaks, MariaDB reconnects without acks, and MySQL stops its receiver thread.
     *
     * @return false if the connection that the receiver is opening may still send acks; only {@link #seal} ends that
     */
    default boolean limitAcksToConnection(Duration timeout) throws EngineException {
        return true;
    }

    /**
     * Makes the server itself do what {@link #limitAcksToConnection} does, once the agent has exited or has not probed
     * it for this time. Thread-safe; does not block. It takes effect at the next probe.
     *
     * @param timeout zero for no expiry; otherwise rounded up to seconds
     */
    default void setAckExpiry(Duration timeout) {}

    /** True if the agent must obtain a certificate for the server from the masters. Does not block. */
    default boolean needsServerCertificate() {
        return false;
    }

    /**
     * Changes and restores the server's settings; null if the engine has none to change. Thread-safe; does not block.
     */
    default @Nullable ServerPreparer preparer() {
        return null;
    }

    /**
     * Kills the server process to simulate a crash in a drill. The server's supervisor restarts it.
     *
     * @throws EngineException if the process cannot be killed, or if killing it would not stop the member
     */
    void kill() throws EngineException;

    /**
     * Makes the server reject all client writes, and disconnects clients that may be waiting for an ack. Escalates from
     * a command to disconnecting the clients to killing the process, which always works. Commits that wait for an ack
     * keep waiting. After it returns, no further write can be acknowledged. The fence survives a restart because
     * servers are configured to start fenced.
     *
     * @param timeout the timeout for the command, for an engine that sends it over the network
     * @param gracePeriod a server that is only slow is not killed while grace time remains
     */
    void fence(Duration timeout, GracePeriod gracePeriod) throws EngineException;

    /**
     * As {@link #fence}, for a server that may be confirmed as the primary afterwards. It keeps its role and its
     * replicas if losing them could cost a full resync.
     */
    default void fenceProvisionally(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        fence(timeout, gracePeriod);
    }

    /** Fences the server with no grace period. */
    default void fence(Duration timeout) throws EngineException {
        fence(timeout, GracePeriod.NONE);
    }

    /**
     * Rejects new client writes but keeps replication to the replicas running; the first step of a switchover. If
     * running statements prevent this within the timeout, enables writes again and throws.
     *
     * @return an observation with the final position, made after writes were disabled; null if a separate probe is
     *     needed. All clients are blocked while the switchover waits for this position
     */
    @Nullable
    Observation drain(Duration timeout) throws EngineException;

    /**
     * Stops receiving from and acknowledging to any source; received transactions continue to be applied. On a former
     * primary, aborts commits that are still waiting for acks, killing the server if necessary. After the call returns,
     * the position that {@link #observe} reports is final.
     *
     * @return an observation made after the receiver stopped, which saves a probe; null if a separate probe is needed
     */
    @Nullable
    Observation seal(Duration timeout) throws EngineException;

    /**
     * Commits what waits for an ack on a fenced server, so that a {@link #seal} removes nothing. No client is told.
     * Does nothing unless the {@linkplain
     * org.haarbiter.common.model.position.ReplicationProtocol#positionHasWaitingCommits position includes} such
     * commits.
     */
    default void completeWaitingCommits(Duration timeout) throws EngineException {}

    /**
     * Lets other members replicate from this sealed server, until it is next sealed, promoted or repointed. It stays
     * read-only and keeps its position. Does nothing for a server that accepts replicas anyway.
     */
    default void serveReplicas(Duration timeout) throws EngineException {}

    /**
     * Applies everything up to {@code request.targetPosition()}, then enables writes. A call that has failed may be
     * repeated, even if the server has become writable.
     *
     * @param leaseValid checked immediately before writes are enabled; if false, they stay disabled and this method
     *     throws
     */
    void promote(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException;

    /**
     * Asks the server's own cluster to promote this replica, and waits until it is a primary. Only for engines whose
     * servers {@linkplain org.haarbiter.common.model.position.ReplicationProtocol#electsPrimary elect their primary}.
     *
     * @param epoch the group's epoch; a repeated call with the same epoch only waits
     * @param role the kind of {@linkplain TargetRole#isElection election}
     * @param primary the server to replace; the call throws and changes nothing if it is not this replica's source
     * @param leaseValid checked immediately before the request; if false, this method throws
     */
    default void elect(long epoch, TargetRole role, HostPort primary, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        throw new EngineException("the servers of engine " + capabilities().name() + " hold no elections");
    }

    /**
     * Performs the work deferred until after writes are enabled, such as removing the old source and enabling events.
     * It is also called after a {@link #promote} that has thrown although it enabled writes.
     */
    void finishPromotion(Duration timeout) throws EngineException;

    /**
     * Lets the stream's consumer write to a sealed member again after an earlier fence, such as a stop hook's.
     * Otherwise it could not find the stream's end. Client writes stay disabled.
     */
    default void resumeStream(Duration timeout) throws EngineException {}

    /** Rejects client writes, allows reads, and replicates from the source. */
    void follow(FollowRequest request, Duration timeout) throws EngineException;

    /**
     * Closes the network connections of applications to a former primary, so that their pools resolve the write name
     * again. Replicas, the agent and administrative sessions stay connected. With very many clients, one call may close
     * only some of them.
     *
     * @return the number of closed connections; 0 for an engine that cannot close connections
     */
    default int disconnectClients(Duration timeout) throws EngineException {
        return 0;
    }

    /**
     * Sets the number of acks that each commit on this writable primary waits for indefinitely; 0 for none.
     *
     * @param expectedAcks the last observed number. If it has been changed externally, the call throws and changes
     *     nothing, so that a probe can report the change first
     */
    void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException;

    /**
     * Helps commits of this writable primary to complete whose acks were lost. It does not wait for them, and may have
     * to be repeated.
     *
     * @param replicated a position that the required number of replicas have received. The agent ends the wait of no
     *     commit beyond it, but on MariaDB a queued commit that its client has already cancelled may complete next
     */
    default void releaseCommits(String replicated, Duration timeout) throws EngineException {}

    /**
     * Has these transactions read from the server's logs in the background. Later observations have the result in their
     * checks. Only for MySQL. Thread-safe; does not block.
     *
     * @param gtids empty for none, which discards the result
     */
    default void inspectErrantTransactions(String gtids) {}

    /**
     * Commits an empty transaction on this writable MySQL primary for GTIDs that it lacks. It returns early to let
     * other commands run, or if a commit waits for its acks, so it may have to be repeated.
     *
     * @param leaseValid checked before each commit; if false, the method returns
     */
    default void commitEmptyTransactions(String gtids, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        throw new EngineException("engine " + capabilities().name() + " has no empty transactions");
    }

    /**
     * Records GTIDs as executed on this read-only MySQL server, which can then replicate from a source that has purged
     * them. It commits nothing, and so needs no acks.
     */
    default void skipPurgedTransactions(String gtids, Duration timeout) throws EngineException {
        throw new EngineException("engine " + capabilities().name() + " cannot skip transactions");
    }

    /**
     * Exports the transactions that this server has and the primary does not, before they are overwritten. The server
     * must be running, fenced and sealed. A repeated call returns the same file. If the log was reset, everything since
     * the reset is exported.
     *
     * @param primaryPosition the primary's position, in the engine's format
     * @param directory the target directory; created with owner-only permissions if it does not exist
     * @return the durably written export; null if there are no errant transactions
     * @throws EngineException if a complete export is not possible: the server is writable or still receiving,
     *     transactions are not yet applied, binary logs were purged, the program that reads them is missing, or the
     *     timeout expired. No file is left
     */
    @Nullable
    ErrantTransactions exportErrantTransactions(String primaryPosition, Path directory, Duration timeout)
            throws EngineException;

    /**
     * Replaces all data of this server with the donor's, so call {@link #exportErrantTransactions} first. On return,
     * the server is fenced as by {@link #fence}, has no source, has kept its own identity, and is at the donor's
     * position as of the end of the transfer; {@link #follow} makes it a replica.
     *
     * <p>The caller must ensure that the server is fenced, that no master counts it as electable or as a sync replica,
     * and that the donor keeps running. A rebuild may take hours and stops the server process at least once, so it
     * needs its own thread. Meanwhile {@link #observe} and {@link #fence} may be called; all other commands are
     * rejected.
     *
     * <p>Before any data is destroyed, a marker is written to the agent's state directory; it is removed only on
     * success. While it exists, even after a failure or a restart of the agent or server,
     * {@link Observation#hasValidData()} is false, and {@link #promote}, {@link #drain}, {@link #seal} and
     * {@link #follow} are rejected, because the server may be empty yet appear healthy. The caller must not report its
     * data as complete, and must retry the rebuild; a transfer that completed in the meantime is detected.
     *
     * @param donor the client address of a healthy server in the same group
     * @param progress called on the calling thread, about twice per second
     * @throws EngineException on failure; the message states whether the data is unchanged (in which case there is no
     *     marker)
     */
    void rebuild(HostPort donor, ProgressListener progress, Duration timeout) throws EngineException;

    /**
     * As {@link #rebuild(HostPort, ProgressListener, Duration)}, with the leader's restrictions. Only MySQL and
     * MariaDB have automatic attempts.
     */
    default void rebuild(HostPort donor, RebuildOptions options, ProgressListener progress, Duration timeout)
            throws EngineException {
        rebuild(donor, progress, timeout);
    }

    /**
     * Checks whether the local server could replicate from the given server. Connects and logs in with the local
     * replication settings, but transfers no data. Called on a dedicated thread. A fenced or starting server passes.
     *
     * @param server the replication address of another server in the group
     * @return why replication would fail; null if it would work, if that is unknown, or if members do not replicate
     *     from each other
     */
    default @Nullable ConnectivityFailure checkConnectivity(HostPort server, Duration timeout) {
        return null;
    }

    /**
     * Measures the server's use of disk, memory and connections, and omits what is unknown. Called on a dedicated
     * thread, which a hung disk may block.
     *
     * @throws EngineException if the measurement fails
     */
    default List<ResourceUsage> measureUsage() throws EngineException {
        return List.of();
    }

    /** The replication accounts that the agent maintains; null if the operator does. */
    default @Nullable ManagedAccounts managedAccounts() {
        return null;
    }

    /** Truncates the server's log after a crash; null if the server needs no help with that. */
    default @Nullable LogTruncator logTruncator() {
        return null;
    }

    /** The connection limits and rejection counts of the engine's own listeners. */
    default List<ConnectionLimits> connectionLimits() {
        return List.of();
    }

    /** Stops threads and closes connections without changing the server. */
    @Override
    void close();
}
