package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.words.Printable;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Setup;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Examines the applications' tables. The primary's agent reports tables that replicas are slow with, or lose. Every agent reports
 * which tables exist, so that the masters see what a replica lacks. One thread.
 */
final class Tables {
    private static final Logger LOG = LoggerFactory.getLogger(Tables.class);

    /**
     * The size from which a table without a key is reported. A replica scans such a table for every few changed rows; on a smaller one
     * nobody notices.
     */
    private static final int LARGE_BYTES = 64 << 20;

    private static final int TOLD = 3;

    /** The server's own databases. */
    private static final String OWN = "('mysql', 'sys')";

    /**
     * The queries about tables. They ask whether the server is read-only, then for the largest tables without any key to find a row by.
     * Then come each database's table count with a digest of the names, and the same for indexes with their columns. Needs
     * {@code SELECT ON mysql.*}.
     */
    private static final String SQL =
            "SELECT @@global.read_only;SELECT CONCAT(database_name, '.', table_name) FROM mysql.innodb_index_stats"
                    + " WHERE index_name='GEN_CLUST_INDEX' AND stat_name='size' AND stat_value * @@innodb_page_size >= "
                    + LARGE_BYTES + " AND database_name NOT IN " + OWN + " ORDER BY stat_value DESC LIMIT " + TOLD
                    // InnoDB lists a table there as it is made, wherever statistics are kept, which is the default.
                    + ";SELECT database_name, CONCAT(COUNT(*), '-', HEX(BIT_XOR(CRC32(LOWER(table_name)))))"
                    + " FROM mysql.innodb_table_stats WHERE @@global.innodb_stats_persistent=1 AND database_name NOT IN "
                    + OWN
                    + " AND table_name NOT LIKE '#%' GROUP BY database_name ORDER BY database_name"
                    + ";SELECT database_name, CONCAT(COUNT(*), '-', HEX(BIT_XOR(CRC32(LOWER("
                    + "CONCAT_WS(' ', table_name, index_name, stat_description))))))"
                    + " FROM mysql.innodb_index_stats WHERE @@global.innodb_stats_persistent=1 AND database_name NOT IN "
                    + OWN
                    + " AND stat_name LIKE 'n\\_diff%' AND table_name NOT LIKE '#%' GROUP BY database_name";

    /** The query for read-only databases, which MariaDB doesn't have. */
    private static final String READ_ONLY = ";SELECT SCHEMA_NAME FROM information_schema.SCHEMATA_EXTENSIONS"
            + " WHERE OPTIONS LIKE '%READ ONLY=1%' ORDER BY SCHEMA_NAME";

    private static final Pattern PLAIN = Pattern.compile("[\\w$]+\\.[\\w$]+");
    private static final Pattern ENCODED = Pattern.compile("@([0-9a-f]{4})");

    private final boolean mariadb;

    /** The MyISAM tables, found by their files: no statement lists them without a right to all data. */
    private final List<String> myisam;

    private final TreeMap<String, String> compared = new TreeMap<>();

    /** Looks for MyISAM tables in the data directory; finds none if the agent can't read the files. */
    Tables(Path dataDirectory, boolean mariadb) {
        this.mariadb = mariadb;
        this.myisam = ofMyisam(dataDirectory);
    }

    /** The queries whose results go to {@link #judge}. */
    String sql() {
        return mariadb ? SQL : SQL + READ_ONLY;
    }

    void judge(List<Rows> results, List<Problem> problems) {
        compared.put(Setup.TABLES, digests(results.get(2)));
        compared.put(Setup.INDEXES, digests(results.get(3)));
        if (!mariadb) {
            Rows closed = results.get(4);
            TreeMap<String, String> names = new TreeMap<>();
            for (int i = 0; i < closed.size(); i++) {
                names.put(closed.text(i, 0), "");
            }
            compared.put(Setup.READ_ONLY, Setup.listed(names));
        }
        if (!results.get(0).text(0, 0).equals("0")) {
            return;
        }
        Rows keyless = results.get(1);
        for (int i = 0; i < keyless.size(); i++) {
            problems.add(Problem.info(
                    ProblemCode.TABLE_WITHOUT_PRIMARY_KEY,
                    Printable.of(keyless.text(i, 0))
                            + " has no primary key. Replicas apply large changes to it slowly, which delays a switch.",
                    "Run: " + alter(keyless.text(i, 0), "ADD PRIMARY KEY ...")));
        }
        for (String table : myisam) {
            problems.add(Problem.info(
                    ProblemCode.MYISAM_TABLE,
                    Printable.of(table) + " is a MyISAM table. Replication can stop at it after a crash"
                            + (mariadb ? "." : ", and no replica can be rebuilt."),
                    "Run: " + alter(table, "ENGINE=InnoDB")));
        }
    }

    private static String digests(Rows databases) {
        TreeMap<String, String> digests = new TreeMap<>();
        for (int i = 0; i < databases.size(); i++) {
            digests.put(databases.text(i, 0), databases.text(i, 1));
        }
        return Setup.listed(digests);
    }

    /**
     * The ALTER TABLE statement for a message, without the table's name unless that is plain. Operators paste the statement, and any
     * user who may create tables chooses their names.
     */
    private static String alter(String table, String how) {
        return "ALTER TABLE " + (PLAIN.matcher(table).matches() ? table : "...") + " " + how;
    }

    /**
     * Adds the values to compare, and the tables that a copy of this server would lack. The clone plugin leaves MyISAM tables empty;
     * MariaDB's backup copies them.
     */
    Setup addTo(Setup setup) {
        Setup more = setup;
        for (Map.Entry<String, String> each : compared.entrySet()) {
            more = more.with(each.getKey(), each.getValue());
        }
        return mariadb || myisam.isEmpty() ? more : more.with(Setup.UNCOPIED, String.join(", ", myisam));
    }

    private static List<String> ofMyisam(Path dataDirectory) {
        List<String> found = new ArrayList<>();
        for (Path database : listed(dataDirectory, "*")) {
            String name = String.valueOf(database.getFileName());
            if (Files.isDirectory(database)
                    && !List.of("mysql", "sys", "performance_schema").contains(name)) {
                for (Path file : listed(database, "*.MYD")) {
                    if (file.toFile().length() > 0) {
                        found.add(name(name) + "." + name(String.valueOf(file.getFileName())));
                    }
                }
            }
        }
        return found.stream().distinct().sorted().limit(TOLD).toList();
    }

    /**
     * The directory's matching entries; none if it can't be read. A file system has directories of its own, and databases may be dropped
     * meanwhile.
     */
    private static List<Path> listed(Path directory, String pattern) {
        List<Path> found = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, pattern)) {
            files.forEach(found::add);
        } catch (IOException | DirectoryIteratorException e) {
            LOG.debug("looking for tables of MyISAM", e);
        }
        return found;
    }

    /** The name that users know for a stored name: without the file ending and the partition, and with encoded characters decoded. */
    private static String name(String stored) {
        return ENCODED.matcher(stored.replaceFirst("(#[Pp]#.*)?\\.MYD$", ""))
                .replaceAll(letter ->
                        Matcher.quoteReplacement(String.valueOf((char) Integer.parseInt(letter.group(1), 16))));
    }
}
