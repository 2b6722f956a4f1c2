package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.BiFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Executes every runbook of docs/how-to/manage-masters.md beside a Redis group that accepts writes. The commands come
 * from the page. The test only maps the page's paths and addresses to its own, emulates systemd, and supplies the edits
 * that the page describes in words.
 */
@Tag("restarts")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RunbooksIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final int MEMBERS = 3;
    private static final int RATE = 50;
    private static final String OLD_HOST = "127.0.0.1";
    private static final String NEW_HOST = "127.0.0.2";
    private static final List<String> MASTERS = List.of("m1", "m2", "m3");
    private static final Pattern COMMAND =
            Pattern.compile("(?m)^ {4}((?:editor|systemctl|ha-master|hactl) [^#\\n]*)(?:# on ([^:\\n]*).*)?$");
    private static final Pattern TOKEN = Pattern.compile("\"([^\"]*)\"|(\\S+)");

    /** Matches a Raft address in the runbooks. Captures the network (old or new) and the master's number. */
    private static final Pattern ADDRESS = Pattern.compile("10\\.([01])\\.([1-4])\\.11:7101");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("runbooks");

    /** A runbook command and the hosts from its "# on ..." comment, which may be empty. */
    private record Step(List<String> args, String hosts) {}

    /** Turns the name of a master or agent and its settings into the new settings. */
    private interface Edit extends BiFunction<String, String, String> {}

    private final Map<String, List<Step>> runbooks = new LinkedHashMap<>();

    private TestCluster cluster;
    private ArbiterApi api;
    private String host = OLD_HOST;
    private long nextId = 1;

    @BeforeAll
    void startCluster() throws Exception {
        cluster = RESOURCES.add(TestCluster.open(new TestClusterSpec(
                TestClusterSpec.Engine.REDIS,
                MEMBERS,
                RESOURCES.workDir(),
                false,
                MASTERS.size(),
                TestClusterSpec.LONG_LEASE_PROFILE,
                "bounded",
                "backup: {interval-seconds: 5, keep: 2}\n")));
        api = cluster.api();
        api.awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
    }

    @BeforeEach
    void assertEveryRunbookIsTested() throws IOException {
        readPage();
        assertThat(runbooks.keySet())
                .containsExactlyInAnyOrder(
                        "Add",
                        "Remove",
                        "Replace",
                        "Back up",
                        "Restore a backup",
                        "Recover from a lost quorum",
                        "Return to three masters",
                        "Change all addresses");
    }

    @Test
    @Order(1)
    void mastersAreAddedRemovedAndReplaced() throws Exception {
        runUnderLoad(this::addRemoveAndReplace);
    }

    @Test
    @Order(2)
    void restoresBackupTakenBeforeSwitchover() throws Exception {
        run("Back up");
        assertThat(hactl(List.of("switchover", TestCluster.GROUP, "--reason", "after the backup"))
                        .exitCode())
                .isZero();
        api.awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
        runUnderLoad(this::restore);
        failOver();

        try (Stream<Path> backups = Files.list(RESOURCES.workDir().resolve("m1").resolve("raft-backups"))) {
            String newest = backups.map(Path::toString).max(String::compareTo).orElseThrow();
            Path scheduled = Files.copy(Path.of(newest), RESOURCES.workDir().resolve("scheduled.json"));
            CommandOutput check = haMaster(
                    List.of("restore", "--config", settings("m1").toString(), "--dry-run", scheduled.toString()));
            assertThat(check.out()).as(check.err()).contains("is intact: cluster staging, 1 group");
        }
    }

    @Test
    @Order(3)
    void singleSurvivorRecoversQuorum() throws Exception {
        runUnderLoad(this::recover);
        failOver();
    }

    @Test
    @Order(4)
    void allMastersMoveToNewAddresses() throws Exception {
        runUnderLoad(this::changeAddresses);
        failOver();
    }

    private void addRemoveAndReplace() throws Exception {
        cluster.masters().newJoiningMaster();
        String line = Files.readAllLines(settings("m4")).stream()
                .filter(text -> text.startsWith("  m4:"))
                .findFirst()
                .orElseThrow();
        run(
                "Add",
                (name, text) -> text,
                (name, text) -> name.equals("m4")
                        ? text.replace("join: true\n", "")
                        : text.replace("data-directory:", line + "\ndata-directory:"),
                (name, text) -> text.replace("masters: [", "masters: [\"" + OLD_HOST + ":17204\", "));
        awaitVoters(List.of("m1", "m2", "m3", "m4"));
        run("Remove", (name, text) -> text.replace(line + "\n", ""));
        awaitVoters(MASTERS);
        run("Replace");
        awaitVoters(MASTERS);
        assertThat(api.events())
                .extracting(EventView::kind, event -> event.details().get("reason"))
                .containsSubsequence(
                        tuple("master-added", "new disk"),
                        tuple("master-removed", "damaged log"),
                        tuple("leader-transfer", "m2 gets a new disk"),
                        tuple("master-added", "new site"));
        assertThat(hactl(List.of("log")).out()).contains("is added: new site", "is removed: damaged log");
        for (String master : MASTERS) {
            cluster.masters().awaitAudited(master, TIMEOUT, "\"master-added\"", "new disk", "site closed");
        }
    }

    private void restore() throws Exception {
        kill(MASTERS);
        run("Restore a backup");
        awaitVoters(MASTERS);
        assertThat(Files.readString(log("m3"))).contains("joins generation", "snapshot loaded");
        for (String master : MASTERS) {
            cluster.masters().awaitAudited(master, TIMEOUT, "masters-restored");
        }
    }

    private void recover() throws Exception {
        kill(List.of("m3"));
        CommandOutput rejected =
                haMaster(List.of("recover", "--config", settings("m3").toString()));
        assertThat(rejected.exitCode()).isEqualTo(1);
        assertThat(rejected.err()).contains("Other masters are running with a log", "m1", "m2");
        start("m3");
        awaitVoters(MASTERS);
        assertThat(hactl(List.of("mark", "shop-2.4", "--reason", "after the last snapshot"))
                        .exitCode())
                .isZero();
        cluster.masters().awaitAudited("m3", TIMEOUT, "after the last snapshot");
        kill(List.of("m1", "m2"));

        run("Recover from a lost quorum");
        awaitVoters(List.of("m3"));
        assertThat(Objects.requireNonNull(api.status()).problems())
                .extracting(Problem::code)
                .contains(ProblemCode.SINGLE_VOTER);
        assertThat(hactl(List.of("log")).out()).contains("is recovered from its own log");
        api.await(
                TestCluster.GROUP,
                "is ok although its agents list lost masters",
                TIMEOUT,
                group -> group.state().equals("ok"));
        assertThat(hactl(List.of("-o", "json", "log")).out()).contains("after the last snapshot");

        cluster.master("m1").start();
        cluster.master("m2").start();
        for (String master : List.of("m1", "m2")) {
            cluster.master(master).awaitExit(TIMEOUT);
            assertThat(cluster.master(master).exitCode()).isEqualTo(1);
            assertThat(Files.readString(log(master))).contains("this master is superseded");
        }
        run("Return to three masters");
        awaitVoters(MASTERS);
    }

    private void changeAddresses() throws Exception {
        String added = "\"%1$s:17201\", \"%1$s:17202\", \"%1$s:17203\", ".formatted(NEW_HOST);
        run("Change all addresses", (name, text) -> text.replace("masters: [", "masters: [" + added), (name, text) -> {
            host = NEW_HOST;
            api = new ArbiterApi(
                    MASTERS.stream().map(this::admin).toList(),
                    cluster.topology().clientHost());
            return text.replace(OLD_HOST + ":17", NEW_HOST + ":17");
        });
        awaitVoters(MASTERS);
        assertThat(Objects.requireNonNull(api.status()).masters())
                .allSatisfy(master -> assertThat(master.raft()).startsWith(NEW_HOST));
    }

    private interface Procedure {
        void run() throws Exception;
    }

    /** Runs a procedure while a client writes: the primary must stay, keep acknowledging, and lose nothing. */
    private void runUnderLoad(Procedure procedure) throws Exception {
        DatabaseServer primary = cluster.database(api.awaitSteady(TestCluster.GROUP, TIMEOUT));
        WriteWorkload load = startLoad();
        try (load) {
            load.awaitAcknowledged(RATE, TIMEOUT);
            procedure.run();
            api.awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
            load.awaitAcknowledged(load.history().ids().size() + RATE, TIMEOUT);
        }
        System.out.printf("longest write outage: %.0f ms%n", load.history().maxGapMillis());
        assertThat(load.history().maxGapMillis()).isLessThan(TestClusterSpec.LONG_LEASE_MILLIS / 2.0);
        assertThat(load.history().acks())
                .allSatisfy(write -> assertThat(write.server()).isEqualTo(primary.address()));
        assertThat(load.findLostWrites(primary)).as("acknowledged writes lost").isEmpty();
    }

    /** Kills the primary. A client that knows only the DNS name must find its successor. */
    private void failOver() throws IOException {
        DatabaseServer oldPrimary = cluster.database(api.awaitSteady(TestCluster.GROUP, TIMEOUT));
        try (WriteWorkload load = startLoad()) {
            load.awaitAcknowledged(RATE, TIMEOUT);
            long killedAt = System.nanoTime();
            oldPrimary.kill9();
            load.awaitOutageEnd(killedAt, oldPrimary.address(), TIMEOUT);
            assertThat(load.history().provenTwoWritersMillis()).isZero();
        }
        oldPrimary.restart();
        api.awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
    }

    private WriteWorkload startLoad() {
        nextId += 1_000_000;
        return WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(2, RATE)
                        .withFirstId(nextId)
                        .withClient(cluster.servers().dataClient()));
    }

    private void readPage() throws IOException {
        for (String section : Files.readString(Checkout.root().resolve("docs/how-to/manage-masters.md"))
                .split("(?m)^##+ ", -1)) {
            List<Step> steps = COMMAND.matcher(section)
                    .results()
                    .map(command -> new Step(
                            TOKEN.matcher(command.group(1))
                                    .results()
                                    .map(token -> token.group(token.group(1) == null ? 2 : 1))
                                    .toList(),
                            Objects.requireNonNullElse(command.group(2), "")))
                    .toList();
            if (!steps.isEmpty()) {
                runbooks.put(section.lines().findFirst().orElseThrow(), steps);
            }
        }
    }

    /** Executes a runbook, with one edit for each of its {@code editor} commands. */
    private void run(String heading, Edit... edits) throws Exception {
        Deque<Edit> remaining = new ArrayDeque<>(List.of(edits));
        for (Step step : Objects.requireNonNull(runbooks.get(heading), heading)) {
            System.out.println(heading + ": " + String.join(" ", step.args()) + " # " + step.hosts());
            boolean agents = step.hosts().equals("every agent");
            List<String> names = agents
                    ? cluster.servers().group().servers().stream()
                            .<String>map(DatabaseServer::name)
                            .toList()
                    : List.of(step.hosts().split(", ", -1));
            Edit edit = step.args().get(0).equals("editor") ? remaining.remove() : null;
            for (String name : names) {
                if (edit != null) {
                    Path file = agents ? cluster.agents().configFile(name) : settings(name);
                    Files.writeString(file, edit.apply(name, Files.readString(file)));
                } else {
                    execute(
                            step.args().stream()
                                    .map(token -> localize(token, name))
                                    .toList(),
                            name);
                }
            }
        }
        assertThat(remaining).as("edits that '%s' does not ask for", heading).isEmpty();
    }

    private String localize(String token, String master) {
        Matcher address = ADDRESS.matcher(token);
        if (address.matches()) {
            return (address.group(1).equals("0") ? OLD_HOST : NEW_HOST) + ":1710" + address.group(2);
        }
        return token.equals("/etc/ha-arbiter/ha-master.yaml") ? settings(master).toString() : token;
    }

    private void execute(List<String> args, String name) throws Exception {
        List<String> arguments = args.subList(1, args.size());
        switch (args.get(0)) {
            case "ha-master" -> {
                CommandOutput result = haMaster(arguments);
                assertThat(result.exitCode()).as(result.combined()).isZero();
            }
            // On an overloaded machine Raft may abort a membership change, and an operator repeats the command.
            case "hactl" ->
                await("hactl " + arguments + " succeeds", () -> hactl(arguments).exitCode() == 0);
            default -> systemctl(String.join(" ", arguments), name);
        }
    }

    private void systemctl(String arguments, String name) throws Exception {
        switch (arguments) {
            case "start ha-master" -> start(name);
            case "stop ha-master" -> stop(cluster.master(name));
            case "restart ha-master" -> {
                stop(cluster.master(name));
                start(name);
                await(name + " has a leader", () -> {
                    StatusView localStatus = api.localStatus(admin(name));
                    return localStatus != null && !localStatus.leader().isEmpty();
                });
            }
            case "restart ha-agent@NAME" -> {
                stop(cluster.agent(name));
                Path log = cluster.agents().configFile(name).resolveSibling("log");
                int before = Files.readString(log).length();
                cluster.agent(name).start();
                await(
                        "the agent of " + name + " is up",
                        () -> Files.readString(log).indexOf(" is up", before) >= 0);
                api.awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
            }
            default -> throw new IllegalArgumentException("unknown command: systemctl " + arguments);
        }
    }

    private void start(String master) throws Exception {
        cluster.master(master).start();
        await(master + " is up", () -> api.localStatus(admin(master)) != null);
    }

    private static void stop(ChildProcess process) throws IOException {
        if (process.isAlive()) {
            process.terminate();
            process.awaitExit(TIMEOUT);
        }
    }

    private void kill(List<String> masters) throws IOException {
        masters.forEach(master -> cluster.master(master).kill9());
        for (String master : masters) {
            cluster.master(master).awaitExit(TIMEOUT);
        }
    }

    private CommandOutput haMaster(List<String> arguments) throws IOException, InterruptedException {
        return launch("ha-master", arguments);
    }

    private CommandOutput hactl(List<String> arguments) throws IOException, InterruptedException {
        return launch("hactl", arguments);
    }

    private CommandOutput launch(String program, List<String> arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(Checkout.launcher(program)));
        command.addAll(arguments);
        ProcessBuilder builder =
                new ProcessBuilder(command).directory(RESOURCES.workDir().toFile());
        builder.environment().put("HA_MASTERS", api.addresses());
        CommandOutput result = CommandOutput.run(builder);
        System.out.print(result.combined());
        return result;
    }

    private void awaitVoters(List<String> names) throws Exception {
        await("the voters are " + names + " and all are reachable", () -> {
            StatusView status = api.status();
            return status != null
                    && !status.leader().isEmpty()
                    && status.masters().stream().map(MasterView::name).toList().equals(names)
                    && status.masters().stream()
                            .noneMatch(master -> master.state().equals("unreachable"));
        });
    }

    private static void await(String description, Callable<Boolean> condition) throws Exception {
        Polling.await(description, TIMEOUT).pollInterval(Duration.ofMillis(50)).until(condition);
    }

    private HostPort admin(String master) {
        return new HostPort(host, cluster.masters().adminAddress(master).port());
    }

    private static Path settings(String master) {
        return RESOURCES.workDir().resolve(master).resolve("ha-master.yaml");
    }

    private static Path log(String master) {
        return settings(master).resolveSibling("log");
    }
}
