package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.SqlQueries;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.rebuild.ExternalTools;
import org.haarbiter.agent.engine.mysql.rebuild.MariadbErrantTransactions;
import org.haarbiter.agent.engine.mysql.rebuild.RebuildCoordinator;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a MariaDB replica's applier continue after harmless local statements. FLUSH PRIVILEGES, ANALYZE TABLE and
 * similar statements get a local GTID. With gtid_strict_mode, the primary's next transaction then stops the applier,
 * because it has the same sequence number. If the binary log proves that all local transactions are such statements,
 * strict mode is suspended for that one transaction. Local data changes are never skipped.
 */
final class LocalGtidSkipper {
    private static final Logger LOG = LoggerFactory.getLogger(LocalGtidSkipper.class);

    static final int OUT_OF_ORDER = 1950;

    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final Duration SKIP_TIMEOUT = Duration.ofSeconds(3);
    private static final long POLL_NANOS = 10_000_000;
    private static final long MAX_EXPORT_BYTES = 1 << 18;

    /**
     * Matches statements that change no data, and the lines that mariadb-binlog writes around each statement. Every
     * line must match.
     */
    private static final Pattern HARMLESS = Pattern.compile(
            "(?i)\\s*|#(?!##|\\d+ .*(_rows|Table_map)).*|/\\*.*|SET .*|DELIMITER .*|use `.*|ROLLBACK ?/\\*.*"
                    + "|(FLUSH|ANALYZE|OPTIMIZE|REPAIR|CHECK)\\s.*"
                    // The base64-encoded format description event. Row events are encoded too, but also appear as
                    // comments.
                    + "|BINLOG '|[A-Za-z0-9+/=]+|'/\\*.*");

    private record History(MariadbQueries.Positions positions, String serverId) {}

    private record LoggedHistory(History history, SqlQueries.BinaryLogs logs) {}

    private static final Query<LoggedHistory> LOGGED_HISTORY = MariadbQueries.POSITIONS
            .and(MariadbQueries.SERVER_ID, History::new)
            .and(SqlQueries.BINARY_LOGS, LoggedHistory::new);

    private LocalGtidSkipper() {}

    /**
     * Restarts an applier that has stopped with {@link #OUT_OF_ORDER}, if the local statements changed no data.
     *
     * @param session stays usable
     */
    static void skip(Path dataDirectory, RebuildCoordinator rebuilds, MysqlConnection session) throws MysqlException {
        Deadline deadline = Deadline.after(TIMEOUT);
        LoggedHistory server = session.run(LOGGED_HISTORY, deadline);
        History history = server.history();
        String applied = history.positions().replicated();
        MariadbErrantTransactions errant = new MariadbErrantTransactions(
                parse(applied), parse(history.positions().logged()), parse(applied));
        List<Path> logs = server.logs().paths(dataDirectory);
        try {
            if (errant.isEmpty() || !isHarmless(rebuilds, errant, history.serverId(), logs, deadline)) {
                return;
            }
        } catch (EngineException | IOException e) {
            LOG.warn("cannot inspect this replica's local transactions: {}", ErrorText.of(e));
            return;
        }
        LOG.warn("restarting the applier: it stopped on local transactions ({}) that changed no data", errant.key());
        try {
            session.run("SET GLOBAL gtid_strict_mode=0;START SLAVE SQL_THREAD", deadline);
            Deadline skipDeadline = Deadline.after(SKIP_TIMEOUT);
            while (session.run(MariadbQueries.POSITIONS, deadline).replicated().equals(applied)
                    && !skipDeadline.hasPassed()) {
                LockSupport.parkNanos(POLL_NANOS);
            }
        } finally {
            session.run("SET GLOBAL gtid_strict_mode=1", Deadline.after(TIMEOUT));
        }
    }

    private static boolean isHarmless(
            RebuildCoordinator rebuilds,
            MariadbErrantTransactions errant,
            String serverId,
            List<Path> logs,
            Deadline deadline)
            throws EngineException, IOException {
        Path directory = Files.createTempDirectory("ha-agent-local-gtids-");
        try {
            Path file = rebuilds.exporter(errant)
                    .export(serverId, logs, directory, deadline)
                    .file();
            try {
                return Files.size(file) <= MAX_EXPORT_BYTES && isHarmless(file);
            } finally {
                ExternalTools.deleteQuietly(file);
            }
        } finally {
            ExternalTools.deleteQuietly(directory);
        }
    }

    static boolean isHarmless(Path file) throws IOException {
        try (Stream<String> lines = Files.lines(file, StandardCharsets.ISO_8859_1)) {
            return lines.allMatch(line -> HARMLESS.matcher(line).matches());
        }
    }
}
