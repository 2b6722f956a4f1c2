package org.haarbiter.testkit;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Locates server binaries. A path set in the environment ({@code HA_MYSQLD}, {@code HA_MARIADBD}, {@code
 * HA_REDIS_SERVER}, {@code HA_ELASTICSEARCH}, {@code HA_NAMED}, {@code HA_HAPROXY}) takes precedence; otherwise the
 * install directory of {@code scripts/install-servers.sh} is searched, then {@code PATH}. A missing or outdated server
 * causes an {@link IllegalStateException} whose message gives the install command.
 */
public final class ServerBinaries {

    private static final Pattern VERSION =
            Pattern.compile("(?:Ver |BIND |server v=|HAProxy version )(\\d+)\\.(\\d+)(\\.\\d+)?");

    private ServerBinaries() {}

    /**
     * A server program.
     *
     * @param path the executable
     * @param version the version that the program reports, such as {@code 9.7.4}
     */
    public record Program(Path path, String version) {}

    /** The directory for the servers and for the templates of their data directories. */
    public static Path directory() {
        String override = System.getenv("HA_SERVERS_DIR");
        if (override != null && !override.isEmpty()) {
            return Path.of(override);
        }
        return Path.of(System.getProperty("user.home"), ".cache", "ha-arbiter");
    }

    /** The directory of the Node.js clients; see {@code scripts/install-servers.sh clients}. */
    public static Path clientModules() {
        Path modules = directory().resolve("clients").resolve("node_modules");
        if (!Files.isDirectory(modules)) {
            throw new IllegalStateException("no " + modules + ". Run scripts/install-servers.sh clients");
        }
        return modules;
    }

    /** MySQL 8.0 or newer. */
    public static Program mysql() {
        return find(
                "mysql",
                "HA_MYSQLD",
                "mysqld",
                "--version",
                8,
                0,
                false,
                directory().resolve("mysql/bin/mysqld"));
    }

    /** MySQL 8.0, from {@code HA_MYSQLD_80} or the install directory; empty if it is not installed. */
    public static Optional<Program> mysql80() {
        return mysqlSeries(0);
    }

    /** MySQL 8.4, from {@code HA_MYSQLD_84} or the install directory; empty if it is not installed. */
    public static Optional<Program> mysql84() {
        return mysqlSeries(4);
    }

    private static Optional<Program> mysqlSeries(int minor) {
        String variable = "HA_MYSQLD_8" + minor;
        Path installed = directory().resolve("mysql-8." + minor + "/bin/mysqld");
        if (System.getenv().getOrDefault(variable, "").isEmpty() && !Files.exists(installed)) {
            return Optional.empty();
        }
        Program program = find("mysql-8", variable, "mysqld", "--version", 8, minor, false, installed);
        if (!program.version().startsWith("8." + minor + ".")) {
            throw new IllegalStateException(program.path() + " is MySQL " + program.version() + " (must be 8." + minor
                    + "). Check " + variable);
        }
        return Optional.of(program);
    }

    /** MariaDB 10.11 or newer. */
    public static Program mariadb() {
        return find("mariadb", "HA_MARIADBD", "mariadbd", "--version", 10, 11, true, null);
    }

    /** MariaDB 11.8 or newer, installed alongside the version that {@link #mariadb} finds. */
    public static Program newestMariadb() {
        return find(
                "mariadb-newest",
                "HA_NEW_MARIADBD",
                "mariadbd",
                "--version",
                11,
                8,
                true,
                directory().resolve("mariadb-11.8/bin/mariadbd"));
    }

    /** Redis 7.0 or newer, or Valkey. */
    public static Program redis() {
        return find("redis", "HA_REDIS_SERVER", "redis-server", "--version", 7, 0, false, null);
    }

    /** Redis 8.0 or newer, installed alongside the version that {@link #redis} finds. */
    public static Program newestRedis() {
        return find(
                "redis-newest",
                "HA_NEW_REDIS_SERVER",
                "redis-server",
                "--version",
                8,
                0,
                false,
                directory().resolve("redis-newest/bin/redis-server"));
    }

