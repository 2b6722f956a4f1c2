package org.haarbiter.bench.member;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.ScanProgress;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.SqlServer;

/**
 * Migrates members from PostgreSQL to a managed MySQL group under load, through the shipped commands. During the copy,
 * it kills the copy, a service instance and the MySQL primary, and crashes PostgreSQL. It then cuts over, rolls back,
 * cuts over again, completes the migration and rolls that back too, and compares every row of both databases with what
 * the clients were told.
 */
public final class MigrationScenario {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final Duration COPY_TIMEOUT = Duration.ofHours(2);
    private static final int SECOND_PORT = 18_090;
    private static final int DEFAULT_COPY_RATE = 5_000;

    /** A strong reference: the JDK holds loggers weakly and would lose the level. */
    private static final Logger POOL_LOG = Logger.getLogger("com.zaxxer.hikari");

    /** The copy is throttled to last at least this long, so that every fault hits it. */
    private static final int MIN_COPY_SECONDS = 20;

    /** The accounts of {@link LegacyFixture#addUntidyData} after {@link #resolveFindings}. */
    private static final Map<Long, String> DECIDED =
            Map.of(1L, "anna", 2L, "Anna", 3L, "bob", 4L, "carla", 5L, "dora", 6L, "emil");

    /**
     * The outcome. The counts of errors are sums over both databases.
     *
     * @param acked the bindings that were acknowledged to clients
     * @param lost the legacy or acknowledged bindings, and the members, that are missing
     * @param unexpected the bindings and members that should not exist
     * @param twoMembers the accounts with more than one member
     * @param violations wrong responses, and the findings of the final audit
     * @param gapsMs the longest time without an acknowledged binding, by stage
     * @param copySeconds the duration of the copy, including the faults
     */
    public record Report(
            int members,
            int acked,
            long lost,
            long unexpected,
            long twoMembers,
            List<String> violations,
            long longestGapMs,
            Map<String, Long> gapsMs,
            long copySeconds,
            long compareSeconds) {
        /** Whether every check passed. */
        public boolean passed() {
            return lost + unexpected + twoMembers == 0 && violations.isEmpty();
        }
    }

    private final MemberFleet fleet;
    private final LegacyFixture legacy;
    private final int members;
    private final Consumer<String> log;
    private long lost;
    private long unexpected;
    private long twoMembers;

    private MigrationScenario(MemberFleet fleet, LegacyFixture legacy, int members, Consumer<String> log) {
        this.fleet = fleet;
        this.legacy = legacy;
        this.members = members;
        this.log = log;
    }

    /** Starts all servers in an empty directory, migrates this many members (at least 1,000), and stops the servers. */
    public static Report run(Path workDir, int members, Consumer<String> log)
            throws IOException, SQLException, InterruptedException {
        log.accept(String.format(
                "starting PostgreSQL with %,d members, a managed MySQL group, and 2 service instances", members));
        try (LegacyFixture legacy = new LegacyFixture(workDir, members);
                MemberFleet fleet =
                        new MemberFleet(workDir, TestClusterSpec.Layout.ONE_MACHINE, MemberFleet.Stores.NONE, log)) {
            legacy.addUntidyData();
            fleet.reconfigure(legacy.settings(Math.min(DEFAULT_COPY_RATE, members / MIN_COPY_SECONDS))
                    + "audit: {rows-per-second: 1000000}\n");
            MigrationScenario scenario = new MigrationScenario(fleet, legacy, members, log);
            scenario.member("schema");
            try (ChildProcess second = fleet.startInstance(SECOND_PORT);
                    MigrationClients clients =
                            new MigrationClients(List.of(fleet.url(), "http://127.0.0.1:" + SECOND_PORT), members)) {
                return scenario.migrate(clients, second);
            }
        }
    }

