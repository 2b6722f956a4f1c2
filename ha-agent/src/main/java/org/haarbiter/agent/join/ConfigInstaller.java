package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.haarbiter.common.join.JoinException;

/** Installs the arbiter's settings in a server's configuration, so that they are read last. Runs as root. */
interface ConfigInstaller {

    /**
     * Replaces the installed settings; no lines remove them. Idempotent.
     *
     * @param lines without blank lines and comments. Untrusted: any process of the server's user can send them
     * @throws JoinException if a line is not allowed; nothing is changed then
     */
    void install(List<String> lines) throws IOException, JoinException;

    boolean isInstalled() throws IOException, JoinException;

    /** Removes what calls the agent from the server's unit. */
    default void removeHooks(HostChanges changes) throws IOException, JoinException {}

    /** The files that hold installed settings. After a release, the server's role needs those that are left. */
    default List<Path> files() throws IOException, JoinException {
        return List.of();
    }
}