    /** Valkey. */
    public static Program valkey() {
        return find(
                "redis-newest",
                "HA_VALKEY_SERVER",
                "valkey-server",
                "--version",
                7,
                2,
                false,
                directory().resolve("redis-newest/bin/valkey-server"));
    }

    /** Elasticsearch 8.0 or newer: its {@code bin/elasticsearch}. */
    public static Program elasticsearch() {
        return searchServer("elasticsearch", "HA_ELASTICSEARCH", 8);
    }

    /** OpenSearch 3.0 or newer: its {@code bin/opensearch}. */
    public static Program opensearch() {
        return searchServer("opensearch", "HA_OPENSEARCH", 3);
    }

    private static Program searchServer(String name, String variable, int major) {
        Path home = home(name, variable);
        Path program = home.resolve("bin/" + name);
        String failure = "no usable " + name + " in " + home + " (must be a directory with bin/" + name + ", " + major
                + ".0 or newer). Run scripts/install-servers.sh " + name + ", or set " + variable
                + " to such a directory";
        // Read the version from the jar's file name; running the program would take a second.
        Pattern jarName = Pattern.compile(name + "-((\\d+)\\.\\d+\\.\\d+)\\.jar");
        try (DirectoryStream<Path> jars = Files.newDirectoryStream(home.resolve("lib"))) {
            for (Path jar : jars) {
                Matcher version = jarName.matcher(String.valueOf(jar.getFileName()));
                if (version.matches() && Files.isExecutable(program) && Integer.parseInt(version.group(2)) >= major) {
                    return new Program(program, version.group(1));
                }
            }
        } catch (IOException e) {
            throw new IllegalStateException(failure, e);
        }
        throw new IllegalStateException(failure);
    }

    /** The {@code java} program of a JDK 11; empty if none is installed. */
    public static Optional<Path> java11() {
        return Optional.of(home("java-11", "HA_JAVA_11").resolve("bin/java"))
                .filter(java -> readVersion(java, "-version").contains("version \"11"));
    }

    private static Path home(String name, String variable) {
        String override = System.getenv().getOrDefault(variable, "");
        return (override.isEmpty() ? directory().resolve(name) : Path.of(override)).toAbsolutePath();
    }

    /** The directory with the jars of RocketMQ's servers. */
    public static Path rocketMq() {
        return jars("rocketmq");
    }

    /** The directory with the jars of rocketmq, zookeeper, kafka, grpc or dubbo. */
    public static Path jars(String software) {
        Path libraries = directory().resolve(software + "/lib");
        if (!Files.isDirectory(libraries)) {
            throw new IllegalStateException("no " + libraries + ". Run scripts/install-servers.sh rocketmq middleware");
        }
        return libraries;
    }

    /** The directory of PostgreSQL's server programs: Debian's, or else the one on the PATH. */
    public static Path postgresql() throws IOException {
        Path debian = Path.of("/usr/lib/postgresql");
        try (Stream<Path> versions = Files.isDirectory(debian) ? Files.list(debian) : Stream.empty()) {
            Path initdb = versions.map(version -> version.resolve("bin/initdb"))
                    .filter(Files::isExecutable)
                    .max(Comparator.naturalOrder())
                    .orElseGet(() -> onPath("initdb"));
            return Objects.requireNonNull(initdb.getParent());
        }
    }

    /** BIND 9. */
    public static Program bind() {
        return find("bind", "HA_NAMED", "named", "-v", 9, 0, false, null);
    }

    /** Consul, from the install directory or the PATH; empty if it is not installed. */
    public static Optional<Path> consul() {
        List<Path> candidates = candidates("consul");
        candidates.add(0, directory().resolve("consul/bin/consul"));
        return candidates.stream().filter(Files::isExecutable).findFirst();
    }

    /** HAProxy 2.4 or newer. */
    public static Program haproxy() {
        return find("haproxy", "HA_HAPROXY", "haproxy", "-v", 2, 4, false, null);
    }

