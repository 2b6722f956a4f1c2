package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.system.MysqlVersions;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;

/**
 * Three hosts under systemd on a private bridge, {@code db-1} to {@code db-3} at 10.0.1.21 to 10.0.1.23, which execute a
 * tutorial. Each of its {@code sh} blocks is a comment that names the hosts, followed by one command. Needs root.
 */
final class TutorialHosts implements AutoCloseable {
    static final List<Integer> ALL = List.of(1, 2, 3);

    private static final Pattern BLOCK = Pattern.compile("```sh\n(.*?)\n```", Pattern.DOTALL);
    private static final Pattern TOKEN = Pattern.compile("ha-agent join \\S+ --token (\\S+)");

    /** Something to do on the host with this number. */
    interface HostTask {
        void run(int host) throws Exception;
    }

    private final Path workDir;
    private final List<SystemdContainer> hosts = new ArrayList<>();
    private final List<String> blocks;
    private final String[] options;
    private int executed;
    private String token = "";

    /** Boots the hosts, with the packages in {@code /srv}. The options are for systemd-nspawn. */
    TutorialHosts(Path workDir, String tutorial, String... options) throws Exception {
        this.workDir = workDir;
        this.options = options.clone();
        this.blocks = BLOCK.matcher(Files.readString(Checkout.root().resolve("docs/tutorials/" + tutorial)))
                .results()
                .map(block -> block.group(1))
                .toList();
        try {
            for (int n : ALL) {
                boot(n);
            }
            host(3).runChecked("ip link add eth0 type bridge");
            for (int n : ALL) {
                connect(n);
            }
        } catch (Exception | AssertionError e) {
            close();
            throw e;
        }
    }

    /** The option that gives the hosts MySQL 8.0 in {@code /opt/mysql}. Skips the test if it is not installed. */
    static String bindMysql80() throws IOException {
        return "--bind-ro=" + MysqlVersions.assumeHome80() + ":/opt/mysql";
    }

    private void boot(int n) throws Exception {
        hosts.add(new SystemdContainer(workDir.resolve("db-" + n), options));
        for (Path deb : PackageRoot.arbiterDebs()) {
            Files.copy(deb, host(n).resolve("srv").resolve(deb.getFileName()));
        }
        host(n).skipMasterClassArchive();
        // These only slow down the installation of local packages.
        host(n).runChecked("rm -rf /var/lib/apt/lists/* /etc/apt/apt.conf.d/* /var/lib/man-db/auto-update");
        // The name must survive a reboot, because MySQL names its relay logs after it.
        host(n).runChecked("echo db-" + n
                + " >/etc/hostname; hostname -F /etc/hostname; for n in 1 2 3 4; do echo 10.0.1.2$n db-$n; done >>/etc/hosts;"
                + " echo 127.0.0.1 localhost >>/etc/hosts");
    }

    /** The bridge is on db-3, where the link to db-N is named dbN. */
    private void connect(int n) throws Exception {
        if (n != 3) {
            host(3).connect("db" + n, host(n), "eth0");
            host(3).runChecked("ip link set db" + n + " master eth0 up");
        }
        host(n).runChecked("ip address add " + address(n)
                + "/24 dev eth0 && ip link set eth0 up && ip route add default dev eth0");
    }

    /** Boots {@code db-4}, which is not part of {@link #ALL}. */
    void addFourthHost() throws Exception {
        boot(4);
        connect(4);
    }

    /** Runs a step of {@code running-sql-group.sh} on a host. */
    void runSqlFixture(int n, String arguments) throws IOException, InterruptedException {
        try (InputStream fixture = getClass().getResourceAsStream("/systemd/running-sql-group.sh")) {
            Files.write(host(n).resolve("srv/running-sql-group.sh"), fixture.readAllBytes());
        }
        host(n).runChecked("bash /srv/running-sql-group.sh " + arguments);
    }

    /** Creates the data on db-1, and starts replication from it. The SQL servers must be running. */
    void replicateSql() throws IOException, InterruptedException {
        for (int n : ALL) {
            runSqlFixture(n, (n == 1 ? "populate " : "replicate ") + n);
            await(n, "mariadb -e 'SHOW CREATE EVENT shop.purge_orders'");
        }
    }

    /** Installs the agent, and on db-3 the other packages. Omits the agent's CDS archive, which takes longer to create than it saves. */
    void install(int n) throws IOException, InterruptedException {
        host(n).runChecked(
                        "echo path-exclude=/usr/lib/ha-arbiter/agent/bin/archive-classes.sh >/etc/dpkg/dpkg.cfg.d/ha-agent-test;"
                                + " apt-get install -y /srv/ha-arbiter-" + (n == 3 ? "" : "agent") + "*.deb");
    }

    /** Reboots a host other than db-3, which has the bridge. */
    void reboot(int n) throws Exception {
        host(n).reboot();
        // The kernel removes the link of the old network namespace in the background.
        host(3).run("ip link delete db" + n);
        connect(n);
    }

