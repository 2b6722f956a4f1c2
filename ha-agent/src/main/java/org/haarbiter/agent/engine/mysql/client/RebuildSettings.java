package org.haarbiter.agent.engine.mysql.client;

import java.nio.file.Path;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * The settings for exporting a former primary's errant transactions and for replacing a server's data.
 *
 * @param stateDirectory the agent's state directory, which holds the marker of a running rebuild
 * @param toolsDirectory searched for the server's programs before PATH; null for PATH alone
 * @param stopCommand a shell command that stops the server and keeps it stopped; null if there is none
 * @param startCommand a shell command that starts the server; null if there is none
 * @param backupPort the port on which each MariaDB agent serves backups, on its server's host; 0 for none
 * @param tls the TLS settings for backups; null for plaintext connections
 */
public record RebuildSettings(
        Path stateDirectory,
        @Nullable Path toolsDirectory,
        @Nullable String stopCommand,
        @Nullable String startCommand,
        int backupPort,
        @Nullable TlsSettings tls) {}
