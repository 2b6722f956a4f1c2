package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.Shell;

/** A MariaDB server (10.11 or newer) with GTIDs and row-based binary logging. */
public final class MariadbServer extends ChildSqlServer {

    /**
     * The statements that create the accounts. The installer's default accounts are deleted first, because the
     * passwordless root account for 127.0.0.1 would take precedence over the wildcard root account.
     */
    private static final String ACCOUNTS =
            "DELETE FROM mysql.global_priv WHERE User='' OR (User='root' AND Host<>'localhost');\n"
                    + "FLUSH PRIVILEGES;\n"
                    + TestAccount.ROOT.createUserSql()
                    + "GRANT ALL ON *.* TO 'root'@'%' WITH GRANT OPTION;\n"
                    + TestAccount.AGENT.createUserSql()
                    + "GRANT BINLOG MONITOR, REPLICA MONITOR, READ_ONLY ADMIN, REPLICATION MASTER ADMIN,"
                    + " REPLICATION SLAVE ADMIN, CONNECTION ADMIN, PROCESS, RELOAD, EVENT, SUPER ON *.* TO 'ha_agent'@'%';\n"
                    + "GRANT SELECT ON mysql.* TO 'ha_agent'@'%';\n"
                    + TestAccount.REPLICATION.createUserSql()
                    + "GRANT REPLICATION SLAVE ON *.* TO 'repl'@'%';\n"
                    + "CREATE DATABASE app;\n"
                    + "CREATE TABLE app.writes (id BIGINT NOT NULL PRIMARY KEY) ENGINE=InnoDB;\n"
                    + TestAccount.APPLICATION.createUserSql()
                    + "GRANT ALL ON app.* TO 'app'@'%';\n";

    /** MySQL's defaults, so that the controls of both engines are equally durable. */
    private static final String REPLICATION_SETTINGS = """
            binlog_format=ROW
            log_slave_updates=ON
            sync_binlog=1
            rpl_semi_sync_master_wait_point=AFTER_SYNC
            """;

    private static final String COMPACT_SETTINGS = """
            max_connections=200
            innodb_buffer_pool_size=32M
            innodb_log_file_size=64M
            """;

    private final ServerBinaries.Program program;

    /** Creates the server without starting it. Throws if MariaDB is not installed. */
    public MariadbServer(ServerSpec spec) {
        this(spec, ServerBinaries.mariadb());
    }

    /** Creates a server of this version without starting it. */
    public MariadbServer(ServerSpec spec, ServerBinaries.Program program) {
        super(spec, program.path());
        this.program = program;
    }

    @Override
    String configuration() {
        StringBuilder text = new StringBuilder("""
                [mariadbd]
                skip_name_resolve=ON
                skip_ssl
                log_bin=binlog
                relay_log=relay
                """);
        text.append(spec().base() == BaseSettings.STOCK ? REPLICATION_SETTINGS : sampleSettings("mariadb-fenced.cnf"));
        if (spec().base() == BaseSettings.COMPACT) {
            text.append(COMPACT_SETTINGS);
        }
        // Each server needs its own tmpdir: on startup MariaDB deletes all temporary tables there, including those of
        // other servers.
        text.append("tmpdir=").append(dataDir().getParent()).append('\n');
        return text + commonConfiguration();
    }

    @Override
    void createDataDir() throws IOException {
        TemplateDirectory.copyTo(dataDir(), "mariadb", program.version(), accounts(), this::initialise);
    }

    private void initialise(Path dataDir) throws IOException {
        Files.createDirectories(dataDir);
        Shell.run(
                List.of(
                        installer().toString(),
                        "--no-defaults",
                        "--user=" + USER,
                        "--datadir=" + dataDir,
                        "--auth-root-authentication-method=normal",
                        "--skip-test-db",
                        "--innodb-log-file-size=64M"),
                "");
        Shell.run(
                List.of(
                        program.path().toString(),
                        "--no-defaults",
                        "--bootstrap",
                        "--user=" + USER,
                        "--datadir=" + dataDir,
                        "--innodb-log-file-size=64M"),
                accounts());
    }

    /** Before MariaDB 11, SUPER includes these privileges. */
    private String accounts() {
        return program.version().startsWith("10.")
                ? ACCOUNTS
                : ACCOUNTS + "GRANT SET USER, BINLOG ADMIN ON *.* TO 'ha_agent'@'%';\n";
    }

    /**
     * Locates {@code mariadb-install-db}: next to the server binary, in the distribution's bin or scripts directory, or
     * on the PATH.
     */
    private Path installer() {
        Path binDir = program.path().toAbsolutePath().getParent();
        if (binDir != null) {
            for (String relativePath :
                    List.of("mariadb-install-db", "../bin/mariadb-install-db", "../scripts/mariadb-install-db")) {
                Path candidate = binDir.resolve(relativePath).normalize();
                if (Files.isExecutable(candidate)) {
                    return candidate;
                }
            }
        }
        return ServerBinaries.onPath("mariadb-install-db");
    }

    @Override
    public void provisionReplicaOf(DatabaseServer source) throws IOException {
        executeAdmin("CHANGE MASTER TO MASTER_HOST='" + source.address().host() + "', MASTER_PORT="
                + source.address().port() + ", MASTER_USER='" + TestAccount.REPLICATION.user() + "', MASTER_PASSWORD='"
                + TestAccount.REPLICATION.password() + "', MASTER_USE_GTID=slave_pos, MASTER_CONNECT_RETRY=1,"
                + " MASTER_HEARTBEAT_PERIOD=0.2, MASTER_SSL=0");
    }

    @Override
    public void enableWritesManually() throws IOException {
        executeAdmin("SET GLOBAL read_only=0");
    }

    @Override
    public void replicateManually(DatabaseServer source) throws IOException {
        executeAdmin("START SLAVE");
    }
}