    static String address(int host) {
        return "10.0.1.2" + host;
    }

    SystemdContainer host(int number) {
        return hosts.get(number - 1);
    }

    /** The token that {@code ha-master init} has printed. */
    String token() {
        return token;
    }

    /** Runs the task on all hosts concurrently. */
    void onAll(HostTask task) throws Exception {
        ExecutorService executor = Executors.newFixedThreadPool(ALL.size());
        try {
            for (Future<Integer> result : executor.invokeAll(ALL.stream()
                    .<Callable<Integer>>map(n -> () -> {
                        task.run(n);
                        return n;
                    })
                    .toList())) {
                result.get();
            }
        } finally {
            executor.shutdown();
        }
    }

    /**
     * Runs the tutorial's next command in a terminal on each of its hosts, and returns the output. Only the word TOKEN
     * is replaced.
     *
     * @param prefix how the command must begin
     * @param typed the line that the operator types at a prompt
     * @param otherExitCodes accepted besides 0
     */
    String next(String prefix, String typed, Integer... otherExitCodes) throws Exception {
        List<String> lines = blocks.get(executed++).lines().toList();
        assertThat(lines).hasSize(2);
        String command = lines.get(1);
        assertThat(command)
                .as("one command that writes no file")
                .startsWith(prefix)
                .doesNotContainPattern("[;&|<>`$]");
        StringBuilder output = new StringBuilder();
        for (int n : ALL) {
            if (lines.get(0).contains("db-" + n)) {
                ProcessBuilder terminal = host(n).command(
                                "cd /srv; echo \"$TYPED\" | script -qec \"timeout --foreground 400 $COMMAND\" /dev/null");
                terminal.environment()
                        .putAll(Map.of("TYPED", typed, "COMMAND", command.replace("TOKEN", token), "TERM", "dumb"));
                System.out.println(Instant.now() + " db-" + n + "# " + command);
                CommandOutput result = CommandOutput.run(terminal);
                System.out.println(result.combined());
                if (!List.of(otherExitCodes).contains(result.exitCode())) {
                    assertThat(result.exitCode()).as(command).isZero();
                }
                output.append(result.combined());
            }
        }
        Matcher printed = TOKEN.matcher(output);
        if (printed.find()) {
            token = printed.group(1);
        }
        return output.toString();
    }

    /** Omits the tutorial's next command, which must begin with the prefix. */
    void skip(String prefix) {
        assertThat(blocks.get(executed++).lines().toList().get(1)).startsWith(prefix);
    }

    /** Checks that every command of the tutorial was run, and that it has at most six distinct ones. */
    void assertCompleted() {
        assertThat(blocks).hasSize(executed);
        assertThat(blocks.stream().map(block -> block.lines().toList().get(1)).distinct())
                .hasSizeLessThanOrEqualTo(6);
    }

    /** Waits until a script succeeds on a host. */
    void await(int host, String script) {
        Polling.await("db-" + host + ": " + script, Duration.ofMinutes(2))
                .pollInterval(Duration.ofMillis(500))
                .until(() -> host(host).run(script), result -> result.exitCode() == 0);
    }

    /** Starts a class of the tests in the hosts' network, with the number of hosts as its argument. The caller stops it. */
    Process startClient(Class<?> main, Path output, Path errors) throws IOException {
        return host(3).inNetwork(
                        "setsid",
                        System.getProperty("java.home") + "/bin/java",
                        // This network has no DNS server, so a lookup would take seconds.
                        "-Djdk.net.hosts.file=" + host(3).resolve("etc/hosts"),
                        "-Xmx64m",
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        main.getName(),
                        Integer.toString(hosts.size()))
                .redirectOutput(output.toFile())
                .redirectError(errors.toFile())
                .start();
    }

    /** Waits until a client has printed 50 more writes, and returns the fields of all its lines. */
    static List<String[]> awaitWrites(Path output) throws IOException {
        int count = acknowledged(output).size();
        return Polling.await("the client writes", Duration.ofSeconds(60))
                .pollInterval(Duration.ofMillis(500))
                .until(() -> acknowledged(output), rows -> rows.size() > count + 50);
    }

    /** The fields of the complete lines that a client has printed. */
    static List<String[]> acknowledged(Path output) throws IOException {
        String text = Files.readString(output);
        return text.substring(0, text.lastIndexOf('\n') + 1)
                .lines()
                .map(line -> line.split(" ", -1))
                .toList();
    }

    /** Saves each host's journal in the work directory, and discards the hosts. */
    @Override
    public void close() throws IOException {
        try {
            for (int n = 1; n <= hosts.size(); n++) {
                host(n).command("journalctl --no-pager --output=short-precise")
                        .redirectOutput(workDir.resolve("db-" + n + ".log").toFile())
                        .start()
                        .onExit()
                        .join();
            }
        } finally {
            hosts.forEach(SystemdContainer::close);
        }
    }
}
