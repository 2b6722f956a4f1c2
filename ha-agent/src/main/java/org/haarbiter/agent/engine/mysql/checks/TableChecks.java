package org.haarbiter.agent.engine.mysql.checks;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the application tables. The primary's agent reports tables that replicate slowly or unsafely. Every agent
 * reports which tables exist, so that the masters can detect tables that a replica is missing. Confined to one thread.
 */
final class TableChecks {
    private static final Logger LOG = LoggerFactory.getLogger(TableChecks.class);

    /**
     * The minimum size at which a table without a key is reported. A replica scans such a table for every few changed
     * rows, which is negligible for a smaller one.
     */
    private static final int LARGE_TABLE_BYTES = 64 << 20;

    private static final int MAX_REPORTED = 3;

    /** The system schemas. */
    private static final String SYSTEM_SCHEMAS = "('mysql', 'sys')";

    /**
     * Queries, in order: whether the server is read-only; the largest tables without a usable key; each database's
     * table count with a digest of the names; the same for indexes with their columns. Needs {@code SELECT ON mysql.*}.
     */
    private static final String SQL =
            "SELECT @@global.read_only;SELECT CONCAT(database_name, '.', table_name) FROM mysql.innodb_index_stats"
                    + " WHERE index_name='GEN_CLUST_INDEX' AND stat_name='size' AND stat_value * @@innodb_page_size >= "
                    + LARGE_TABLE_BYTES + " AND database_name NOT IN " + SYSTEM_SCHEMAS
                    + " ORDER BY stat_value DESC LIMIT " + MAX_REPORTED
                    // With persistent statistics, the default, InnoDB lists a table there when it is created.
                    + ";SELECT database_name, CONCAT(COUNT(*), '-', HEX(BIT_XOR(CRC32(LOWER(table_name)))))"
                    + " FROM mysql.innodb_table_stats WHERE @@global.innodb_stats_persistent=1 AND database_name NOT IN "
                    + SYSTEM_SCHEMAS
                    + " AND table_name NOT LIKE '#%' GROUP BY database_name ORDER BY database_name"
                    + ";SELECT database_name, CONCAT(COUNT(*), '-', HEX(BIT_XOR(CRC32(LOWER("
                    + "CONCAT_WS(' ', table_name, index_name, stat_description))))))"
                    + " FROM mysql.innodb_index_stats WHERE @@global.innodb_stats_persistent=1 AND database_name NOT IN "
                    + SYSTEM_SCHEMAS
                    + " AND stat_name LIKE 'n\\_diff%' AND table_name NOT LIKE '#%' GROUP BY database_name";

    /** The query for read-only databases, which MariaDB does not have. */
    private static final String READ_ONLY_SCHEMAS_SQL =
            ";SELECT SCHEMA_NAME FROM information_schema.SCHEMATA_EXTENSIONS"
                    + " WHERE OPTIONS LIKE '%READ ONLY=1%' ORDER BY SCHEMA_NAME";

    private static final Pattern SAFE_NAME = Pattern.compile("[\\w$]+\\.[\\w$]+");
    private static final Pattern ENCODED_CHAR = Pattern.compile("@([0-9a-f]{4})");

    private final SqlDialect dialect;

    /** The MyISAM tables, found by their files: listing them in SQL requires privileges on all data. */
    private final List<String> myisamTables;

    private final List<String> memoryTables;

    private final TreeMap<String, String> comparedValues = new TreeMap<>();

    /** Scans the data directory for MyISAM and MEMORY tables; finds none if the agent cannot read the files. */
    TableChecks(Path dataDirectory, SqlDialect dialect) {
        this.dialect = dialect;
        this.myisamTables = findTables(
                dataDirectory, "*.MYD", file -> file.toFile().length() > 0 ? String.valueOf(file.getFileName()) : null);
        this.memoryTables = findTables(dataDirectory, "*.{frm,sdi}", MemoryTableFiles::tableName);
    }

    /** Queries the server for the MyISAM and MEMORY tables that the account can see. */
    TableChecks(MysqlConnection session, Deadline deadline, SqlDialect dialect) throws MysqlException {
        this.dialect = dialect;
        this.myisamTables = queryTables(session, "MyISAM", deadline);
        this.memoryTables = queryTables(session, "MEMORY", deadline);
    }

    private static List<String> queryTables(MysqlConnection session, String engine, Deadline deadline)
            throws MysqlException {
        QueryResult rows = session.run(
                        "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES WHERE ENGINE='"
                                + engine + "' AND TABLE_SCHEMA<>'information_schema' AND TABLE_SCHEMA NOT IN "
                                + SYSTEM_SCHEMAS + " ORDER BY 1 LIMIT " + MAX_REPORTED,
                        deadline)
                .get(0);
        return IntStream.range(0, rows.size())
                .mapToObj(row -> rows.text(row, 0))
                .toList();
    }

