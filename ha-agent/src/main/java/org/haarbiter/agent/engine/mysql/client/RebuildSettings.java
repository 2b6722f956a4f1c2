package org.haarbiter.agent.engine.mysql.client;

import java.nio.file.Path;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * The settings for exporting a former primary's errant transactions and for replacing a server's data.
 *
 * @param stateDirectory the agent's state directory, which holds the marker of a running rebuild
 * @param toolsDirectory searched for the server's programs before PATH; null for PATH alone
 * @param commands the commands that stop, start and configure the server
 * @param backupPort the port on which each MariaDB agent serves backups, on its server's host; 0 for none
 * @param tls the TLS settings for backups; null for plaintext connections
 */
public record RebuildSettings(
        Path stateDirectory,
        @Nullable Path toolsDirectory,
        ServerCommands commands,
        int backupPort,
        @Nullable TlsSettings tls) {}
