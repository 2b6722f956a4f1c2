package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The accounts of a joined group, and {@code hactl group rotate-password}, with the Debian packages while a client
 * writes.
 */
@Tag("passwords")
class RotatePasswordIT {
    @Test
    void mariadb() throws Exception {
        new SqlRun("mariadb").execute(Run::rotateAndRebuild);
    }

    @Test
    void newArbiterClusterLocksOutStolenMasterOfMariadb() throws Exception {
        new SqlRun("mariadb").execute(Run::replaceArbiterCluster);
    }

    @Test
    void newArbiterClusterLocksOutStolenMasterOfRedis() throws Exception {
        new RedisRun().execute(Run::replaceArbiterCluster);
    }

    @Test
    void mysql80() throws Exception {
        new SqlRun("mysql").execute(Run::rotateAndRebuild, TutorialHosts.bindMysql80());
    }

    @Test
    void redis() throws Exception {
        new RedisRun().execute(Run::rotateAndRebuild);
    }

    /** What a test does with the adopted group. */
    private interface Scenario {
        void play(Run run) throws Exception;
    }

    /** The steps that all engines share. */
    private abstract static class Run {
        final String unit;
        private final String group;
        private final String tutorial;
        private final Class<?> client;

        @SuppressWarnings("NullAway.Init") // Set by execute.
        TutorialHosts hosts;

        private Path writes = Path.of("");

        Run(String unit, String group, String tutorial, Class<?> client) {
            this.unit = unit;
            this.group = group;
            this.tutorial = tutorial;
            this.client = client;
        }

        /** Starts replication from db-1, and returns the password for {@code hactl inspect}. */
        abstract String startServers() throws Exception;

        /**
         * The command that succeeds if the account can log in to this host's server: over TCP, or else as the agent
         * does.
         */
        abstract String login(Credentials account, int host, boolean remote);

        /** The command that logs in to this host's server, and keeps its session. */
        abstract String holdSession(Credentials account, int host);

        /** The command that creates a replication account on one server. */
        abstract String createAccount(Credentials account);

        /** The command that lists the sessions with their accounts. */
        abstract String listSessions();

        /** The command that lists the stored writes. */
        abstract String listWrites();

        /** Checks that the replication account can only replicate. */
        abstract void checkPrivileges(Credentials replication, int primary) throws Exception;

        final void execute(Scenario scenario, String... options) throws Exception {
            RootPrivileges.assumeMounts("boot systemd containers");
            Path workDir = WorkDirectories.create("ha-arbiter-rotation-");
            System.out.println("logs are kept in " + workDir + " if this fails");
            writes = workDir.resolve("writes.txt");
            try (TutorialHosts started = new TutorialHosts(workDir, tutorial, options)) {
                hosts = started;
                String password = startServers();
                hosts.next("apt install", "y");
                hosts.next("hactl inspect", password, 8);
                hosts.next("ha-master init", "");
                hosts.next("ha-agent join", "");
                // Before the adoption, as in the tutorials.
                Process writer = hosts.startClient(client, writes, workDir.resolve("client.log"));
                try {
                    hosts.next("hactl adopt", group);
                    awaitHealthy();
                    scenario.play(this);
                } finally {
                    writer.destroyForcibly().waitFor();
                }
            }
            WorkDirectories.delete(workDir);
        }

        private void rotateAndRebuild() throws Exception {
            checkAccounts();
            rotateUnderWrites();
            rotateWhileAMemberIsDown();
            rebuildAndFailOver();
        }

