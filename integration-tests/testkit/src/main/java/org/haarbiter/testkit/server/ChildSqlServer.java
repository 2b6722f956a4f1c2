package org.haarbiter.testkit.server;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.testkit.Checkout;
import org.jspecify.annotations.Nullable;

/** The base class of MySQL and MariaDB servers. Provides the location of their tools, and JDBC access. */
public abstract class ChildSqlServer extends ChildServer implements SqlServer {

    /** The servers run as the tests' user. They refuse to run as root unless that user is named. */
    static final String USER = System.getProperty("user.name");

    private static final int ACCESS_DENIED = 1045;

    /** The exit code with which the server requests a restart, for example after CLONE. */
    private static final int RESTART_EXIT_CODE = 16;

    private static final int IDS_PER_GENERATION = 1_000;

    private final Path program;
    private int generation;

    ChildSqlServer(ServerSpec spec, Path program) {
        super(spec, List.of(program.toString(), "--defaults-file=" + configuration(spec)), RESTART_EXIT_CODE);
        this.program = program;
    }

    /** What adoption sets: the settings of a sample in {@code conf}, one on each line. */
    static String sampleSettings(String file) {
        try {
            return Files.readAllLines(Checkout.root().resolve("conf/servers").resolve(file)).stream()
                    .filter(line -> line.matches("\\w.*"))
                    .map(line -> line.replaceFirst("^loose_", "") + "\n")
                    .collect(Collectors.joining());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The lines that end both engines' configuration: identity, address, files, and the test's own settings. */
    String commonConfiguration() {
        StringBuilder text = new StringBuilder();
        text.append("user=").append(USER).append('\n');
        text.append("server_id=").append(serverId()).append('\n');
        text.append("bind_address=").append(address().host()).append('\n');
        text.append("port=").append(address().port()).append('\n');
        text.append("report_host=").append(address().host()).append('\n');
        text.append("report_port=").append(address().port()).append('\n');
        text.append("datadir=").append(dataDir()).append('\n');
        text.append("socket=").append(socket()).append('\n');
        text.append("pid_file=").append(dataDir().resolveSibling("pid")).append('\n');
        text.append("log_error=").append(errorLog()).append('\n');
        for (String line : spec().settings()) {
            text.append(line).append('\n');
        }
        return text.toString();
    }

    @Override
    public String stopCommand() {
        return "kill -TERM $(cat '" + dataDir().resolveSibling("pid") + "')";
    }

    @Override
    public String startCommand() {
        return "touch '" + startRequestFile(spec()) + "'";
    }

    @Override
    public Path toolsDir() {
        return program.toAbsolutePath().resolveSibling("");
    }

    @Override
    public int serverId() {
        return spec().serverId() + generation * IDS_PER_GENERATION;
    }

    @Override
    public void startEmpty() throws IOException {
        // Use a new server ID. With the old one, the server would skip its predecessor's transactions as its own.
        generation++;
        super.startEmpty();
    }

    @Override
    @Nullable
    Exception checkReady() throws IOException {
        try {
            queryAsRoot("SELECT 1");
            return null;
        } catch (SQLException e) {
            if (e.getErrorCode() == ACCESS_DENIED) {
                throw new IOException(
                        name() + " at " + address() + " rejects root's password: another server has this address?", e);
            }
            return e;
        }
    }

    @Override
    public String url(TestAccount account) {
        return Jdbc.url(address(), account, 2_000, 10_000);
    }

    @Override
    public Connection connectAsRoot() throws SQLException {
        try {
            return spec().host().call(() -> Jdbc.connect(url(TestAccount.ROOT)));
        } catch (SQLException e) {
            throw e;
        } catch (Exception e) {
            throw new SQLException("can't connect to " + name() + " from its host", e);
        }
    }

    @Override
    public void executeAsRoot(String... statements) throws SQLException {
        try (Connection connection = connectAsRoot();
                Statement statement = connection.createStatement()) {
            for (String sql : statements) {
                statement.execute(sql);
            }
        }
    }

    @Override
    public String queryAsRoot(String query) throws SQLException {
        try (Connection connection = connectAsRoot();
                Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery(query)) {
            if (!rows.next()) {
                return "";
            }
            String value = rows.getString(1);
            return value == null ? "" : value;
        }
    }

    /** Calls {@link #executeAsRoot} for callers that don't handle SQL exceptions. */
    public void executeAdmin(String... statements) throws IOException {
        try {
            executeAsRoot(statements);
        } catch (SQLException e) {
            throw new IOException(this + ": " + e.getMessage(), e);
        }
    }
}
