package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.testkit.hosts.ProductionHosts.ALL;
import static org.haarbiter.testkit.hosts.ProductionHosts.DATABASES;
import static org.haarbiter.testkit.hosts.ProductionHosts.MASTERS;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.common.join.CertificateRenewer;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.hosts.DatabasePackage;
import org.haarbiter.testkit.hosts.DebianHosts;
import org.haarbiter.testkit.hosts.PackageRoot;
import org.haarbiter.testkit.hosts.ProductionHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A group's first year, on Debian 13 with the distribution's own server packages, while an application writes. No step
 * may lose a write, page anyone, or need a command that the documentation does not name. Only a new replica is copied.
 */
@Tag("aging")
class AgingIT {
    private static final int CONNECTIONS = 10;
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final String PLANNED = "AGENT_REQUEST";

    /** Its rows have no natural key, so a replica that ran it too would stop at a duplicate. */
    private static final String EVENT = """
            CREATE TABLE shop.ticks (id SERIAL PRIMARY KEY);
            CREATE EVENT shop.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO shop.ticks VALUES ();
            DROP EVENT shop.purge_orders;
            SET GLOBAL event_scheduler=ON""";

    /** Prints the arbiter's files, except for records of the data, and the configuration that mentions it. */
    private static final String LEFTOVERS = """
            find /etc /usr /var /run ! -type d | grep -E 'ha-(arbiter|agent|before|helper)' |
              grep -vE '/errant-transactions/|/unlogged-gtids'
            grep -rliE 'ha.(arbiter|agent)' /etc/mysql /etc/systemd /var/lib/mysql/*.cnf
            true""";

    private static final String SCHEDULER_ON =
            "printf '[mysqld]\\nevent_scheduler=ON\\n' >/etc/mysql/conf.d/events.cnf";

    @SuppressWarnings("NullAway.Init") // Set by the test.
    private ProductionHosts fleet;

    private DatabasePackage server = DatabasePackage.MYSQL;
    private Path workDir = Path.of("");
    private int checkedSwitches;

    private interface Action {
        void run() throws Exception;
    }

    @Test
    void mysql() throws Exception {
        age(DatabasePackage.MYSQL);
    }

    @Test
    void mariadb() throws Exception {
        age(DatabasePackage.MARIADB);
    }

    private void age(DatabasePackage installed) throws Exception {
        RootPrivileges.assumeMounts("boot systemd containers");
        server = installed;
        workDir = WorkDirectories.create("ha-arbiter-aging-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (ProductionHosts started = new ProductionHosts(workDir, server)) {
            fleet = started;
            try {
                goToProduction();
                // The daemons keep running on the replaced Java until their packages are updated. Until then the
                // masters run hooks, and the agents read binary logs and copy data with the servers' programs.
                updateJava();
                updateServers();
                expireLogs();
                replaceReplica();
                updateServers();
                updateArbiter();
                rebootHosts();
                expireLogs();
                renewCertificates();
                powerOffPrimary();
                assertHistory();
                releaseAndLeave();
            } catch (Exception | AssertionError e) {
                System.out.println(fleet.hosts
                        .host("m-1")
                        .run("hactl status; hactl check; hactl why orders; hactl log orders")
                        .combined());
                throw e;
            }
        }
        WorkDirectories.delete(workDir);
    }

    private void goToProduction() throws Exception {
        sql("db-1", EVENT);
        for (String database : DATABASES) {
            fleet.run(database, SCHEDULER_ON);
        }
        String printed = fleet.followPage(pin -> fleet.startApplication(pin, CONNECTIONS));
        fleet.assertInProduction(ProductionHosts.userToken(printed, 0));
        for (String master : MASTERS) {
            fleet.run(master, "install -D /bin/true /etc/ha-arbiter/master-files/hook");
        }
        fleet.hactl("config set hooks.before=hook hooks.after=hook --reason test");
        checkedSwitches = audit("switch-started").size();
    }

