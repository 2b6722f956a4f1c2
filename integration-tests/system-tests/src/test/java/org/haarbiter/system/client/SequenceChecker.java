package org.haarbiter.system.client;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ServerSocketFactory;
import javax.sql.DataSource;
import org.haarbiter.client.HaDataSource;
import org.haarbiter.system.client.JdbcSequence.Call;
import org.haarbiter.system.client.JdbcSequence.Event;
import org.haarbiter.system.client.JdbcSequence.InterruptedCall;
import org.haarbiter.system.client.JdbcSequence.Switch;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.BankApplication;
import org.jspecify.annotations.Nullable;

/**
 * Runs a sequence through {@code ha-client} with its switches, and then through the bare driver without them.
 *
 * <p>Invariant: each step has the bare driver's result, unless the connection's server has been replaced. Then it may
 * also fail with a connection error, or a commit with 40001. The bare driver skips the steps that failed in that way,
 * and must end with the same stored data. Only a step that was interrupted with a connection error may count as
 * applied.
 */
final class SequenceChecker implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** What the application may conclude from a step. */
    enum Outcome {
        /** The bare driver must give the same result. */
        ANSWERED,
        /** The same, for a commit whose connection was lost. */
        RESOLVED,
        NOT_APPLIED,
        ROLLED_BACK,
        UNKNOWN
    }

    private record Result(String text, @Nullable SQLException error) {
        boolean hasState(String prefix) {
            return Stream.<Throwable>iterate(error, Objects::nonNull, Throwable::getCause)
                    .filter(SQLException.class::isInstance)
                    .map(cause -> ((SQLException) cause).getSQLState())
                    .filter(Objects::nonNull)
                    .limit(1)
                    .anyMatch(state -> state.startsWith(prefix));
        }
    }

    private record Observation(JdbcStep step, Result result, Outcome outcome) {}

    /** The steps on one borrowed connection, and whether its server was replaced before it was returned. */
    private record Loan(List<Observation> observations, boolean replaced) {}

    private final String driver;
    private final UnaryOperator<DataSource> mutation;
    private final Connection admin;
    private final FakeMaster master = new FakeMaster(ServerSocketFactory.getDefault());
    private final List<InterruptingProxy> members;
    private final InterruptingProxy control;
    private final AtomicLong epoch = new AtomicLong(1);
    private final Map<Outcome, Integer> outcomes = new TreeMap<>();
    private final List<String> trace = new ArrayList<>();

    /**
     * Creates a checker for a server that has the {@link JdbcStep#SCHEMA} and the commit table.
     *
     * @param mutation adds a defect to the client, or is the identity
     */
    SequenceChecker(SqlServer server, String driver, UnaryOperator<DataSource> mutation)
            throws IOException, SQLException {
        this.driver = driver;
        this.mutation = mutation;
        this.admin = server.connectAsRoot();
        this.members = List.of(new InterruptingProxy(server.address()), new InterruptingProxy(server.address()));
        this.control = new InterruptingProxy(server.address());
        master.announce(epoch.get(), "steady", primary().address(), true);
    }

    /** How many steps have had each outcome. */
    Map<Outcome, Integer> outcomes() {
        return outcomes;
    }

    /** The steps of the last sequence, with the client's results. */
    String trace() {
        return String.join("\n", trace);
    }

    /** Returns the first difference from the bare driver; null if there is none. */
    @Nullable
    String check(long seed) throws Exception {
        JdbcSequence sequence = JdbcSequence.generate(
                seed,
                driver.equals("mysql") ? com.mysql.cj.jdbc.JdbcConnection.class : org.mariadb.jdbc.Connection.class);
        trace.clear();
        trace.add("pool %s, commit table %s, useServerPrepStmts %s"
                .formatted(sequence.pool(), sequence.commitTable(), sequence.serverPrepared()));
        List<Loan> loans = runClient(sequence);
        String stored = takeData();
        List<Outcome> seen = loans.stream()
                .flatMap(loan -> loan.observations().stream())
                .map(Observation::outcome)
                .toList();
        seen.forEach(outcome -> outcomes.merge(outcome, 1, Integer::sum));
        String difference = compare(sequence, loans, stored, false);
        if (difference != null && seen.contains(Outcome.UNKNOWN)) {
            String alternative = compare(sequence, loans, stored, true);
            return alternative == null ? null : difference + "\nIf the unknown step was applied: " + alternative;
        }
        return difference;
    }

    private List<Loan> runClient(JdbcSequence sequence) throws Exception {
        String url = BankApplication.clientUrl(driver, TestCluster.GROUP, List.of(master.address())) + "&"
                + options(sequence) + (sequence.commitTable() ? BankApplication.COMMIT_TABLE_OPTION : "");
        List<Loan> loans = new ArrayList<>();
        try (TestPool.Opened pool = sequence.pool().withOneConnection(url)) {
            DataSource source =
                    mutation.apply(sequence.pool() == TestPool.NONE ? pool.source() : new HaDataSource(pool.source()));
            for (List<Event> events : sequence.loans()) {
                trace.add("getConnection()");
                loans.add(runLoan(source.getConnection(), events));
            }
        }
        for (InterruptingProxy member : members) {
            awaitNoSessions(member, "the closed pool");
        }
        return loans;
    }

    private Loan runLoan(Connection connection, List<Event> events) throws Exception {
        long borrowedEpoch = epoch.get();
        InterruptingProxy server = primary();
        JdbcStep.Handles handles = new JdbcStep.Handles();
        List<Observation> observations = new ArrayList<>();
        boolean lossReported = false;
        for (Event event : events) {
            // Only the end of a session shows that the client has received an announcement.
            boolean connected = epoch.get() == borrowedEpoch && server.hasSessions();
            if (event instanceof Switch change) {
                if (connected) {
                    trace.add("  " + change);
                    replacePrimary(change.planned());
                    awaitNoSessions(server, "the replaced server");
                }
                continue;
            }
            if (connected && event instanceof InterruptedCall call) {
                server.goSilentAfter(call.answered(), call.delivered(), () -> replacePrimary(false));
            }
            JdbcStep step = event instanceof Call call ? call.step() : ((InterruptedCall) event).step();
            Result result = apply(step, connection, handles);
            server.keepAnswering();
            boolean replaced = epoch.get() != borrowedEpoch;
            if (connected && replaced) {
                awaitNoSessions(server, "the replaced server");
            }
            // If a batch is the first to notice a lost connection, Connector/J itself can report a closed statement.
            // Only the wrapper can translate that.
            boolean wrapped =
                    Proxy.isProxyClass(connection.getClass()) && !step.name().endsWith("unwrap(driver)");
            lossReported |= replaced
                    && !wrapped
                    && result.hasState("S1009")
                    && step.name().contains("batch");
            Outcome outcome = replaced ? classify(step, result, connected, lossReported) : Outcome.ANSWERED;
            if (lossReported && !wrapped && step.name().startsWith("getAutoCommit()")) {
                // On its closed connection, Connector/J itself answers with the argument of a setter that has failed.
                outcome = Outcome.NOT_APPLIED;
            }
            lossReported |= outcome != Outcome.ANSWERED;
            observations.add(new Observation(step, result, outcome));
            trace.add("  %s%s -> %s (%s)%s"
                    .formatted(
                            step.name(),
                            connected && replaced ? ", interrupted" : "",
                            result.text(),
                            outcome,
                            result.error() == null
                                    ? ""
                                    : " " + result.error().toString().split("\\R", 2)[0]));
            if (!replaced && result.hasState("08")) {
                // Connector/J rejects rollback() in auto-commit mode so, and HikariCP then closes it in the background.
                break;
            }
        }
        trace.add("  close() -> " + giveBack(connection));
        return new Loan(observations, epoch.get() != borrowedEpoch);
    }

    /** Classifies a result on a connection whose server has been replaced. */
    private static Outcome classify(JdbcStep step, Result result, boolean interrupted, boolean lossReported) {
        if (result.hasState("40001")) {
            return Outcome.ROLLED_BACK;
        }
        // After the first connection error, pools and drivers report closed objects with various states.
        if (result.hasState("08") || (lossReported && result.error() != null)) {
            return interrupted ? Outcome.UNKNOWN : Outcome.NOT_APPLIED;
        }
        return interrupted && result.error() == null && step.name().startsWith(JdbcStep.COMMIT.name())
                ? Outcome.RESOLVED
                : Outcome.ANSWERED;
    }

    private @Nullable String compare(JdbcSequence sequence, List<Loan> loans, String stored, boolean unknownApplied)
            throws Exception {
        String url =
                "jdbc:" + driver + "://" + control.address() + "/app?allowPublicKeyRetrieval=true&" + options(sequence);
        List<String> differences = new ArrayList<>();
        TestPool.Opened pool = sequence.pool().withOneConnection(url);
        for (Loan loan : loans) {
            Connection connection = pool.source().getConnection();
            replay(loan, connection, unknownApplied, differences);
            if (loan.replaced()) {
                // A pool promises no particular session, so the next loan may begin with a new one.
                control.disconnectClients();
            }
            giveBack(connection);
            if (loan.replaced()) {
                pool.close();
                pool = sequence.pool().withOneConnection(url);
            }
        }
        pool.close();
        // Tomcat and HikariCP may leave a connection open that they were still creating.
        control.disconnectClients();
        awaitNoSessions(control, "the bare driver's pool");
        String expected = takeData();
        if (!expected.equals(stored)) {
            differences.add("The stored data are " + stored + ", but with the bare driver " + expected);
        }
        return differences.isEmpty() ? null : differences.get(0);
    }

    private static void replay(Loan loan, Connection connection, boolean unknownApplied, List<String> differences)
            throws SQLException {
        JdbcStep.Handles handles = new JdbcStep.Handles();
        for (Observation seen : loan.observations()) {
            switch (seen.outcome()) {
                case ANSWERED, RESOLVED -> {
                    String expected = apply(seen.step(), connection, handles).text();
                    if (!expected.equals(seen.result().text())) {
                        differences.add("%s gave %s, but with the bare driver %s"
                                .formatted(seen.step().name(), seen.result().text(), expected));
                    }
                }
                case ROLLED_BACK -> JdbcStep.execute(connection, "ROLLBACK");
                case UNKNOWN -> {
                    if (unknownApplied) {
                        apply(seen.step(), connection, handles);
                    }
                }
                case NOT_APPLIED -> {}
            }
        }
    }

    private static Result apply(JdbcStep step, Connection connection, JdbcStep.Handles handles) {
        try {
            return new Result(String.valueOf(step.action().apply(connection, handles)), null);
        } catch (SQLException e) {
            return new Result("error " + e.getSQLState() + "/" + e.getErrorCode(), e);
        }
    }

    /** A pool fails to reset a lost connection, and some report that. */
    static String giveBack(Connection connection) {
        try {
            connection.close();
            return "returned";
        } catch (SQLException e) {
            return "error " + e.getSQLState();
        }
    }

    private String options(JdbcSequence sequence) {
        return "user=%s&password=%s&allowMultiQueries=true&useServerPrepStmts=%s%s"
                .formatted(
                        TestAccount.APPLICATION.user(),
                        TestAccount.APPLICATION.password(),
                        sequence.serverPrepared(),
                        driver.equals("mysql") ? "&sslMode=DISABLED" : "");
    }

    private InterruptingProxy primary() {
        return members.get((int) (epoch.get() % members.size()));
    }

    private void replacePrimary(boolean planned) {
        InterruptingProxy old = primary();
        long next = epoch.incrementAndGet();
        if (planned) {
            master.announce(next, "draining", old.address(), true);
        }
        master.announce(next, "sealing", old.address(), true);
        master.announce(next, "steady", primary().address(), true);
    }

    private static void awaitNoSessions(InterruptingProxy proxy, String subject) throws InterruptedException {
        if (!proxy.awaitNoSessions(TIMEOUT)) {
            throw new IllegalStateException("a connection of " + subject + " is still open after " + TIMEOUT);
        }
    }

    /** Returns the stored rows, and empties the tables. */
    private String takeData() throws SQLException {
        Map<String, List<Object>> data = new TreeMap<>();
        for (String table : JdbcStep.TABLES) {
            data.put(table, JdbcStep.execute(admin, "SELECT * FROM " + table + " ORDER BY id"));
            JdbcStep.execute(admin, "DELETE FROM " + table);
        }
        JdbcStep.execute(admin, "ALTER TABLE app.parent AUTO_INCREMENT = 1");
        return data.entrySet().stream().map(Object::toString).collect(Collectors.joining(" "));
    }

    @Override
    public void close() throws IOException, SQLException {
        master.close();
        control.close();
        for (InterruptingProxy member : members) {
            member.close();
        }
        admin.close();
    }
}
