package org.haarbiter.agent.engine.mysql.checks;

import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.disk.SecondaryDiskMonitor;
import org.haarbiter.agent.engine.mysql.client.QueryResult;

/** The directories that a server writes to, according to its own settings. */
public final class ServerDirectories {
    /** The query for the directory settings, which have the same names on MySQL and MariaDB. */
    public static final String SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('datadir','log_bin_basename',"
            + "'innodb_log_group_home_dir','innodb_undo_directory','innodb_data_home_dir','relay_log_basename','tmpdir')";

    private static final Set<String> AUXILIARY = Set.of("relay_log_basename", "tmpdir");

    private ServerDirectories() {}

    static void watch(QueryResult variables, SecondaryDiskMonitor diskMonitor) {
        diskMonitor.watch(critical(variables), directories(variables, AUXILIARY::contains));
    }

    /** The directories other than the data directory that every commit needs, given the result of {@link #SQL}. */
    public static Set<Path> critical(QueryResult variables) {
        return directories(variables, name -> !AUXILIARY.contains(name) && !name.equals("datadir"));
    }

    private static Set<Path> directories(QueryResult variables, Predicate<String> names) {
        Set<Path> directories = new TreeSet<>();
        Path data = Path.of(variables.variable("datadir"));
        for (int i = 0; i < variables.size(); i++) {
            String name = variables.text(i, 0);
            // tmpdir may list several directories.
            String value = variables.text(i, 1).replaceFirst(":.*", "");
            if (!value.isEmpty() && names.test(name)) {
                Path path = data.resolve(value).normalize();
                Path parent = path.getParent();
                directories.add(name.endsWith("_basename") && parent != null ? parent : path);
            }
        }
        return directories;
    }
}