    /** On all hosts at once, as unattended upgrades do. */
    private void updateJava() throws Exception {
        String daemons = "systemctl show --value --property=MainPID ha-master ha-agent@orders";
        step(
                "update of Java",
                List.of(),
                () -> DebianHosts.onAll(ALL, host -> {
                    String version = fleet.run(host, "java --version");
                    String pids = fleet.run(host, daemons);
                    fleet.run(host, "apt-get install -y -t sid openjdk-25-jre-headless");
                    assertThat(fleet.run(host, "java --version")).isNotEqualTo(version);
                    assertThat(fleet.run(host, daemons))
                            .as("the daemons still run")
                            .isEqualTo(pids);
                }));
    }

    private void updateServers() throws Exception {
        patch("update of the server", host -> fleet.run(host, server.install()));
    }

    /** The steps of docs/how-to/patch-hosts.md. */
    private void patch(String name, DebianHosts.Task<String> task) throws Exception {
        String primary = fleet.primary();
        for (String host : replicas()) {
            step(name + " on " + host, List.of(), () -> task.run(host));
        }
        step(name + " on the primary " + primary, List.of(PLANNED), () -> task.run(primary));
    }

    private void expireLogs() throws Exception {
        step("expiry of the binary logs", List.of(), () -> {
            for (String host : DATABASES) {
                fleet.run(host, "logrotate --force /etc/logrotate.conf");
                sql(host, "FLUSH LOCAL BINARY LOGS");
                String newest = sql(host, "SHOW BINARY LOGS").replaceAll("(?s).*\n(\\S+).*\n", "$1");
                // A server keeps a file until its replicas have read it, and MariaDB also until a checkpoint.
                fleet.hosts.await(
                        host,
                        DebianHosts.sql("PURGE BINARY LOGS TO '" + newest + "'; SHOW BINARY LOGS")
                                + " | head -n 1 | grep " + newest);
            }
        });
    }

    private void replaceReplica() throws Exception {
        String replica = replicas().get(1);
        step("replacement of " + replica, List.of(), () -> fleet.replaceReplica(replica));
        fleet.run(replica, SCHEDULER_ON);
    }

    /** The order of docs/how-to/install.md. The next version has other file names, so no old class can be loaded. */
    private void updateArbiter() throws Exception {
        List<Path> packages = new ArrayList<>();
        for (Path deb : PackageRoot.arbiterDebs()) {
            packages.add(PackageRoot.nextVersion(deb, workDir));
        }
        DebianHosts.Task<String> update = host -> {
            for (Path deb : packages) {
                if (deb.getFileName().toString().contains("agent") == DATABASES.contains(host)) {
                    Files.copy(deb, fleet.hosts.host(host).resolve("srv").resolve(deb.getFileName()));
                }
            }
            fleet.run(host, "apt-get install -y /srv/next-*.deb");
        };
        onEachMaster("update of the masters", update);
        for (String host : DATABASES) {
            step("update of the agent on " + host, List.of(), () -> update.run(host));
        }
    }

    private void rebootHosts() throws Exception {
        onEachMaster("reboot of the masters", fleet.hosts::reboot);
        patch("reboot", fleet.hosts::reboot);
    }

    private void onEachMaster(String name, DebianHosts.Task<String> task) throws Exception {
        step(name, List.of(), () -> {
            for (String master : MASTERS) {
                task.run(master);
                fleet.hosts.await("m-1", "[ $(hactl status | grep -cE '^m-[123] +(leader|follower)') = 3 ]");
            }
        });
    }

    private void renewCertificates() throws Exception {
        step("renewal of the certificates", List.of(), () -> {
            Instant start = Instant.now();
            for (Path file : AgedCertificates.install(fleet, workDir)) {
                Polling.await("the renewal of " + file, TIMEOUT)
                        .until(() -> !CertificateRenewer.isDue(CaCertificates.leaf(file), start));
                // The CA backdates by an hour, and the test has begun earlier than this step.
                assertThat(CaCertificates.leaf(file).getNotBefore())
                        .as(file.toString())
                        .isAfter(start.minus(Duration.ofSeconds(3605)));
            }
            for (String host : DATABASES) {
                fleet.hosts.await(
                        host,
                        "cmp <(openssl x509 -in /" + AgedCertificates.AGENT_DIRECTORY
                                + "/database.pem) <(openssl s_client"
                                + " -starttls mysql -connect 127.0.0.1:3306 </dev/null 2>/dev/null | openssl x509)");
            }
        });
    }

