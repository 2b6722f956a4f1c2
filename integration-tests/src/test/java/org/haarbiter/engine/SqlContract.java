package org.haarbiter.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mysql.cj.jdbc.MysqlDataSource;
import com.zaxxer.hikari.HikariDataSource;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.haarbiter.agent.daemon.AgentLoop;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.Surplus;
import org.haarbiter.agent.engine.mysql.MariadbEngine;
import org.haarbiter.agent.engine.mysql.MysqlSettings;
import org.haarbiter.agent.engine.mysql.RebuildSettings;
import org.haarbiter.agent.engine.mysql.ReplicationTls;
import org.haarbiter.agent.engine.setup.ServerLimits;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.MariadbServer;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.link.TestAuthority;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.settings.Credentials;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** What MySQL and MariaDB have in common. */
abstract class SqlContract extends EngineContract<SqlServer> {
    private static final int COPY_PORT = 24_318;
    private static final int READ_ONLY_ERROR = 1290;

    /** Of a sentence on a server, with the statements that mend it. */
    private static final int LONGEST = 300;

    /** The setting server.manage-events of the engines that are created from now on. */
    private boolean manageEvents;

    abstract Engine engine(MysqlSettings settings);

    /** A server of this kind, which isn't started. */
    abstract SqlServer server(ServerPlan plan);

    @Override
    final Engine engine(SqlServer server, String password) {
        return engine(settings(server, password, server.startCommand()));
    }

    final MysqlSettings settings(SqlServer server, String password, String startCommand) {
        return settings(server, password, startCommand, ReplicationTls.NONE, null);
    }

    final MysqlSettings settings(
            SqlServer server,
            String password,
            String startCommand,
            ReplicationTls replication,
            @Nullable TlsSettings own) {
        return new MysqlSettings(
                server.socket(),
                server.address(),
                server.dataDir(),
                new Credentials(Account.AGENT.user(), password),
                "/etc/ha-arbiter/agent.yaml",
                new Credentials(Account.REPLICATION.user(), Account.REPLICATION.password()),
                replication,
                new ServerLimits(HUNG_MILLIS, 5_000, 2_000, 2),
                new RebuildSettings(
                        work.resolve("agent-of-" + server.name()),
                        server.tools(),
                        server.stopCommand(),
                        startCommand,
                        COPY_PORT,
                        own),
                manageEvents);
    }

    @Test
    void behindAProxyOnlyTheVerifiedServerIsKilled() throws Exception {
        seats(1);
        SqlServer server = seats.get(0).server;
        Path front = work.resolve("front");
        try (SocketProxy proxy = new SocketProxy(front, server.socket());
                Seat<SqlServer> misconfigured = seat(server, engineAt(server, front, work));
                Seat<SqlServer> seat = seat(server, engineAt(server, front, server.dataDir()))) {
            assertThat(misconfigured.look().state()).isEqualTo(ServerState.UNKNOWN);
            assertThatThrownBy(misconfigured.engine::kill).isInstanceOf(EngineException.class);

            assertThat(seat.awaitState(ServerState.RUNNING).instance()).contains("/" + server.pid() + "/");
            seat.engine.kill();
            server.awaitEnd(Seat.LIMIT);
            seat.awaitState(ServerState.DEAD);
            assertThat(proxy.isAlive()).isTrue();
        }
    }

    private Engine engineAt(SqlServer server, Path socket, Path dataDirectory) {
        MysqlSettings usual = settings(server, Account.AGENT.password(), server.startCommand());
        return engine(new MysqlSettings(
                socket,
                usual.address(),
                dataDirectory,
                usual.agent(),
                usual.credentialsFile(),
                usual.replication(),
                usual.replicationTls(),
                usual.limits(),
                usual.rebuild(),
                false));
    }

    @Override
    final Clients<SqlServer> clients() {
        return new JdbcClients();
    }

    private static final class JdbcClients implements Clients<SqlServer> {
        @Override
        public Client connect(SqlServer server) throws Refused {
            try {
                return new JdbcClient(DriverManager.getConnection(server.url(Account.APPLICATION)));
            } catch (SQLException e) {
                throw new Refused(e);
            }
        }

        @Override
        public Set<Long> rows(SqlServer server) {
            Set<Long> ids = new HashSet<>();
            try (Connection root = server.root();
                    Statement statement = root.createStatement();
                    ResultSet found = statement.executeQuery("SELECT id FROM app.writes")) {
                while (found.next()) {
                    ids.add(found.getLong(1));
                }
            } catch (SQLException e) {
                throw new IllegalStateException("reading the rows of " + server, e);
            }
            return ids;
        }
    }

    private record JdbcClient(Connection connection) implements Clients.Client {
        @Override
        public void write(long id, boolean acknowledged) throws Refused {
            try (Statement statement = connection.createStatement()) {
                statement.execute("INSERT INTO app.writes (id) VALUES (" + id + ")");
            } catch (SQLException e) {
                throw new Refused(e);
            }
        }

        @Override
        public void close() throws Refused {
            try {
                connection.close();
            } catch (SQLException e) {
                throw new Refused(e);
            }
        }
    }

    @Override
    final int acknowledgers() {
        return 1;
    }

    @Override
    final AutoCloseable holdUp(SqlServer server) throws SQLException {
        Connection holder = DriverManager.getConnection(server.url(Account.APPLICATION));
        try (Statement statement = holder.createStatement()) {
            statement.execute("LOCK TABLES app.writes WRITE");
        }
        return holder;
    }

