package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.assertj.core.api.SoftAssertions;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.hosts.DebianHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Executes the tutorial "Protect a running Redis group under Sentinel" with the Debian packages, while a client writes.
 */
@Tag("tutorials")
class ProtectRunningRedisGroupIT {
    private static final long MAX_GAP_MILLIS = 1_000;
    private static final String REDIS = "REDISCLI_AUTH=" + TutorialRedisClientMain.PASSWORD + " redis-cli ";
    private static final String SENTINEL = "redis-cli -p 26379 SENTINEL ";
    private static final String PRIMARY_AT_MASTER =
            "redis-cli -h 10.0.1.23 -p 7601 SENTINEL GET-MASTER-ADDR-BY-NAME cache";

    /** Debian's files, with only what a group with a password needs. Each Sentinel gets a setting of its own. */
    private static final String FIXTURE = """
            set -e
            cd /etc/redis
            sed -i 's/^bind .*/bind 0.0.0.0/' redis.conf
            printf 'requirepass %s\\nmasterauth %s\\n' $PASSWORD $PASSWORD >>redis.conf
            [ $N = 1 ] || echo 'replicaof 10.0.1.21 6379' >>redis.conf
            sed -i "s/mymaster 127.0.0.1/cache 10.0.1.21/; s/mymaster 30000/cache 500$N/; s/mymaster 180000/cache 15000/; s/mymaster/cache/" sentinel.conf
            sed -i '/^sentinel myid/d' sentinel.conf
            printf '\\nsentinel auth-pass cache %s\\n' $PASSWORD >>sentinel.conf
            systemctl start redis-server
            """;

    private static final String NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";

    /** The server reads its key through its group, as is usual on Debian. */
    private static final String TLS_FIXTURE = """
            set -e
            cd /etc/redis
            openssl x509 -in /srv/ca.pem -out ca.crt
            openssl req %s -subj /CN=redis -addext subjectAltName=IP:10.0.1.2$N -keyout redis.key |
              openssl x509 -req -CA ca.crt -CAkey /srv/ca.pem -copy_extensions copy -days 365 -out redis.crt
            chgrp redis redis.key
            chmod 640 redis.key
            for file in redis.conf sentinel.conf; do
              sed -i 's/^port /port 0\\ntls-port /' $file
              printf '\\ntls-%%s\\n' 'replication yes' 'auth-clients yes' "cert-file $PWD/redis.crt" "key-file $PWD/redis.key" "ca-cert-file $PWD/ca.crt" >>$file
            done
            """.formatted(NEW_KEY);

    @Test
    void underSentinel() throws Exception {
        RootPrivileges.assumeMounts("boot systemd containers");
        assumeTrue(
                Files.exists(Path.of("/etc/redis/sentinel.conf")),
                "needs Debian's redis-sentinel: run scripts/install-servers.sh systemd");
        Path workDir = WorkDirectories.create("ha-arbiter-tutorial-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TutorialHosts hosts = new TutorialHosts(workDir, "protect-redis.md")) {
            TutorialRun run = new TutorialRun(hosts, workDir.resolve("writes.txt"));
            run.startGroup();
            Process client =
                    hosts.startClient(TutorialRedisClientMain.class, run.writes, workDir.resolve("client.log"));
            try {
                run.followTutorial();
            } finally {
                client.destroyForcibly().waitFor();
            }
        }
        WorkDirectories.delete(workDir);
    }

