package org.haarbiter.agent.engine.mysql;

import java.nio.file.Path;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * The settings for saving a former primary's surplus and for replacing a server's data.
 *
 * @param stateDirectory the agent's own directory, where it notes that a rebuild is under way
 * @param toolsDirectory where the server's programs are looked for before PATH; null for PATH alone
 * @param stopCommand a shell command that stops the server and keeps it stopped; null if there is none
 * @param startCommand a shell command that starts the server; null if there is none
 * @param backupPort the port at which the agents of MariaDB servers hand out copies, each at its server's host; 0 for none
 * @param tls the TLS settings for these copies; null for plain connections
 */
public record RebuildSettings(
        Path stateDirectory,
        @Nullable Path toolsDirectory,
        @Nullable String stopCommand,
        @Nullable String startCommand,
        int backupPort,
        @Nullable TlsSettings tls) {}