    /** Or somebody on the network answers in the place of a source, and is told the password of the replicas. */
    @Test
    void aReplicaFollowsOnlyWhoseCertificateNamesTheHostOfItsSource() throws Exception {
        TestAuthority authority = new TestAuthority(work, "servers");
        List<ServerPlan> plans = new ArrayList<>();
        for (int i = 1; i <= 3; i++) {
            // The third has a valid certificate, of another host.
            TlsSettings files = authority.issue("server-" + i, "RSA", "ip:" + addressPrefix() + (i < 3 ? i : 9));
            plans.add(ServerPlan.of("secure-" + i, new Endpoint(addressPrefix() + i, 24_316), i, work)
                    .with(List.of(
                            "ssl_ca=" + files.ca(), "ssl_cert=" + files.certificate(), "ssl_key=" + files.key())));
        }
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(plans, this::server);
        open.add(group);
        SqlServer replica = group.servers().get(1);
        TlsSettings agent = authority.issue("agent", "EC", "ip:127.0.0.1");
        String ca = agent.ca().toString();
        Seat<SqlServer> careless = seat(
                replica,
                engine(settings(
                        replica, Account.AGENT.password(), replica.startCommand(), ReplicationTls.NONE, agent)));
        careless.await("the danger is told", seen -> reports(seen, ProblemCode.SOURCE_NOT_VERIFIED));
        // In two days.
        assertThat(reports(careless.look(), ProblemCode.SERVER_CERTIFICATE_EXPIRING))
                .isTrue();
        careless.close();
        Seat<SqlServer> careful = seat(
                replica,
                engine(settings(
                        replica,
                        Account.AGENT.password(),
                        replica.startCommand(),
                        new ReplicationTls(ReplicationTls.Mode.VERIFIED, ca),
                        agent)));
        seats.add(careful);
        careful.awaitState(ServerState.RUNNING);
        careful.engine.follow(new Following(group.servers().get(2).address(), false), Seat.LIMIT);
        careful.await(
                "it is refused",
                seen -> !seen.receiving()
                        && replication(replica, "Last_IO_Error").contains("SSL"));
        Seat<SqlServer> source = seat(group.servers().get(0), Account.AGENT.password());
        seats.add(source);
        source.awaitState(ServerState.RUNNING);
        source.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        careful.engine.follow(new Following(source.server.address(), false), Seat.LIMIT);
        careful.await("the right one is followed", Observation::receiving);
        assertThat(replication(replica, "_SSL_Verify_Server_Cert")).isEqualTo("Yes");
    }

    static boolean reports(Observation seen, ProblemCode code) {
        return seen.problems().stream().anyMatch(problem -> problem.code() == code);
    }

    /** Waits for a problem of this code whose message names the value. */
    static Problem problem(Seat<SqlServer> seat, ProblemCode code, String value) {
        return awaitIn(seat, Observation::problems, code, value);
    }

    /** Waits for a promotion blocker of this code whose message names the value. */
    static Problem obstacle(Seat<SqlServer> seat, ProblemCode code, String value) {
        return awaitIn(seat, seen -> seen.fitness().obstacles(), code, value);
    }

    private static Problem awaitIn(
            Seat<SqlServer> seat, Function<Observation, List<Problem>> list, ProblemCode code, String value) {
        Predicate<Problem> wanted = matching(code, value);
        Observation seen = seat.await(
                code + " with " + value, now -> list.apply(now).stream().anyMatch(wanted));
        return list.apply(seen).stream().filter(wanted).findFirst().orElseThrow();
    }

    private static Predicate<Problem> matching(ProblemCode code, String value) {
        return problem -> problem.code() == code && problem.message().contains(value);
    }

    private static Predicate<Problem> matching(ProblemCode code, Severity severity, String value) {
        return matching(code, value).and(problem -> problem.severity() == severity);
    }

    /** Runs the statements at the end of the remedy, as an operator would. */
    static void applyRemedy(SqlServer server, Problem problem) throws SQLException {
        String remedy = problem.remedy();
        server.asRoot(remedy.substring(remedy.lastIndexOf(": ") + 2).split("; "));
    }

    /** What the server says of it, in the column whose name ends so. */
    private static String replication(SqlServer replica, String column) {
        try (Connection root = replica.root();
                Statement statement = root.createStatement();
                ResultSet status = statement.executeQuery("SHOW REPLICA STATUS")) {
            assertThat(status.next()).isTrue();
            for (int i = 1; i <= status.getMetaData().getColumnCount(); i++) {
                if (status.getMetaData().getColumnName(i).endsWith(column)) {
                    return status.getString(i);
                }
            }
            throw new IllegalStateException("no column ..." + column);
        } catch (SQLException e) {
            throw new IllegalStateException("asking " + replica, e);
        }
    }

    /** The setting that makes commits wait for acknowledgements. */
    abstract String waitSetting();

    @Test
    void thatSomebodyLetCommitsThroughForAMomentIsNoticedAfterwards() throws Exception {
        seats(1);
        Seat<SqlServer> seat = seats.get(0);
        seat.engine.promote(new Promotion(1, "", 1), () -> true, Seat.LIMIT);
        assertThat(seat.look().acknowledgersRequired()).isEqualTo(1);
        // No look falls between the two.
        seat.server.asRoot("SET GLOBAL " + waitSetting() + "=0");
        seat.server.asRoot("SET GLOBAL " + waitSetting() + "=1");
        assertThat(seat.look().acknowledgersRequired()).isZero();
        assertThat(seat.look().acknowledgersRequired()).isZero();
        seat.engine.requireAcknowledgers(0, 1, Seat.LIMIT);
        assertThat(seat.look().acknowledgersRequired()).isEqualTo(1);
    }

    /**
     * Something that keeps a replica from being a primary.
     *
     * @param made the statements that bring it about
     * @param code the code of the promotion blocker
     * @param said the setting and value that its message names
     * @param mended the statements that end it
     */
    record Flaw(List<String> made, ProblemCode code, String said, List<String> mended) {}

    abstract List<Flaw> flaws();

    abstract String startApplier();

    /** One for clients, as plugin_load_add names it, that the server has and doesn't load by itself. */
    abstract String plugin();

    /** A row that only the replica has, so that it can't apply the same one of its primary; and without it. */
    abstract void ownRow(SqlServer replica, String statement) throws SQLException;

    @Test
    void whatKeepsAReplicaFromBeingAPrimaryIsSaidBeforeItMatters() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        assertThat(replica.look().fitness().obstacles()).isEmpty();
        for (Flaw flaw : flaws()) {
            replica.server.asRoot(flaw.made().toArray(new String[0]));
        }
        for (Flaw flaw : flaws()) {
            assertThat(obstacle(replica, flaw.code(), flaw.said()).toString()).hasSizeLessThanOrEqualTo(LONGEST);
        }
        for (Flaw flaw : flaws()) {
            replica.server.asRoot(flaw.mended().toArray(new String[0]));
        }
        replica.await("no obstacle", seen -> seen.fitness().obstacles().isEmpty());

        ownRow(replica.server, "INSERT INTO app.writes VALUES (901)");
        // After so many restarts of replication MariaDB may need its agent, who works only while it looks.
        CompletableFuture<Void> write =
                CompletableFuture.runAsync(() -> tell(primary, "INSERT INTO app.writes VALUES (901)"));
        primary.await("the commit", seen -> write.isDone());
        write.get();
        assertThat(obstacle(replica, ProblemCode.APPLIER_ERROR, "error 1062").toString())
                .contains("Duplicate entry '901'")
                .hasSizeLessThanOrEqualTo(LONGEST);
        ownRow(replica.server, "DELETE FROM app.writes WHERE id=901");
        replica.server.asRoot(startApplier());
        replica.await("no obstacle", seen -> seen.fitness().obstacles().isEmpty());

