package org.haarbiter.agent.engine;

import java.nio.file.Path;

/**
 * The saved transactions that only a former primary held.
 *
 * @param file the file that holds them, as SQL with every row as a comment; readable by its owner only. On Redis it is a snapshot of
 *     all the server's data, with an explanatory text beside it
 * @param positions their positions, in the engine's own form. On MySQL a GTID set; on MariaDB the first and the last GTID of each
 *     domain, as {@code 0-1-101..0-1-140}. On Redis the part of the history
 * @param transactions the number of transactions, at least 1; on Redis bytes of the replication stream
 * @param bytes size of the file
 */
public record ErrantTransactions(Path file, String positions, long transactions, long bytes) {}