        /** Executes "Replacing a compromised arbiter cluster" of docs/how-to/security.md. */
        private void replaceArbiterCluster() throws Exception {
            Credentials stolenPassword = replicationAccount(1);
            String master = "/var/lib/ha-arbiter/master";
            run(3, "cp -a " + master + "/tls /srv/stolen");
            String adminRequest =
                    "curl --fail --insecure --max-time 10 --cert /srv/stolen/hactl.crt --key /srv/stolen/hactl.key https://"
                            + TutorialHosts.address(3) + ":7301/v1/status";
            assertThat(succeeds(3, adminRequest)).isTrue();
            assertThat(succeeds(3, login(stolenPassword, primary(), true))).isTrue();

            run(3, "hactl release " + group + " --yes");
            hosts.onAll(n -> run(n, "ha-agent leave"));
            // The attacker has had the agents create an account of a far later generation, which 'leave' keeps while it
            // is in use.
            Credentials planted = new Credentials("ha_repl_9000000001", "Planted-pass-1");
            hosts.onAll(n -> run(n, createAccount(planted)));
            assertThat(succeeds(3, login(planted, 1, true))).isTrue();
            run(
                    3,
                    "systemctl disable --now ha-master; mv " + master
                            + " /etc/ha-arbiter/ha-master.yaml /etc/ha-arbiter/hactl.yaml /srv");
            String join = run(3, "ha-master init --group " + group)
                    .lines()
                    .filter(line -> line.contains("ha-agent join"))
                    .findFirst()
                    .orElseThrow();
            for (int n : TutorialHosts.ALL) {
                run(n, join);
            }
            run(3, "hactl adopt " + group + " --yes");
            awaitHealthy();
            rotate();

            Credentials current = replicationAccount(1);
            for (int n : TutorialHosts.ALL) {
                checkOnlyAccount(current, stolenPassword, n);
                checkOnlyAccount(current, planted, n);
                assertThat(run(n, listSessions())).doesNotContain(stolenPassword.user());
                assertThat(run(n, "cat /var/lib/ha-arbiter/agent-" + group + "/tls/ca.crt"))
                        .as("the CAs that an agent trusts")
                        .doesNotContain(run(3, "cat /srv/stolen/ca.crt").strip());
            }
            assertThat(run(3, "cat " + master + "/tls/cluster-secret"))
                    .isNotEqualTo(run(3, "cat /srv/stolen/cluster-secret"));
            assertThat(succeeds(3, adminRequest))
                    .as("a request with the stolen admin key")
                    .isFalse();
            checkWrites(TutorialHosts.ALL);
        }

        /** No secret that leaves a host opens an agent's account. */
        private void checkAccounts() throws Exception {
            Credentials replication = replicationAccount(1);
            for (int n : TutorialHosts.ALL) {
                assertThat(replicationAccount(n)).isEqualTo(replication);
                assertThat(succeeds(n, login(agentAccount(n), n, false))).isTrue();
                assertThat(succeeds(n, login(agentAccount(n % 3 + 1), n, false)))
                        .as("a login with another host's password")
                        .isFalse();
                assertThat(succeeds(n, login(new Credentials("ha_agent", replication.password()), n, false)))
                        .as("a login with the enrollment's secret")
                        .isFalse();
            }
            checkPrivileges(replication, primary());
        }

        private void rotateUnderWrites() throws Exception {
            Credentials old = replicationAccount(1);
            int primary = primary();
            run(3, "systemd-run --unit=attacker " + holdSession(old, primary));
            hosts.await(
                    primary,
                    "[ $(" + listSessions() + " | grep " + old.user() + " | grep -ci 'sleep\\|cmd=ping') -ge 1 ]");
            int before = awaitWrites().size();

            assertThat(rotate()).contains("is replaced").doesNotContain("is down");

            Credentials current = replicationAccount(1);
            assertThat(current.password()).isNotEqualTo(old.password());
            for (int n : TutorialHosts.ALL) {
                assertThat(run(n, listSessions())).doesNotContain(old.user());
                checkOnlyAccount(current, old, n);
            }
            List<Long> ids = awaitWrites();
            assertThat(ids.getLast() - ids.get(before - 1))
                    .as("attempted writes, of which none may fail")
                    .isEqualTo(ids.size() - before);
            assertThat(primary()).isEqualTo(primary);
            checkWrites(TutorialHosts.ALL);
        }

        private void rotateWhileAMemberIsDown() throws Exception {
            Credentials old = replicationAccount(1);
            int down = replica();
            run(down, "systemctl stop ha-agent@" + group + "; systemctl stop " + unit);
            assertThat(rotate()).contains("is replaced", "db-" + down + " is down");
            Credentials current = replicationAccount(3);
            checkOnlyAccount(current, old, primary());

            run(down, "systemctl start " + unit + " ha-agent@" + group);
            awaitHealthy();
            hosts.await(3, "! " + login(old, down, true));
            checkOnlyAccount(current, old, down);
            checkWrites(TutorialHosts.ALL);
        }

