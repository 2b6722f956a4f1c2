package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.queryList;
import static org.haarbiter.member.store.ShardSql.queryLong;
import static org.haarbiter.member.store.ShardSql.update;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.core.Shard;

/**
 * Upgrades a shard's schema with Flyway, and checks it with three queries; Flyway's own validation takes 23. The
 * methods throw {@link SettingsException} for a schema that this build must not use.
 */
final class ShardSchema {
    /** The version of the last script in {@link #SCRIPTS}. */
    private static final int VERSION = 1;

    private static final String SCRIPTS = "classpath:org/haarbiter/member/schema";
    private static final String HISTORY = "flyway_schema_history";
    private static final String COLLATION = "utf8mb4_bin";

    /** A strong reference: the JDK holds loggers weakly and would lose the level. */
    private static final Logger FLYWAY_LOG = Logger.getLogger("org.flywaydb");

    static {
        // Flyway would repeat its notices for each of a thousand shards. It reports failures by exceptions.
        FLYWAY_LOG.setLevel(Level.OFF);
    }

    private ShardSchema() {}

    /** Checks that the shard has this build's version, the required collation and these buckets. */
    static void checkCurrent(Connection connection, Shard shard, String buckets, boolean migrationConfigured)
            throws SQLException {
        Map<String, String> tables = tableComments(connection, shard);
        long version = checkUpgradable(connection, shard, buckets, tables);
        // This process would bypass the migration's change log and fences.
        if (!migrationConfigured && tables.containsKey(MigrationShards.FENCE_TABLE)) {
            throw invalid(shard, "a migration is not complete (the settings must have its 'migration' section)");
        }
        if (version != VERSION) {
            throw invalid(shard, "schema version " + version + " (must be " + VERSION + ": run 'member schema')");
        }
    }

    /** Like {@link #checkCurrent}, but accepts and returns an earlier version; 0 for an empty or missing schema. */
    static long checkUpgradable(Connection connection, Shard shard, String buckets) throws SQLException {
        return checkUpgradable(connection, shard, buckets, tableComments(connection, shard));
    }

    private static long checkUpgradable(Connection connection, Shard shard, String buckets, Map<String, String> tables)
            throws SQLException {
        if (tables.isEmpty()) {
            return 0;
        }
        if (!tables.containsKey(HISTORY)) {
            throw invalid(shard, "tables without a schema version (must be empty, or created by 'member schema')");
        }
        // With other buckets, members would appear missing, and their accounts free.
        String actual = tables.getOrDefault("member", "");
        if (!actual.isEmpty() && !actual.equals(buckets)) {
            throw invalid(
                    shard,
                    buckets + " in the settings (must be " + actual
                            + ", for which it was created: 'buckets', 'schemas' and 'count' cannot be changed)");
        }
        long version = Objects.requireNonNull(queryLong(
                connection, shard, "SELECT MAX(CAST(version AS UNSIGNED)) FROM {}." + HISTORY + " WHERE success"));
        if (version > VERSION) {
            throw invalid(shard, "schema version " + version + " (must be " + VERSION + ": install a newer build)");
        }
        checkCollation(connection, shard);
        return version;
    }

    private static Map<String, String> tableComments(Connection connection, Shard shard) throws SQLException {
        String sql = "SELECT TABLE_NAME, TABLE_COMMENT FROM information_schema.TABLES WHERE TABLE_SCHEMA=?";
        return queryList(connection, shard, row -> Map.entry(row.getString(1), row.getString(2)), sql, shard.schema())
                .stream()
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
    }

    /** Ignores tables whose names start with an underscore, such as those of online schema change tools. */
    private static void checkCollation(Connection connection, Shard shard) throws SQLException {
        List<String> problems = queryList(
                connection,
                shard,
                row -> "column " + row.getString(1) + "." + row.getString(2) + " has collation " + row.getString(3)
                        + " (must be " + COLLATION + ", or different names would match: run ALTER TABLE "
                        + shard.schema() + "." + row.getString(1) + " CONVERT TO CHARACTER SET utf8mb4 COLLATE "
                        + COLLATION + ")",
                "SELECT TABLE_NAME, COLUMN_NAME, COLLATION_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA=?"
                        + " AND COLLATION_NAME<>? AND TABLE_NAME<>? AND LEFT(TABLE_NAME, 1)<>'_' LIMIT 1",
                shard.schema(),
                COLLATION,
                HISTORY);
        if (!problems.isEmpty()) {
            throw invalid(shard, problems.get(0));
        }
    }

    /** Creates the schema if it is missing, and applies the scripts that it lacks. */
    static void upgrade(DataSource source, Shard shard, String buckets) throws SQLException {
        try (Connection connection = source.getConnection()) {
            if (tableComments(connection, shard).containsKey(HISTORY)) {
                // Scripts are idempotent, so a failed one can run again. Flyway's repair would also accept edited ones.
                int _ = update(connection, shard, "DELETE FROM {}." + HISTORY + " WHERE NOT success");
            }
        }
        try {
            Flyway.configure()
                    .loggers("slf4j")
                    .dataSource(source)
                    .schemas(shard.schema())
                    .table(HISTORY)
                    .locations(SCRIPTS)
                    .failOnMissingLocations(true)
                    .placeholderPrefix("{")
                    .placeholders(Map.of("schema", shard.schema(), "buckets", buckets))
                    .load()
                    .migrate();
        } catch (FlywayException e) {
            for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                if (cause instanceof SQLException failure) {
                    throw failure;
                }
            }
            throw new SettingsException("shard " + shard + ": " + e.getMessage(), e);
        }
    }

    private static SettingsException invalid(Shard shard, String problem) {
        return new SettingsException("shard " + shard + ": " + problem, null);
    }
}
