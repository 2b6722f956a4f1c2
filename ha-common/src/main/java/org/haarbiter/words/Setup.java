package org.haarbiter.words;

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
public record Setup(String kind, SortedMap<String, String> accounts, SortedMap<String, String> settings) {
    /** The most accounts, and the most settings. A server with more accounts reports them all in one digest. */
    public static final int MOST = 32;

    /** How many databases a Redis server has. A replica that lacks a database writes that database's changes into another. */
    public static final String DATABASES = "databases";

    /** Redis: the number of bytes that clients' data may take; 0 for no limit. */
    public static final String MEMORY = "maxmemory";

    /** Redis: a marker that is present if a replica holds more than {@link #MEMORY}. That limit only applies once it is the primary. */
    public static final String OVERFULL = "overfull";

    /** Redis: the names of all loaded modules, separated by commas. */
    public static final String MODULES = "modules";

    /** Redis: the commands that applications use and that the server lacks or has renamed, separated by commas. */
    public static final String RENAMED = "renamed-commands";

    /**
     * MySQL and MariaDB: the plugins for clients' accounts and tables, separated by commas. Each is written as {@code plugin_load_add}
     * names it; a built-in plugin has no file.
     */
    public static final String PLUGINS = "plugins";

    /** MySQL: the components installed by {@code INSTALL COMPONENT} that clients' statements may need, as {@link #listed} writes them. */
    public static final String COMPONENTS = "components";

    /** MySQL and MariaDB: the accounts of people and programs on the server's own host, as {@link #listed} writes them. */
    public static final String LOCAL_ACCOUNTS = "local-accounts";

    /** MySQL and MariaDB: the SQL modes, separated by commas. */
    public static final String MODES = "sql_mode";

    /** MySQL and MariaDB: the time zone as it is set, a space, and the minutes by which its time is ahead of UTC now. */
    public static final String TIME_ZONE = "time_zone";

    /** MySQL and MariaDB: 1 if time zones can be named, since their tables are filled. */
    public static final String TIME_ZONE_NAMES = "time_zone_names";

    /** The tables that a copy of this server would have without their rows, for an operator to read; absent if there are none. */
    public static final String UNCOPIED = "uncopied";

    /**
     * MySQL and MariaDB: each database with InnoDB tables, as {@link #listed} writes them. An item has the database's name, the number
     * of its tables and a digest of their names. Absent while the tables change.
     */
    public static final String TABLES = "tables";

    /** MySQL and MariaDB: the indexes of the InnoDB tables and each index's columns, in the same form as the tables. */
    public static final String INDEXES = "indexes";

    /** MySQL: the databases that refuse writes, as {@link #listed} writes them. */
    public static final String READ_ONLY = "read-only-databases";

    /** The prefix of the {@link #kind} of MySQL and MariaDB accounts. It must change when digests are made of other things. */
    private static final String SQL = "sql+login ";

    /** The digest of an account that has just changed: other members may hear of the change a moment later. */
    private static final String UNSETTLED = "?";

    /** The characters that a name in {@link #listed} can't have: separators, and characters unfit for a terminal. */
    private static final Pattern UNLISTED = Pattern.compile("[^\\p{L}\\p{N}_$-]");

    /** Nothing is known. */
    public static final Setup UNKNOWN = new Setup("", Collections.emptySortedMap(), Collections.emptySortedMap());

    /** Copies the maps. */
    public Setup {
        accounts = Collections.unmodifiableSortedMap(new TreeMap<>(accounts));
        settings = Collections.unmodifiableSortedMap(new TreeMap<>(settings));
    }

    /**
     * A setup with these accounts and no settings.
     *
     * @param digests the digests of any number of accounts, by name
     * @param whole makes one digest of all accounts, if there are too many
     */
    public static Setup ofAccounts(String kind, SortedMap<String, String> digests, UnaryOperator<String> whole) {
        SortedMap<String, String> told = digests.size() <= MOST
                ? digests
                : new TreeMap<>(Map.of("some of " + digests.size(), whole.apply(digests.toString())));
        return new Setup(kind, told, Collections.emptySortedMap());
    }

