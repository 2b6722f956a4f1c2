package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Executes docs/how-to/add-replica.md with the Debian packages: db-4 is added while a client writes, the primary db-1
 * is lost for good during the copy, db-2 is removed, and db-4 leaves after a release. SQL groups also lose their
 * primary before and after the copy.
 */
@Tag("replicas")
class AddReplicaIT {
    private static final int MASTER = 3;
    private static final int NEW = 4;
    private static final String AUDIT_FILE = "/var/lib/ha-arbiter/master/audit.jsonl";

    @Test
    void mariadb() throws Exception {
        new SqlRun("mariadb", 2).execute();
    }

    @Test
    void mysql80() throws Exception {
        new SqlRun("mysql", 6).execute(TutorialHosts.bindMysql80());
    }

    @Test
    void mariadbFailsOverBeforeAndAfterTheCopy() throws Exception {
        new FailoversAroundCopy("mariadb").execute();
    }

    @Test
    void mysql80FailsOverBeforeAndAfterTheCopy() throws Exception {
        new FailoversAroundCopy("mysql").execute(TutorialHosts.bindMysql80());
    }

    @Test
    void redis() throws Exception {
        new RedisRun().execute();
    }

    /** The steps that all engines share. */
    private abstract static class Run {
        final String unit;
        final String group;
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

        /** Starts replication from db-1, and a server on db-4 that has data of its own. */
        abstract void startServers() throws Exception;

        /** Additional lines for the master's settings. */
        abstract String masterSettings();

        /** The options with which the token for db-4 is created. */
        abstract String tokenOptions();

        /** Checks that db-4 keeps its data, empties it, and returns once its copy is running. */
        abstract void startCopy() throws Exception;

        /** Lets the copy finish after the loss of db-1, if {@link #startCopy} has held it. */
        void releaseCopy() throws Exception {}

        /** The command that lists the stored writes. */
        abstract String listWrites();

        /** The command that stores the write with this ID. */
        abstract String write(long id);

        final void execute(String... options) throws Exception {
            RootPrivileges.assumeMounts("boot systemd containers");
            Path workDir = WorkDirectories.create("ha-arbiter-add-replica-");
            System.out.println("logs are kept in " + workDir + " if this fails");
            writes = workDir.resolve("writes.txt");
            try (TutorialHosts started = new TutorialHosts(workDir, tutorial, options)) {
                hosts = started;
                hosts.addFourthHost();
                startServers();
                joinGroup();
                TutorialHosts.ALL.forEach(
                        n -> hosts.await(MASTER, "hactl group show " + group + " | grep 'db-" + n + " .*running'"));
                Process writer = hosts.startClient(client, writes, workDir.resolve("client.log"));
                try {
                    hactl("adopt " + group + " --yes");
                    makePrimary(1);
                    hosts.await(MASTER, "hactl check | grep -E '^" + group + " +(ok|info|warning) +db-., db-.'");
                    startJoin();
                    add();
                } finally {
                    writer.destroyForcibly().waitFor();
                    System.out.println(hosts.host(NEW).run("cat /srv/join.log").combined());
                    System.out.println(hosts.host(MASTER)
                            .run("hactl check " + group + "; grep -o '\"message\":\"[^\"]*' " + AUDIT_FILE)
                            .combined());
                }
                afterWrites();
            }
            WorkDirectories.delete(workDir);
        }

        private void joinGroup() throws Exception {
            hosts.onAll(hosts::install);
            hosts.install(NEW);
            hosts.skip("apt install");
            hosts.skip("hactl inspect");
            hosts.next("ha-master init", "");
            if (!masterSettings().isEmpty()) {
                run(MASTER, "hactl config set " + masterSettings());
            }
            assertThat(hosts.next("ha-agent join", "")).contains("only observed");
        }

        private void startJoin() throws Exception {
            String join = hactl("token create " + group + tokenOptions())
                    .lines()
                    .filter(line -> line.contains("ha-agent join"))
                    .findFirst()
                    .orElseThrow();
            run(
                    NEW,
                    "systemd-run --unit=join sh -c '" + join.strip()
                            + " >/srv/join.log 2>&1; echo exit $$? >>/srv/join.log'");
        }

        /** Completes the join while the client writes. */
        void add() throws Exception {
            startCopy();
            losePrimary(1);
            releaseCopy();
            awaitWrites();
            awaitJoined();
            assertThat(run(MASTER, "cat " + AUDIT_FILE))
                    .as("the failover happened between the start of the copy and its end")
                    .containsSubsequence("db-4 is being rebuilt", "PRIMARY_UNREACHABLE", "db-4 is a new replica");
        }

        /** The steps after the client has stopped. */
        void afterWrites() throws Exception {
            removeMembers();
            releaseAndLeave();
        }

