package org.haarbiter.master.daemon;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.tls.TlsDirectory;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Dump;
import org.snakeyaml.engine.v2.api.DumpSettings;
import org.snakeyaml.engine.v2.common.FlowStyle;

/**
 * The files and the service of the master that {@code init} or {@code join} sets up.
 *
 * @param directory holds all files of a master that the operator starts; null for the package's paths, user and unit
 */
record MasterHost(@Nullable Path directory) {
    private static final String SERVICE_USER = "ha-arbiter";
    private static final Duration START_TIMEOUT = Duration.ofMinutes(2);
    private static final int POLL_MILLIS = 100;

    Path settingsFile() {
        return (directory == null ? Path.of("/etc/ha-arbiter") : directory).resolve("ha-master.yaml");
    }

    /** The only place where the unit may write. */
    Path stateDirectory() {
        return directory == null ? Path.of("/var/lib/ha-arbiter/master") : directory;
    }

    TlsDirectory tls() {
        return new TlsDirectory(stateDirectory().resolve("tls"));
    }

    /** Throws unless this process can install the master. */
    void check() throws IOException, JoinException {
        if (directory == null
                && !(Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0)
                        && Files.isDirectory(Path.of("/run/systemd/system")))) {
            throw new JoinException("installing the service needs root and systemd; otherwise use --directory DIR");
        }
    }

    void createDirectories() throws IOException {
        createDirectory(settingsFile().resolveSibling(""), "rwxr-xr-x");
        for (Path path : List.of(stateDirectory(), tls().path())) {
            createDirectory(path, "rwxr-x---");
            if (directory == null) {
                UserPrincipalLookupService users = path.getFileSystem().getUserPrincipalLookupService();
                PosixFileAttributeView view =
                        Files.getFileAttributeView(path, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
                view.setOwner(users.lookupPrincipalByName(SERVICE_USER));
                view.setGroup(users.lookupPrincipalByGroupName(SERVICE_USER));
            }
        }
    }

    /** Sets the permissions explicitly, because root's umask may lock the service user out. */
    private static void createDirectory(Path path, String permissions) throws IOException {
        if (!Files.isDirectory(path)) {
            createDirectory(path.resolveSibling(""), "rwxr-xr-x");
            setPermissions(Files.createDirectory(path), permissions);
        }
    }

    /** Throws for a link: the service user may own the parent, and replace a new directory with one. */
    static void setPermissions(Path path, String permissions) throws IOException {
        // In Java 25.0.3, the view from Files.getFileAttributeView follows the link despite NOFOLLOW_LINKS.
        try (DirectoryStream<Path> parent = Files.newDirectoryStream(path.resolveSibling(""))) {
            ((SecureDirectoryStream<Path>) parent)
                    .getFileAttributeView(path.getFileName(), PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
                    .setPermissions(PosixFilePermissions.fromString(permissions));
        }
    }

    /** Writes the settings beside their final place, and returns that file. Throws if they are invalid. */
    Path stageSettings(Map<String, Object> settings) throws IOException {
        Path staged = settingsFile().resolveSibling("ha-master.yaml.new");
        writeYaml(staged, settings);
        MasterSettings.read(staged);
        return staged;
    }

    /** Points {@code hactl} at this master's files, unless it already has settings. */
    void configureClient(PrintWriter out) throws IOException {
        Path file = settingsFile().resolveSibling("hactl.yaml");
        if (!Files.exists(file)) {
            writeYaml(file, Map.of("tls-directory", tls().path().toString()));
        } else if (!Files.readString(file).contains(tls().path().toString())) {
            out.println(file + " is unchanged. For this cluster, it needs only: tls-directory: " + tls().path());
        }
    }

    private static void writeYaml(Path file, Map<String, Object> content) throws IOException {
        String yaml = new Dump(DumpSettings.builder()
                        .setDefaultFlowStyle(FlowStyle.BLOCK)
                        .build())
                .dumpToString(content);
        Files.deleteIfExists(file);
        Files.writeString(
                file,
                "# Created by ha-master. You may edit it; docs/reference/configuration.md lists all keys.\n" + yaml,
                StandardOpenOption.CREATE_NEW,
                StandardOpenOption.SYNC);
        setPermissions(file, "rw-r--r--");
    }

    /** Enables and starts the unit, and waits until the master is ready. With a directory, only prints the commands. */
    void start(String name, BooleanSupplier ready, PrintWriter out)
            throws IOException, InterruptedException, JoinException {
        if (directory != null) {
            out.println("Master " + name + " is set up. Start it, and point hactl at it:\n");
            out.println("  ha-master --config " + settingsFile());
            out.println("  export HA_CONFIG=" + directory.resolve("hactl.yaml"));
            return;
        }
        String advice = "; see 'journalctl -u ha-master', then run this command again";
        if (new ProcessBuilder("systemctl", "enable", "--now", "--quiet", "ha-master")
                        .inheritIO()
                        .start()
                        .waitFor()
                != 0) {
            throw new JoinException("ha-master.service does not start" + advice);
        }
        long deadlineNanos = System.nanoTime() + START_TIMEOUT.toNanos();
        while (!ready.getAsBoolean()) {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw new JoinException(
                        "the master is not in a quorum after " + START_TIMEOUT.toSeconds() + " s" + advice);
            }
            Thread.sleep(POLL_MILLIS);
        }
        out.println("Master " + name + " is running, and hactl works for root on this host.");
    }
}