    /** The {@link #kind} of accounts of a MySQL or MariaDB server of this version. Other releases have other rights. */
    public static String sqlKind(String version) {
        return SQL + Release.of(version);
    }

    /** A copy in which accounts and tables that have changed since the earlier setup aren't compared. */
    public Setup settledSince(Setup before) {
        TreeMap<String, String> settled = new TreeMap<>(accounts);
        settled.replaceAll((name, digest) -> digest.equals(before.accounts.get(name)) ? digest : UNSETTLED);
        TreeMap<String, String> others = new TreeMap<>(settings);
        for (String changing : List.of(TABLES, INDEXES, COMPONENTS, LOCAL_ACCOUNTS)) {
            if (!Objects.equals(settings.get(changing), before.settings.get(changing))) {
                others.remove(changing);
            }
        }
        return new Setup(kind, settled, others);
    }

    /**
     * The value of a setting that is a list of names, each with a detail.
     *
     * @param all any number of items; more than {@value #MOST} are written as one digest
     */
    public static String listed(SortedMap<String, String> all) {
        return all.size() <= MOST
                ? all.entrySet().stream()
                        .map(each -> UNLISTED.matcher(each.getKey()).replaceAll("?") + " " + each.getValue())
                        .collect(Collectors.joining(","))
                : "some-of-" + all.size() + " "
                        + Integer.toHexString(all.toString().hashCode());
    }

    /** A copy with this setting added. */
    public Setup with(String name, String value) {
        TreeMap<String, String> more = new TreeMap<>(settings);
        more.put(name, value);
        return new Setup(kind, accounts, more);
    }

    /** True if this replica holds more data than it may as a primary, and not because the given primary is full. */
    public boolean tooSmallFor(Setup primary) {
        String here = settings.get(MEMORY);
        String there = primary.settings.get(MEMORY);
        return here != null
                && there != null
                && settings.containsKey(OVERFULL)
                && ClientSettings.matters(MEMORY, here, there);
    }

    /**
     * The ways in which this replica would serve the primary's clients differently from the primary.
     *
     * @param primary the setup of the server that is called {@code name}
     * @return the problems, without a subject
     */
    public List<Problem> differences(Setup primary, String name) {
        List<Problem> found = new ArrayList<>();
        if (!kind.isEmpty() && kind.equals(primary.kind)) {
            List<String> others = primary.accounts.entrySet().stream()
                    .filter(each -> !each.getValue().equals(accounts.get(each.getKey())))
                    .filter(each ->
                            !each.getValue().equals(UNSETTLED) && !UNSETTLED.equals(accounts.get(each.getKey())))
                    .map(Map.Entry::getKey)
                    .toList();
            if (!others.isEmpty()) {
                found.add(
                        Problem.warning(
                                ProblemCode.ACCOUNT_DRIFT,
                                "Accounts differ from those on " + name + ": " + String.join(", ", others)
                                        + ". The server would reject their clients after a promotion.",
                                kind.startsWith(SQL)
                                        ? "On the primary, run CREATE USER IF NOT EXISTS and GRANT again, as SHOW CREATE USER and SHOW GRANTS print them."
                                        : "Run ACL SETUSER on this server with the rules that ACL LIST prints on the primary."));
            }
        }
        primary.settings.forEach((setting, there) -> {
            String here = settings.get(setting);
            if (here == null || here.equals(there)) {
                return;
            }
            Problem difference = setting.equals(MEMORY) && tooSmallFor(primary)
                    ? ClientSettings.memoryTooSmall(here, there, name)
                    : ClientSettings.difference(setting, here, there, name);
            if (difference != null) {
                found.add(difference);
            }
        });
        return found;
    }
}