    private Report migrate(MigrationClients clients, ChildProcess second)
            throws IOException, SQLException, InterruptedException {
        clients.beginStage("no fault");
        step("next");
        long startNanos = System.nanoTime();
        copyWithFaults(clients, second);
        long copySeconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos);
        resolveFindings();
        startNanos = System.nanoTime();
        log.accept("comparing all members");
        step("next");
        long compareSeconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos);
        step("next", "--percent", "10");
        step("next", "--percent", "100");
        clients.beginStage("cut-over");
        step("next");
        clients.beginStage("rollback");
        step("back");
        clients.beginStage("cut-over");
        step("next");
        rollBackCompletion(clients);
        Map<Long, Set<String>> expected = clients.finish();
        DECIDED.forEach((id, name) ->
                expected.computeIfAbsent(id, LegacyFixture::initialAccounts).add("mail:" + name));
        Polling.await("the legacy database has every change", TIMEOUT)
                .until(() -> status().path("pendingChanges").asInt(-1) == 0);
        step("next", "--complete");

        log.accept("checking every member in both databases");
        verifyDatabases(expected);
        List<String> violations = new ArrayList<>(clients.violations());
        CommandOutput audit = fleet.runCommand("audit");
        if (audit.exitCode() != 0) {
            violations.add(audit.combined());
        }
        Map<String, Long> gaps = clients.longestGaps();
        return new Report(
                members,
                clients.acknowledged(),
                lost,
                unexpected,
                twoMembers,
                violations,
                Collections.max(gaps.values()),
                gaps,
                copySeconds,
                compareSeconds);
    }

    private void copyWithFaults(MigrationClients clients, ChildProcess second) throws IOException {
        // The faults also break the connections that watch the copy.
        POOL_LOG.setLevel(Level.SEVERE);
        try (ShardStore shards = new ShardStore(MemberSettings.read(fleet.settings()), (int) TIMEOUT.toMillis());
                ChildProcess copy = copyProcess("next");
                ChildProcess resumed = copyProcess("resume")) {
            copy.start();
            awaitCopy(shards, copy, 10);
            beginFault(clients, "copy killed");
            copy.kill9();
            resumed.start();

            awaitCopy(shards, resumed, 25);
            SqlServer primary = fleet.primary();
            beginFault(clients, "MySQL primary killed");
            primary.kill9();

            awaitCopy(shards, resumed, 45);
            beginFault(clients, "PostgreSQL restarted");
            legacy.server().crash();
            legacy.server().start();

            awaitCopy(shards, resumed, 65);
            beginFault(clients, "instance killed");
            second.kill9();
            second.awaitExit(TIMEOUT);
            second.start();

            awaitCopy(shards, resumed, 85);
            clients.beginStage("no fault");
            resumed.awaitExit(COPY_TIMEOUT);
            if (resumed.exitCode() != 0) {
                throw new IOException("the copy has failed; see copy.log\n" + resumed.logTail());
            }
        }
    }

    /** Clients write while the legacy database is not mirrored, so only the reverse copy can bring it up to date. */
    private void rollBackCompletion(MigrationClients clients) throws IOException, InterruptedException {
        clients.beginStage("completion");
        step("next", "--complete");
        clients.beginStage("reverse copy");
        step("back");
        step("back");
        step("back");
    }

    private void beginFault(MigrationClients clients, String fault) {
        clients.beginStage(fault);
        log.accept("fault: " + fault);
    }

    private ChildProcess copyProcess(String command) {
        return new ChildProcess(
                "copy",
                Host.local(),
                List.of(
                        Checkout.launcher("member"),
                        "--config",
                        fleet.settings().toString(),
                        "migrate",
                        command,
                        "--reason",
                        "demo"),
                fleet.settings().resolveSibling("copy.log"));
    }

    private void awaitCopy(ShardStore shards, ChildProcess copy, int percent) {
        ScanProgress progress = Polling.await("the copy reaches " + percent + " %", COPY_TIMEOUT)
                .pollInterval(Duration.ofMillis(200))
                .until(
                        () -> {
                            if (!copy.isAlive() && copy.exitCode() != 0) {
                                throw new IOException("the copy has failed; see copy.log\n" + copy.logTail());
                            }
                            return shards.migrationMetadata()
                                    .progress(MigrationPhase.COPY)
                                    .orElse(ScanProgress.start(members));
                        },
                        current -> 100 * current.members() >= (long) percent * members);
        log.accept("copy " + progress.bar());
    }

    private void resolveFindings() throws IOException, InterruptedException {
        CommandOutput rejected = fleet.runCommand("migrate", "next", "--reason", "demo");
        if (rejected.exitCode() == 0) {
            throw new IOException("'member migrate next' has ignored the findings: " + rejected.combined());
        }
        log.accept("member migrate status\n"
                + member("migrate", "status").indent(6).stripTrailing());
        Map<String, String> ids = new HashMap<>();
        for (JsonNode open : status().path("findings")) {
            ids.put(
                    open.at("/finding/member").asText() + " "
                            + open.at("/finding/account/name").asText(),
                    open.path("id").asText());
        }
        step("resolve", "--all", "similar-name", "--keep");
        step("resolve", "--all", "invalid-name", "--trim");
        step("resolve", String.valueOf(ids.get("4 car/la")), "--rename", "mail:carla");
        step("resolve", String.valueOf(ids.get("5 dora-old")), "--drop");
        step("resolve", String.valueOf(ids.get("7 emil")), "--drop");
    }

    private JsonNode status() throws IOException, InterruptedException {
        return new ObjectMapper().readTree(member("migrate", "status", "-o", "json"));
    }

    private void step(String... arguments) throws IOException, InterruptedException {
        String command = "migrate " + String.join(" ", arguments);
        String heading = arguments[0].equals("resolve") ? "findings:" : "phase:";
        String status = member((command + " --reason demo").split(" ", -1));
        String result = status.lines()
                .filter(line -> line.startsWith(heading))
                .findFirst()
                .orElseThrow();
        log.accept("member " + command + "  ->  " + result.replaceAll(" +", " "));
    }

    private String member(String... arguments) throws IOException, InterruptedException {
        CommandOutput output = fleet.runCommand(arguments);
        if (output.exitCode() != 0) {
            throw new IOException("member " + String.join(" ", arguments) + ": " + output.combined());
        }
        return output.out();
    }

    /** Uses its own SQL, so that a mistake in the service's statements cannot hide itself. */
    private void verifyDatabases(Map<Long, Set<String>> expected) throws IOException, SQLException {
        try (Connection connection = legacy.server().connect()) {
            // Otherwise the driver would read the whole result into memory.
            connection.setAutoCommit(false);
            String query = "SELECT COALESCE(service_id, customer_no), string_agg(provider || ':' || login_name, ',')"
                    + " FROM customer LEFT JOIN login USING (customer_no) GROUP BY 1";
            verify(connection, List.of(query), expected);
        }
        MemberSettings settings = MemberSettings.read(fleet.settings());
        Credentials login = settings.access().credentials();
        String url = "jdbc:mysql://" + fleet.primary().address() + "/?allowPublicKeyRetrieval=true";
        try (Connection connection = DriverManager.getConnection(url, login.user(), login.password())) {
            String query = "SELECT member_id, GROUP_CONCAT(platform, ':', account) FROM {}.member"
                    + " LEFT JOIN {}.binding USING (member_id) GROUP BY 1";
            verify(
                    connection,
                    settings.shards().shards().stream()
                            .map(shard -> query.replace("{}", shard.schema()))
                            .toList(),
                    expected);
        }
    }

    private void verify(Connection connection, List<String> queries, Map<Long, Set<String>> expected)
            throws SQLException {
        Set<String> seen = new HashSet<>();
        long missingMembers =
                members + expected.keySet().stream().filter(id -> id > members).count();
        try (Statement statement = connection.createStatement()) {
            statement.setFetchSize(10_000);
            for (String query : queries) {
                ResultSet rows = statement.executeQuery(query);
                while (rows.next()) {
                    long id = rows.getLong(1);
                    if (id > members && !expected.containsKey(id)) {
                        unexpected++;
                        continue;
                    }
                    missingMembers--;
                    Set<String> missing = new HashSet<>(expected.getOrDefault(id, LegacyFixture.initialAccounts(id)));
                    for (String account : rows.getString(2) == null
                            ? new String[0]
                            : rows.getString(2).split(",", -1)) {
                        unexpected += missing.remove(account) ? 0 : 1;
                        twoMembers += seen.add(account) ? 0 : 1;
                    }
                    lost += missing.size();
                }
            }
        }
        lost += Math.abs(missingMembers);
    }
}
