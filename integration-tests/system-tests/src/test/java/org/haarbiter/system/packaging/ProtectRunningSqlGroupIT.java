package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.hosts.DebianHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Executes the tutorial "Protect a running MariaDB group" with the Debian packages, while a client writes. */
@Tag("tutorials")
class ProtectRunningSqlGroupIT {
    private static final String JOIN = "ha-agent join 10.0.1.23:7501 --token ";

    private static final String TLS = "/var/lib/ha-arbiter/agent-orders/tls/";
    private static final String REPLICA_STATUS = "mariadb -Ee 'SHOW SLAVE STATUS' | grep ";

    /** The suite ci raises it, because it must pass on a machine of any speed. */
    private static final long MAX_GAP_MILLIS = Long.getLong("tutorial.max-gap-millis", 1_000);

    /**
     * These variables are not settings: the replication positions, and the server's identity, which a crash or a
     * rebuild replaces.
     */
    private static final String STATE_VARIABLES =
            "'gtid_binlog_pos', 'gtid_binlog_state', 'gtid_current_pos', 'gtid_slave_pos', 'gtid_executed', 'gtid_purged', 'gtid_owned', 'server_uuid', 'server_id'";

    @Test
    @Tag("ci")
    void mariadb() throws Exception {
        execute("mariadb");
    }

    @Test
    void mysql80() throws Exception {
        execute("mysql", TutorialHosts.bindMysql80());
    }

    private static void execute(String engine, String... options) throws Exception {
        RootPrivileges.assumeMounts("boot systemd containers");
        Path workDir = WorkDirectories.create("ha-arbiter-tutorial-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TutorialHosts hosts = new TutorialHosts(workDir, "protect-mariadb.md", options)) {
            TutorialRun run = new TutorialRun(hosts, engine, workDir.resolve("writes.txt"));
            run.startGroup();
            Process client = hosts.startClient(TutorialSqlClientMain.class, run.writes, workDir.resolve("client.log"));
            try {
                run.followTutorial();
            } finally {
                client.destroyForcibly().waitFor();
            }
        }
        WorkDirectories.delete(workDir);
    }

    /** One execution of the tutorial. Soft assertions keep a long gap from hiding the later steps. */
    private static final class TutorialRun {
        private final TutorialHosts hosts;
        private final String engine;
        private final Path writes;
        private final SoftAssertions softly = new SoftAssertions();
        private int checkedWrites;

        TutorialRun(TutorialHosts hosts, String engine, Path writes) {
            this.hosts = hosts;
            this.engine = engine;
            this.writes = writes;
        }

        void startGroup() throws Exception {
            hosts.onAll(n -> hosts.runSqlFixture(n, engine + " " + n));
            hosts.replicateSql();
        }

        void followTutorial() throws Exception {
            List<String> settings = serverSettings();
            List<String> footprint = footprint();
            checkWrites("start", Long.MAX_VALUE);

            hosts.next("apt install", "y");
            assertThat(hosts.next("hactl inspect", "Reader-pass-1", 8)).contains("_net_timeout");
            hosts.next("ha-master init", "");
            join();
            assertUnchanged("settings while observed", settings, settingsOfJoinedServers());
            checkWrites("join", MAX_GAP_MILLIS);

            hosts.await(3, "hactl check | grep SOURCE_NOT_VERIFIED");
            assertThat(hosts.next("hactl adopt", "orders"))
                    .contains("ssl_cert", "SSL_VERIFY_SERVER_CERT", engine.equals("mysql") ? "ca.pem" : "OUTFILE");
            checkWrites("adopt", MAX_GAP_MILLIS);
            assertSecure();
            assertThat(hosts.host(2).run("ha-agent leave").err()).contains("hactl release orders");
            System.out.println(hosts.host(3).run("hactl check").combined());
            failOverAndRebuild();
            assertSecure();
            // The MariaDB run is part of the gate, which has no time for this. SqlContract has that engine's impostor.
            if (engine.equals("mysql")) {
                rejectImpostors();
            }
            hosts.next("hactl release", "orders");
            hosts.assertCompleted();
            checkWrites("release", MAX_GAP_MILLIS);
            softly.assertThat(primary()).as("the original primary").isEqualTo(1);
            assertUnchanged("settings after the release", settings, settingsOfJoinedServers());

            for (int n : TutorialHosts.ALL) {
                System.out.println(run(n, "ha-agent leave"));
            }
            assertUnchanged("files and accounts after the leave", footprint, footprint());
            // Commits no longer wait for a replica, and a restarted replica needs no agent.
            for (int n : List.of(2, 3)) {
                run(n, "systemctl stop " + engine);
            }
            DebianHosts.awaitWrites(writes);
            hosts.onAll(n -> run(n, "systemctl start " + engine));
            checkWrites("leave", MAX_GAP_MILLIS);
            assertUnchanged("settings after a restart", settings, serverSettings());
            softly.assertAll();
        }

