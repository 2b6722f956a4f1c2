package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.Shell;

/** A PostgreSQL server on loopback, with a new data directory. Not thread-safe. */
public final class PostgresServer implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final String SUPERUSER = "postgres";

    /** PostgreSQL does not run as root. */
    private static final String UNPRIVILEGED_USER = "nobody";

    private final Path programs = ServerBinaries.postgresql();
    private final boolean asRoot = System.getProperty("user.name").equals("root");
    private final String password = UUID.randomUUID().toString();
    private final HostPort address;
    private final ChildProcess process;

    /**
     * Creates the data directory, and starts the server.
     *
     * @param directory an empty directory whose parents every user may traverse
     */
    public PostgresServer(Path directory, HostPort address, Path log) throws IOException {
        this.address = address;
        Path passwordFile = Files.writeString(directory.resolve("password"), password);
        if (asRoot) {
            ServerBinaries.run("chown", "-R", UNPRIVILEGED_USER, directory.toString());
        }
        String data = "-D" + directory.resolve("data");
        Shell.run(
                command(
                        "initdb",
                        data,
                        "-U",
                        SUPERUSER,
                        "--pwfile=" + passwordFile,
                        "--auth=md5",
                        "--no-sync",
                        "--locale=C.UTF-8"),
                "");
        this.process = new ChildProcess(
                "postgres",
                Host.local(),
                command(
                        "postgres",
                        data,
                        "-h" + address.host(),
                        "-p" + address.port(),
                        "-k",
                        "",
                        "-cjit=off",
                        "-cmax_wal_size=256MB"),
                log);
        start();
    }

    private List<String> command(String program, String... arguments) {
        List<String> command = new ArrayList<>(List.of("env", "--chdir=/"));
        if (asRoot) {
            command.addAll(List.of("setpriv", "--reuid=" + UNPRIVILEGED_USER, "--regid=65534", "--clear-groups"));
        }
        command.add(programs.resolve(program).toString());
        command.addAll(List.of(arguments));
        return command;
    }

    /** Starts the server unless it is running, and waits until it accepts logins. */
    public void start() throws IOException {
        process.start();
        Polling.await("PostgreSQL accepts logins", TIMEOUT)
                .pollInterval(Duration.ofMillis(50))
                .ignoreExceptionsInstanceOf(SQLException.class)
                .until(() -> {
                    if (!process.isAlive()) {
                        throw new IOException("PostgreSQL has exited: " + process.logTail());
                    }
                    execute("SELECT 1");
                    return true;
                });
    }

    /** Stops the server without a checkpoint, so that its next start runs crash recovery. */
    public void crash() throws IOException {
        if (process.isAlive()) {
            ServerBinaries.run("kill", "-QUIT", Long.toString(process.pid()));
            process.awaitExit(TIMEOUT);
        }
    }

    /** The JDBC URL, without credentials. */
    public String url() {
        return "jdbc:postgresql://" + address + "/postgres";
    }

    /** Connects as the superuser. */
    public Connection connect() throws SQLException {
        return DriverManager.getConnection(url(), SUPERUSER, password);
    }

    /** Runs statements as the superuser, each in its own transaction. */
    public void execute(String... statements) throws SQLException {
        try (Connection connection = connect();
                Statement statement = connection.createStatement()) {
            for (String sql : statements) {
                statement.execute(sql);
            }
        }
    }

    @Override
    public void close() throws IOException {
        try (process) {
            crash();
        }
    }
}