        private void rebuildAndFailOver() throws Exception {
            int rebuilt = replica();
            String member = " " + group + " db-" + rebuilt + " --reason test";
            hosts.await(3, "hactl fence" + member);
            hosts.await(3, "hactl rebuild --yes --no-wait" + member);
            hosts.await(rebuilt, "journalctl -u ha-agent@" + group + " | grep -i 'step rebuild.* done'");
            hosts.await(3, "hactl unfence" + member);
            awaitHealthy();
            int primary = primary();
            assertThat(succeeds(rebuilt, login(agentAccount(rebuilt), rebuilt, false)))
                    .isTrue();
            for (int donor : List.of(primary, 6 - primary - rebuilt)) {
                assertThat(succeeds(rebuilt, login(agentAccount(donor), rebuilt, false)))
                        .as("a login with the donor's password")
                        .isFalse();
            }
            checkWrites(TutorialHosts.ALL);

            // A member that has just been rebuilt does not count for a lossless failover at once.
            hosts.await(3, "hactl check | grep -E '^" + group + " +(ok|info|warning) +db-., db-.'");
            run(primary, "systemctl kill --signal=KILL " + unit);
            System.out.println(hosts.host(3).run("hactl why " + group).combined());
            List<Integer> survivors = new ArrayList<>(TutorialHosts.ALL);
            survivors.remove(Integer.valueOf(primary));
            hosts.await(3, survivors.stream().map(n -> health(n, "primary")).collect(Collectors.joining(" || ")));
            checkWrites(survivors);
            for (int n : TutorialHosts.ALL) {
                assertThat(run(n, "journalctl --no-pager"))
                        .doesNotContain("REPLICATION_PASSWORD_FAILED")
                        .doesNotContain(
                                replicationAccount(n).password(),
                                agentAccount(n).password());
            }
        }

        private String rotate() throws Exception {
            CommandOutput result =
                    hosts.host(3).run("hactl group rotate-password " + group + " --reason test --wait-timeout 50");
            String problems = hosts.host(3).run("hactl check").combined();
            System.out.println(result.combined() + problems);
            assertThat(problems).doesNotContain("ha_repl", "ha_agent");
            assertThat(result.exitCode()).as(result.combined()).isZero();
            return result.combined();
        }

        private void checkOnlyAccount(Credentials current, Credentials old, int host) throws Exception {
            assertThat(succeeds(3, login(current, host, true)))
                    .as("the new password")
                    .isTrue();
            assertThat(succeeds(3, login(old, host, true)))
                    .as("the old account")
                    .isFalse();
            assertThat(succeeds(3, login(new Credentials(current.user(), old.password()), host, true)))
                    .as("the old password")
                    .isFalse();
        }

        /** Waits until these members have every write that is acknowledged by now. */
        void checkWrites(List<Integer> members) throws Exception {
            List<String> ids = awaitWrites().stream().map(String::valueOf).toList();
            for (int n : members) {
                hosts.await(n, listWrites() + " | grep -x " + ids.getLast());
                Set<String> stored = run(n, listWrites()).lines().collect(Collectors.toSet());
                assertThat(ids.stream().filter(id -> !stored.contains(id)))
                        .as("writes missing on db-" + n)
                        .isEmpty();
            }
        }

        private List<Long> awaitWrites() throws IOException {
            int count = acknowledged().size();
            return Polling.await("the client writes", Duration.ofSeconds(60))
                    .pollInterval(Duration.ofMillis(200))
                    .until(this::acknowledged, ids -> ids.size() > count + 20);
        }

        private List<Long> acknowledged() throws IOException {
            String text = Files.readString(writes);
            return text.substring(0, text.lastIndexOf('\n') + 1)
                    .lines()
                    .map(line -> Long.parseLong(line.split(" ", 2)[0]))
                    .toList();
        }

        private void awaitHealthy() {
            TutorialHosts.ALL.forEach(n -> hosts.await(3, health(n, "primary") + " || " + health(n, "replica")));
        }

        private static String health(int host, String check) {
            return "curl -sf " + TutorialHosts.address(host) + ":9201/" + check;
        }

        private int primary() throws Exception {
            for (int n : TutorialHosts.ALL) {
                if (succeeds(3, health(n, "primary"))) {
                    return n;
                }
            }
            throw new AssertionError("the group has no primary");
        }

        /** A replica on a host without the master. */
        private int replica() throws Exception {
            return primary() == 2 ? 1 : 2;
        }

        private Credentials replicationAccount(int host) throws Exception {
            String[] stored = run(host, "cat /var/lib/ha-arbiter/agent-" + group + "/tls/replication-password")
                    .strip()
                    .split(" ", 2);
            return new Credentials("ha_repl_" + stored[0], stored[1]);
        }

        final Credentials agentAccount(int host) throws Exception {
            return new Credentials(
                    "ha_agent",
                    run(host, "sed -n 's/^password: //p' /etc/ha-arbiter/joined/" + group + "/agent-credentials.yaml")
                            .strip());
        }

        final boolean succeeds(int host, String script) throws Exception {
            return hosts.host(host).run(script).exitCode() == 0;
        }

        final String run(int host, String script) throws Exception {
            return hosts.host(host).runChecked(script);
        }
    }