    private void powerOffPrimary() throws Exception {
        String primary = fleet.primary();
        assertThat(fleet.hactl("plan orders --failover")).doesNotContain("errant", "purged");
        step("power failure of " + primary, List.of("PRIMARY_UNREACHABLE"), () -> {
            fleet.hosts.powerOff(primary);
            fleet.awaitWrites();
            assertThat(fleet.hactl("status")).contains(fleet.primary() + " took over");
            fleet.hosts.powerOn(primary);
        });
    }

    private void assertHistory() throws Exception {
        assertThat(audit("rebuild-started")).as("copies").hasSize(1);
        List<JsonNode> hooks = audit("hook-finished");
        assertThat(hooks.stream().map(JsonNode::toString)).allMatch(run -> run.contains("succeeded after"));
        assertThat(hooks.stream().filter(run -> run.toString().contains("\"after\"")))
                .as("the hooks after two updates, a reboot and the power failure")
                .hasSize(4);
    }

    private void releaseAndLeave() throws Exception {
        System.out.println(fleet.hactl("release orders --yes"));
        String primary = fleet.primary();
        List<String> replicas = replicas();
        for (String host : DATABASES) {
            System.out.println(fleet.run(host, "ha-agent leave && apt-get purge -y ha-arbiter-agent"));
            assertThat(fleet.run(host, LEFTOVERS)).as("files on " + host).isBlank();
        }
        // Each server must start without the arbiter's files, and the event must run on the primary alone.
        for (String host : Stream.concat(Stream.of(primary), replicas.stream()).toList()) {
            fleet.run(host, "systemctl restart " + server.unit());
        }
        String ticks = "SELECT MAX(id) FROM shop.ticks";
        long next = Long.parseLong(sql(primary, ticks).strip()) + 5;
        for (String host : DATABASES) {
            fleet.hosts.await(host, "[ $(" + DebianHosts.sql(ticks) + ") -gt " + next + " ]");
        }
        for (String host : replicas) {
            assertThat(sql(host, "SELECT status FROM information_schema.events"))
                    .doesNotContain("ENABLED");
        }
        fleet.awaitStoredWrites();
        assertThat(fleet.pages()).as("pages").isEmpty();
    }

    /** Runs the action, waits until the group is healthy again, and checks the switches and the pages. */
    private void step(String name, List<String> triggers, Action action) throws Exception {
        System.out.println(Instant.now() + " " + name);
        action.run();
        System.out.println("  longest pause: " + fleet.awaitSettled() + " ms");
        fleet.hosts.await("m-1", "hactl check; ! hactl check | grep -E 'critical|ERRANT|PURGED|FAILED|NO_SWITCHOVER'");
        List<JsonNode> switches = audit("switch-started");
        assertThat(switches.stream()
                        .skip(checkedSwitches)
                        .map(each -> each.findPath("trigger").asText()))
                .as("switches for: " + name)
                .isEqualTo(triggers);
        checkedSwitches = switches.size();
        assertThat(fleet.pages()).as("pages for: " + name).isEmpty();
    }

    private List<JsonNode> audit(String kind) throws Exception {
        return new ObjectMapper()
                        .readerFor(JsonNode.class)
                        .<JsonNode>readValues(fleet.run("m-1", "cat /var/lib/ha-arbiter/master/audit.jsonl"))
                        .readAll()
                        .stream()
                        .filter(event -> event.path("kind").asText().equals(kind))
                        .toList();
    }

    private List<String> replicas() {
        String primary = fleet.primary();
        return DATABASES.stream().filter(host -> !host.equals(primary)).toList();
    }

    private String sql(String host, String statements) throws Exception {
        return fleet.run(host, DebianHosts.sql(statements));
    }
}