    /** The tutorial's commands on servers and Sentinels that have only TLS ports, and require client certificates. */
    @Test
    void overTls() throws Exception {
        RootPrivileges.assumeMounts("boot systemd containers");
        assumeTrue(
                Files.exists(Path.of("/etc/redis/sentinel.conf")),
                "needs Debian's redis-sentinel: run scripts/install-servers.sh systemd");
        Path workDir = WorkDirectories.create("ha-arbiter-tutorial-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        String tls = "--tls --cacert /etc/redis/ca.crt --cert /etc/redis/redis.crt --key /etc/redis/redis.key ";
        try (TutorialHosts hosts = new TutorialHosts(workDir, "protect-redis.md")) {
            String ca = hosts.host(1).runChecked("openssl req -x509 " + NEW_KEY + " -subj /CN=redis-ca -keyout -");
            hosts.onAll(n -> {
                Files.writeString(hosts.host(n).resolve("srv/ca.pem"), ca);
                hosts.host(n)
                        .runChecked("N=" + n + " PASSWORD=" + TutorialRedisClientMain.PASSWORD + "\n" + TLS_FIXTURE
                                + FIXTURE);
            });
            hosts.await(1, REDIS + tls + "INFO | grep connected_slaves:2");
            String monitored = "redis-cli -p 26379 " + tls
                    + "SENTINEL MASTER cache | xargs | grep 'flags master .*num-slaves 2 num-other-sentinels 2'";
            hosts.onAll(n -> hosts.host(n).runChecked("systemctl start redis-sentinel"));
            hosts.onAll(n -> hosts.await(n, monitored));
            hosts.next("apt install", "y");
            hosts.skip("hactl inspect");
            hosts.next("ha-master init", "");

            // The server's user chooses these paths, so root must not read them.
            hosts.host(1).runChecked("chgrp root /etc/redis/redis.key");
            assertThat(hosts.host(1)
                            .run("ha-agent join 10.0.1.23:7501 --token " + hosts.token())
                            .err())
                    .contains("redis.key", "Permission denied");
            hosts.host(1).runChecked("chgrp redis /etc/redis/redis.key");

            hosts.next("ha-agent join", "");
            hosts.next("hactl adopt", "cache");
            hosts.await(3, PRIMARY_AT_MASTER + " | xargs | grep '10.0.1.21 6379'");
            hosts.await(1, REDIS + tls + "SET before 1 | grep OK");
            for (int n : List.of(2, 3)) {
                hosts.await(n, REDIS + tls + "GET before | grep -x 1");
            }
            String problems = hosts.host(3).run("hactl check").combined();
            System.out.println(problems);
            assertThat(problems)
                    .doesNotContain("SOURCE_NOT_VERIFIED", "CONNECTION_NOT_SECURE", "REDIS_SENTINEL_ATTACHED");

            hosts.host(1).runChecked("systemctl kill --signal=KILL redis-server");
            hosts.await(3, REDIS + tls + "-h $(" + PRIMARY_AT_MASTER + " | grep '10.0.1.2[23]') SET after 2 | grep OK");
            hosts.await(1, REDIS + tls + "MGET before after | xargs | grep -x '1 2'");
            hosts.await(1, "curl -sf 10.0.1.21:9201/replica");

            hosts.next("hactl release", "cache");
            hosts.onAll(n -> hosts.await(n, monitored));
            hosts.onAll(n -> hosts.host(n).runChecked("ha-agent leave"));
        }
        WorkDirectories.delete(workDir);
    }

    /** One execution of the tutorial. Soft assertions keep a long gap from hiding the later steps. */
    private static final class TutorialRun {
        private final TutorialHosts hosts;
        private final Path writes;
        private final SoftAssertions softly = new SoftAssertions();
        private int checkedWrites;

        TutorialRun(TutorialHosts hosts, Path writes) {
            this.hosts = hosts;
            this.writes = writes;
        }

        void startGroup() throws Exception {
            hosts.onAll(n -> run(n, "N=" + n + " PASSWORD=" + TutorialRedisClientMain.PASSWORD + "\n" + FIXTURE));
            hosts.await(1, REDIS + "INFO | grep connected_slaves:2");
            hosts.onAll(n -> run(n, "systemctl start redis-sentinel"));
            awaitSentinels();
        }

        private void awaitSentinels() throws Exception {
            hosts.onAll(n -> hosts.await(
                    n, SENTINEL + "MASTER cache | xargs | grep 'flags master .*num-slaves 2 num-other-sentinels 2'"));
        }

        void followTutorial() throws Exception {
            List<String> settings = settings();
            checkWrites("start", Long.MAX_VALUE);

            hosts.next("apt install", "y");
            softly.assertThat(hosts.next("hactl inspect", TutorialRedisClientMain.PASSWORD, 8))
                    .contains("repl-backlog-size", "Sentinel");
            hosts.next("ha-master init", "");
            hosts.next("ha-agent join", "");
            // The settings may have the secret names of renamed commands.
            run(1, "stat -c '%U %G %a' /etc/ha-arbiter/agent-cache.yaml | grep -x 'root redis 640'");
            hosts.await(3, PRIMARY_AT_MASTER + " | grep 10.0.1.21");
            // As a Sentinel does whenever it reconfigures a server.
            run(2, REDIS + "CONFIG REWRITE | grep OK");
            softly.assertThat(settings()).as("settings while observed").containsExactlyElementsOf(settings);
            List<String> files = collect("md5sum /etc/redis/redis.conf; stat -c '%U %G %a' /etc/redis/redis.conf");
            checkWrites("join", MAX_GAP_MILLIS);

            softly.assertThat(hosts.next("hactl adopt", "cache")).contains("sentinel monitor cache", "10.0.1.22:26379");
            assertThat(collect(SENTINEL + "MASTERS")).allMatch(String::isEmpty);
            checkWrites("adopt", MAX_GAP_MILLIS);
            String status = hosts.host(3).run("hactl check").combined();
            System.out.println(status);
            softly.assertThat(status)
                    .doesNotContain("REDIS_SENTINEL_ATTACHED", "STARTS_WRITABLE", "UNSAFE_SERVER_SETTING");

            run(1, "systemctl kill --signal=KILL redis-server");
            checkWrites("failover", 10_000);
            assertThat(run(1, REDIS + "ROLE")).startsWith("slave");
            hosts.await(1, "curl -sf 10.0.1.21:9201/replica");

            hosts.next("hactl release", "cache");
            hosts.assertCompleted();
            checkWrites("release", MAX_GAP_MILLIS);
            awaitSentinels();
            softly.assertThat(settings()).as("settings after the release").containsExactlyElementsOf(settings);
            softly.assertThat(collect("md5sum /etc/redis/redis.conf; stat -c '%U %G %a' /etc/redis/redis.conf"))
                    .isEqualTo(files);
            failOverBySentinelAndLeave();
            softly.assertAll();
        }

        private void failOverBySentinelAndLeave() throws Exception {
            run(1, "systemctl stop redis-server");
            hosts.await(3, PRIMARY_AT_MASTER + " | grep '10.0.1.2[23]'");
            hosts.await(
                    3, "[ \"$(" + PRIMARY_AT_MASTER + ")\" = \"$(" + SENTINEL + "GET-MASTER-ADDR-BY-NAME cache)\" ]");
            DebianHosts.awaitWrites(writes);
            run(1, "systemctl start redis-server");
            hosts.onAll(n -> run(n, "ha-agent leave"));
            softly.assertThat(collect(REDIS + "ACL USERS; cat /etc/redis/redis.conf; ls -A /var/lib/redis"))
                    .filteredOn(line -> line.matches("(?i).*ha.(agent|arbiter).*"))
                    .isEmpty();
        }

        /** Checks the gaps since the last call, and that all members have every acknowledged write. */
        private void checkWrites(String step, long maxGapMillis) throws Exception {
            List<String[]> rows = DebianHosts.awaitWrites(writes);
            long longest = rows.stream()
                    .skip(checkedWrites)
                    .mapToLong(row -> Long.parseLong(row[1]))
                    .max()
                    .orElseThrow();
            checkedWrites = rows.size();
            System.out.println(step + ": " + rows.size() + " writes so far; longest gap " + longest + " ms");
            softly.assertThat(longest).as("longest gap in ms during: " + step).isLessThanOrEqualTo(maxGapMillis);
            for (int n : TutorialHosts.ALL) {
                hosts.await(n, REDIS + "SISMEMBER writes " + rows.getLast()[0] + " | grep -x 1");
                Set<String> stored = run(n, REDIS + "SMEMBERS writes").lines().collect(Collectors.toSet());
                assertThat(rows.stream().map(row -> row[0]).filter(id -> !stored.contains(id)))
                        .as("writes missing on db-" + n)
                        .isEmpty();
            }
        }

        /** Every setting of the servers, including their roles, and the Sentinels' configuration of the group. */
        private List<String> settings() throws Exception {
            return collect(
                    REDIS
                            + "CONFIG GET '*' | paste - - | sort; grep -i '^sentinel .* cache ' /etc/redis/sentinel.conf | sort");
        }

        private List<String> collect(String script) throws Exception {
            List<String> lines = new ArrayList<>();
            for (int n : TutorialHosts.ALL) {
                lines.addAll(run(n, script).lines().toList());
            }
            return lines;
        }

        private String run(int host, String script) throws Exception {
            return hosts.host(host).runChecked(script);
        }
    }
}
