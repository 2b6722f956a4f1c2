package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/**
 * Takes the screenshots in {@code docs/images} from a fleet of real servers. It runs only on demand; see
 * {@code docs/contributing/development.md}. {@code -Dminutes} sets how much history the charts show.
 */
class ReadmeScreenshots {
    private static final List<String> SITES = List.of("frankfurt", "amsterdam", "london");
    private static final String TIMING =
            "timing: {profile: normal, heartbeat-timeout-millis: 3000, lease-millis: 10000}";
    private static final String CONSOLE = "http://" + masterHost(0) + ":7301/console/";
    private static final int SAMPLES_PER_MINUTE = 6;

    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private final List<DatabaseServer> frankfurtServers = new ArrayList<>();
    private int groups;

    @AfterEach
    void stopAll() throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    @Test
    void capture() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-screenshots-");
        resources.push(() -> WorkDirectories.delete(workDir));
        for (int site = 0; site < SITES.size(); site++) {
            startMaster(workDir, site);
        }
        List<HostPort> orders = startGroup(workDir, "orders", "mysql", MysqlServer::new, 1);
        startGroup(workDir, "payments", "mariadb", MariadbServer::new, 0);
        startGroup(workDir, "inventory", "mariadb", MariadbServer::new, 2);
        startGroup(workDir, "sessions", "redis", RedisServer::new, 0);
        startGroup(workDir, "carts", "redis", RedisServer::new, 1);
        Browser browser = new Browser();
        resources.push(browser);
        browser.openWhenReady(CONSOLE + "groups/orders");
        browser.await("h1", "healthy");
        WriteWorkload workload =
                WriteWorkload.start(new WriteWorkload.AnyMember(orders), WriteWorkload.Config.of(8, 200));
        resources.push(workload);
        workload.awaitAcknowledged(1_000, Duration.ofMinutes(1));

        browser.click("[data-command=switchover]");
        browser.await("#to", "orders-fra");
        browser.type("#to", "orders-fra");
        browser.type("#reason", "kernel upgrade in amsterdam");
        browser.await(".dialog", "Data loss");
        screenshot(browser, "command", 800);
        browser.click(".submit");
        browser.await(".dialog", "View progress");
        browser.press(Keys.ESCAPE);
        browser.await(".member.primary", "orders-fra");
        // One wait for each minute, because a single wait would time out.
        for (int minute = 1; minute <= Integer.getInteger("minutes", 60); minute++) {
            int samples = minute * SAMPLES_PER_MINUTE - 1;
            browser.await(
                    samples + " samples",
                    () -> Boolean.TRUE.equals(browser.run(
                            "return new Promise(resolve => setTimeout(resolve, 2_000)).then(() => fetch('/v1/groups/orders/history?local=true'))"
                                    + ".then(response => response.json()).then(history => history.samples.length >= arguments[0])",
                            samples)));
        }
        browser.await("h1", "healthy");
        screenshot(browser, "group", 1_040);
        browser.openView("Fleet");
        browser.await(".counts", groups + " are healthy");

