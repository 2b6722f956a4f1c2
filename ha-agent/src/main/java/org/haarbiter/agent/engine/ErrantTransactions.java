package org.haarbiter.agent.engine;

import java.nio.file.Path;

/**
 * An export of the transactions that only a former primary had.
 *
 * @param file the export, as SQL with every row as a comment; readable only by its owner. On Redis, a snapshot of all
 *     the server's data, which may be in the server's own directory, with its permissions
 * @param positions their positions, in the engine's format. On MySQL a GTID set; on MariaDB the first and the last GTID
 *     of each domain, as {@code 0-1-101..0-1-140}; on Redis the range of the replication history
 * @param transactions the number of transactions, at least 1; on Redis bytes of the replication stream
 * @param bytes the size of the file
 */
public record ErrantTransactions(Path file, String positions, long transactions, long bytes) {}
