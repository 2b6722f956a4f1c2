package org.haarbiter.agent.engine.mysql;

import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import org.haarbiter.agent.engine.disk.OtherDisks;

/** The directories that a server writes to, according to its own settings. */
final class Directories {
    /** The query for the directory settings, which have the same names on MySQL and MariaDB. */
    static final String SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('datadir','log_bin_basename',"
            + "'innodb_log_group_home_dir','innodb_undo_directory','innodb_data_home_dir','relay_log_basename','tmpdir')";

    private Directories() {}

    static void watch(Rows variables, OtherDisks disks) {
        Set<Path> needed = new TreeSet<>();
        Set<Path> others = new TreeSet<>();
        Path data = Path.of(variables.named("datadir"));
        for (int i = 0; i < variables.size(); i++) {
            String name = variables.text(i, 0);
            // There may be several for temporary files.
            String value = variables.text(i, 1).replaceFirst(":.*", "");
            if (value.isEmpty() || name.equals("datadir")) {
                continue;
            }
            Path place = data.resolve(value).normalize();
            boolean file = name.endsWith("_basename");
            Path parent = place.getParent();
            Path directory = file && parent != null ? parent : place;
            boolean always = !name.equals("relay_log_basename") && !name.equals("tmpdir");
            (always ? needed : others).add(directory);
        }
        disks.watch(needed, others);
    }
}
