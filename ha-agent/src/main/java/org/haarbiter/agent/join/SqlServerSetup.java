package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.agent.daemon.AgentSettings;
import org.haarbiter.agent.daemon.SqlEngineSettings;
import org.haarbiter.agent.engine.mysql.checks.ServerDirectories;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/** Joins a MySQL or MariaDB server, through its Unix socket. */
final class SqlServerSetup implements ServerSetup {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final ListeningProcess process;
    private final HostOptions options;
    private final Path socket;
    private final MysqlConnection admin;
    private final SqlDialect dialect;
    private final QueryResult variables;

    private SqlServerSetup(ListeningProcess process, HostOptions options, Path socket, MysqlConnection admin)
            throws JoinException {
        this.process = process;
        this.options = options;
        this.socket = socket;
        this.admin = admin;
        this.dialect = SqlDialect.ofVersion(admin.serverVersion());
        this.variables = query(
                "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'port', 'datadir', 'basedir', 'log_bin_basename', 'relay_log_basename')");
        String rejection = dialect.versionRejection(variables.variable("version"));
        if (rejection != null) {
            throw new JoinException(rejection);
        }
        // A statement that waits for a lock, such as a backup's, must not outlive this process.
        query("SET SESSION lock_wait_timeout=5");
    }

    static SqlServerSetup open(ListeningProcess process, HostOptions options) throws IOException, JoinException {
        Path socket = options.path("--socket");
        if (socket == null) {
            List<Path> sockets = process.unixSockets().stream()
                    .filter(path -> !String.valueOf(path.getFileName()).contains("mysqlx"))
                    .toList();
            if (sockets.size() != 1) {
                throw new JoinException(
                        process + " has the Unix sockets " + sockets + ". Name the one for clients with --socket.");
            }
            socket = sockets.get(0);
        }
        Credentials given = options.admin();
        MysqlConnection admin = MysqlConnection.connect(
                socket, given == null ? "root" : given.user(), given == null ? "" : given.password());
        try {
            admin.login(deadline());
            return new SqlServerSetup(process, options, socket, admin);
        } catch (MysqlException e) {
            admin.close();
            throw new JoinException(
                    "Cannot log in at " + socket + ": " + e.getMessage()
                            + ". Use --admin-credentials-file with the 'user:' and"
                            + " 'password:' of an account that can create accounts and grant all privileges.",
                    e);
        } catch (JoinException e) {
            admin.close();
            throw e;
        }
    }

    /** Disconnects MySQL's clients, with the agent's account. */
    static void setOfflineMode(AgentLayout layout) throws IOException, JoinException {
        if (AgentSettings.read(layout.settings()).server() instanceof SqlEngineSettings sql) {
            Credentials agent = sql.settings().agent();
            try (MysqlConnection connection =
                    MysqlConnection.connect(sql.settings().socket(), agent.user(), agent.password())) {
                connection.login(deadline());
                connection.run("SET GLOBAL offline_mode=1", deadline());
            } catch (MysqlException e) {
                throw new JoinException("Cannot disconnect the server's clients: " + e.getMessage(), e);
            }
        }
    }

    @Override
    public String engine() {
        return dialect.name().toLowerCase(Locale.ROOT);
    }

    @Override
    public String description() {
        return dialect.productName() + " " + variables.variable("version").split("-", 2)[0];
    }

    @Override
    public int port() {
        // With socket activation the variable may not name a port of the server.
        int port = (int) variables.number("port", 0);
        return process.ports().contains(port) ? port : process.ports().get(0);
    }

    @Override
    public Path dataDirectory() {
        return Path.of(variables.variable("datadir"));
    }

    @Override
    public Set<Path> logDirectories() throws JoinException {
        return ServerDirectories.critical(query(ServerDirectories.SQL));
    }

    @Override
    public List<String> configTarget() throws IOException, JoinException {
        return configTarget(process, options.path("--server-config"), this::unitCommand);
    }

    /** The command line and the variables of the server's unit, as root has configured them. */
    private String unitCommand() throws IOException, JoinException {
        String unit = process.unit(options.text("--unit"));
        return HostChanges.unitProperty(unit, "ExecStart") + " " + HostChanges.unitProperty(unit, "Environment");
    }

    /** Asks systemd how it starts the server. */
    interface UnitCommand {
        String read() throws IOException, JoinException;
    }

