package org.haarbiter.common.model;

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

/**
 * The accounts and settings that clients rely on and the engine doesn't replicate. A replica that differs in them refuses clients,
 * or serves them differently, once it is the primary.
 *
 * @param kind the kind of the account digests; only digests of the same kind can be compared. Empty where accounts aren't known
 * @param accounts a digest of the passwords and rights of each account that clients may use, by name
 * @param settings the server's settings, by name
 */
public record ConfigSnapshot(String kind, SortedMap<String, String> accounts, SortedMap<String, String> settings) {
    /** The most accounts, and the most settings. A server with more accounts reports them all in one digest. */
    public static final int MAX_ENTRIES = 32;

    /** How many databases a Redis server has. A replica that lacks a database writes that database's changes into another. */
    public static final String DATABASES = "databases";

    /** Redis: the number of bytes that clients' data may take; 0 for no limit. */
    public static final String MAX_MEMORY = "maxmemory";

    /** Redis: a marker that is present if a replica holds more than {@link #MAX_MEMORY}. That limit only applies once it is the primary. */
    public static final String OVER_MAX_MEMORY = "overfull";

    /** Redis: the names of all loaded modules, separated by commas. */
    public static final String MODULES = "modules";

    /** Redis: the commands that applications use and that the server lacks or has renamed, separated by commas. */
    public static final String RENAMED_COMMANDS = "renamed-commands";

    /**
     * MySQL and MariaDB: the plugins for clients' accounts and tables, separated by commas. Each is written as {@code plugin_load_add}
     * names it; a built-in plugin has no file.
     */
    public static final String PLUGINS = "plugins";

    /** MySQL: the components installed by {@code INSTALL COMPONENT} that clients' statements may need, as {@link #formatList} writes them. */
    public static final String COMPONENTS = "components";

    /** MySQL and MariaDB: the accounts of people and programs on the server's own host, as {@link #formatList} writes them. */
    public static final String LOCAL_ACCOUNTS = "local-accounts";

    /** MySQL and MariaDB: the SQL modes, separated by commas. */
    public static final String SQL_MODE = "sql_mode";

    /** MySQL and MariaDB: the time zone as it is set, a space, and the minutes by which its time is ahead of UTC now. */
    public static final String TIME_ZONE = "time_zone";

    /** MySQL and MariaDB: 1 if time zones can be named, since their tables are filled. */
    public static final String TIME_ZONE_NAMES = "time_zone_names";

    /** The tables that a copy of this server would have without their rows, for an operator to read; absent if there are none. */
    public static final String UNCLONED_TABLES = "uncopied";

    /**
     * MySQL and MariaDB: each database with InnoDB tables, as {@link #formatList} writes them. An item has the database's name, the number
     * of its tables and a digest of their names. Absent while the tables change.
     */
    public static final String TABLES = "tables";

    /** MySQL and MariaDB: the indexes of the InnoDB tables and each index's columns, in the same form as the tables. */
    public static final String INDEXES = "indexes";

    /** MySQL: the databases that refuse writes, as {@link #formatList} writes them. */
    public static final String READ_ONLY = "read-only-databases";

    /** The prefix of the {@link #kind} of MySQL and MariaDB accounts. It must change when digests are made of other things. */
    private static final String SQL_KIND_PREFIX = "sql+login ";

    /** The digest of an account that has just changed: other members may hear of the change a moment later. */
    private static final String UNSETTLED = "?";

    /** The characters that a name in {@link #formatList} can't have: separators, and characters unfit for a terminal. */
    private static final Pattern UNSAFE_NAME_CHARS = Pattern.compile("[^\\p{L}\\p{N}_$-]");

    /** Nothing is known. */
    public static final ConfigSnapshot UNKNOWN =
            new ConfigSnapshot("", Collections.emptySortedMap(), Collections.emptySortedMap());

    /** Copies the maps. */
    public ConfigSnapshot {
        accounts = Collections.unmodifiableSortedMap(new TreeMap<>(accounts));
        settings = Collections.unmodifiableSortedMap(new TreeMap<>(settings));
    }

    /**
     * A setup with these accounts and no settings.
     *
     * @param digests the digests of any number of accounts, by name
     * @param combinedDigest makes one digest of all accounts, if there are too many
     */
    public static ConfigSnapshot ofAccounts(
            String kind, SortedMap<String, String> digests, UnaryOperator<String> combinedDigest) {
        SortedMap<String, String> reported = digests.size() <= MAX_ENTRIES
                ? digests
                : new TreeMap<>(Map.of("some of " + digests.size(), combinedDigest.apply(digests.toString())));
        return new ConfigSnapshot(kind, reported, Collections.emptySortedMap());
    }

    /** The {@link #kind} of accounts of a MySQL or MariaDB server of this version. Other releases have other rights. */
    public static String sqlKind(String version) {
        return SQL_KIND_PREFIX + ServerVersion.of(version);
    }

    /** A copy in which accounts and tables that have changed since the earlier setup aren't compared. */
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
     * The value of a setting that is a list of names, each with a detail.
     *
     * @param items any number of items; more than {@value #MAX_ENTRIES} are written as one digest
     */
    public static String formatList(SortedMap<String, String> items) {
        return items.size() <= MAX_ENTRIES
                ? items.entrySet().stream()
                        .map(entry ->
                                UNSAFE_NAME_CHARS.matcher(entry.getKey()).replaceAll("?") + " " + entry.getValue())
                        .collect(Collectors.joining(","))
                : "some-of-" + items.size() + " "
                        + Integer.toHexString(items.toString().hashCode());
    }

    /** A copy with this setting added. */
    public ConfigSnapshot with(String name, String value) {
        TreeMap<String, String> updated = new TreeMap<>(settings);
        updated.put(name, value);
        return new ConfigSnapshot(kind, accounts, updated);
    }

    /** True if this replica holds more data than it may as a primary, and not because the given primary is full. */
    public boolean tooSmallFor(ConfigSnapshot primary) {
        String replicaValue = settings.get(MAX_MEMORY);
        String primaryValue = primary.settings.get(MAX_MEMORY);
        return replicaValue != null
                && primaryValue != null
                && settings.containsKey(OVER_MAX_MEMORY)
                && ConfigDriftCheck.affectsClients(MAX_MEMORY, replicaValue, primaryValue);
    }

    /**
     * The ways in which this replica would serve the primary's clients differently from the primary.
     *
     * @param primary the setup of the server that is called {@code name}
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
