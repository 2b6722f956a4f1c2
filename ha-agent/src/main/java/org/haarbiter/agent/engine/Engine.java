package org.haarbiter.agent.engine;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.model.ConnectivityFailure;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.jspecify.annotations.Nullable;

/**
 * One database server as its agent handles it. Every command is idempotent: asked for twice, it finds its work done.
 *
 * <p>Threads: {@link #observe} is called by one thread, the commands by another, and {@link #fence} by a third, at any
 * moment, also while a command is under way; it must not wait for that command. A command keeps to its time limit
 * within a few milliseconds and throws {@link EngineException} when it runs out; the goal stands, so it is asked again.
 */
public interface Engine extends AutoCloseable {

    /** The traits that rules and agent may know of the engine without knowing its name; constant. */
    EngineCapabilities capabilities();

    /**
     * Looks at the server. A condition of the server is an answer, not an exception: dead, hung, refusing, starting and
     * "can't tell" are {@link Observation#state()}s with a sentence.
     */
    Observation observe(Duration timeout);

    /**
     * Has {@code listener} called at the first sign that the process ends, from any thread, within milliseconds and once
     * for each process. Called once, before the first {@link #observe}.
     */
    void onExit(ExitListener listener);

    /** The server's data directory as the agent reaches it; null if the agent keeps no files there. Any thread; does not block. */
    default @Nullable Path dataDirectory() {
        return null;
    }

    /**
     * True if the last probe showed that an agent has managed the server since it started. For engines without a {@link #dataDirectory},
     * which keep this evidence in the server. Any thread; does not block.
     */
    default boolean hasAdoptionMarker() {
        return false;
    }

    /**
     * Tells the engine that its member is adopted. Until then probes, checks and housekeeping must change nothing on the server. Any
     * thread, any number of times; does not block.
     */
    default void markAdopted() {}

    /**
     * Kills the server's process, as a fault would: for drills. Whoever supervises the server starts it again.
     *
     * @throws EngineException where it can't, or where that wouldn't end the member
     */
    void kill() throws EngineException;

    /**
     * Makes the server refuse every client's write, and end the clients that may wait for an acknowledgement. Climbs a
     * ladder: ask, cut the clients, kill the process; the last rung always works. When it returns, nothing more can be
     * acknowledged. It holds over a restart because servers are configured to start fenced.
     *
     * @param timeout how long an engine that speaks over the network may take to be asked
     * @param gracePeriod a server that is merely slow isn't killed while some is left
     */
    void fence(Duration timeout, GracePeriod gracePeriod) throws EngineException;

    /** Fences a server that must be closed now, without any patience. */
    default void fence(Duration timeout) throws EngineException {
        fence(timeout, GracePeriod.NONE);
    }

    /**
     * Refuses new client writes but leaves replication to the replicas running: the first step of a planned switch.
     * Throws, with writes open again, if running statements don't let that happen in time.
     *
     * @return the command's own observation of the server after writes were refused, with the final position. All clients wait while
     *     the switch waits for that position. Null if only a probe can tell
     */
    @Nullable
    Observation drain(Duration timeout) throws EngineException;

    /**
     * Stops receiving from, and acknowledging to, any source; what was received goes on being applied. On a former primary it ends the
     * commits that still wait for acknowledgements, if need be by killing the server. When the call returns, the position that
     * {@link #observe} reports is final.
     *
     * @return the command's own observation of the server after the input was stopped, which saves a probe for the position. Null if
     *     only a probe can tell
     */
    @Nullable
    Observation seal(Duration timeout) throws EngineException;

    /**
     * Applies everything up to {@code promotion.upTo()}, then opens writes.
     *
     * @param leaseValid asked immediately before writes open; where it says no, they stay closed and this throws
     */
    void promote(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException;

    /** Does what promotion left for after the opening: forgets the old source, enables events and the like. */
    void finishPromotion(Duration timeout) throws EngineException;

    /** Refuses client writes, allows reads, and follows the source. */
    void follow(FollowRequest request, Duration timeout) throws EngineException;

    /**
     * Closes the network connections of applications to a former primary, so that their pools resolve the write name again. Replicas,
     * the agent and administrative sessions stay connected. With very many clients, one call may close only some of them.
     *
     * @return the number of closed connections; 0 for an engine that cannot close connections
     */
    default int disconnectClients(Duration timeout) throws EngineException {
        return 0;
    }

    /**
     * Sets how many acknowledgements each commit of this open primary waits for, without time limit; 0 for none.
     *
     * @param expectedAcks the number that commits were last seen to wait for. If the number differs now, somebody else has changed it. The
     *     call then throws and changes nothing, so that a probe can report the change first
     */
    void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException;

    /**
     * Saves the transactions that this server holds and the primary lacks, before anything overwrites them. For a fenced and
     * sealed server that runs. Asked for twice, it finds the same file. If the log was reset, everything since the reset is saved.
     *
     * @param primaryPosition what the primary holds, in the engine's own form
     * @param directory where the file goes; made where it is missing, for its owner only
     * @return what was saved, durably; null where the primary lacks nothing
     * @throws EngineException where it can't be done as a whole: the server takes writes or still receives, a part isn't
     *     applied yet, binary logs were purged, the program that reads them is missing, or the limit has passed. There is no
     *     file then
     */
    @Nullable
    ErrantTransactions exportErrantTransactions(String primaryPosition, Path directory, Duration timeout)
            throws EngineException;

    /**
     * Replaces all data of this server by a copy of the donor's. What this server held is gone: {@link #exportErrantTransactions} comes first.
     * When it returns, the server is fenced as {@link #fence} leaves it, follows nobody, has kept its own identity, and its
     * position is the donor's at the copy's end; {@link #follow} makes it a replica.
     *
     * <p>The caller sees to it beforehand that the server is fenced, that no master counts it as electable or as one that
     * acknowledges, and that the donor runs and keeps running. It may take hours and ends the server's process at least once:
     * it needs a thread of its own, beside which {@link #observe} goes on and {@link #fence} may be called; every other command
     * is refused meanwhile.
     *
     * <p>Before anything is destroyed a marker is written to the agent's state directory, and it is removed only after success.
     * While it is there, also after a failure and after restarts of agent and server, {@link Observation#rebuilding()} is true,
     * and {@link #promote}, {@link #drain}, {@link #seal} and {@link #follow} are refused: the server may be empty and healthy.
     * The caller must not report its history as complete, and asks for a rebuild again; a copy that was completed in the
     * meantime is recognised.
     *
     * @param donor a healthy server of the same group, as its clients reach it
     * @param progress told from the calling thread, about twice a second
     * @throws EngineException where it failed; the message says whether the data is as before (then there is no marker)
     */
    void rebuild(HostPort donor, ProgressListener progress, Duration timeout) throws EngineException;

    /**
     * Tries whether a replica beside this agent could follow the given server. It connects and logs in as a replica, with what
     * replication here would use, and begins no copy. Called by a thread of its own. A server that is fenced or starting is no problem.
     *
     * @param server another server of the group, as its replicas reach it
     * @return why a replica couldn't follow; null if it could, if that can't be told, or if members don't follow each other
     */
    default @Nullable ConnectivityFailure checkConnectivity(HostPort server, Duration timeout) {
        return null;
    }

    /** The limits of the engine's own ports, with their refusals. */
    default List<ConnectionLimits> connectionLimits() {
        return List.of();
    }

    /** Ends threads and connections; leaves the server as it is. */
    @Override
    void close();
}
