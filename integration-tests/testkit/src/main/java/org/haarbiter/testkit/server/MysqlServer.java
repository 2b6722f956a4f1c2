package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.Shell;

/** A MySQL server (8.0.27 or newer) with GTIDs and row-based binary logging. */
public final class MysqlServer extends ChildSqlServer {

    /**
     * The statements that create the accounts, one per line as {@code --init-file} requires. The agent gets only the
     * privileges that its statements were observed to need; RELOAD is only for RESET REPLICA ALL.
     */
    private static final String ACCOUNTS = TestAccount.ROOT.createUserSql()
            + "GRANT ALL ON *.* TO 'root'@'%' WITH GRANT OPTION;\n"
            + TestAccount.AGENT.createUserSql()
            + "GRANT CONNECTION_ADMIN, SYSTEM_VARIABLES_ADMIN, REPLICATION_SLAVE_ADMIN, REPLICATION CLIENT, SYSTEM_USER,"
            + " SERVICE_CONNECTION_ADMIN, CLONE_ADMIN, XA_RECOVER_ADMIN, RELOAD, EVENT, SET_ANY_DEFINER ON *.* TO 'ha_agent'@'%';\n"
            + "GRANT SELECT ON performance_schema.* TO 'ha_agent'@'%';\n"
            + "GRANT SELECT ON mysql.* TO 'ha_agent'@'%';\n"
            + TestAccount.REPLICATION.createUserSql()
            + "GRANT REPLICATION SLAVE, BACKUP_ADMIN ON *.* TO 'repl'@'%';\n"
            + "CREATE DATABASE app;\n"
            + "CREATE TABLE app.writes (id BIGINT NOT NULL PRIMARY KEY);\n"
            + TestAccount.APPLICATION.createUserSql()
            + "GRANT ALL ON app.* TO 'app'@'%';\n";

    /**
     * The performance_schema size variables that are set to 0. Only the replication, lock and socket tables are needed,
     * and this cuts memory use from 180 MB to 2 MB.
     */
    private static final List<String> ZEROED_SIZES = List.of(
            "accounts_size",
            "hosts_size",
            "users_size",
            "events_waits_history_size",
            "events_waits_history_long_size",
            "events_stages_history_size",
            "events_stages_history_long_size",
            "events_statements_history_size",
            "events_statements_history_long_size",
            "events_transactions_history_size",
            "events_transactions_history_long_size",
            "max_mutex_instances",
            "max_rwlock_instances",
            "max_cond_instances",
            "max_file_instances",
            "max_table_instances",
            "max_mutex_classes",
            "max_rwlock_classes",
            "max_cond_classes",
            "max_file_classes",
            "max_memory_classes",
            "max_statement_classes",
            "max_index_stat",
            "max_table_lock_stat",
            "max_table_handles",
            "max_prepared_statements_instances",
            "max_program_instances",
            "max_file_handles",
            "max_digest_length",
            "max_sql_text_length",
            "digests_size",
            "error_size",
            "session_connect_attrs_size");

    private static final String REPLICATION_SETTINGS = """
            gtid_mode=ON
            enforce_gtid_consistency=ON
            plugin_load_add=semisync_source.so
            plugin_load_add=semisync_replica.so
            """;

    private ServerBinaries.Program program;
    private boolean legacyPlugins;

    /** Creates the server without starting it. Throws if MySQL is not installed. */
    public MysqlServer(ServerSpec spec) {
        this(spec, ServerBinaries.mysql());
    }

    /** Creates a server of a specific version, without starting it. */
    public MysqlServer(ServerSpec spec, ServerBinaries.Program program) {
        super(spec, program.path());
        this.program = program;
    }

    /** Selects the plugins rpl_semi_sync_master and rpl_semi_sync_slave. Call it before the first start. */
    public MysqlServer withLegacyPlugins() {
        legacyPlugins = true;
        return this;
    }

    /** Shuts the server down and starts a newer version on its data, with the current plugins. Does not wait for it. */
    public void upgradeTo(ServerBinaries.Program newer) throws IOException {
        program = newer;
        legacyPlugins = false;
        restartWith(List.of(newer.path().toString(), "--defaults-file=" + configuration(spec())));
    }