        private void join() throws Exception {
            List<String> before = footprint();
            String token = hosts.token();
            String wrongToken = token.substring(0, token.length() - 2) + (token.endsWith("aa") ? "bb" : "aa");
            assertThat(hosts.host(1).run(JOIN + wrongToken).exitCode()).isOne();
            assertThat(run(1, JOIN + token + " --dry-run")).contains("would create the accounts");
            assertUnchanged("files and accounts after a wrong token and a dry run", before, footprint());
            run(1, "test ! -e /var/lib/ha-arbiter/agent-orders");

            hosts.next("ha-agent join", "");
            assertThat(run(2, JOIN + token)).startsWith("Unchanged");
            for (int n : TutorialHosts.ALL) {
                assertThat(run(n, "cat /var/lib/mysql/orders-bin.0* | grep -ac ha_agent || true"))
                        .as("binary log entries")
                        .isEqualTo("0\n");
            }
            for (String port : List.of("10.0.1.23:7201", "10.0.1.23:7301", "10.0.1.21:7401")) {
                assertThat(hosts.host(1)
                                .run("openssl s_client -CAfile /var/lib/ha-arbiter/agent-orders/tls/ca.crt -connect "
                                        + port)
                                .out())
                        .as("TLS at " + port)
                        .contains("BEGIN CERTIFICATE", "Verification: OK");
            }
            assertThat(hosts.host(1)
                            .run("runuser -u nobody -- ha-agent helper orders stop")
                            .err())
                    .contains("Permission denied");
            assertThat(
                            run(
                                    1,
                                    "grep -E 'jna.*(tmp|so)' /proc/$(systemctl show --value --property=MainPID ha-agent@orders)/maps"))
                    .as("the native library, which the database's user must not be able to replace")
                    .contains("/usr/lib/ha-arbiter/agent/lib/com/sun/jna/")
                    .doesNotContain(".tmp");
        }

        private void assertSecure() throws Exception {
            hosts.await(
                    3,
                    "! { hactl status; hactl check; } | grep -E 'SECURE_FILE_PRIV_UNSET|SOURCE_NOT_VERIFIED|TLS_RENEWAL|UNREADABLE'");
            for (int n : TutorialHosts.ALL) {
                assertThat(run(n, "mariadb -Ne \"SELECT LOAD_FILE('" + TLS + "node.key') IS NULL, @@ssl_cert\""))
                        .isEqualTo("1\t.ha-arbiter-server.pem\n");
                if (n != primary()) {
                    hosts.await(n, REPLICA_STATUS + "'Verify_Server_Cert: Yes'");
                }
            }
        }

        /** The primary poses as the impostor. The other replica keeps its connection, so writes continue. */
        private void rejectImpostors() throws Exception {
            int source = primary();
            int replica = source % 3 + 1;
            String certificate = TLS + "database.pem";
            String reload =
                    "mariadb -e '" + (engine.equals("mysql") ? "ALTER INSTANCE RELOAD TLS" : "FLUSH LOCAL SSL") + "'";
            String install = "install -o mysql -m 600 /srv/%1$s /srv/next && mv /srv/next " + certificate;
            String activate = install
                    + " && install -o mysql -m 600 /srv/%1$s /srv/next && mv /srv/next /var/lib/mysql/.ha-arbiter-server.pem && "
                    + reload;
            run(
                    source,
                    "cp " + certificate
                            + " /srv/genuine; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x"
                            + " -addext subjectAltName=IP:" + TutorialHosts.address(source)
                            + " -keyout /srv/key -out /srv/other-ca && cat /srv/key >>/srv/other-ca");
            Files.writeString(hosts.host(source).resolve("srv/other-host"), run(replica, "cat " + certificate));
            for (String impostor : List.of("other-ca", "other-host")) {
                run(source, activate.formatted(impostor));
                run(replica, "mariadb -e 'STOP SLAVE IO_THREAD; START SLAVE IO_THREAD'");
                hosts.await(replica, REPLICA_STATUS + "'Last_IO_Error: .*SSL'");
                // The second time, the agent copies and loads the file, as after a renewal.
                run(source, (impostor.equals("other-ca") ? activate : install).formatted("genuine"));
                hosts.await(replica, REPLICA_STATUS + "'IO_Running: Yes'");
            }
            checkWrites("impostors", MAX_GAP_MILLIS);
        }

