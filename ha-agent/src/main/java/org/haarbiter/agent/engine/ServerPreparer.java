package org.haarbiter.agent.engine;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Purpose;

/**
 * Changes a running server's settings for {@code hactl adopt}, and restores them for {@code hactl release}. The
 * original values are stored in the agent's state directory before the first change, so every method is idempotent and
 * survives a restart of the agent.
 *
 * <p>Threading: one dedicated thread calls these methods, concurrently with the {@link Engine}'s probes and commands.
 * Each method throws {@link EngineException} with a message for the operator if it fails or times out.
 */
public interface ServerPreparer {

    /** The changes that are still needed, in order; empty if there are none. Changes nothing. */
    List<ServerChange> plan(Purpose purpose, Duration timeout) throws EngineException;

    /**
     * Describes each replica that is connected to the server; empty if the probe reports them all, or there are none.
     */
    default List<String> connectedReplicas(Duration timeout) throws EngineException {
        return List.of();
    }

    /**
     * Applies the online changes up to and including this stage. For a release, the agent has already stopped enforcing
     * a role, and the server keeps the role that it has.
     */
    void applyOnline(Purpose purpose, int stage, Duration timeout) throws EngineException;

    /**
     * Called before the first change of a new member's server. Throws if it cannot become a replica of the other
     * servers.
     */
    default void beginAddition(Duration timeout) throws EngineException {}

    /** Tells the preparer the addresses of the group's other servers, before each task. */
    default void setOtherServers(Collection<HostPort> servers) {}

    /**
     * Applies the change of {@link ServerChange#VERIFICATION_STAGE}.
     *
     * @param reconnect makes the agent call {@link Engine#follow} again if the server is a replica; does not block
     */
    default void changeVerification(Purpose purpose, Runnable reconnect, Duration timeout) throws EngineException {}

    /** Installs the configuration with which the server starts fenced, or removes it for a release. */
    void configure(Purpose purpose, Duration timeout) throws EngineException;

    /**
     * Restarts a server that is not the primary, so that the changes that need a restart take effect. The server starts
     * read-only.
     *
     * @param resumeReplication true while the agent enforces no role, so that this method must let the server replicate
     *     and serve reads as it did before the restart. It can turn false meanwhile, because
     *     {@code hactl promote} adopts a group at once
     */
    void restart(Purpose purpose, BooleanSupplier resumeReplication, Duration timeout) throws EngineException;

    /**
     * Deletes the stored original values and the engine's files in the data directory, once a release has no changes
     * left.
     */
    void finishRelease() throws EngineException;
}