    private String accountsSql() {
        return program.version().startsWith("8.0.") ? ACCOUNTS.replace("SET_ANY_DEFINER", "SET_USER_ID") : ACCOUNTS;
    }

    @Override
    String configuration() {
        String settings = """
                [mysqld]
                mysqlx=OFF
                skip_name_resolve=ON
                secure_file_priv=NULL
                log_bin=binlog
                relay_log=relay
                """;
        // An adoption sets the workers too.
        settings += spec().base() == BaseSettings.STOCK
                ? REPLICATION_SETTINGS
                : sampleSettings("mysql-fenced.cnf") + "replica_parallel_workers=16\n";
        if (spec().base() == BaseSettings.COMPACT) {
            settings += compactSettings();
        }
        if (legacyPlugins) {
            settings = settings.replace("sync_source", "sync_master")
                    .replaceAll("(sync|wait_no|wait_for)_replica", "$1_slave");
        }
        return settings + commonConfiguration();
    }

    private static String compactSettings() {
        StringBuilder text = new StringBuilder("""
                innodb_log_writer_threads=OFF
                innodb_sync_spin_loops=0
                innodb_redo_log_capacity=64M
                innodb_buffer_pool_size=32M
                innodb_log_buffer_size=4M
                max_connections=200
                table_open_cache=200
                table_definition_cache=400
                performance_schema=ON
                performance_schema_instrument='%=OFF'
                performance_schema_instrument='stage/sql/Waiting for %=ON'
                performance_schema_instrument='wait/lock/metadata/sql/mdl=ON'
                performance_schema_max_statement_stack=1
                """);
        for (String size : ZEROED_SIZES) {
            text.append("performance_schema_").append(size).append("=0\n");
        }
        return text.toString();
    }

    @Override
    void createDataDir() throws IOException {
        TemplateDirectory.copyTo(dataDir(), "mysql", program.version(), accountsSql(), this::initialise);
    }

    private void initialise(Path dataDir) throws IOException {
        Path accounts = dataDir.resolveSibling("accounts.sql");
        Path log = dataDir.resolveSibling("initialise.log");
        Files.writeString(accounts, accountsSql(), StandardCharsets.UTF_8);
        try {
            Shell.run(
                    List.of(
                            program.path().toString(),
                            "--no-defaults",
                            "--initialize-insecure",
                            "--user=" + USER,
                            "--datadir=" + dataDir,
                            "--skip-log-bin",
                            "--innodb-redo-log-capacity=8M",
                            "--innodb-buffer-pool-size=32M",
                            "--skip-performance-schema",
                            "--secure-file-priv=NULL",
                            "--init-file=" + accounts,
                            "--log-error=" + log),
                    "");
        } catch (IOException e) {
            throw new IOException(
                    "MySQL couldn't initialize a data directory:\n"
                            + (Files.exists(log) ? ChildProcess.tail(log) : e.getMessage()),
                    e);
        }
        // Each copy of the template must generate its own server_uuid.
        Files.delete(dataDir.resolve("auto.cnf"));
    }

    @Override
    public void provisionReplicaOf(DatabaseServer source) throws IOException {
        executeAdmin("CHANGE REPLICATION SOURCE TO SOURCE_HOST='"
                + source.address().host() + "', SOURCE_PORT="
                + source.address().port() + ", SOURCE_USER='" + TestAccount.REPLICATION.user() + "', SOURCE_PASSWORD='"
                + TestAccount.REPLICATION.password()
                + "', SOURCE_SSL=0, SOURCE_AUTO_POSITION=1, GET_SOURCE_PUBLIC_KEY=1,"
                + " SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=100000, SOURCE_HEARTBEAT_PERIOD=0.2");
    }

    @Override
    public void enableWritesManually() throws IOException {
        executeAdmin("SET GLOBAL super_read_only=0", "SET GLOBAL read_only=0", "SET GLOBAL offline_mode=0");
    }

    @Override
    public void replicateManually(DatabaseServer source) throws IOException {
        executeAdmin("SET GLOBAL offline_mode=0", "START REPLICA");
    }
}