    private static final class SqlRun extends Run {
        SqlRun(String engine) {
            super(engine, "orders", "protect-mariadb.md", TutorialSqlClientMain.class);
        }

        @Override
        String startServers() throws Exception {
            hosts.onAll(n -> hosts.runSqlFixture(n, unit + " " + n));
            hosts.replicateSql();
            return "Reader-pass-1";
        }

        private static String client(Credentials account, int host, boolean remote) {
            return "mariadb -u" + account.user() + " -p" + account.password()
                    + (remote ? " -h" + TutorialHosts.address(host) : "");
        }

        @Override
        String login(Credentials account, int host, boolean remote) {
            return client(account, host, remote) + " -e 'DO 0'";
        }

        @Override
        String holdSession(Credentials account, int host) {
            return client(account, host, true) + " -e 'DO SLEEP(1000)'";
        }

        @Override
        String createAccount(Credentials account) {
            return "mariadb -e \"SET sql_log_bin=0; GRANT REPLICATION SLAVE ON *.* TO " + account.user()
                    + " IDENTIFIED BY '" + account.password() + "'\"";
        }

        @Override
        String listSessions() {
            return "mariadb -Ne \"SELECT USER, INFO FROM information_schema.PROCESSLIST WHERE COMMAND<>'Killed'\"";
        }

        @Override
        String listWrites() {
            return "mariadb -Ne 'SELECT id FROM shop.orders'";
        }

        @Override
        void checkPrivileges(Credentials replication, int primary) throws Exception {
            assertThat(hosts.host(3)
                            .run(client(replication, primary, true) + " -e 'DROP EVENT shop.purge_orders'")
                            .err())
                    .contains("ERROR 1044");
            assertThat(succeeds(primary, login(agentAccount(primary), primary, true)))
                    .as("a login of the agent over TCP")
                    .isFalse();
            // The replicas' agents still learn which events run on the primary.
            run(primary, "mariadb -e 'CREATE EVENT shop.later ON SCHEDULE EVERY 1 DAY DO DO 0'");
            for (int n : TutorialHosts.ALL) {
                hosts.await(n, "grep shop.later /var/lib/ha-arbiter/agent-orders/running-events");
            }
        }

        @Override
        void checkWrites(List<Integer> members) throws Exception {
            super.checkWrites(members);
            for (int n : unit.equals("mysql") ? members : List.<Integer>of()) {
                hosts.await(
                        n, "mariadb -Ne \"SELECT @@super_read_only=@@read_only AND @@event_scheduler='ON'\" | grep 1");
            }
        }
    }

    private static final class RedisRun extends Run {
        private static final String PASSWORD = TutorialRedisClientMain.PASSWORD;
        private static final String ADMIN = "REDISCLI_AUTH=" + PASSWORD + " redis-cli ";

        RedisRun() {
            super("redis-server", "cache", "protect-redis.md", TutorialRedisClientMain.class);
        }

        @Override
        String startServers() throws Exception {
            hosts.onAll(n -> run(
                    n,
                    "printf '%s\\n' 'bind 0.0.0.0' 'requirepass " + PASSWORD + "' 'masterauth " + PASSWORD + "' '"
                            + (n == 1 ? "" : "replicaof 10.0.1.21 6379")
                            + "' >>/etc/redis/redis.conf; systemctl start redis-server"));
            hosts.await(1, "[ $(" + ADMIN + "INFO | grep -c state=online) = 2 ]");
            return PASSWORD;
        }

        private static String client(Credentials account, int host) {
            return "redis-cli -h " + TutorialHosts.address(host) + " --user " + account.user() + " --pass "
                    + account.password();
        }

        @Override
        String login(Credentials account, int host, boolean remote) {
            return client(account, host) + " PING | grep PONG";
        }

        @Override
        String holdSession(Credentials account, int host) {
            return client(account, host) + " -r -1 -i 1 PING";
        }

        @Override
        String createAccount(Credentials account) {
            return ADMIN + "ACL SETUSER " + account.user() + " on '>" + account.password() + "' +psync +ping";
        }

        @Override
        String listSessions() {
            return ADMIN + "CLIENT LIST";
        }

        @Override
        String listWrites() {
            return ADMIN + "SMEMBERS writes";
        }

        @Override
        void checkPrivileges(Credentials replication, int primary) throws Exception {
            for (String command : List.of("CONFIG GET requirepass", "FLUSHALL")) {
                assertThat(run(3, client(replication, primary) + " " + command)).contains("NOPERM");
            }
        }
    }
}
