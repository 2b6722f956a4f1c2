package org.haarbiter.system.client;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSocketFactory;
import org.haarbiter.client.HaDataSource;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.DaemonSetup;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The routes that {@code ha-client} gets from three masters with TLS, through the URL that they print. */
@Tag("applications")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // JUnit sets the fields up.
class ClientRoutesIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final String GROUP = TestCluster.GROUP;
    private static final String ADDRESSES = "ip:127.0.0.1,ip:127.0.1.1,ip:127.0.1.2,ip:127.0.1.3";

    /** The default wait for open transactions must outlast this, which is twice the heartbeat interval. */
    private static final String TRANSACTION_SECONDS = "0.5";

    private TestCluster cluster;
    private SqlServer primary;
    private long nextId;

    @BeforeAll
    void start() throws Exception {
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-routes-");
        TestCa ca = new TestCa(workDir, "ca");
        SSLSocketFactory admin = TlsContext.load(ca.issue("alice", "EC", "dns:alice"))
                .clientContext()
                .getSocketFactory();
        String settings = "access: {certificates: {alice: admin}}\nadoption-delay-millis: 10000\n";
        TestClusterSpec spec =
                new TestClusterSpec(Engine.MARIADB, 3, workDir, false, 3, "normal", "lossless", settings);
        cluster = TestCluster.openWith(spec.inOneSite().withEmbeddedDns(), new DaemonSetup() {
            @Override
            public String prepare(Daemon daemon) throws IOException {
                String role = daemon.master() ? "/master/" : "/agent/" + GROUP + "/";
                String names = ADDRESSES + ",uri:ha-arbiter://" + TestCluster.CLUSTER_ID + role + daemon.name();
                try {
                    TlsSettings issued = ca.issue(daemon.name(), "EC", names);
                    return "tls: {certificate: %s, key: %s, ca: %s}\n"
                            .formatted(issued.certificate(), issued.key(), issued.ca());
                } catch (Exception e) {
                    throw new IOException("cannot issue a certificate for " + daemon.name(), e);
                }
            }

            @Override
            public SSLSocketFactory adminSockets() {
                return admin;
            }
        });
    }

    @BeforeEach
    void recover() throws IOException {
        // HikariCP sets it for the whole process.
        DriverManager.setLoginTimeout(0);
        cluster.recover(TIMEOUT);
        primary = cluster.awaitSteady(TIMEOUT);
    }

    @AfterAll
    void stop() throws IOException {
        cluster.close();
    }

    @Test
    void printedUrlIsAuthenticatedAndStatusReportsAPlaintextOne() throws Exception {
        assertThat(url()).startsWith("jdbc:mariadb://" + GROUP + "-rw." + TestCluster.ZONE + ":");
        try (Connection connection = DriverManager.getConnection(url())) {
            assertThat(serverOf(connection)).isEqualTo(primary.name());
        }
        String otherCluster = url().replaceFirst("haCluster=\\w+", "haCluster=" + "0".repeat(40));
        assertThatThrownBy(() -> DriverManager.getConnection(otherCluster).close())
                .hasMessageContaining("not the one that haCluster names");
        assertThat(plaintextReports()).isEmpty();

        try (Connection connection = DriverManager.getConnection(url().replaceFirst("&haCluster=\\w+", ""))) {
            assertThat(serverOf(connection)).isEqualTo(primary.name());
            Polling.await("each master's report", TIMEOUT)
                    .untilAsserted(() -> assertThat(plaintextReports())
                            .hasSize(3)
                            .allMatch(problem -> problem.message().contains("127.0.0.1")));
        }
    }

    @Test
    void switchoverWaitsLongerThanAHeartbeatIntervalForATransaction() throws Exception {
        try (HaDataSource pool = pool(url());
                Connection connection = pool.getConnection();
                Statement statement = connection.createStatement()) {
            connection.setAutoCommit(false);
            statement.execute("INSERT INTO writes (id) VALUES (" + ++nextId + ")");
            cluster.switchOver("", "test");
            cluster.api().await(GROUP, "drains", TIMEOUT, group -> group.phase().equals("draining"));
            statement.execute("DO SLEEP(" + TRANSACTION_SECONDS + " - " + group().phaseMillis() / 1e3 + ")");
            statement.execute("INSERT INTO writes (id) VALUES (" + ++nextId + ")");
            connection.commit();
        }
        awaitSuccessor();
    }

    @Test
    void learnsTheOtherMastersAndFollowsAFailoverWithoutTheOnlyListedOne() throws Exception {
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        List<HostPort> masters = cluster.masters().sentinelAddresses();
        HostPort listed = masters.get(cluster.masters().names().indexOf(leader));
        try (HaDataSource pool = pool(url().replaceFirst("haMasters=[^&]+", "haMasters=" + listed))) {
            try (Connection connection = pool.getConnection()) {
                assertThat(serverOf(connection)).isEqualTo(primary.name());
            }
            cluster.master(leader).kill9();
            primary.kill9();
            String successor = awaitSuccessor().primary();
            try (Connection connection = pool.getConnection()) {
                assertThat(serverOf(connection)).isEqualTo(successor);
            }
        } finally {
            cluster.master(leader).start();
        }
    }

    @Test
    void readNameSpreadsOverTheReplicasAndLeavesALostOne() throws Exception {
        String readUrl = url().replace(GROUP + "-rw", GROUP + "-ro").replace("&haGroup=" + GROUP, "");
        List<String> replicas = awaitReaders(readUrl);
        String lost = replicas.get(0);
        try (Connection first = DriverManager.getConnection(readUrl);
                Connection second = DriverManager.getConnection(readUrl)) {
            assertThat(List.of(serverOf(first), serverOf(second))).containsExactlyInAnyOrderElementsOf(replicas);
            Connection hanging = serverOf(first).equals(lost) ? first : second;
            Connection other = serverOf(first).equals(lost) ? second : first;
            cluster.server(lost).freeze();
            FutureTask<String> read = new FutureTask<>(() -> serverOf(hanging));
            DaemonThreads.create("reader", read).start();
            assertThatThrownBy(() -> read.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                    .isInstanceOf(ExecutionException.class)
                    .cause()
                    .isInstanceOfSatisfying(
                            SQLException.class,
                            error -> assertThat(error.getSQLState()).startsWith("08"));
            assertThat(serverOf(other)).isEqualTo(replicas.get(1));
            assertThat(serversOf(readUrl)).containsExactly(replicas.get(1));
        } finally {
            cluster.server(lost).thaw();
        }
    }

    @Test
    void readerKeepsItsSessionWhileItsReplicaHasNoAgent() throws Exception {
        String readUrl = url().replace(GROUP + "-rw", GROUP + "-ro");
        List<String> replicas = awaitReaders(readUrl);
        try (Connection reader = DriverManager.getConnection(readUrl);
                Statement statement = reader.createStatement()) {
            String replica = serverOf(reader);
            cluster.agent(replica).freeze();
            try {
                Polling.await("its exclusion", TIMEOUT)
                        .until(() -> !serversOf(readUrl).contains(replica));
                // Longer than the client takes to close the connection to a lost server.
                statement.execute("DO SLEEP(4)");
                assertThat(serverOf(reader)).isEqualTo(replica).isIn(replicas);
            } finally {
                cluster.agent(replica).thaw();
            }
        }
    }

    @Test
    void trafficClassReachesItsMemberAndItsPoolMovesWithIt() throws Exception {
        List<String> replicas = awaitReaders(url().replace(GROUP + "-rw", GROUP + "-ro"));
        try (HaDataSource pool = pool(url().replace(GROUP + "-rw", "reports"))) {
            for (String replica : replicas) {
                TrafficClassSpec pinned = new TrafficClassSpec("reports", "members", List.of(replica), "none");
                cluster.api().command(new AdminCommand.SetTrafficClass(GROUP, pinned, "test", "test"));
                Polling.await("the move to " + replica, TIMEOUT).untilAsserted(() -> {
                    try (Connection connection = pool.getConnection()) {
                        assertThat(serverOf(connection)).isEqualTo(replica);
                    }
                });
            }
            try (Connection connection = pool.getConnection();
                    Statement statement = connection.createStatement()) {
                assertThatThrownBy(() -> statement.execute("INSERT INTO writes (id) VALUES (-1)"))
                        .as("the server's own error, not a lost connection")
                        .isInstanceOfSatisfying(
                                SQLException.class,
                                error -> assertThat(error.getErrorCode()).isEqualTo(1290));
            }
        } finally {
            TrafficClassSpec removed = new TrafficClassSpec("reports", "", List.of(), "");
            cluster.api().command(new AdminCommand.RemoveTrafficClass(GROUP, removed, "test", "test"));
        }
    }

    private GroupView group() {
        return requireNonNull(cluster.api().group(GROUP));
    }

    /** Its host does not resolve on this machine, so only the masters can provide a route. */
    private String url() {
        return group().jdbcUrl().replace("DATABASE", "app") + "&user=" + TestAccount.APPLICATION.user() + "&password="
                + TestAccount.APPLICATION.password();
    }

    private static HaDataSource pool(String url) {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(url);
        pool.setMaximumPoolSize(1);
        return new HaDataSource(pool);
    }

    private GroupView awaitSuccessor() {
        return cluster.api()
                .await(
                        GROUP,
                        "has switched",
                        TIMEOUT,
                        group -> !group.primary().equals(primary.name())
                                && group.phase().equals("steady"));
    }

    /** Waits until the URL leads to both replicas, and returns their names. */
    private List<String> awaitReaders(String url) {
        List<String> replicas = group().members().stream()
                .map(MemberView::name)
                .filter(name -> !name.equals(primary.name()))
                .toList();
        Polling.await("both readers", TIMEOUT)
                .untilAsserted(() -> assertThat(serversOf(url)).containsExactlyElementsOf(replicas));
        return replicas;
    }

    /** The servers of four new connections, sorted and without repetitions. */
    private List<String> serversOf(String url) throws SQLException {
        List<String> servers = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            try (Connection connection = DriverManager.getConnection(url)) {
                servers.add(serverOf(connection));
            }
        }
        return servers.stream().distinct().sorted().toList();
    }

    /** Asks the server itself. */
    private String serverOf(Connection connection) throws SQLException {
        try (Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery("SELECT @@datadir")) {
            assertThat(rows.next()).isTrue();
            Path dataDir = Path.of(rows.getString(1));
            return group().members().stream()
                    .map(MemberView::name)
                    .filter(name -> cluster.server(name).dataDir().equals(dataDir))
                    .findFirst()
                    .orElseThrow();
        }
    }

    private List<Problem> plaintextReports() {
        return requireNonNull(cluster.api().status()).problems().stream()
                .filter(problem -> problem.code() == ProblemCode.PLAINTEXT_CLIENTS)
                .toList();
    }
}