        frankfurtServers.forEach(DatabaseServer::kill9);
        browser.await(".counts", groups + " have a problem");
        browser.await(".switches", "orders-fra \u2192");
        screenshot(browser, "fleet", 840);
        browser.click(By.xpath("//ul[contains(@class, 'switches')]//a[.='orders']"));
        browser.await("h1", "failover, completed");
        screenshot(browser, "switch", 800);
        browser.open(CONSOLE + "sites/frankfurt");
        browser.await(".causes", "SERVER_DOWN");
        screenshot(browser, "site", 500);
        assertThat(browser.consoleErrors()).allMatch(message -> message.contains("404"));
    }

    private static void screenshot(Browser browser, String name, int height) throws IOException {
        browser.setColorScheme("light");
        browser.resize(1_400, height);
        browser.run("scrollTo(0, 0); document.activeElement.blur(); return new Promise(requestAnimationFrame)");
        browser.screenshot(Checkout.root().resolve("docs/images/console-" + name + ".png"));
    }

    private static String masterHost(int site) {
        return "127." + (10 + site) + ".0.10";
    }

    /** A host name such as {@code orders-fra}. */
    private static String hostName(String prefix, int site) {
        return prefix + "-" + SITES.get(site).substring(0, 3);
    }

    /** Formats the template once for each master, with its name, host and site. */
    private static String forEachMaster(String template) {
        return IntStream.range(0, SITES.size())
                .mapToObj(site -> template.replace("NAME", hostName("arbiter", site))
                        .replace("HOST", masterHost(site))
                        .replace("SITE", SITES.get(site)))
                .collect(Collectors.joining(", "));
    }

    private void startMaster(Path workDir, int site) throws IOException {
        String name = hostName("arbiter", site);
        start(workDir.resolve(name), "ha-master", """
                cluster-id: production
                name: %s
                masters: {%s}
                data-directory: raft
                audit-file: audit.jsonl
                %s
                initial-settings:
                  adoption: automatic
                  adoption-delay-millis: 3000
                  dns: {zone: db.example.com, port: 5300}
                """.formatted(
                        name,
                        forEachMaster("NAME: {raft: 'HOST:7101', agents: 'HOST:7201', admin: 'HOST:7301', site: SITE}"),
                        TIMING));
    }

    /** Starts a server and an agent in each site, and returns the servers' addresses. */
    private List<HostPort> startGroup(
            Path workDir, String group, String engine, Function<ServerSpec, DatabaseServer> factory, int primarySite)
            throws IOException {
        groups++;
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 0; i < SITES.size(); i++) {
            int site = (primarySite + i) % SITES.size();
            HostPort address =
                    new HostPort("127." + (10 + site) + ".1." + groups, engine.equals("redis") ? 6379 : 3306);
            specs.add(ServerSpec.of(hostName(group, site), address, i + 1, workDir));
        }
        ReplicatedGroup<DatabaseServer> started = ReplicatedGroup.start(specs, factory);
        resources.push(started);
        if (engine.equals("redis")) {
            started.enableWritesManually();
        }
        for (int i = 0; i < SITES.size(); i++) {
            int site = (primarySite + i) % SITES.size();
            startAgent(
                    workDir, group, engine, SITES.get(site), started.servers().get(i));
            if (site == 0) {
                frankfurtServers.add(started.servers().get(i));
            }
        }
        return specs.stream().map(ServerSpec::address).toList();
    }

    private void startAgent(Path workDir, String group, String engine, String site, DatabaseServer server)
            throws IOException {
        Path directory = Files.createDirectories(workDir.resolve("agent-" + server.name()));
        start(directory, "ha-agent", """
                group: %s
                member: %s
                site: %s
                address: "%s"
                agent-address: "%s:7401"
                masters: [%s]
                state-directory: state
                %s
                engine: %s
                server:
                  socket: %s
                  data-directory: %s
                  credentials-file: %s
                  replication-credentials-file: %s
                %s
                """.formatted(
                        group,
                        server.name(),
                        site,
                        server.address(),
                        server.address().host(),
                        forEachMaster("'HOST:7201'"),
                        TIMING,
                        engine,
                        server.socket().toAbsolutePath(),
                        server.dataDir().toAbsolutePath(),
                        writeCredentials(directory, TestAccount.AGENT),
                        writeCredentials(directory, TestAccount.REPLICATION),
                        server instanceof SqlServer ? "  replication-tls: disabled" : ""));
    }

    private static Path writeCredentials(Path directory, TestAccount account) throws IOException {
        Path file = Files.writeString(
                directory.resolve(account.user() + ".yaml"),
                "user: " + account.user() + "\npassword: " + account.password() + "\n");
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    }

    private void start(Path directory, String program, String settings) throws IOException {
        Path file = Files.writeString(Files.createDirectories(directory).resolve(program + ".yaml"), settings);
        ChildProcess process = new ChildProcess(
                String.valueOf(directory.getFileName()),
                Host.local(),
                List.of(Checkout.launcher(program), "--config", file.toString()),
                directory.resolve("log"));
        resources.push(process);
        process.start();
    }
}