    /**
     * The option file and the option group. The server can overwrite its own arguments, so a file in them counts only
     * if its unit names it too.
     *
     * @param given the file that the operator has named; null to find it
     */
    static List<String> configTarget(ListeningProcess process, @Nullable Path given, UnitCommand unit)
            throws IOException, JoinException {
        Path file = given == null ? findOptionFile(process, unit) : given;
        if (file == null
                || !file.isAbsolute()
                || !Files.isRegularFile(file)
                || process.arguments().contains("--no-defaults")) {
            throw new JoinException("Cannot find the option file " + (file == null ? "" : file + " ") + "of " + process
                    + ". Name the one that it reads last with --server-config.");
        }
        TrustedPaths.resolve(file);
        if (file.toString().chars().anyMatch(Character::isISOControl)) {
            throw new JoinException("The path of the option file must not contain control characters.");
        }
        String suffix = Objects.requireNonNullElse(process.option("--defaults-group-suffix"), "");
        if (!suffix.matches("[\\w.@-]{0,64}")) {
            throw new JoinException("The --defaults-group-suffix of " + process
                    + " must have at most 64 letters, digits and characters of '_.@-'.");
        }
        return List.of(file.toString(), "mysqld" + suffix);
    }

    private static @Nullable Path findOptionFile(ListeningProcess process, UnitCommand unit)
            throws IOException, JoinException {
        for (String option : List.of("--defaults-file", "--defaults-extra-file")) {
            String value = process.option(option);
            if (value == null) {
                continue;
            }
            if (!Pattern.compile(Pattern.quote(option + "=" + value) + "([\\s\"']|$)")
                    .matcher(unit.read())
                    .find()) {
                throw new JoinException(
                        process + " has a " + option + " that is not in the ExecStart or Environment of its service."
                                + " Name the option file that it reads last with --server-config.");
            }
            return Path.of(value);
        }
        return Stream.of("/etc/mysql/my.cnf", "/etc/my.cnf")
                .map(Path::of)
                .filter(Files::exists)
                .findFirst()
                .orElse(null);
    }

    @Override
    public Map<String, Object> serverSettings(AgentLayout layout, int backupPort) {
        Map<String, Object> settings = new LinkedHashMap<>();
        settings.put("socket", socket.toString());
        settings.put("tools-directory", toolsDirectory().toString());
        settings.put("manage-events", true);
        settings.put("replication-tls", "automatic");
        if (dialect == SqlDialect.MARIADB) {
            settings.put("backup-port", backupPort);
        }
        return settings;
    }

    private Path toolsDirectory() {
        return Path.of(variables.variable("basedir"), "bin");
    }

    @Override
    public List<String> unitSettings() {
        List<String> lines = new ArrayList<>();
        if (socket.startsWith("/tmp") || socket.startsWith("/var/tmp")) {
            lines.addAll(List.of("PrivateTmp=no", "ReadWritePaths=/tmp"));
        }
        // After a crash, the agent truncates a relay log, and a MySQL primary's binary log.
        for (String name : dialect == SqlDialect.MYSQL
                ? List.of("log_bin_basename", "relay_log_basename")
                : List.of("relay_log_basename")) {
            String logs = variables.variable(name).replaceFirst("/[^/]*$", "");
            // The server must not be able to add lines to the unit.
            if (logs.matches("/[\\w./-]+") && !Path.of(logs).startsWith(dataDirectory())) {
                lines.add("ReadWritePaths=-" + logs);
            }
        }
        return lines;
    }

    @Override
    public void install(Credentials agent, HostChanges changes) throws IOException, JoinException {
        accounts().create(agent, changes);
        // Not installed here: the package requires an exact server version, so apt could upgrade and restart the
        // server.
        String tool = dialect == SqlDialect.MARIADB ? "mariadb-backup" : "mysqlbinlog";
        if (!Files.isExecutable(toolsDirectory().resolve(tool))) {
            changes.note("  warning: 'hactl rebuild' needs " + toolsDirectory().resolve(tool)
                    + ". Install it in the server's version.");
        }
    }

    @Override
    public void uninstall(String agentUser, String replicationUser, HostChanges changes)
            throws IOException, JoinException {
        accounts().drop(agentUser, replicationUser, changes);
    }

    private SqlAccountSetup accounts() throws IOException, JoinException {
        return new SqlAccountSetup(
                dialect, variables.variable("version"), process.user(), this::query, this::changeAccounts);
    }

    /** Applications cannot write meanwhile, because {@code read_only} stays on. */
    private void changeAccounts(List<String> statements) throws JoinException {
        String batch = String.join("; ", statements);
        if (dialect == SqlDialect.MYSQL
                && query("SELECT @@super_read_only").text(0, 0).equals("1")) {
            try {
                query("SET GLOBAL super_read_only=0; " + batch);
            } finally {
                query("SET GLOBAL super_read_only=1");
            }
        } else {
            query(batch);
        }
    }

    private QueryResult query(String sql) throws JoinException {
        try {
            return admin.run(sql, deadline()).get(0);
        } catch (MysqlException e) {
            // A syntax error quotes the statement.
            throw new JoinException("A statement failed at " + socket + ": "
                    + String.valueOf(e.getMessage()).replaceAll("(?s) near '.*", ""));
        }
    }

    private static Deadline deadline() {
        return Deadline.after(TIMEOUT);
    }

    @Override
    public void close() {
        admin.close();
    }
}