    /** The queries whose results go to {@link #check}. */
    String sql() {
        return dialect == SqlDialect.MARIADB ? SQL : SQL + READ_ONLY_SCHEMAS_SQL;
    }

    void check(List<QueryResult> results, List<Problem> problems) {
        comparedValues.put(ConfigSnapshot.TABLES, digests(results.get(2)));
        comparedValues.put(ConfigSnapshot.INDEXES, digests(results.get(3)));
        if (dialect == SqlDialect.MYSQL) {
            QueryResult readOnlySchemas = results.get(4);
            TreeMap<String, String> names = new TreeMap<>();
            for (int i = 0; i < readOnlySchemas.size(); i++) {
                names.put(readOnlySchemas.text(i, 0), "");
            }
            comparedValues.put(ConfigSnapshot.READ_ONLY, ConfigSnapshot.formatList(names));
        }
        if (!results.get(0).text(0, 0).equals("0")) {
            return;
        }
        QueryResult keyless = results.get(1);
        for (int i = 0; i < keyless.size(); i++) {
            problems.add(Problem.info(
                    ProblemCode.TABLE_WITHOUT_PRIMARY_KEY,
                    TextSanitizer.sanitize(keyless.text(i, 0))
                            + " has no primary key. Replicas apply large changes to it slowly, which delays a switch.",
                    "Run: " + alterTableSql(keyless.text(i, 0), "ADD PRIMARY KEY ...")));
        }
        for (String table : myisamTables) {
            problems.add(Problem.info(
                    ProblemCode.MYISAM_TABLE,
                    TextSanitizer.sanitize(table) + " is a MyISAM table. Replication can stop at it after a crash"
                            + (dialect == SqlDialect.MARIADB ? "." : ", and no replica can be rebuilt."),
                    "Run: " + alterTableSql(table, "ENGINE=InnoDB")));
        }
        for (String table : memoryTables) {
            problems.add(Problem.info(
                    ProblemCode.MEMORY_TABLE,
                    TextSanitizer.sanitize(table)
                            + " is a MEMORY table. A restart empties it on a replica, and replication can stop at it.",
                    "Run: " + alterTableSql(table, "ENGINE=InnoDB")));
        }
    }

    private static String digests(QueryResult databases) {
        TreeMap<String, String> digests = new TreeMap<>();
        for (int i = 0; i < databases.size(); i++) {
            digests.put(databases.text(i, 0), databases.text(i, 1));
        }
        return ConfigSnapshot.formatList(digests);
    }

    /**
     * The ALTER TABLE statement for a remedy. It includes the table name only if that is a plain identifier: operators
     * paste the statement, and any user who can create tables controls their names.
     */
    private static String alterTableSql(String table, String clause) {
        return "ALTER TABLE " + (SAFE_NAME.matcher(table).matches() ? table : "...") + " " + clause;
    }

    /**
     * Adds the values to compare, and the tables that a rebuild from this server would lose. The clone plugin leaves
     * MyISAM tables empty; mariadb-backup copies them.
     */
    ConfigSnapshot addTo(ConfigSnapshot config) {
        ConfigSnapshot result = config;
        for (Map.Entry<String, String> entry : comparedValues.entrySet()) {
            result = result.with(entry.getKey(), entry.getValue());
        }
        return dialect == SqlDialect.MARIADB || myisamTables.isEmpty()
                ? result
                : result.with(ConfigSnapshot.UNCLONED_TABLES, String.join(", ", myisamTables));
    }

    /** The first few application tables for whose files {@code tableName} returns a name. */
    private static List<String> findTables(
            Path dataDirectory, String pattern, Function<Path, @Nullable String> tableName) {
        List<String> found = new ArrayList<>();
        for (Path database : listFiles(dataDirectory, "*")) {
            String name = String.valueOf(database.getFileName());
            if (Files.isDirectory(database)
                    && !List.of("mysql", "sys", "performance_schema").contains(name)) {
                for (Path file : listFiles(database, pattern)) {
                    String table = tableName.apply(file);
                    if (table != null) {
                        found.add(decodeName(name) + "." + decodeName(table));
                    }
                }
            }
        }
        return found.stream().distinct().sorted().limit(MAX_REPORTED).toList();
    }

    /**
     * The directory's matching entries; none if it is unreadable. A file system has directories of its own, and
     * databases may be dropped concurrently.
     */
    private static List<Path> listFiles(Path directory, String pattern) {
        List<Path> found = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, pattern)) {
            files.forEach(found::add);
        } catch (IOException | DirectoryIteratorException e) {
            LOG.debug("scanning for table files", e);
        }
        return found;
    }

    /** Converts a file name to its SQL name: strips the extension and the partition, and decodes encoded characters. */
    private static String decodeName(String fileName) {
        return ENCODED_CHAR
                .matcher(fileName.replaceFirst("(#[Pp]#.*)?\\.MYD$", ""))
                .replaceAll(
                        match -> Matcher.quoteReplacement(String.valueOf((char) Integer.parseInt(match.group(1), 16))));
    }
}
