package org.haarbiter.trial;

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
import org.haarbiter.admin.EventView;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.WriteLoad;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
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
 * Executes every runbook of docs/masters.md beside a Redis group that takes writes. The commands come from the page. The test only maps
 * the page's paths and addresses to its own, plays systemd, and supplies the edits that the page describes in words.
 */
@Tag("servers")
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
    private static final Pattern WORD = Pattern.compile("\"([^\"]*)\"|(\\S+)");

    /** A Raft address of the page: the network, and the master's number. */
    private static final Pattern ADDRESS = Pattern.compile("10\\.([01])\\.([1-4])\\.11:7101");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("runbooks");

    /** One command of the page, and the hosts that its comment names; empty if there is no comment. */
    private record Step(List<String> words, String hosts) {}

    /** Turns the name of a master or agent and its settings into the new settings. */
    private interface Edit extends BiFunction<String, String, String> {}

    private final Map<String, List<Step>> runbooks = new LinkedHashMap<>();

    private Arena arena;
    private ArbiterApi api;
    private String host = OLD_HOST;
    private long nextId = 1;

    @BeforeAll
    void openTheArena() throws Exception {
        arena = RESOURCES.add(Arena.open(new ArenaPlan(
                ArenaPlan.Engine.REDIS,
                MEMBERS,
                RESOURCES.work(),
                false,
                MASTERS.size(),
                ArenaPlan.PATIENT,
                "bounded",
                "backup: {interval-seconds: 5, keep: 2}\n")));
        api = arena.api();
        api.awaitWhole(Arena.GROUP, MEMBERS, TIMEOUT);
    }

    @BeforeEach
    void thePageHasOnlyRunbooksThatAreTested() throws IOException {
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
        underWrites(this::addRemoveAndReplace);
    }

    @Test
    @Order(2)
    void aBackupFromBeforeASwitchoverIsRestored() throws Exception {
        run("Back up");
        assertThat(hactl(List.of("switchover", Arena.GROUP, "--reason", "after the backup"))
                        .code())
                .isZero();
        api.awaitWhole(Arena.GROUP, MEMBERS, TIMEOUT);
        underWrites(this::restore);
        failOver();

        try (Stream<Path> backups = Files.list(RESOURCES.work().resolve("m1").resolve("raft-backups"))) {
            String newest = backups.map(Path::toString).max(String::compareTo).orElseThrow();
            Path scheduled = Files.copy(Path.of(newest), RESOURCES.work().resolve("scheduled.json"));
            Ended check = haMaster(
                    List.of("restore", "--config", settings("m1").toString(), "--check", scheduled.toString()));
            assertThat(check.out()).as(check.err()).contains("is intact: cluster arena, 1 group");
        }
    }

    @Test
    @Order(3)
    void oneSurvivorRecoversTheQuorum() throws Exception {
        underWrites(this::recover);
        failOver();
    }

    @Test
    @Order(4)
    void allMastersMoveToNewAddresses() throws Exception {
        underWrites(this::changeAddresses);
        failOver();
    }

    private void addRemoveAndReplace() throws Exception {
        arena.joiningMaster();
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
            arena.awaitAudited(master, TIMEOUT, "\"master-added\"", "new disk", "site closed");
        }
    }

    private void restore() throws Exception {
        kill(MASTERS);
        run("Restore a backup");
        awaitVoters(MASTERS);
        assertThat(Files.readString(log("m3"))).contains("joins generation", "snapshot loaded");
        for (String master : MASTERS) {
            arena.awaitAudited(master, TIMEOUT, "masters-restored");
        }
    }

    private void recover() throws Exception {
        kill(List.of("m3"));
        Ended rejected = haMaster(List.of("recover", "--config", settings("m3").toString()));
        assertThat(rejected.code()).isEqualTo(1);
        assertThat(rejected.err()).contains("Other masters are running with a log", "m1", "m2");
        start("m3");
        awaitVoters(MASTERS);
        assertThat(hactl(List.of("note", Arena.GROUP, "--reason", "after the last snapshot"))
                        .code())
                .isZero();
        arena.awaitAudited("m3", TIMEOUT, "after the last snapshot");
        kill(List.of("m1", "m2"));

        run("Recover from a lost quorum");
        awaitVoters(List.of("m3"));
        assertThat(Objects.requireNonNull(api.status()).problems())
                .extracting(Problem::code)
                .contains(ProblemCode.SINGLE_VOTER);
        assertThat(hactl(List.of("log")).out()).contains("is recovered from its own log");
        api.await(
                Arena.GROUP,
                "is ok although its agents list lost masters",
                TIMEOUT,
                group -> group.state().equals("ok"));
        assertThat(hactl(List.of("-o", "json", "log")).out()).contains("after the last snapshot");

        arena.master("m1").start();
        arena.master("m2").start();
        for (String old : List.of("m1", "m2")) {
            arena.master(old).awaitEnd(TIMEOUT);
            assertThat(arena.master(old).exitCode()).isEqualTo(1);
            assertThat(Files.readString(log(old))).contains("this master is superseded");
        }
        run("Return to three masters");
        awaitVoters(MASTERS);
    }

    private void changeAddresses() throws Exception {
        String added = "\"%1$s:17201\", \"%1$s:17202\", \"%1$s:17203\", ".formatted(NEW_HOST);
        run("Change all addresses", (name, text) -> text.replace("masters: [", "masters: [" + added), (name, text) -> {
            host = NEW_HOST;
            api = new ArbiterApi(MASTERS.stream().map(this::admin).toList(), arena.clients());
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
    private void underWrites(Procedure procedure) throws Exception {
        DatabaseServer primary = arena.database(api.awaitSteady(Arena.GROUP, TIMEOUT));
        WriteLoad load = load();
        try (load) {
            load.awaitAcknowledged(RATE, TIMEOUT);
            procedure.run();
            api.awaitWhole(Arena.GROUP, MEMBERS, TIMEOUT);
            load.awaitAcknowledged(load.history().ids().size() + RATE, TIMEOUT);
        }
        System.out.printf(
                "longest pause of the writes: %.0f ms%n", load.history().longestSilenceMillis());
        assertThat(load.history().longestSilenceMillis()).isLessThan(ArenaPlan.PATIENT_LEASE_MILLIS / 2.0);
        assertThat(load.history().acknowledgements())
                .allSatisfy(write -> assertThat(write.server()).isEqualTo(primary.address()));
        assertThat(load.verify(primary)).as("acknowledged writes lost").isEmpty();
    }

    /** Kills the primary. A client that knows only the DNS name must find its successor. */
    private void failOver() throws IOException {
        DatabaseServer old = arena.database(api.awaitSteady(Arena.GROUP, TIMEOUT));
        try (WriteLoad load = load()) {
            load.awaitAcknowledged(RATE, TIMEOUT);
            long killed = System.nanoTime();
            old.kill9();
            load.awaitOutageEnd(killed, old.address(), TIMEOUT);
            assertThat(load.history().provenTwoWritersMillis()).isZero();
        }
        old.restart();
        api.awaitWhole(Arena.GROUP, MEMBERS, TIMEOUT);
    }

    private WriteLoad load() {
        nextId += 1_000_000;
        return WriteLoad.start(
                arena.byName(),
                WriteLoad.Behaviour.of(2, RATE).startingAt(nextId).by(arena.writes()));
    }

    private void readPage() throws IOException {
        for (String section :
                Files.readString(Arena.home().resolve("docs/masters.md")).split("(?m)^##+ ", -1)) {
            List<Step> steps = COMMAND.matcher(section)
                    .results()
                    .map(command -> new Step(
                            WORD.matcher(command.group(1))
                                    .results()
                                    .map(word -> word.group(word.group(1) == null ? 2 : 1))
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
            System.out.println(heading + ": " + String.join(" ", step.words()) + " # " + step.hosts());
            boolean agents = step.hosts().equals("every agent");
            List<String> names = agents
                    ? arena.databases().servers().stream()
                            .<String>map(DatabaseServer::name)
                            .toList()
                    : List.of(step.hosts().split(", ", -1));
            Edit edit = step.words().get(0).equals("editor") ? remaining.remove() : null;
            for (String name : names) {
                if (edit != null) {
                    Path file = agents ? arena.agentSettings(name) : settings(name);
                    Files.writeString(file, edit.apply(name, Files.readString(file)));
                } else {
                    execute(step.words().stream().map(word -> local(word, name)).toList(), name);
                }
            }
        }
        assertThat(remaining).as("edits that '%s' does not ask for", heading).isEmpty();
    }

    private String local(String word, String master) {
        Matcher address = ADDRESS.matcher(word);
        if (address.matches()) {
            return (address.group(1).equals("0") ? OLD_HOST : NEW_HOST) + ":1710" + address.group(2);
        }
        return word.equals("/etc/ha-arbiter/ha-master.yaml") ? settings(master).toString() : word;
    }

    private void execute(List<String> words, String name) throws Exception {
        List<String> arguments = words.subList(1, words.size());
        switch (words.get(0)) {
            case "ha-master" -> {
                Ended ended = haMaster(arguments);
                assertThat(ended.code()).as(ended.said()).isZero();
            }
            // On an overloaded machine Raft may abort a change of members, and an operator repeats the command.
            case "hactl" ->
                await("hactl " + arguments + " succeeds", () -> hactl(arguments).code() == 0);
            default -> systemctl(String.join(" ", arguments), name);
        }
    }

    private void systemctl(String arguments, String name) throws Exception {
        switch (arguments) {
            case "start ha-master" -> start(name);
            case "stop ha-master" -> stop(arena.master(name));
            case "restart ha-master" -> {
                stop(arena.master(name));
                start(name);
                await(name + " has a leader", () -> {
                    StatusView own = api.ownStatus(admin(name));
                    return own != null && !own.leader().isEmpty();
                });
            }
            case "restart ha-agent@NAME" -> {
                stop(arena.agent(name));
                Path log = arena.agentSettings(name).resolveSibling("log");
                int before = Files.readString(log).length();
                arena.agent(name).start();
                await(
                        "the agent of " + name + " is up",
                        () -> Files.readString(log).indexOf(" is up", before) >= 0);
                api.awaitWhole(Arena.GROUP, MEMBERS, TIMEOUT);
            }
            default -> throw new IllegalArgumentException("unknown command: systemctl " + arguments);
        }
    }

    private void start(String master) throws Exception {
        arena.master(master).start();
        await(master + " is up", () -> api.ownStatus(admin(master)) != null);
    }

    private static void stop(ServerProcess process) throws IOException {
        if (process.isAlive()) {
            process.terminate();
            process.awaitEnd(TIMEOUT);
        }
    }

    private void kill(List<String> masters) throws IOException {
        masters.forEach(master -> arena.master(master).kill9());
        for (String master : masters) {
            arena.master(master).awaitEnd(TIMEOUT);
        }
    }

    private Ended haMaster(List<String> arguments) throws IOException, InterruptedException {
        return launch("ha-master", arguments);
    }

    private Ended hactl(List<String> arguments) throws IOException, InterruptedException {
        return launch("hactl", arguments);
    }

    private Ended launch(String program, List<String> arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(Arena.launcher(program)));
        command.addAll(arguments);
        ProcessBuilder builder =
                new ProcessBuilder(command).directory(RESOURCES.work().toFile());
        builder.environment().put("HA_MASTERS", api.addresses());
        Ended ended = Ended.of(builder);
        System.out.print(ended.said());
        return ended;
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

    private static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.call()) {
            assertThat(deadline - System.nanoTime())
                    .as("time left until " + what)
                    .isPositive();
            Thread.sleep(50);
        }
    }

    private Endpoint admin(String master) {
        return new Endpoint(host, arena.admin(master).port());
    }

    private static Path settings(String master) {
        return RESOURCES.work().resolve(master).resolve("ha-master.yaml");
    }

    private static Path log(String master) {
        return settings(master).resolveSibling("log");
    }
}
