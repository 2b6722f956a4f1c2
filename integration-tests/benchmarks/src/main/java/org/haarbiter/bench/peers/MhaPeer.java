package org.haarbiter.bench.peers;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;

/**
 * The manager of Master High Availability. With GTIDs it needs no SSH. Its script redirects the clients, and fences
 * nothing.
 */
record MhaPeer(boolean tuned) implements PeerSystem {
    private static final String MANAGER = "masterha_manager";
    private static final int DEFAULT_PING_SECONDS = 3;

    /**
     * Runs the manager with its version parser replaced: under Perl 5.22 and newer, that of 0.58 dies on a version of
     * three numbers.
     */
    private static final String LAUNCHER = """
            use MHA::NodeUtil;
            *MHA::NodeUtil::parse_mysql_major_version = sub { sprintf '%03d%03d', split /[.]/, shift };
            $0 = shift; do $0; die $@;
            """;

    @Override
    public String name() {
        return "mha";
    }

    @Override
    public Engine engine() {
        return Engine.MYSQL;
    }

    @Override
    public String version() throws IOException, InterruptedException {
        if (ServerBinaries.mysql80().isEmpty()) {
            throw new IllegalStateException("needs MySQL 8.0. Run scripts/install-servers.sh mysql-8");
        }
        String manager;
        try {
            manager = ServerBinaries.onPath(MANAGER).toString();
        } catch (IllegalStateException e) {
            throw new IllegalStateException("not installed. Run scripts/install-servers.sh mha", e);
        }
        return "MHA " + Testbed.output(List.of(manager, "--version")).replaceFirst(".*version ([0-9.]*[0-9]).*", "$1");
    }

    @Override
    public ClientRoute.Factory start(Testbed testbed) throws Exception {
        // MHA looks for the applier's old state names in the process list, and would wait forever for the new ones.
        TestCluster cluster = testbed.startMysqlReplication(tuned, "terminology_use_previous=BEFORE_8_0_26");
        // MHA repoints replicas without the public key that caching_sha2_password needs.
        cluster.servers()
                .sqlGroup()
                .primary()
                .executeAsRoot("ALTER USER %s IDENTIFIED WITH mysql_native_password BY '%s'"
                        .formatted(TestAccount.REPLICATION.user(), TestAccount.REPLICATION.password()));

        FailoverHook hook = testbed.closeLater(new FailoverHook(cluster, testbed.workDir()));
        StringBuilder settings = new StringBuilder("""
                [server default]
                user=%s
                password=%s
                repl_user=%s
                repl_password=%s
                manager_workdir=%s
                master_ip_failover_script=%s
                """.formatted(
                        TestAccount.ROOT.user(),
                        TestAccount.ROOT.password(),
                        TestAccount.REPLICATION.user(),
                        TestAccount.REPLICATION.password(),
                        testbed.workDir(),
                        hook.command()));
        testbed.setPollSeconds(tuned ? 1 : DEFAULT_PING_SECONDS);
        settings.append(tuned ? "ping_interval=1\nssh_connection_timeout=1\n" : "");
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            settings.append("[server" + server.serverId() + "]\nhostname="
                    + server.address().host() + "\nport=" + server.address().port() + "\n");
        }
        Path file = Files.writeString(testbed.workDir().resolve("mha.conf"), settings);

        ChildProcess manager = testbed.startProcess(
                cluster.topology().clientHost(),
                "mha",
                "perl",
                "-e",
                LAUNCHER,
                ServerBinaries.onPath(MANAGER).toString(),
                "--conf=" + file);
        Polling.await("MHA monitors the primary", Testbed.START_TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(() -> !manager.isAlive() || manager.logTail().contains("Ping(SELECT) succeeded"));
        if (!manager.isAlive()) {
            throw new IOException(MANAGER + " exited at its start.\n" + manager.logTail());
        }
        return hook.routes();
    }
}
