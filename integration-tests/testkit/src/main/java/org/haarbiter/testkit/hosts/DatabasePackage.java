package org.haarbiter.testkit.hosts;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.haarbiter.testkit.ServerBinaries;

/** Debian's own package of a SQL server, with its unit and its maintainer scripts, on the hosts of {@link #image}. */
public enum DatabasePackage {
    /** From the unstable suite, because Debian 13 has none. */
    MYSQL("-t sid mysql-server mysql-server-core"),
    MARIADB("mariadb-server mariadb-server-core mariadb-backup");

    private final String aptArguments;

    DatabasePackage(String aptArguments) {
        this.aptArguments = aptArguments;
    }

    /**
     * The root directory of a Debian 13 with Java 25, whose apt cache has these packages and an update of Java.
     *
     * @throws IllegalStateException if it is not installed
     */
    public static Path image() {
        Path image = ServerBinaries.directory().resolve("hosts/debian-13");
        if (!Files.isDirectory(image)) {
            throw new IllegalStateException("no " + image + ". Run scripts/install-servers.sh debian-hosts as root");
        }
        return image;
    }

    /** The name of the server's systemd unit. */
    public String unit() {
        return name().toLowerCase(Locale.ROOT);
    }

    /**
     * The command that installs the packages. Repeated, it replaces their files and runs their scripts as an update
     * does; Debian offers only one version at a time.
     */
    public String install() {
        return "apt-get install -y --reinstall " + aptArguments;
    }
}