        /** Cuts this host off for good, and waits until another one is the primary. */
        final void losePrimary(int host) throws Exception {
            run(MASTER, "ip link set db" + host + " down");
            String units = unit + " ha-agent@" + group;
            run(host, "systemctl mask --runtime " + units + "; systemctl kill --signal=KILL " + units);
            hosts.await(MASTER, health(MASTER, "primary") + " || " + health(host == 1 ? 2 : NEW, "primary"));
        }

        final void awaitJoined() throws Exception {
            awaitJoinOutput("^exit");
            assertThat(run(NEW, "cat /srv/join.log"))
                    .contains("is adopted", "has caught up", "exit 0")
                    .doesNotContain("only observed", "hactl adopt");
            assertNewMemberHasAllWrites();
        }

        final void assertNewMemberHasAllWrites() throws Exception {
            List<String> ids = awaitWrites();
            hosts.await(NEW, listWrites() + " | grep -x " + ids.getLast());
            assertThat(run(NEW, listWrites()).lines()).containsAll(ids);
        }

        private void removeMembers() throws Exception {
            remove(1);
            assertThat(hactl("adopt " + group + " --dry-run"))
                    .as("db-4 has every setting")
                    .contains("already adopted");
            makePrimary(NEW);
            hosts.await(MASTER, "hactl fence " + group + " db-2 --reason test");
            run(2, "ha-agent leave --force && systemctl disable --now " + unit);
            remove(2);
            makePrimary(MASTER);
        }

        private void remove(int host) throws Exception {
            String member = group + " db-" + host + " --yes --reason test";
            hosts.await(MASTER, "hactl member remove " + member);
            hactl("certificate revoke " + member);
        }

        private void releaseAndLeave() throws Exception {
            // The agent of a former primary disconnects all clients for a while, including this command.
            hosts.await(NEW, "ha-agent leave 2>&1 | grep 'is adopted'");
            hosts.await(MASTER, "hactl release " + group + " --dry-run");
            hactl("release " + group + " --yes");
            boolean newIsPrimary =
                    hosts.host(MASTER).run(health(NEW, "primary")).exitCode() == 0;
            for (int host : List.of(NEW, MASTER)) {
                assertThat(run(host, "ha-agent leave")).contains("Left the group");
                assertThat(run(host, "grep -rl ha-agent /etc/systemd/system || true"))
                        .as("units that call the agent")
                        .isBlank();
            }
            run(newIsPrimary ? NEW : MASTER, write(1_000_000));
            hosts.await(newIsPrimary ? MASTER : NEW, listWrites() + " | grep -x 1000000");
        }

        final void makePrimary(int host) {
            hosts.await(
                    MASTER,
                    health(host, "primary") + " || hactl switchover " + group + " --to db-" + host + " --reason test");
        }

        final void awaitJoinOutput(String pattern) throws Exception {
            System.out.println(Instant.now() + " waiting for: " + pattern);
            hosts.await(NEW, "grep -E '" + pattern + "|^exit' /srv/join.log");
            run(NEW, "grep -E '" + pattern + "' /srv/join.log");
        }

        /** Waits for further writes, and returns the IDs of all that are acknowledged. */
        private List<String> awaitWrites() throws IOException {
            int count = acknowledged().size();
            return Polling.await("the client writes", Duration.ofSeconds(60))
                    .pollInterval(Duration.ofMillis(200))
                    .until(this::acknowledged, ids -> ids.size() > count + 20);
        }

        private List<String> acknowledged() throws IOException {
            String text = Files.readString(writes);
            return text.substring(0, text.lastIndexOf('\n') + 1)
                    .lines()
                    .map(line -> line.split(" ", 2)[0])
                    .toList();
        }

        private static String health(int host, String check) {
            return "curl -sf -m 2 " + TutorialHosts.address(host) + ":9201/" + check;
        }

        final String hactl(String arguments) throws Exception {
            System.out.println(Instant.now() + " hactl " + arguments);
            String output = run(MASTER, "hactl " + arguments);
            System.out.println(output);
            return output;
        }

        final String run(int host, String script) throws Exception {
            return hosts.host(host).runChecked(script);
        }
    }

    private static class SqlRun extends Run {
        private final int mibPerSecond;

        /** The bandwidth makes the copy last several seconds. */
        SqlRun(String engine, int mibPerSecond) {
            super(engine, "orders", "protect-mariadb.md", TutorialSqlClientMain.class);
            this.mibPerSecond = mibPerSecond;
        }

        @Override
        void startServers() throws Exception {
            hosts.onAll(n -> hosts.runSqlFixture(n, unit + " " + n));
            hosts.replicateSql();
            // Both have the default server_id, like db-1. Debian's MariaDB has no binary log either.
            if (unit.equals("mysql")) {
                hosts.runSqlFixture(NEW, "mysql 1");
            } else {
                run(
                        NEW,
                        "printf '[mysqld]\\nbind-address=0.0.0.0\\nserver_id=1\\n' >/etc/mysql/mariadb.conf.d/70-replication.cnf; systemctl restart mariadb");
            }
            run(NEW, "mariadb -e 'CREATE DATABASE own; CREATE TABLE own.t ENGINE=InnoDB SELECT 1'");
        }

