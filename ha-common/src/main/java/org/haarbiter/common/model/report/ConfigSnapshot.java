package org.haarbiter.common.model.report;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerVersion;

/**
 * The unreplicated accounts and settings that clients rely on. A replica that differs in them rejects clients, or
 * serves them differently, after a promotion.
 *
 * @param kind the kind of the account digests; only digests of the same kind are comparable. Empty if the accounts are
 *     unknown
 * @param accounts a digest of the passwords and privileges of each client account, by name
 * @param settings the server's settings, by name
 */
public record ConfigSnapshot(String kind, SortedMap<String, String> accounts, SortedMap<String, String> settings) {
    /** The maximum number of accounts, and of settings. A server with more accounts reports one combined digest. */
    public static final int MAX_ENTRIES = 32;

    /** Redis: the number of databases. A replica applies changes for a missing database to another one. */
    public static final String DATABASES = "databases";

    /** Redis: the memory limit for data, in bytes; 0 for no limit. */
    public static final String MAX_MEMORY = "maxmemory";

    /** Redis: present if a replica's data exceeds {@link #MAX_MEMORY}, which is enforced only on a primary. */
    public static final String OVER_MAX_MEMORY = "over-maxmemory";

    /** Redis: the names of all loaded modules, separated by commas. */
    public static final String MODULES = "modules";

    /** Redis: the application commands that are missing or renamed, separated by commas. */
    public static final String RENAMED_COMMANDS = "renamed-commands";

    /**
     * MySQL and MariaDB: the plugins that client accounts and tables use, separated by commas, in
     * {@code plugin_load_add} syntax. A built-in plugin has no file.
     */
    public static final String PLUGINS = "plugins";

    /**
     * MySQL: the components installed by {@code INSTALL COMPONENT} that clients' statements may need, as
     * {@link #formatList} writes them.
     */
    public static final String COMPONENTS = "components";

    /**
     * MySQL and MariaDB: the accounts of users and programs on the server's own host, as {@link #formatList} writes
     * them.
     */
    public static final String LOCAL_ACCOUNTS = "local-accounts";

    /** MySQL and MariaDB: the SQL modes, separated by commas. */
    public static final String SQL_MODE = "sql_mode";

    /** MySQL and MariaDB: the configured time zone, a space, and its current UTC offset in minutes. */
    public static final String TIME_ZONE = "time_zone";

    /** MySQL and MariaDB: 1 if the time zone tables are populated, so that named zones work. */
    public static final String TIME_ZONE_NAMES = "time_zone_names";

    /** The tables whose rows a clone of this server would omit, in human-readable form; absent if there are none. */
    public static final String UNCLONED_TABLES = "uncloned-tables";

    /** The name and source of the channel that the agent runs on a primary; {@code none} without one. */
    public static final String EXTERNAL_CHANNEL = "server.external-channel";

    /**
     * MySQL and MariaDB: each database with InnoDB tables, as {@link #formatList} writes them. An item has the
     * database's name, the number of its tables and a digest of their names. Absent while the tables change.
     */
    public static final String TABLES = "tables";

    /** MySQL and MariaDB: the indexes of the InnoDB tables and each index's columns, in the same form as the tables. */
    public static final String INDEXES = "indexes";

    /** MySQL: the read-only databases, as {@link #formatList} writes them. */
    public static final String READ_ONLY = "read-only-databases";

    /**
     * The prefix of the {@link #kind} of MySQL and MariaDB accounts. Must change whenever the input of the digests
     * changes.
     */
    private static final String SQL_KIND_PREFIX = "sql+login ";

    /** The digest of an account that has just changed; the change may not have replicated yet. */
    private static final String UNSETTLED = "?";

    /**
     * The characters not allowed in a name in {@link #formatList}: separators, and characters unsafe for a terminal.
     */
    private static final Pattern UNSAFE_NAME_CHARS = Pattern.compile("[^\\p{L}\\p{N}_$-]");

    /** Nothing is known. */
    public static final ConfigSnapshot UNKNOWN =
            new ConfigSnapshot("", Collections.emptySortedMap(), Collections.emptySortedMap());

    public ConfigSnapshot {
        accounts = Collections.unmodifiableSortedMap(new TreeMap<>(accounts));
        settings = Collections.unmodifiableSortedMap(new TreeMap<>(settings));
    }

    /**
     * Creates a snapshot with these accounts and no settings.
     *
     * @param digests the digests of any number of accounts, by name
     * @param combinedDigest computes one digest for all accounts if there are too many
     */
    public static ConfigSnapshot ofAccounts(
            String kind, SortedMap<String, String> digests, UnaryOperator<String> combinedDigest) {
        SortedMap<String, String> reported = digests.size() <= MAX_ENTRIES
                ? digests
                : new TreeMap<>(Map.of("some of " + digests.size(), combinedDigest.apply(digests.toString())));
        return new ConfigSnapshot(kind, reported, Collections.emptySortedMap());
    }