        // The primary is one already: there it is a problem.
        primary.server.asRoot("SET GLOBAL binlog_format=STATEMENT");
        problem(primary, ProblemCode.BINLOG_FORMAT_NOT_ROW, "STATEMENT");
        assertThat(primary.look().fitness().obstacles()).isEmpty();
    }

    /** As a person may order it. The seal has stopped the thread that receives, and the relay log must survive. */
    @Test
    void aDelayedReplicaOpensWithAllThatItReceivedAndRunsTheEvents() throws Exception {
        manageEvents = true;
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        primary.server.asRoot(
                "CREATE TABLE app.ticks (id BIGINT AUTO_INCREMENT PRIMARY KEY, by_whom VARCHAR(90))",
                "CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO"
                        + " INSERT INTO app.ticks (by_whom) VALUES (CURRENT_USER())",
                "INSERT INTO app.writes VALUES (1)");
        awaitRow(replica, 1);
        replica.server.asRoot(delay(3_600).toArray(new String[0]));
        problem(replica, ProblemCode.DELAYED_REPLICA, "3600 s");
        replica.await("promoted last", seen -> seen.priority() == Observation.LAST_PRIORITY);
        replica.await("receiving", Observation::receiving);
        primary.await("an acknowledger", seen -> seen.acknowledgers() == 1);
        for (int id = 2; id <= 5; id++) {
            primary.write(id);
        }
        String definer = primary.server.askRoot(DEFINER);
        primary.server.kill9();
        replica.engine.seal(Seat.LIMIT);
        Observation sealed = replica.look();
        assertThat(rows(replica)).doesNotContain(2L);

        replica.engine.promote(new Promotion(2, sealed.received(), 0), () -> true, Seat.LIMIT);

        assertThat(rows(replica)).contains(1L, 2L, 3L, 4L, 5L);
        replica.engine.settle(Seat.LIMIT);
        replica.write(6);
        String before = replica.server.askRoot("SELECT COUNT(*) FROM app.ticks");
        replica.await(
                "ticks", seen -> !ask(replica, "SELECT COUNT(*) FROM app.ticks").equals(before));
        assertThat(replica.server.askRoot(DEFINER)).isEqualTo(definer).doesNotContain(Account.AGENT.user());
        replica.server.asRoot("ALTER EVENT app.tick DISABLE");
        problem(replica, ProblemCode.DISABLED_EVENT_WOULD_RUN, "app.tick");
    }

    /** The servers are in states that the agent of an adopted member would correct. */
    @Test
    void anEngineChangesNothingBeforeAdoption() throws Exception {
        losslessGroup(2);
        seats.forEach(Seat::close);
        SqlServer primary = seats.get(0).server;
        SqlServer replica = seats.get(1).server;
        primary.asRoot(
                "SET GLOBAL event_scheduler=OFF",
                "CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO DELETE FROM app.writes",
                "INSERT INTO app.writes VALUES (1)");
        awaitRow(seats.get(1), 1);
        replica.asRoot("STOP REPLICA", "SET GLOBAL event_scheduler=ON");
        List<String> before = List.of(state(primary), state(replica));

        manageEvents = true;
        seats.replaceAll(old -> new Seat<>(old.server, engine(old.server, Account.AGENT.password()), clients()));
        for (Seat<SqlServer> seat : seats) {
            seat.await("the first checks", seen -> !seen.fitness().setup().equals(Setup.UNKNOWN));
        }
        // Only a later round of housekeeping, which knows the agent's privileges, can report this.
        seats.forEach(seat -> tell(seat, "SET GLOBAL binlog_format=MIXED"));
        problem(seats.get(0), ProblemCode.BINLOG_FORMAT_NOT_ROW, "MIXED");
        obstacle(seats.get(1), ProblemCode.BINLOG_FORMAT_NOT_ROW, "MIXED");
        seats.forEach(seat -> tell(seat, "SET GLOBAL binlog_format=ROW"));

        assertThat(List.of(state(primary), state(replica))).isEqualTo(before);
    }

    /** Global variables, which include the GTID position, and the replication threads, events and rows. */
    private static String state(SqlServer server) throws SQLException {
        StringBuilder state = new StringBuilder();
        try (Connection root = server.root();
                Statement statement = root.createStatement()) {
            for (String query : List.of(
                    "SHOW GLOBAL VARIABLES",
                    "SHOW REPLICA STATUS",
                    "SELECT EVENT_NAME, STATUS, LAST_EXECUTED FROM information_schema.EVENTS",
                    "SELECT id FROM app.writes")) {
                try (ResultSet rows = statement.executeQuery(query)) {
                    while (rows.next()) {
                        for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
                            state.append(rows.getString(i)).append(' ');
                        }
                        state.append('\n');
                    }
                }
            }
        }
        return state.toString();
    }

    @Test
    void aPromotionTurnsOnNoSchedulerAndNoEventThatTheOperatorHadOff() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        replica.server.asRoot("SET GLOBAL event_scheduler=OFF");
        primary.server.asRoot(
                "CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM app.writes",
                "INSERT INTO app.writes VALUES (1)");
        awaitRow(replica, 1);
        replica.engine.seal(Seat.LIMIT);

        replica.engine.promote(new Promotion(2, replica.look().received(), 0), () -> true, Seat.LIMIT);
        replica.engine.settle(Seat.LIMIT);

        problem(replica, ProblemCode.EVENTS_NOT_RUNNING, "still disabled on the primary");
        problem(replica, ProblemCode.EVENTS_NOT_RUNNING, "event_scheduler is OFF");
        assertThat(ask(replica, "SELECT @@global.event_scheduler")).isEqualTo("OFF");
        assertThat(rows(replica)).contains(1L);
    }

    /** Its replica acknowledged each write, and it comes back alone: what it had promised is there. */
    @Test
    void aCrashedPrimaryKeepsWhatItAcknowledged() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        List<Long> written = new ArrayList<>();
        for (long id = 1; id <= 5; id++) {
            primary.write(id);
            written.add(id);
            primary.server.kill9();
            primary.server.awaitEnd(Seat.LIMIT);
            primary.server.start();
            primary.await("the restarted server", seen -> seen.state() == ServerState.RUNNING);
            assertThat(rows(primary)).containsAll(written);
            PositionKind kind = primary.engine.traits().positionKind();
            Position back = kind.parse(primary.look().received());
            if (!back.covers(kind.parse(seats.get(1).look().received()))) {
                // On a crowded machine MariaDB 10.11 comes back now and then with its newest row, but without the
                // number of its transaction.
                // The masters then promote the replica, which has both. This one couldn't go on with it.
                assertThat(primary.engine).as("MySQL keeps both").isInstanceOf(MariadbEngine.class);
                return;
            }
            primary.engine.promote(new Promotion(1 + id, "", 0), () -> true, Seat.LIMIT);
            primary.await("an acknowledger", seen -> seen.acknowledgers() == 1);
        }
    }

    /** A report and a backup at work on the replica that is left, and somebody who had wanted to stop it. */
    @Test
    void aLockThatSomebodyHoldsKeepsNoReplicaFromTakingOver() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        primary.write(1);
        awaitRow(replica, 1);
        try (Connection report = DriverManager.getConnection(replica.server.url(Account.APPLICATION));
                Statement statement = report.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            primary.write(2);
            CompletableFuture<Void> stopping = CompletableFuture.runAsync(() -> tell(replica, "STOP REPLICA"));
            // Nothing shows that it waits.
            LockSupport.parkNanos(500_000_000);
            primary.server.kill9();
            replica.engine.seal(Seat.LIMIT);
            assertThat(stopping.handle((done, cut) -> true))
                    .as("the end of what waited for the report")
                    .succeedsWithin(Seat.LIMIT);
        }
        Observation sealed = replica.look();
        replica.engine.promote(new Promotion(2, sealed.received(), 0), () -> true, Seat.LIMIT);
        fence(replica);
        try (Connection backup = replica.server.root();
                Statement statement = backup.createStatement()) {
            statement.execute("FLUSH TABLES WITH READ LOCK");
            replica.engine.promote(new Promotion(3, "", 0), () -> true, Seat.LIMIT);
            CompletableFuture<Void> write = CompletableFuture.runAsync(() -> insist(replica, 3));
            replica.await("a write past the backup", seen -> write.isDone());
        }
        assertThat(rows(replica)).contains(1L, 2L, 3L);
    }

    /** It stops what was received from being applied, by a lock on a table, and by a mere look at one that the primary alters. */
    @Test
    void aReaderHoldsUpNoPromotion() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        primary.server.asRoot("CREATE TABLE app.reports (id BIGINT PRIMARY KEY)");
        primary.write(1);
        awaitRow(replica, 1);
        try (Connection report = DriverManager.getConnection(replica.server.url(Account.APPLICATION));
                Statement reading = report.createStatement();
                Connection backup = replica.server.root();
                Statement locking = backup.createStatement()) {
            reading.execute("START TRANSACTION");
            reading.executeQuery("SELECT COUNT(*) FROM app.reports").close();
            locking.execute("LOCK TABLES app.writes READ");
            primary.server.asRoot("ALTER TABLE app.reports ADD COLUMN title VARCHAR(9)");
            primary.write(2);
            primary.server.kill9();
            replica.engine.seal(Seat.LIMIT);
            Observation sealed = replica.look();
            assertThat(sealed.applied()).isNotEqualTo(sealed.received());
            long start = System.nanoTime();
            replica.engine.promote(new Promotion(2, sealed.received(), 0), () -> true, Seat.LIMIT);
            figure("promotion past two readers", start, System.nanoTime());
        }
        replica.write(3);
        assertThat(rows(replica)).contains(1L, 2L, 3L);
        assertThat(replica.server.askRoot("SELECT COUNT(title) FROM app.reports"))
                .isEqualTo("0");
    }

    /** The reader blocks a replicated ALTER TABLE on the only replica that could acknowledge the new primary's commits. */
    @Test
    void aReaderDoesNotKeepAReplicaFromTheNewPrimary() throws Exception {
        losslessGroup(3);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> candidate = seats.get(1);
        Seat<SqlServer> replica = seats.get(2);
        primary.server.asRoot("CREATE TABLE app.reports (id BIGINT PRIMARY KEY)");
        primary.write(1);
        awaitRow(replica, 1);
        try (Connection report = replica.server.root();
                Statement reading = report.createStatement()) {
            reading.execute("START TRANSACTION");
            reading.executeQuery("SELECT COUNT(*) FROM app.reports").close();
            primary.server.asRoot("ALTER TABLE app.reports ADD COLUMN title VARCHAR(9)");
            primary.write(2);
            Position written = position(primary, primary.look().applied());
            awaitRow(candidate, 2);
            replica.await(
                    "the ALTER TABLE",
                    seen -> position(replica, seen.received()).covers(written));
            primary.server.kill9();
            candidate.engine.seal(Seat.LIMIT);
            replica.engine.seal(Seat.LIMIT);
            candidate.engine.promote(new Promotion(2, written.toString(), 1), () -> true, Seat.LIMIT);

            Following following = new Following(candidate.server.address(), true);
            long deadline = System.nanoTime() + Seat.LIMIT.toNanos();
            while (true) {
                try {
                    replica.engine.follow(following, Duration.ofMillis(AgentLoop.Timing.MIN_COMMAND_MILLIS));
                    break;
                } catch (EngineException e) {
                    assertThat(System.nanoTime() - deadline).as(e.getMessage()).isNegative();
                }
            }
            assertThat(CompletableFuture.runAsync(() -> insist(candidate, 3))).succeedsWithin(Seat.LIMIT);
        }
        awaitRow(replica, 3);
        assertThat(rows(replica)).contains(1L, 2L, 3L);
    }

    /** HikariCP and PyMySQL keep a connection on which every write is rejected, because it still answers pings. */
    @Test
    void aPoolLeavesTheFormerPrimaryOnceItsNameHasMoved() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> former = seats.get(0);
        Seat<SqlServer> next = seats.get(1);
        AtomicReference<SqlServer> cachedName = new AtomicReference<>(former.server);
        try (HikariDataSource pool = new HikariDataSource();
                PyMysqlClient python = new PyMysqlClient();
                Connection administrator = former.server.root()) {
            pool.setDataSource(new MysqlDataSource() {
                @Override
                public Connection getConnection() throws SQLException {
                    return DriverManager.getConnection(
                            Objects.requireNonNull(cachedName.get()).url(Account.APPLICATION));
                }
            });
            assertThat(writeThrough(pool, 1)).isZero();
            // Always after the pool: without a cached login on the server, PyMySQL needs another package for MySQL's.
            assertThat(python.write(Objects.requireNonNull(cachedName.get()).address(), 3))
                    .isZero();
            former.engine.drain(Seat.LIMIT);
            awaitRow(next, 3);
            next.engine.promote(new Promotion(2, former.look().received(), 0), () -> true, Seat.LIMIT);
            follow(former, next);
            assertThat(former.engine.disconnectClients(Seat.LIMIT)).isPositive();
            former.await("the pool's return through the cached name", seen -> writeThrough(pool, 2) == READ_ONLY_ERROR);
            assertThat(python.write(Objects.requireNonNull(cachedName.get()).address(), 4))
                    .isEqualTo(-1);
            assertThat(python.write(Objects.requireNonNull(cachedName.get()).address(), 4))
                    .isEqualTo(READ_ONLY_ERROR);
            cachedName.set(next.server);
            assertThat(python.write(Objects.requireNonNull(cachedName.get()).address(), 4))
                    .isEqualTo(READ_ONLY_ERROR);
            assertThat(writeThrough(pool, 2))
                    .as("a write without another disconnect")
                    .isNotZero();

            long deadline = System.nanoTime() + Seat.LIMIT.toNanos();
            do {
                assertThat(System.nanoTime() - deadline)
                        .as("time until the pool writes")
                        .isNegative();
                former.engine.disconnectClients(Seat.LIMIT);
            } while (writeThrough(pool, 2) != 0);
            assertThat(python.write(Objects.requireNonNull(cachedName.get()).address(), 4))
                    .isEqualTo(-1);
            assertThat(python.write(Objects.requireNonNull(cachedName.get()).address(), 4))
                    .isZero();
            awaitRow(former, 2);
            awaitRow(former, 4);
            assertThat(administrator.isValid(0)).isTrue();
        }
    }

    /** Returns 0 if the row was written, the server's error code if it was rejected, or -1 if the connection was lost. */
    private static int writeThrough(HikariDataSource pool, long id) {
        try (Connection connection = pool.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute("INSERT INTO app.writes (id) VALUES (" + id + ")");
            return 0;
        } catch (SQLException e) {
            return e.getErrorCode() == 0 ? -1 : e.getErrorCode();
        }
    }

    /** It replicates, so that the files of all agents are wrong at once, and their open sessions go on. */
    @Test
    void aChangedPasswordOfTheAgentIsToldBeforeARestart() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> replica = seats.get(1);
        seats.get(0).server.asRoot("ALTER USER '" + Account.AGENT.user() + "'@'%' IDENTIFIED BY 'rotated'");
        awaitChanged(replica.server);
        // The settings are looked at again with another source.
        replica.engine.follow(new Following(new Endpoint(addressPrefix() + 9, 24_316), true), Seat.LIMIT);
        replica.await("the next login", seen -> reports(seen, ProblemCode.AGENT_LOGIN_REJECTED));
        assertThat(replica.look().problems())
                .noneMatch(problem -> problem.toString().contains("rotated"));
    }

    private static void awaitChanged(SqlServer replica) throws Exception {
        long end = System.nanoTime() + Seat.LIMIT.toNanos();
        while (logsIn(replica)) {
            assertThat(System.nanoTime() - end).isNegative();
            LockSupport.parkNanos(20_000_000);
        }
    }

    private static boolean logsIn(SqlServer server) throws SQLException {
        try (Connection connection = DriverManager.getConnection(server.url(Account.AGENT))) {
            return connection.isValid(1);
        } catch (SQLException e) {
            if (e.getErrorCode() == 1045) {
                return false;
            }
            throw e;
        }
    }

    /** Each but the plugin is mended by the statement that is told. */
    @Test
    void settingsThatClientsOfThePrimaryRelyOnAreCompared() throws Exception {
        losslessGroup(2);
        SqlServer primary = seats.get(0).server;
        Seat<SqlServer> replica = seats.get(1);
        primary.asRoot("SET GLOBAL time_zone='+00:00'", "INSTALL PLUGIN " + plugin().replace("=", " SONAME '") + "'");
        replica.server.asRoot(
                "SET GLOBAL time_zone='+05:00'",
                "SET GLOBAL sql_mode=REPLACE(@@GLOBAL.sql_mode,'STRICT_TRANS_TABLES','')",
                "SET GLOBAL max_connections=20",
                "SET GLOBAL max_allowed_packet=1048576",
                "SET GLOBAL collation_server='latin1_bin'");
        assertThat(notes(replica, primary))
                .hasSize(6)
                .allMatch(note -> note.message().length() <= 140);
        for (Problem note : notes(replica, primary)) {
            if (note.code() == ProblemCode.CONFIGURATION_DRIFT) {
                applyRemedy(replica.server, note);
            }
        }
        assertThat(notes(replica, primary)).singleElement().satisfies(note -> {
            assertThat(note.code()).isEqualTo(ProblemCode.MISSING_EXTENSIONS);
            assertThat(note.remedy()).contains("plugin_load_add='" + plugin() + "'");
        });
        primary.asRoot("UNINSTALL PLUGIN " + plugin().replaceFirst("=.*", ""));
        replica.server.asRoot("SET GLOBAL sql_mode=CONCAT(@@GLOBAL.sql_mode,',ANSI_QUOTES')");
        assertThat(notes(replica, primary))
                .singleElement()
                .matches(matching(ProblemCode.CONFIGURATION_DRIFT, "sql_mode has ANSI_QUOTES,"));
    }

    private static List<Problem> notes(Seat<SqlServer> replica, SqlServer primary) throws Exception {
        assertThat(replica.engine.unreachable(primary.address(), Seat.LIMIT)).isNull();
        return replica.look().problems().stream()
                .filter(problem -> problem.severity() == Severity.INFO)
                .toList();
    }

    /** None of these shows in replication before it hurts. */
    @Test
    void accountsAndTablesThatASwitchWouldSufferFromAreTold() throws Exception {
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(
                List.of(
                        ServerPlan.of("one", new Endpoint(addressPrefix() + 1, 24_316), 1, work),
                        ServerPlan.of("two", new Endpoint(addressPrefix() + 2, 24_316), 2, work)),
                this::server);
        open.add(group);
        SqlServer primary = group.servers().get(0);
        primary.asRoot(
                "SET GLOBAL read_only=0",
                "SET GLOBAL group_concat_max_len=2048",
                "ALTER USER '" + Account.REPLICATION.user() + "'@'%' WITH MAX_USER_CONNECTIONS 3",
                "CREATE USER 'shop'@'%' IDENTIFIED BY 'lab-shop'",
                "GRANT ALL ON *.* TO 'shop'@'%'",
                "CREATE USER 'deploy'@'localhost' IDENTIFIED BY 'lab-deploy'",
                "CREATE TABLE app.old (id INT) ENGINE=MyISAM",
                "INSERT INTO app.old VALUES (1)",
                "CREATE TABLE app.log (line LONGTEXT) ENGINE=InnoDB");
        for (int i = 0; i < 6; i++) {
            primary.asRoot("INSERT INTO app.log VALUES (REPEAT('x', 14000000))");
        }
        primary.asRoot("ANALYZE TABLE app.log");
        for (SqlServer server : group.servers()) {
            server.asRoot(
                    "SET sql_log_bin=0",
                    openAll(),
                    "CREATE TABLE app.card (id INT PRIMARY KEY, code INT, UNIQUE KEY code (code)) ENGINE=InnoDB",
                    "CREATE ROLE writer",
                    "CREATE USER 'teller'@'%' IDENTIFIED BY 'lab-teller'",
                    "GRANT writer TO 'teller'@'%'",
                    "CREATE USER 'guest'@'%' IDENTIFIED BY 'lab-guest'");
        }
        group.servers()
                .get(1)
                .asRoot(
                        "SET sql_log_bin=0",
                        openAll(),
                        "ALTER USER 'guest'@'%' ACCOUNT LOCK",
                        "ALTER TABLE app.card DROP KEY code");
        primary.asRoot(switchOn("writer", "'teller'@'%'"));
        // Nobody sees these in its replication.
        List<String> closed = closeDatabase(group.servers().get(1));
        for (SqlServer server : group.servers()) {
            seats.add(seat(server, Account.AGENT.password()));
        }
        Seat<SqlServer> told = seats.get(0);
        Problem bypass = problem(told, ProblemCode.ACCOUNT_BYPASSES_FENCE, "'shop'@'%'");
        assertThat(bypass.severity()).isEqualTo(fenceBypassSeverity());
        assertThat(bypass.remedy()).contains("REVOKE ", "FROM 'shop'@'%'");
        List<Problem> problems = told.look().problems();
        assertThat(problems)
                .anyMatch(matching(ProblemCode.TABLE_WITHOUT_PRIMARY_KEY, Severity.INFO, "app.log"))
                .anyMatch(problem -> problem.code() == ProblemCode.REPLICATION_ACCOUNT_LIMITED)
                .anyMatch(matching(ProblemCode.MYISAM_TABLE, Severity.INFO, "app.old"))
                .filteredOn(problem -> problem.code() == ProblemCode.SETTING_NOT_PERSISTED)
                .hasSize(detectsUnsavedSettings() ? 1 : 0)
                .allMatch(matching(ProblemCode.SETTING_NOT_PERSISTED, Severity.INFO, "GLOBAL group_concat_max_len."));
        assertThat(problems)
                .map(Problem::toString)
                .noneMatch(text -> text.contains("'app'") || text.contains("'root'"));
        Setup setup = told.look().fitness().setup();
        seats.get(1)
                .await(
                        "the accounts",
                        seen -> !seen.fitness().setup().accounts().isEmpty());
        List<Problem> differences = seats.get(1).look().fitness().setup().differences(setup, "one");
        assertThat(differences)
                .anyMatch(matching(ProblemCode.ACCOUNT_DRIFT, Severity.WARNING, ": guest@%, shop@%, teller@%."))
                .anyMatch(matching(ProblemCode.SCHEMA_DRIFT, Severity.WARNING, "tables in app "))
                .anyMatch(matching(ProblemCode.SCHEMA_DRIFT, Severity.INFO, "indexes in app "))
                .anyMatch(matching(ProblemCode.ACCOUNT_DRIFT, Severity.INFO, ": deploy."))
                .filteredOn(each -> each.code() == ProblemCode.SCHEMA_DRIFT)
                .map(Problem::remedy)
                .containsAll(closed);
        assertThat(setup.settings().getOrDefault(Setup.UNCOPIED, "")).isEqualTo(uncopied());
    }

    /** After a crash it would take writes beside the new primary. */
    @Test
    void aFileThatOpensTheServerAtEachStartIsTold() throws Exception {
        Path file = work.resolve("init.sql");
        Files.writeString(file, "SET GLOBAL read_only=0;\n");
        ServerPlan plan = ServerPlan.of("opened", new Endpoint(addressPrefix() + 1, 24_316), 1, work)
                .with(List.of("init_file=" + file));
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(plan), this::server);
        open.add(group);
        Seat<SqlServer> seat = seat(group.servers().get(0), Account.AGENT.password());
        seats.add(seat);
        problem(seat, ProblemCode.STARTS_WRITABLE, file.toString());
    }

    /** Whether the engine reports a setting that was changed while the server ran. */
    abstract boolean detectsUnsavedSettings();

    /** A statement that lets root write on a replica. */
    abstract String openAll();

    /** Turns a role on at each login of an account. */
    abstract String switchOn(String role, String account);

    /**
     * Makes a database refuse writes, where the engine knows that.
     *
     * @return the remedies that are reported for it
     */
    abstract List<String> closeDatabase(SqlServer replica) throws SQLException;

    /** The severity with which an account with all privileges is reported. */
    abstract Severity fenceBypassSeverity();

    /** Tables of MyISAM that a rebuilt replica would have without their rows. */
    abstract String uncopied();

    /** By its configuration file, as servers are found that were never meant to be a primary. */
    @Test
    void aServerThatNobodyCouldFollowSaysSo() throws Exception {
        ServerPlan plan = ServerPlan.of("alone", new Endpoint(addressPrefix() + 1, 24_316), 1, work)
                .with(List.of("skip_log_bin", "innodb_force_recovery=1"));
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(plan), this::server);
        open.add(group);
        Seat<SqlServer> seat = seat(group.servers().get(0), Account.AGENT.password());
        seats.add(seat);
        // It follows nobody, so it goes on as it was.
        problem(seat, ProblemCode.BINLOG_DISABLED, "log_bin is OFF");
        obstacle(seat, ProblemCode.SETTING_BLOCKS_WRITES, "innodb_force_recovery is 1");
        seat.server.asRoot("SET GLOBAL TRANSACTION READ ONLY");
        obstacle(seat, ProblemCode.SETTING_BLOCKS_WRITES, "_read_only is ON");
    }

    @Test
    void aCheckThatCannotRunBlocksPromotionAndHidesNoOther() throws Exception {
        ServerPlan plan = ServerPlan.of("alone", new Endpoint(addressPrefix() + 1, 24_316), 1, work)
                .with(List.of("slave_skip_errors=1062", "sync_binlog=0"));
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(plan), this::server);
        open.add(group);
        SqlServer server = group.servers().get(0);
        // MariaDB accepts this name for BINLOG MONITOR, and lets SUPER replace it.
        server.asRoot("SET GLOBAL read_only=0", "REVOKE REPLICATION CLIENT, SUPER ON *.* FROM 'ha_agent'@'%'");
        Connection holder = server.root();
        open.add(0, holder);
        try (Statement statement = holder.createStatement()) {
            statement.execute("LOCK TABLES mysql." + (server instanceof MariadbServer ? "roles_mapping" : "role_edges")
                    + " WRITE");
        }
        Seat<SqlServer> seat = seat(server, Account.AGENT.password());
        seats.add(seat);

        problem(seat, ProblemCode.SERVER_QUERY_FAILED, "cannot read the server's roles");
        obstacle(seat, ProblemCode.MISSING_PRIVILEGES, "cannot read the server's binary log filters");
        obstacle(seat, ProblemCode.REPLICATION_SKIPS_ERRORS, "1062");
        problem(seat, ProblemCode.UNSAFE_SERVER_SETTING, "sync_binlog is 0");
    }

    /** The statement may wait for as long as the test does. */
    static void tell(Seat<SqlServer> seat, String statement) {
        try (Connection root = seat.server.root();
                Statement given = root.createStatement()) {
            root.setNetworkTimeout(Runnable::run, (int) (3 * Seat.LIMIT.toMillis()));
            given.execute(statement);
        } catch (SQLException e) {
            throw new IllegalStateException(statement, e);
        }
    }

    private static void insist(Seat<SqlServer> seat, long id) {
        while (!rows(seat).contains(id)) {
            try {
                seat.write(id);
            } catch (Refused e) {
                LockSupport.parkNanos(100_000_000);
            }
        }
    }

    /** The copy's end waits for commits, they wait for a replica, and the only one waits for the copy. */
    @Test
    void commitsThatWaitForAReplicaLetItHaveItsCopy() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        primary.write(1);
        replica.engine.seal(Seat.LIMIT);
        fence(replica);
        primary.await("no acknowledger", seen -> seen.acknowledgers() == 0);
        Set<Long> acknowledged = ConcurrentHashMap.newKeySet();
        AtomicBoolean done = new AtomicBoolean();
        ExecutorService clients = Executors.newFixedThreadPool(4);
        try (Looking looking = new Looking(primary, new CopyOnWriteArrayList<>())) {
            for (long client = 1; client <= 4; client++) {
                long first = client * 1_000;
                clients.execute(() -> {
                    for (long id = first; !done.get(); id++) {
                        try {
                            primary.write(id);
                            acknowledged.add(id);
                        } catch (Refused e) {
                            LockSupport.parkNanos(100_000_000);
                        }
                    }
                });
            }
            primary.await("commits wait", seen -> seen.waitingMillis() > 0);
            replica.engine.rebuild(primary.server.address(), (stage, part, total) -> {}, REBUILD_LIMIT);
            assertThat(looking.thread.isAlive()).isTrue();
            assertThat(acknowledged).isEmpty();
            replica.awaitState(ServerState.RUNNING);
            replica.engine.follow(new Following(primary.server.address(), true), Seat.LIMIT);
            primary.await("writes go on", seen -> acknowledged.size() > 10);
        } finally {
            done.set(true);
            clients.shutdownNow();
        }
        replica.await("all that was acknowledged", seen -> rows(replica).containsAll(acknowledged));
    }

    @Test
    void commitsThatWaitLeaveRoomForTheReplicaThatTheyWaitFor() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        replica.server.kill9();
        replica.server.awaitEnd(Seat.LIMIT);
        primary.await("no acknowledger", seen -> seen.acknowledgers() == 0);
        int limit = 24;
        limitConnections(primary.server, limit);
        List<CompletableFuture<Void>> writes = new ArrayList<>();
        ExecutorService clients = Executors.newFixedThreadPool(2 * limit);
        try {
            for (long id = 1; id <= 2L * limit; id++) {
                long row = id;
                writes.add(CompletableFuture.runAsync(() -> insist(primary, row), clients));
            }
            primary.awaitState(ServerState.REFUSING);
            replica.server.restart();
            replica.awaitState(ServerState.RUNNING);
            replica.engine.follow(new Following(primary.server.address(), true), Seat.LIMIT);
            primary.await("every write", seen -> writes.stream().allMatch(CompletableFuture::isDone));
            primary.await("the usual limit", seen -> !reports(seen, ProblemCode.MAX_CONNECTIONS_RAISED));
        } finally {
            clients.shutdownNow();
        }
    }

    /** A backup hangs, say: nothing is broken, and no write comes through. */
    @Test
    void aLockThatLetsNoWriteThroughIsTold() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        // Where no write has come through since a promotion, such a lock is ended.
        primary.look();
        primary.write(1);
        primary.look();
        ExecutorService client = Executors.newSingleThreadExecutor();
        try (Connection backup = primary.server.root();
                Statement statement = backup.createStatement()) {
            statement.execute("FLUSH TABLES WITH READ LOCK");
            CompletableFuture<Void> write = CompletableFuture.runAsync(() -> insist(primary, 2), client);
            primary.await("the lock", seen -> reports(seen, ProblemCode.GLOBAL_LOCK_HELD));
            statement.execute("UNLOCK TABLES");
            write.join();
            primary.await("no lock", seen -> !reports(seen, ProblemCode.GLOBAL_LOCK_HELD));
        } finally {
            client.shutdownNow();
        }
    }

    private static final String DEFINER = "SELECT DEFINER FROM information_schema.EVENTS WHERE EVENT_NAME='tick'";

    static String ask(Seat<SqlServer> seat, String query) {
        try {
            return seat.server.askRoot(query);
        } catch (SQLException e) {
            throw new IllegalStateException(query, e);
        }
    }

    /** What makes a replica apply so many seconds late. */
    abstract List<String> delay(int seconds);

    @Override
    final void changeReplicationPassword(SqlServer server) throws SQLException {
        server.asRoot("ALTER USER '" + Account.REPLICATION.user() + "'@'%' IDENTIFIED BY 'another'");
    }

    /** The statement by which a person makes a server follow another, with what the server does by default. */
    abstract String byHand(SqlServer source, String channel);

    /** A setting or a counter of the group's own channel. */
    abstract String ownChannel(SqlServer server, String what) throws SQLException;

    abstract String retrySeconds();

    abstract String start(String channel);

    /** Its transactions must be told from the group's, also where a member receives both. */
    abstract void separate(SqlServer source, SqlServer member) throws SQLException;

    /** Gives the order again for as long as nothing is received, as an agent does. */
    private void follow(Seat<SqlServer> replica, Seat<SqlServer> source) throws Exception {
        long limit = System.nanoTime() + Seat.LIMIT.toNanos();
        Observation seen;
        do {
            replica.engine.follow(new Following(source.server.address(), true), Seat.LIMIT);
            long again = System.nanoTime() + 1_000_000_000L;
            seen = replica.await("an answer", now -> now.receiving() || System.nanoTime() > again);
            assertThat(System.nanoTime()).as("receiving: %s", seen).isLessThan(limit);
        } while (!seen.receiving());
    }

    @Test
    void whoWasSetUpByHandTriesAgainEachSecondAndKeepsWhatItReceived() throws Exception {
        seats(2);
        Seat<SqlServer> source = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        source.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        replica.server.asRoot(byHand(source.server, ""), start(""));
        source.write(1);
        replica.await(
                "the first write", seen -> seen.applied().equals(source.look().received()));
        assertThat(ownChannel(replica.server, retrySeconds())).isEqualTo("60");
        try (Connection holder = replica.server.root();
                Statement statement = holder.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            source.write(2);
            replica.await(
                    "the second write",
                    seen -> seen.received().equals(source.look().received()));
            // Asked again and again, it drops nothing either.
            for (int i = 0; i < 3; i++) {
                try {
                    replica.engine.follow(new Following(source.server.address(), true), Duration.ofSeconds(2));
                } catch (EngineException e) {
                    // On a busy machine: masters ask again then, too.
                    assertThat(e).hasMessageContaining("no answer in time");
                }
            }
            follow(replica, source);
            source.server.kill9();
            source.server.awaitEnd(Seat.LIMIT);
        }
        replica.await("both writes", seen -> seen.applied().equals(seen.received()));
        // MariaDB shows the position a moment before the row.
        awaitRow(replica, 2);
        assertThat(rows(replica)).containsExactlyInAnyOrder(1L, 2L);
        replica.engine.follow(new Following(source.server.address(), true), Seat.LIMIT);
        assertThat(ownChannel(replica.server, retrySeconds())).isEqualTo("1");
    }

    @Test
    void channelsOfOthersGoOnWhateverTheServerBecomes() throws Exception {
        seats(3);
        Seat<SqlServer> first = seats.get(0);
        Seat<SqlServer> member = seats.get(1);
        Seat<SqlServer> elsewhere = seats.get(2);
        separate(elsewhere.server, member.server);
        elsewhere.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        first.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        follow(member, first);
        member.server.asRoot(byHand(elsewhere.server, "ext"), start("ext"));
        arrives(elsewhere, member, 1);
        long seen = System.nanoTime() + 6_000_000_000L;
        // The agent looks for other channels every five seconds.
        member.await("a look at all channels", now -> System.nanoTime() - seen > 0);
        member.engine.seal(Seat.LIMIT);
        arrives(elsewhere, member, 2);
        member.engine.promote(new Promotion(2, "", 0), () -> true, Seat.LIMIT);
        member.engine.settle(Seat.LIMIT);
        arrives(elsewhere, member, 3);
        fence(first);
        follow(first, member);
        fence(member);
        first.engine.promote(new Promotion(3, "", 0), () -> true, Seat.LIMIT);
        follow(member, first);
        arrives(elsewhere, member, 4);
        // It is ahead of the new primary now, in what came from elsewhere.
        fence(member);
        follow(member, first);
        first.write(5);
        member.await("a row of the group", now -> rows(member).contains(5L));
    }

    private static void arrives(Seat<SqlServer> from, Seat<SqlServer> at, long id) throws Refused {
        from.write(id);
        at.await("row " + id + " from elsewhere", seen -> rows(at).contains(id));
    }

    @Test
    void whoLacksPurgedLogsIsToBeRebuiltAndNeverSeemsToReceive() throws Exception {
        seats(2);
        Seat<SqlServer> source = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        assertThat(replica.look().fitness().empty()).isTrue();
        source.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        source.write(1);
        source.server.asRoot("FLUSH BINARY LOGS");
        Observation seen = source.look();
        long limit = System.nanoTime() + Seat.LIMIT.toNanos();
        while (seen.fitness().purged().isEmpty()) {
            assertThat(System.nanoTime()).as("purged logs of %s", seen).isLessThan(limit);
            // MariaDB keeps a log for as long as InnoDB may need it.
            source.server.asRoot("PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY");
            LockSupport.parkNanos(100_000_000);
            seen = source.look();
        }
        assertThat(seen.fitness().empty()).isFalse();
        assertThat(position(replica, replica.look().received())
                        .reaches(position(source, seen.fitness().purged())))
                .isFalse();
        replica.engine.follow(new Following(source.server.address(), true), Seat.LIMIT);
        obstacle(replica, ProblemCode.REBUILD_REQUIRED, source.server.address().toString());
        for (int i = 0; i < 3; i++) {
            replica.engine.follow(new Following(source.server.address(), true), Seat.LIMIT);
            long until = System.nanoTime() + 500_000_000L;
            replica.await("half a second", now -> {
                assertThat(now.receiving()).isFalse();
                return System.nanoTime() - until > 0;
            });
        }
    }

    @Override
    final String accountStatement() {
        return "GRANT";
    }

    @Override
    final void breakAPromise(SqlServer server) throws SQLException {
        server.asRoot("SET GLOBAL sync_binlog=0");
    }

    @Override
    final String brokenPromise() {
        return "sync_binlog is 0 (must be 1)";
    }

    @Override
    final void limitConnections(SqlServer server, int limit) throws SQLException {
        server.asRoot("SET GLOBAL max_connections=" + limit);
    }

    @Override
    final String connectionsSetting() {
        return "max_connections";
    }

    @Override
    final void duringSurplus(SqlServer server) throws SQLException {
        server.asRoot("FLUSH BINARY LOGS");
    }

    @Override
    final void checkSurplus(Surplus surplus) throws Exception {
        assertThat(surplus.transactions()).isEqualTo(7);
        assertThat(surplus.file().resolveSibling("")).isDirectoryNotContaining("regex:.*part");
        assertThat(Files.readString(surplus.file()))
                .contains(surplusRows(101, 107))
                .doesNotContain(surplusRows(5, 5))
                .doesNotContain(surplusRows(200, 200));
    }

    private static String[] surplusRows(int first, int last) {
        return IntStream.rangeClosed(first, last)
                .mapToObj(id -> "###   @1=" + id + " ")
                .toArray(String[]::new);
    }

    @Override
    final void makeSurplusImpossible(SqlServer server) throws SQLException {
        server.asRoot("FLUSH BINARY LOGS", "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY");
    }

    @Override
    final String whyImpossible() {
        return "purged|missing";
    }

    @Override
    final void fill(SqlServer server) throws SQLException {
        server.asRoot(
                "CREATE TABLE app.big (id INT PRIMARY KEY AUTO_INCREMENT, b LONGBLOB)",
                "INSERT INTO app.big (b) VALUES (REPEAT('x', 8000000))",
                "INSERT INTO app.big (b) SELECT b FROM app.big",
                "INSERT INTO app.big (b) SELECT b FROM app.big",
                "INSERT INTO app.big (b) SELECT b FROM app.big");
    }
}
