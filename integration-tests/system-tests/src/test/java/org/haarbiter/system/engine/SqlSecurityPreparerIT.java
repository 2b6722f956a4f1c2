package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntFunction;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.RebuildSettings;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbEngine;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlEngine;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.pki.CertificateAuthority;
import org.haarbiter.master.pki.DatabaseCertificateAuthority;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The certificates, the verification and the restarts of an adoption, on servers that differ from the tutorial's. */
@Tag("engines")
class SqlSecurityPreparerIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String NETWORK = "127.0.74.";

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path workDir;

    private final List<AutoCloseable> resources = new ArrayList<>();
    private final List<Engine> engines = new ArrayList<>();
    private List<SqlServer> servers = List.of();

    @AfterEach
    void close() throws Exception {
        Collections.reverse(resources);
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    /** Since 11.4, a replica verifies a source without a certificate file by the replication password. */
    @Test
    void newestMariadbReplicatesInEveryStateAndRejectsARevokedSource() throws Exception {
        start(spec -> new MariadbServer(spec, ServerBinaries.newestMariadb()), n -> List.of("ssl"));
        assertThat(plan(1, Purpose.ADOPTION)).contains("ssl_cert", "MASTER_SSL_VERIFY_SERVER_CERT");
        preparer(0).restart(Purpose.ADOPTION, () -> false, TIMEOUT);
        replicate("MASTER_SSL=1, MASTER_SSL_VERIFY_SERVER_CERT=1");

        // A failover to the member without a certificate would break replication.
        changeVerification(0, Purpose.ADOPTION);
        assertThat(plan(0, Purpose.ADOPTION)).doesNotContain("MASTER_SSL_VERIFY_SERVER_CERT");
        preparer(1).restart(Purpose.ADOPTION, () -> true, TIMEOUT);
        assertThat(plan(0, Purpose.ADOPTION)).contains("MASTER_SSL_VERIFY_SERVER_CERT");
        awaitRunning(1);
        changeVerification(1, Purpose.ADOPTION);
        assertThat(channel("SSL_CA_File")).endsWith(".ha-arbiter-ca.pem");
        assertRevokedSourceIsRejected();

        // As after a restore from a backup. The server would not start without the file.
        servers.get(0).kill9();
        Path certificate = servers.get(0).dataDir().resolve(".ha-arbiter-server.pem");
        Files.delete(certificate);
        Polling.await("the agent has replaced the certificate", TIMEOUT).until(() -> Files.exists(certificate));
    }

    @Test
    void newestMysqlThatPinsTheGeneratedCaIsVerifiedAndRestored() throws Exception {
        start(MysqlServer::new, n -> List.of());
        String pinned = servers.get(0).dataDir().resolve("ca.pem").toString();
        replicate("SOURCE_SSL=1, SOURCE_SSL_CA='" + pinned + "'");
        for (int n : List.of(1, 0)) {
            preparer(n).applyOnline(Purpose.ADOPTION, 2, TIMEOUT);
            preparer(n).configure(Purpose.ADOPTION, TIMEOUT);
        }
        reconnect();
        preparer(1).restart(Purpose.ADOPTION, () -> true, TIMEOUT);
        assertThat(servers.get(1).queryAsRoot("SELECT CONCAT(@@ssl_cert, ' ', @@ssl_ca)"))
                .isEqualTo(".ha-arbiter-server.pem .ha-arbiter-client-ca.pem");
        Path data = servers.get(1).dataDir();
        assertThat(Pem.readCertificates(data.resolve(".ha-arbiter-client-ca.pem")))
                .as("the CAs of client certificates")
                .containsAll(Pem.readCertificates(data.resolve("ca.pem")));
        awaitRunning(1);
        changeVerification(1, Purpose.ADOPTION);
        assertThat(channel("SSL_Verify_Server_Cert")).isEqualTo("Yes");
        assertRevokedSourceIsRejected();

        changeVerification(1, Purpose.RELEASE);
        engines.forEach(Engine::markReleased);
        preparer(0).applyOnline(Purpose.RELEASE, 1, TIMEOUT);
        preparer(1).applyOnline(Purpose.RELEASE, 2, TIMEOUT);
        assertThat(channel("SSL_CA_File")).isEqualTo(pinned);
        assertThat(channel("SSL_Crl")).isEmpty();
        reconnect();
    }

    @Test
    void operatorsCertificatesStayAndAreVerifiedOnceAllAreValid() throws Exception {
        TestCa ca = new TestCa(workDir, "own");
        List<TlsSettings> own =
                List.of(ca.issue("a", "RSA", "ip:" + NETWORK + 1), ca.issue("b", "RSA", "ip:" + NETWORK + 9));
        start(
                MariadbServer::new,
                n -> List.of(
                        "ssl_ca=" + own.get(n).ca(),
                        "ssl_cert=" + own.get(n).certificate(),
                        "ssl_key=" + own.get(n).key(),
                        "secure_file_priv="));
        replicate("MASTER_SSL=0");
        preparer(1).configure(Purpose.ADOPTION, TIMEOUT);
        assertThat(arbiterConfig(1)).content().contains("read_only").doesNotContain("ssl", "secure_file_priv");
        changeVerification(1, Purpose.ADOPTION);
        assertThat(channel("SSL_Verify_Server_Cert")).isEqualTo("No");
        assertThat(plan(1, Purpose.ADOPTION))
                .doesNotContain("ssl_cert", "secure_file_priv", "MASTER_SSL_VERIFY_SERVER_CERT");

        ca.issue("b", "RSA", "ip:" + NETWORK + 2);
        servers.get(1).executeAsRoot("FLUSH LOCAL SSL");
        assertThat(plan(1, Purpose.ADOPTION)).contains("MASTER_SSL_VERIFY_SERVER_CERT");
        changeVerification(1, Purpose.ADOPTION);
        assertThat(channel("SSL_Verify_Server_Cert")).isEqualTo("Yes");
        assertThat(channel("SSL_CA_File")).isEqualTo(own.get(1).ca().toString());

        engines.forEach(Engine::markReleased);
        preparer(1).applyOnline(Purpose.RELEASE, 2, TIMEOUT);
        assertThat(List.of(channel("SSL_Allowed"), channel("SSL_Verify_Server_Cert"), channel("SSL_CA_File")))
                .containsExactly("No", "No", "");
    }

    /** The agent's own fence or seal can kill the session of a restart. */
    @ParameterizedTest(name = "MySQL: {0}")
    @ValueSource(booleans = {true, false})
    void restartContinuesAfterItsSessionIsKilled(boolean mysql) throws Throwable {
        restartReplica(mysql, () -> true, () -> killAgentSessions(servers.get(1)));
        assertThat(status("Com_kill")).as("kills since the server's start").isZero();
        Polling.await("the replica has connected", TIMEOUT)
                .until(() -> channel("IO_Running").equals("Yes"));
    }

    /** The agent may have sealed the server by then. */
    @ParameterizedTest(name = "MySQL: {0}")
    @ValueSource(booleans = {true, false})
    void restartLeavesTheRoleToAnAgentThatHasTakenOver(boolean mysql) throws Throwable {
        AtomicBoolean unmanaged = new AtomicBoolean(true);
        restartReplica(mysql, unmanaged::get, () -> unmanaged.set(false));
        assertThat(channel("IO_Running")).isEqualTo("No");
    }

    /** Restarts the replica of a new group, and runs the event after the restart has begun. */
    private void restartReplica(boolean mysql, BooleanSupplier resumeReplication, Executable event) throws Throwable {
        start(mysql ? MysqlServer::new : MariadbServer::new, n -> List.of());
        replicate(mysql ? "SOURCE_SSL=1" : "MASTER_SSL=0");
        FutureTask<Void> restart = new FutureTask<>(() -> {
            preparer(1).restart(Purpose.ADOPTION, resumeReplication, TIMEOUT);
            return null;
        });
        try (Connection client = servers.get(0).connectAsRoot();
                Statement statement = client.createStatement()) {
            // The restart waits until this table is gone.
            statement.execute("SET sql_log_bin=1, binlog_format=STATEMENT");
            statement.execute("CREATE TEMPORARY TABLE app.scratch (id INT)");
            String tables = mysql ? "Replica_open_temp_tables" : "Slave_open_temp_tables";
            Polling.await("the replica has the table", TIMEOUT).until(() -> status(tables) == 1);
            // Each reading of the counter raises it too.
            AtomicLong polls = new AtomicLong(status("Com_show_status"));
            new Thread(restart, "restart").start();
            Polling.await("the restart waits", TIMEOUT)
                    .until(() -> status("Com_show_status") > polls.incrementAndGet() + 5);
            event.execute();
            statement.execute("DROP TEMPORARY TABLE app.scratch");
        }
        restart.get();
    }

    private void killAgentSessions(SqlServer server) throws Exception {
        String agent = SqlContract.defaultSettings(server, workDir).agent().user();
        String sessions = server.queryAsRoot(
                "SELECT GROUP_CONCAT(ID) FROM information_schema.PROCESSLIST WHERE USER='" + agent + "'");
        for (String session : sessions.split(",", -1)) {
            try {
                server.executeAsRoot("KILL " + session);
            } catch (SQLException e) {
                assertThat(e.getErrorCode()).as(e.getMessage()).isEqualTo(MysqlException.NO_SUCH_SESSION);
            }
        }
    }

    private long status(String variable) throws Exception {
        try (Connection connection = servers.get(1).connectAsRoot();
                Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery("SHOW GLOBAL STATUS LIKE '" + variable + "'")) {
            assertThat(rows.next()).as(variable).isTrue();
            return rows.getLong(2);
        }
    }

    /** Starts a source and a replica, whose agents have the files that the masters would have issued. */
    private void start(Function<ServerSpec, SqlServer> factory, IntFunction<List<String>> settings) throws Exception {
        CertificateAuthority master = master();
        Files.createDirectories(master.files().path());
        master.createRoot();
        master.files().write(master.secretFile(), "secret");
        List<ServerSpec> specs = new ArrayList<>();
        for (int n = 0; n < 2; n++) {
            List<String> lines = new ArrayList<>(settings.apply(n));
            lines.add("!include " + Files.writeString(arbiterConfig(n), ""));
            specs.add(ServerSpec.of("db-" + n, new HostPort(NETWORK + (n + 1), 24_374), n + 1, workDir)
                    .withSettings(lines));
        }
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(specs, factory);
        resources.add(group);
        servers = group.servers();
        DatabaseCertificateAuthority ca = new DatabaseCertificateAuthority(master, "shop");
        for (int n = 0; n < 2; n++) {
            SqlServer server = servers.get(n);
            TlsDirectory files = tlsDirectory(n);
            Files.createDirectories(files.path());
            files.write(files.ca(), Files.readString(master.files().ca()));
            files.write(
                    files.certificate(),
                    Pem.encode(master.issueAgent(
                            "shop",
                            server.name(),
                            List.of(server.address().host()),
                            files.keyPair(files.key()).getPublic())));
            KeyPair keys = KeyPairGenerator.getInstance("RSA").generateKeyPair();
            files.write(files.databaseCa(), Pem.encode(List.of(ca.certificate())));
            files.write(files.databaseCrl(), ca.revocationList(List.of()));
            files.write(
                    files.databaseCertificate(),
                    Pem.encode(List.of(
                                    ca.issue("a" + n, List.of(server.address().host()), keys.getPublic()),
                                    ca.certificate()))
                            + Pem.block("PRIVATE KEY", keys.getPrivate().getEncoded()));
            MysqlSettings defaults = SqlContract.defaultSettings(server, workDir);
            MysqlSettings joined = new MysqlSettings(
                    defaults.socket(),
                    defaults.address(),
                    defaults.dataDirectory(),
                    defaults.agent(),
                    defaults.credentialsFile(),
                    defaults.replicationAccount(),
                    new ReplicationTls(ReplicationTls.Mode.AUTOMATIC, null),
                    null,
                    defaults.timeouts(),
                    new RebuildSettings(
                            files.path(),
                            null,
                            new ServerCommands(
                                    server.stopCommand(),
                                    server.startCommand(),
                                    "(echo '[mysqld]'; cat) > " + arbiterConfig(n)),
                            0,
                            files.settings(null, null)),
                    false);
            Engine engine = server instanceof MysqlServer ? new MysqlEngine(joined) : new MariadbEngine(joined);
            resources.add(engine);
            engines.add(engine);
            preparer(n).setOtherServers(List.of(servers.get(1 - n).address()));
            awaitRunning(n);
        }
    }

    private CertificateAuthority master() {
        return new CertificateAuthority(new TlsDirectory(workDir.resolve("master")), "test", Clock.systemUTC());
    }

    private TlsDirectory tlsDirectory(int n) {
        return new TlsDirectory(workDir.resolve("agent-" + n));
    }

    private Path arbiterConfig(int n) {
        return workDir.resolve("arbiter-" + n + ".cnf");
    }

    private ServerPreparer preparer(int n) {
        return Objects.requireNonNull(engines.get(n).preparer());
    }

    private List<String> plan(int n, Purpose purpose) throws EngineException {
        return preparer(n).plan(purpose, TIMEOUT).stream()
                .map(ServerChange::setting)
                .toList();
    }

    private void awaitRunning(int n) {
        Polling.await("the engine sees " + servers.get(n), TIMEOUT)
                .until(() -> engines.get(n).observe(Duration.ofSeconds(1)).state() == ServerState.RUNNING);
    }

    private void replicate(String options) throws Exception {
        SqlServer replica = servers.get(1);
        servers.get(0).enableWritesManually();
        replica.executeAsRoot(
                (replica instanceof MysqlServer ? "CHANGE REPLICATION SOURCE TO " : "CHANGE MASTER TO ") + options);
        replica.replicateManually(servers.get(0));
        reconnect();
    }

    private void reconnect() throws Exception {
        servers.get(1).executeAsRoot("STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD");
        Polling.await("the replica has connected", TIMEOUT)
                .until(() -> channel("IO_Running").equals("Yes"));
    }

    private void changeVerification(int n, Purpose purpose) throws EngineException {
        Engine engine = engines.get(n);
        engine.markAdopted();
        Runnable reconnect = () -> {
            try {
                engine.follow(new FollowRequest(servers.get(0).address(), false, true), TIMEOUT);
            } catch (EngineException e) {
                throw new IllegalStateException(e);
            }
        };
        preparer(n).changeVerification(purpose, reconnect, TIMEOUT);
    }

    private void assertRevokedSourceIsRejected() throws Exception {
        TlsDirectory files = tlsDirectory(1);
        String crl = new DatabaseCertificateAuthority(master(), "shop").revocationList(List.of("a0"));
        files.write(files.databaseCrl(), crl);
        Path used = Path.of(channel("SSL_Crl"));
        Polling.await("the agent has copied the CRL", TIMEOUT)
                .until(() -> Files.readString(used).equals(crl));
        servers.get(1).executeAsRoot("STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD");
        Polling.await("the replica rejects its source", TIMEOUT)
                .until(() -> channel("Last_IO_Error").contains("SSL"));
        assertThat(engines.get(1).checkConnectivity(servers.get(0).address(), TIMEOUT))
                .asString()
                .contains("revoked");
    }

    private String channel(String column) {
        return SqlContract.replicaStatus(servers.get(1), column);
    }
}