    /**
     * Runs a program from the PATH to completion.
     *
     * @return the program's output
     * @throws IOException if the program fails; the message contains its output
     */
    public static String run(String program, String... arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(onPath(program).toString()));
        command.addAll(List.of(arguments));
        return Shell.run(command, "");
    }

    /** Locates a program on the PATH or in the sbin directories. */
    public static Path onPath(String name) {
        for (Path candidate : candidates(name)) {
            if (Files.isExecutable(candidate)) {
                return candidate;
            }
        }
        throw new IllegalStateException("no '" + name + "' on the PATH. Run scripts/install-servers.sh");
    }

    /**
     * Locates libfaketime, which is preloaded to change a program's wall clock. Uses {@code HA_LIBFAKETIME} if set,
     * otherwise Debian's install location.
     */
    public static Path faketime() {
        String override = System.getenv("HA_LIBFAKETIME");
        if (override != null && !override.isEmpty()) {
            return Path.of(override);
        }
        try (DirectoryStream<Path> libraries = Files.newDirectoryStream(Path.of("/usr/lib"), "*-linux-gnu*")) {
            for (Path library : libraries) {
                Path candidate = library.resolve("faketime/libfaketime.so.1");
                if (Files.isReadable(candidate)) {
                    return candidate;
                }
            }
        } catch (IOException e) {
            throw new IllegalStateException("can't look for libfaketime in /usr/lib", e);
        }
        throw new IllegalStateException(
                "no libfaketime.so.1 here. Run scripts/install-servers.sh faketime, or set HA_LIBFAKETIME to its path");
    }

    private static List<Path> candidates(String name) {
        String path = Map.copyOf(System.getenv()).getOrDefault("PATH", "") + ":/usr/local/sbin:/usr/sbin:/sbin";
        List<Path> found = new ArrayList<>();
        for (String directory : path.split(":", -1)) {
            if (!directory.isEmpty()) {
                found.add(Path.of(directory, name));
            }
        }
        return found;
    }

    private static Program find(
            String kind,
            String variable,
            String name,
            String versionOption,
            int major,
            int minor,
            boolean mariadb,
            @Nullable Path installed) {
        String requirement = kind + " " + major + "." + minor + " or newer";
        String override = System.getenv(variable);
        List<Path> candidates = new ArrayList<>();
        if (override != null && !override.isEmpty()) {
            candidates.add(Path.of(override));
        } else {
            if (installed != null) {
                candidates.add(installed);
            }
            candidates.addAll(candidates(name));
        }
        List<String> rejected = new ArrayList<>();
        for (Path candidate : candidates) {
            if (!Files.isExecutable(candidate)) {
                continue;
            }
            String output = readVersion(candidate, versionOption);
            Matcher version = VERSION.matcher(output);
            boolean isMariadb = output.contains("MariaDB");
            if (version.find() && isMariadb == mariadb) {
                int foundMajor = Integer.parseInt(version.group(1));
                int foundMinor = Integer.parseInt(version.group(2));
                if (foundMajor > major || (foundMajor == major && foundMinor >= minor)) {
                    String patch = version.group(3) == null ? "" : version.group(3);
                    return new Program(candidate, foundMajor + "." + foundMinor + patch);
                }
            }
            rejected.add(candidate + " reports '" + output.strip() + "'");
        }
        throw new IllegalStateException(
                "no usable " + kind + " server (must be " + requirement + (rejected.isEmpty() ? "" : "; " + rejected)
                        + "). Run scripts/install-servers.sh " + kind + ", or set " + variable + " to its path");
    }

    private static String readVersion(Path program, String option) {
        try {
            Process process = new ProcessBuilder(program.toString(), option)
                    .redirectErrorStream(true)
                    .start();
            process.getOutputStream().close();
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (!process.waitFor(10, TimeUnit.SECONDS)) {
                process.destroyForcibly();
            }
            return output;
        } catch (IOException e) {
            return "can't be run: " + e.getMessage();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while querying " + program + " for its version", e);
        }
    }
}
