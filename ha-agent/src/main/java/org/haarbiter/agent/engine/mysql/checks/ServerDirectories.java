package org.haarbiter.agent.engine.mysql.checks;

import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import org.haarbiter.agent.engine.disk.SecondaryDiskMonitor;
import org.haarbiter.agent.engine.mysql.client.QueryResult;

/** The directories that a server writes to, according to its own settings. */
final class ServerDirectories {
    /** The query for the directory settings, which have the same names on MySQL and MariaDB. */
    static final String SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('datadir','log_bin_basename',"
            + "'innodb_log_group_home_dir','innodb_undo_directory','innodb_data_home_dir','relay_log_basename','tmpdir')";

    private ServerDirectories() {}

    static void watch(QueryResult variables, SecondaryDiskMonitor diskMonitor) {
        Set<Path> critical = new TreeSet<>();
        Set<Path> auxiliary = new TreeSet<>();
        Path data = Path.of(variables.variable("datadir"));
        for (int i = 0; i < variables.size(); i++) {
            String name = variables.text(i, 0);
            // tmpdir may list several directories.
            String value = variables.text(i, 1).replaceFirst(":.*", "");
            if (value.isEmpty() || name.equals("datadir")) {
                continue;
            }
            Path path = data.resolve(value).normalize();
            boolean isFile = name.endsWith("_basename");
            Path parent = path.getParent();
            Path directory = isFile && parent != null ? parent : path;
            boolean isCritical = !name.equals("relay_log_basename") && !name.equals("tmpdir");
            (isCritical ? critical : auxiliary).add(directory);
        }
        diskMonitor.watch(critical, auxiliary);
    }
}