    /** The account {@link #kind} for a MySQL or MariaDB version. Privileges differ between release series. */
    public static String sqlKind(String version) {
        return SQL_KIND_PREFIX + ServerVersion.of(version);
    }

    /** Returns a copy that excludes from comparison the accounts and tables that changed since the earlier snapshot. */
    public ConfigSnapshot settledSince(ConfigSnapshot before) {
        TreeMap<String, String> settled = new TreeMap<>(accounts);
        settled.replaceAll((name, digest) -> digest.equals(before.accounts.get(name)) ? digest : UNSETTLED);
        TreeMap<String, String> stableSettings = new TreeMap<>(settings);
        for (String setting : List.of(TABLES, INDEXES, COMPONENTS, LOCAL_ACCOUNTS)) {
            if (!Objects.equals(settings.get(setting), before.settings.get(setting))) {
                stableSettings.remove(setting);
            }
        }
        return new ConfigSnapshot(kind, settled, stableSettings);
    }

    /**
     * Formats a list of names, each with a detail, as a setting value.
     *
     * @param items any number of items; more than {@value #MAX_ENTRIES} are written as one digest
     */
    public static String formatList(SortedMap<String, String> items) {
        return items.size() <= MAX_ENTRIES
                ? items.entrySet().stream()
                        .map(entry ->
                                UNSAFE_NAME_CHARS.matcher(entry.getKey()).replaceAll("?") + " " + entry.getValue())
                        .collect(Collectors.joining(","))
                : "digest-of-" + items.size() + " "
                        + Integer.toHexString(items.toString().hashCode());
    }

    /** A copy with this setting added. */
    public ConfigSnapshot with(String name, String value) {
        TreeMap<String, String> updated = new TreeMap<>(settings);
        updated.put(name, value);
        return new ConfigSnapshot(kind, accounts, updated);
    }

    /** Whether this replica's data exceeds its memory limit, and that limit is lower than the primary's. */
    public boolean tooSmallFor(ConfigSnapshot primary) {
        String replicaValue = settings.get(MAX_MEMORY);
        String primaryValue = primary.settings.get(MAX_MEMORY);
        return replicaValue != null
                && primaryValue != null
                && settings.containsKey(OVER_MAX_MEMORY)
                && ConfigDriftCheck.affectsClients(MAX_MEMORY, replicaValue, primaryValue);
    }

    /**
     * Returns the differences from the primary that would affect clients after this replica's promotion.
     *
     * @param primary the snapshot of the server named {@code primaryName}
     * @return the problems, without a subject
     */
    public List<Problem> differences(ConfigSnapshot primary, String primaryName) {
        List<Problem> problems = new ArrayList<>();
        if (!kind.isEmpty() && kind.equals(primary.kind)) {
            List<String> driftedAccounts = primary.accounts.entrySet().stream()
                    .filter(entry -> !entry.getValue().equals(accounts.get(entry.getKey())))
                    .filter(entry ->
                            !entry.getValue().equals(UNSETTLED) && !UNSETTLED.equals(accounts.get(entry.getKey())))
                    .map(Map.Entry::getKey)
                    .toList();
            if (!driftedAccounts.isEmpty()) {
                problems.add(
                        Problem.warning(
                                ProblemCode.ACCOUNT_DRIFT,
                                "Accounts differ from those on " + primaryName + ": "
                                        + String.join(", ", driftedAccounts)
                                        + ". The server would reject their clients after a promotion.",
                                kind.startsWith(SQL_KIND_PREFIX)
                                        ? "On the primary, run CREATE USER IF NOT EXISTS and GRANT again, as SHOW CREATE USER and SHOW GRANTS print them."
                                        : "Run ACL SETUSER on this server with the rules that ACL LIST prints on the primary."));
            }
        }
        primary.settings.forEach((setting, primaryValue) -> {
            String replicaValue = settings.get(setting);
            if (replicaValue == null || replicaValue.equals(primaryValue)) {
                return;
            }
            Problem difference = setting.equals(MAX_MEMORY) && tooSmallFor(primary)
                    ? ConfigDriftCheck.memoryTooSmall(replicaValue, primaryValue, primaryName)
                    : ConfigDriftCheck.difference(setting, replicaValue, primaryValue, primaryName);
            if (difference != null) {
                problems.add(difference);
            }
        });
        return problems;
    }
}
