package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.words.DomainGtids;
import org.haarbiter.words.PositionKind;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Helps a MariaDB replica's applier past the replica's own harmless statements. FLUSH PRIVILEGES, ANALYZE TABLE and the like get a
 * GTID of the replica's own. With gtid_strict_mode the primary's next transaction then stops the applier, since it has the same
 * number. If the binary log proves that only such statements came in between, the applier is helped past that one transaction. Data
 * that only this server has is never passed over.
 */
final class OwnStatements {
    private static final Logger LOG = LoggerFactory.getLogger(OwnStatements.class);

    static final int OUT_OF_ORDER = 1950;

    private static final long LIMIT_NANOS = 10_000_000_000L;
    private static final long PASS_NANOS = 3_000_000_000L;
    private static final long POLL_NANOS = 10_000_000;
    private static final long LONGEST = 1 << 18;

    /** Matches statements that change no data, and the lines that mariadb-binlog writes around each statement. Every line must match. */
    private static final Pattern HARMLESS = Pattern.compile(
            "(?i)\\s*|#(?!##|\\d+ .*(_rows|Table_map)).*|/\\*.*|SET .*|DELIMITER .*|use `.*|ROLLBACK ?/\\*.*"
                    + "|(FLUSH|ANALYZE|OPTIMIZE|REPAIR|CHECK)\\s.*"
                    // The description of the log's format, encoded. Rows are encoded as well, and shown as comments
                    // beside.
                    + "|BINLOG '|[A-Za-z0-9+/=]+|'/\\*.*");

    private static final String POSITIONS = "SELECT @@global.gtid_slave_pos, @@global.gtid_binlog_state";

    private OwnStatements() {}

    /**
     * Restarts an applier that has stopped with {@link #OUT_OF_ORDER}, if the replica's own statements changed no data.
     *
     * @param session stays usable
     */
    static void pass(MariadbEngine engine, Session session) throws SqlProblem {
        long deadline = System.nanoTime() + LIMIT_NANOS;
        List<Rows> results = session.run(
                POSITIONS + ";SELECT @@server_id;SELECT @@global.log_bin_basename;SHOW BINARY LOGS", deadline);
        String applied = results.get(0).text(0, 0);
        MariadbSurplus surplus =
                new MariadbSurplus(parse(applied), parse(results.get(0).text(0, 1)), parse(applied));
        Path base = engine.settings().dataDirectory().resolve(results.get(2).text(0, 0));
        List<Path> logs = new ArrayList<>();
        for (int i = 0; i < results.get(3).size(); i++) {
            logs.add(base.resolveSibling(results.get(3).text(i, 0)));
        }
        try {
            if (surplus.isEmpty() || !harmless(engine, surplus, results.get(1).text(0, 0), logs, deadline)) {
                return;
            }
        } catch (EngineException | IOException e) {
            LOG.warn("looking what this replica has written itself: {}", e.getMessage());
            return;
        }
        LOG.warn("the applier stopped at this replica's own {}, which changed no data: it goes on", surplus.key());
        try {
            session.run("SET GLOBAL gtid_strict_mode=0;START SLAVE SQL_THREAD", deadline);
            long end = System.nanoTime() + PASS_NANOS;
            while (session.run(POSITIONS, deadline).get(0).text(0, 0).equals(applied) && System.nanoTime() - end < 0) {
                LockSupport.parkNanos(POLL_NANOS);
            }
        } finally {
            session.run("SET GLOBAL gtid_strict_mode=1", System.nanoTime() + LIMIT_NANOS);
        }
    }

    private static DomainGtids parse(String text) {
        return (DomainGtids) PositionKind.MARIADB_GTID.parse(text);
    }

    private static boolean harmless(
            MariadbEngine engine, MariadbSurplus surplus, String serverId, List<Path> logs, long deadline)
            throws EngineException, IOException {
        Path directory = Files.createTempDirectory("ha-agent-own-");
        try {
            Path file = new SurplusFile(engine.tools(), surplus)
                    .keep(serverId, logs, directory, deadline)
                    .file();
            try {
                return Files.size(file) <= LONGEST && harmless(file);
            } finally {
                Tools.discard(file);
            }
        } finally {
            Tools.discard(directory);
        }
    }

    static boolean harmless(Path file) throws IOException {
        try (Stream<String> lines = Files.lines(file, StandardCharsets.ISO_8859_1)) {
            return lines.allMatch(line -> HARMLESS.matcher(line).matches());
        }
    }
}