        @Override
        String masterSettings() {
            return "rebuild.max-concurrent=1 rebuild.max-mib-per-second=" + mibPerSecond;
        }

        @Override
        String tokenOptions() {
            return "";
        }

        @Override
        void startCopy() throws Exception {
            addWithWrongServerId();
            correctServerId();
            awaitJoinOutput("COPY");
        }

        /** The member is then part of the group, and its copy cannot start. */
        final void addWithWrongServerId() throws Exception {
            awaitJoinOutput("hactl member accept orders db-4");
            hosts.await(MASTER, "hactl member accept orders db-4 --reason test");
            awaitJoinOutput("data of its own");
            run(NEW, "mariadb -e 'SELECT * FROM own.t; DROP DATABASE own'");
            awaitJoinOutput("server_id is 1");
        }

        final void correctServerId() throws Exception {
            run(NEW, "sed -i s/^server_id=1/server_id=4/ /etc/mysql/*.conf.d/*.cnf; systemctl restart " + unit);
        }

        @Override
        String listWrites() {
            return "mariadb -Ne 'SELECT id FROM shop.orders'";
        }

        @Override
        String write(long id) {
            return "mariadb -uapp -pApp-pass-1 -h127.0.0.1 -e 'INSERT INTO shop.orders VALUES (" + id + ")'";
        }
    }

    /** Loses db-1 while db-4 waits for its copy, and db-2 once db-4 is a replica. */
    private static final class FailoversAroundCopy extends SqlRun {
        FailoversAroundCopy(String engine) {
            super(engine, 0);
        }

        @Override
        void add() throws Exception {
            addWithWrongServerId();
            losePrimary(1);
            correctServerId();
            awaitJoined();
            makePrimary(2);
            hosts.await(MASTER, "hactl check | grep -E '^orders +[a-z]+ +db-[34], db-[34]'");
            losePrimary(2);
            assertNewMemberHasAllWrites();
            assertThat(run(MASTER, "cat " + AUDIT_FILE))
                    .containsSubsequence(
                            "PRIMARY_UNREACHABLE",
                            "db-4 is being rebuilt",
                            "db-4 is a new replica",
                            "PRIMARY_UNREACHABLE");
        }

        @Override
        void afterWrites() {
            // Only two members are left.
        }
    }

    private static final class RedisRun extends Run {
        private static final String PASSWORD = TutorialRedisClientMain.PASSWORD;
        private static final String ADMIN = "REDISCLI_AUTH=" + PASSWORD + " redis-cli ";

        RedisRun() {
            super("redis-server", "cache", "protect-redis.md", TutorialRedisClientMain.class);
        }

        @Override
        void startServers() throws Exception {
            for (int n = 1; n <= NEW; n++) {
                run(
                        n,
                        "printf '%s\\n' 'bind 0.0.0.0' 'requirepass " + PASSWORD + "' 'masterauth " + PASSWORD + "' '"
                                + (n == 1 || n == NEW ? "" : "replicaof 10.0.1.21 6379")
                                + "' >>/etc/redis/redis.conf; systemctl start redis-server");
            }
            hosts.await(1, "[ $(" + ADMIN + "INFO | grep -c state=online) = 2 ]");
            run(NEW, ADMIN + "SET own 1");
        }

        @Override
        String masterSettings() {
            return "";
        }

        @Override
        String tokenOptions() {
            return " --member db-4";
        }

        /**
         * Holds the copy on every possible donor. The adoption has set the delay to 0, so the copy would end between
         * two polls of {@code ha-agent join}, and before the failover.
         */
        @Override
        void startCopy() throws Exception {
            awaitJoinOutput("data of its own");
            for (int host : TutorialHosts.ALL) {
                setSyncDelay(host, 3600);
            }
            run(NEW, ADMIN + "DEL own | grep -x 1");
            awaitJoinOutput("Rebuilding from");
        }

        @Override
        void releaseCopy() {
            setSyncDelay(2, 0);
            setSyncDelay(MASTER, 0);
        }

        /** Retries, because an agent disconnects its server's clients in a switch. */
        private void setSyncDelay(int host, int seconds) {
            hosts.await(host, ADMIN + "CONFIG SET repl-diskless-sync-delay " + seconds + " | grep -x OK");
        }

        @Override
        String listWrites() {
            return ADMIN + "SMEMBERS writes";
        }

        @Override
        String write(long id) {
            return ADMIN + "SADD writes " + id + " | grep -x 1";
        }
    }
}
