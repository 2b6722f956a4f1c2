package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.settings.Credentials;

/** The engine's part of a join or a leave: an administrator's session with one running server. */
interface ServerSetup extends AutoCloseable {

    /** The value of the agent's setting {@code engine}. */
    String engine();

    /** The product and its version, for display. */
    String description();

    /** The port for clients and replicas. */
    int port();

    Path dataDirectory();

    /** The other directories whose disks the agent tests. */
    default Set<Path> logDirectories() throws JoinException {
        return Set.of();
    }

    /** Where the server's settings go: the operands for {@link ServerSetups#installer}. Changes nothing. */
    List<String> configTarget() throws IOException, JoinException;

    /** The agent's section {@code server}, except for the accounts, {@code data-directory} and the commands. */
    Map<String, Object> serverSettings(AgentLayout layout, int backupPort);

    /** The keys of the section {@code server} with which the agent reaches its server at this host over TLS. */
    default Map<String, Object> tlsSettings(String host) {
        return Map.of();
    }

    /** Additional lines for the section {@code [Service]} of the agent's unit. */
    default List<String> unitSettings() {
        return List.of();
    }

    /** Creates the agent's account, and whatever the agent needs to create the replication account. Idempotent. */
    void install(Credentials agent, HostChanges changes) throws IOException, JoinException;

    /**
     * Reverses {@link #install}, and drops the replication accounts unless a release may have left them in use.
     * Idempotent.
     *
     * @param replicationUser their name without the generation
     */
    void uninstall(String agentUser, String replicationUser, HostChanges changes) throws IOException, JoinException;

    @Override
    void close();
}