        private void failOverAndRebuild() throws Exception {
            int killed = primary();
            run(killed, "systemctl kill --signal=KILL " + engine);
            checkWrites("failover", 10_000);
            assertThat(primary()).isNotEqualTo(killed);
            hosts.await(killed, "curl -sf " + TutorialHosts.address(killed) + ":9201/health");
            // A killed MySQL primary may keep a commit that was never acknowledged, and then needs this rebuild.
            String member = " orders db-" + killed + " --reason test";
            hosts.await(3, "hactl fence" + member);
            hosts.await(3, "hactl rebuild --yes --no-wait" + member);
            hosts.await(killed, "journalctl -u ha-agent@orders | grep -i 'step rebuild.* done'");
            hosts.await(3, "hactl unfence" + member);
            hosts.await(killed, "curl -sf " + TutorialHosts.address(killed) + ":9201/health");
            checkWrites("rebuild", MAX_GAP_MILLIS);
        }

        /** Checks the gaps since the last call, and that the members have every acknowledged write. */
        private void checkWrites(String step, long maxGapMillis) throws Exception {
            List<String[]> rows = DebianHosts.awaitWrites(writes);
            String[] longest = rows.subList(checkedWrites, rows.size()).stream()
                    .max(Comparator.comparingLong(row -> Long.parseLong(row[1])))
                    .orElseThrow();
            checkedWrites = rows.size();
            System.out.println(step + ": " + rows.size() + " writes so far; longest gap " + longest[1] + " ms, until "
                    + longest[3]);
            softly.assertThat(Long.parseLong(longest[1]))
                    .as("longest gap in ms during: " + step)
                    .isLessThanOrEqualTo(maxGapMillis);
            for (int n : step.equals("failover") ? List.of(primary()) : TutorialHosts.ALL) {
                hosts.await(n, "mariadb -e 'SELECT id FROM shop.orders WHERE id=" + rows.getLast()[0] + "' | grep id");
                Set<String> stored = run(n, "mariadb -Ne 'SELECT id FROM shop.orders'")
                        .lines()
                        .collect(Collectors.toSet());
                assertThat(rows.stream().map(row -> row[0]).filter(id -> !stored.contains(id)))
                        .as("writes missing on db-" + n)
                        .isEmpty();
            }
        }

        /** The host that acknowledged the latest write. */
        private int primary() throws IOException {
            List<String[]> rows = DebianHosts.acknowledged(writes);
            String address = rows.getLast()[2];
            return TutorialHosts.ALL.stream()
                    .filter(n -> TutorialHosts.address(n).equals(address))
                    .findFirst()
                    .orElseThrow();
        }

        private List<String> serverSettings() throws Exception {
            return collect("mariadb -Ne \"SHOW GLOBAL VARIABLES WHERE Variable_name NOT IN (" + STATE_VARIABLES
                    + "); SHOW PLUGINS\"" + " && find /etc/mysql -type f -exec md5sum {} + && { " + REPLICA_STATUS
                    + "_SSL_ || true; }");
        }

        /** Omits the plugin that a join installs on MySQL, which stays until the leave. */
        private List<String> settingsOfJoinedServers() throws Exception {
            return serverSettings().stream()
                    .filter(line -> !line.contains("auth_socket"))
                    .toList();
        }

        /** Omits the replication account, which stays while replication uses it. */
        private List<String> footprint() throws Exception {
            return collect(
                    "mariadb -Ne \"SELECT User, Host FROM mysql.user WHERE User NOT LIKE 'ha_repl_%'\" && find /etc /var/lib/mysql ! -type d"
                            + " | sed -nE '/ha-agent@|ha-helper|ha-before-stop|agent-orders|joined|ha-arbiter-hooks|\\.ha-arbiter/p'");
        }

        private List<String> collect(String script) throws Exception {
            List<String> lines = new ArrayList<>();
            for (int n : TutorialHosts.ALL) {
                run(n, script).lines().forEach(line -> lines.add("db-" + n + " " + line));
            }
            return lines;
        }

        private void assertUnchanged(String what, List<String> before, List<String> after) {
            List<String> differences = Stream.concat(
                            before.stream()
                                    .filter(line -> !after.contains(line))
                                    .map(line -> "before: " + line),
                            after.stream()
                                    .filter(line -> !before.contains(line))
                                    .map(line -> "after: " + line))
                    .toList();
            differences.forEach(System.out::println);
            softly.assertThat(differences).as(what).isEmpty();
        }

        private String run(int host, String script) throws Exception {
            return hosts.host(host).runChecked(script);
        }
    }
}
