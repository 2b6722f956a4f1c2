package org.haarbiter.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.Socket;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.mysql.MariadbEngine;
import org.haarbiter.agent.engine.mysql.MysqlSettings;
import org.haarbiter.agent.engine.mysql.ReplicationTls;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.MariadbServer;
import org.haarbiter.lab.Privileges;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.lab.Servers;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.link.TestAuthority;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Severity;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("servers")
@Order(2)
class MariadbEngineIT extends SqlContract {
    private static final int NOBODY = 65_534;

    @Override
    ReplicatedGroup<SqlServer> start(Path directory, List<Endpoint> addresses) throws IOException, SQLException {
        return ReplicatedGroup.mariadb(directory, addresses);
    }

    /** The agent runs as the server's user: whoever has the right FILE reads the agent's key by SQL, unless the server is told where files are. */
    @Test
    void whetherTheAgentsKeyCanBeReadBySqlIsTold() throws Exception {
        TlsSettings agent = new TestAuthority(work, "agents").issue("agent", "EC", "ip:127.0.0.1");
        List<List<String>> settings = List.of(List.of(), List.of("secure_file_priv=/usr/share"));
        for (int i = 0; i < settings.size(); i++) {
            ServerPlan plan = ServerPlan.of("file-" + i, new Endpoint(addressPrefix() + (i + 1), 24_316), 1, work)
                    .with(settings.get(i));
            ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(plan), this::server);
            open.add(group);
            SqlServer server = group.servers().get(0);
            Seat<SqlServer> seat = seat(
                    server,
                    engine(settings(
                            server, Account.AGENT.password(), server.startCommand(), ReplicationTls.NONE, agent)));
            seats.add(seat);
            seat.await("its settings were looked at", seen -> reports(seen, ProblemCode.SOURCE_NOT_VERIFIED));
            boolean read = true;
            try {
                server.asRoot(
                        "CREATE TABLE app.stolen (line TEXT)",
                        "LOAD DATA INFILE '" + agent.key() + "' INTO TABLE app.stolen");
            } catch (SQLException e) {
                read = false;
                assertThat(e.getMessage()).contains("secure-file-priv");
            }
            assertThat(read).isEqualTo(i == 0);
            assertThat(reports(seat.look(), ProblemCode.SECURE_FILE_PRIV_UNSET)).isEqualTo(read);
        }
    }

    /** Like systemd, it keeps the listening sockets and starts the server when a connection waits. It prints each server's pid. */
    private static final String ACTIVATOR = """
            import os, select, socket, sys
            path, host, port, program, configuration = sys.argv[1:]
            listeners = [socket.create_server(path, family=socket.AF_UNIX), socket.create_server((host, int(port)))]
            print('listening', flush=True)
            while select.select(listeners, [], []):
                pid = os.fork()
                if pid == 0:
                    for listener in listeners:
                        listener.set_inheritable(True)
                    os.environ.update(LISTEN_FDS='2', LISTEN_PID=str(os.getpid()))
                    os.execv(program, [program, '--defaults-file=' + configuration])
                print(pid, flush=True)
                os.waitpid(pid, 0)
            """;

    @Test
    void withSocketActivationTheServerIsWatchedAndKilledButNeverStarted() throws Exception {
        ReplicatedGroup<SqlServer> group = start(work, List.of(new Endpoint(addressPrefix() + 1, 24_316)));
        open.add(group);
        SqlServer server = group.servers().get(0);
        server.kill9();
        server.awaitEnd(Seat.LIMIT);
        Files.delete(server.socket());
        Process activator = new ProcessBuilder(
                        "python3",
                        "-c",
                        ACTIVATOR,
                        server.socket().toString(),
                        server.address().host(),
                        Integer.toString(server.address().port()),
                        Servers.mariadb().path().toString(),
                        server.dataDir().resolveSibling("server.cnf").toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        open.add(() -> {
            List<ProcessHandle> children = activator.children().toList();
            activator.destroyForcibly().waitFor();
            children.forEach(ProcessHandle::destroyForcibly);
        });
        assertThat(activator.inputReader().readLine()).isEqualTo("listening");
        Seat<SqlServer> seat = seat(server, Account.AGENT.password());
        seats.add(seat);
        assertThat(seat.look().detail()).contains("another process listens");

        for (String end : List.of("crash", "kill", "shutdown")) {
            assertThat(activator.children())
                    .as("servers that the agent has started")
                    .isEmpty();
            // A client starts the server. After a crash, that needs the agent to have spared the shared TCP listener.
            new Socket(server.address().host(), server.address().port()).close();
            long pid = Long.parseLong(activator.inputReader().readLine());
            ProcessHandle process = ProcessHandle.of(pid).orElseThrow();
            Observation running = seat.await("running", seen -> {
                assertThat(seen.state()).isNotEqualTo(ServerState.HUNG);
                return seen.state() == ServerState.RUNNING;
            });
            assertThat(running.instance()).contains("/" + pid + "/");
            // The agent opens its last session to read the configuration. One that is still queued at the exit would
            // start the server.
            seat.await(
                    "the configuration",
                    seen -> !seen.fitness().setup().settings().isEmpty());
            switch (end) {
                case "crash" -> process.destroyForcibly();
                case "kill" -> seat.engine.kill();
                default -> process.destroy();
            }
            seat.awaitState(ServerState.DEAD);
            assertThat(seat.deaths.poll(10, TimeUnit.SECONDS)).returns(running.instance(), Seat.Death::instance);
            process.onExit().get(30, TimeUnit.SECONDS);
            assertThat(seat.look().state()).isEqualTo(ServerState.DEAD);
        }
        assertThat(activator.isAlive()).isTrue();
        assertThat(activator.children())
                .as("servers that the agent has started")
                .isEmpty();
    }

    @Override
    Severity fenceBypassSeverity() {
        return Severity.WARNING;
    }

    @Override
    List<String> closeDatabase(SqlServer replica) throws SQLException {
        return List.of();
    }

    @Override
    String uncopied() {
        return "";
    }

    @Override
    SqlServer server(ServerPlan plan) {
        return new MariadbServer(plan);
    }

    @Override
    Engine engine(MysqlSettings settings) {
        return new MariadbEngine(settings);
    }

    @Override
    List<Flaw> flaws() {
        return List.of(
                new Flaw(
                        List.of("STOP SLAVE", "SET GLOBAL replicate_wild_ignore_table='audit.%'", "START SLAVE"),
                        ProblemCode.REPLICATION_FILTER,
                        "replicate_wild_ignore_table=audit.%",
                        List.of("STOP SLAVE", "SET GLOBAL replicate_wild_ignore_table=''", "START SLAVE")),
                new Flaw(
                        List.of("STOP SLAVE", "SET GLOBAL replicate_do_db='app'", "START SLAVE"),
                        ProblemCode.REPLICATION_FILTER,
                        "replicate_do_db=app",
                        List.of("STOP SLAVE", "SET GLOBAL replicate_do_db=''", "START SLAVE")),
                new Flaw(
                        List.of("STOP SLAVE", "CHANGE MASTER TO IGNORE_DOMAIN_IDS=(7)", "START SLAVE"),
                        ProblemCode.REPLICATION_FILTER,
                        "Ignore_Domain_Ids=7",
                        List.of("STOP SLAVE", "CHANGE MASTER TO IGNORE_DOMAIN_IDS=()", "START SLAVE")),
                new Flaw(
                        List.of("SET GLOBAL binlog_format=MIXED"),
                        ProblemCode.BINLOG_FORMAT_NOT_ROW,
                        "binlog_format is MIXED",
                        List.of("SET GLOBAL binlog_format=ROW")),
                new Flaw(
                        List.of("SET GLOBAL slave_exec_mode=IDEMPOTENT"),
                        ProblemCode.REPLICATION_SKIPS_ERRORS,
                        "slave_exec_mode is IDEMPOTENT",
                        List.of("SET GLOBAL slave_exec_mode=STRICT")));
    }

    @Override
    List<String> delay(int seconds) {
        return List.of("STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=" + seconds, "START SLAVE");
    }

    @Override
    String plugin() {
        return "BLACKHOLE=ha_blackhole.so";
    }

    @Override
    String startApplier() {
        return "START SLAVE";
    }

    @Override
    void ownRow(SqlServer replica, String statement) throws SQLException {
        replica.asRoot("SET SESSION sql_log_bin=0", statement);
    }

    @Override
    String waitSetting() {
        return "rpl_semi_sync_master_enabled";
    }

    @Test
    void aSchedulerThatAFenceTurnedOffIsTurnedOnAgain() throws Exception {
        seats(1);
        Seat<SqlServer> seat = seats.get(0);
        seat.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        seat.server.asRoot("SET GLOBAL event_scheduler=ON");
        seat.await("the first checks", seen -> !seen.fitness().setup().equals(Setup.UNKNOWN));

        seat.engine.drain(Seat.LIMIT);
        assertThat(ask(seat, "SELECT @@global.event_scheduler")).isEqualTo("OFF");
        seat.engine.promote(new Promotion(2, "", 0), () -> true, Seat.LIMIT);

        seat.await(
                "the scheduler",
                seen -> ask(seat, "SELECT @@global.event_scheduler").equals("ON"));
    }

    @Test
    void aReplicasOwnStatementsDontStopItButItsOwnDataDo() throws Exception {
        replicating();
        Seat<SqlServer> source = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        replica.server.asRoot("FLUSH PRIVILEGES", "ANALYZE TABLE app.writes");
        source.write(2);
        replica.await("the second row", seen -> rows(replica).contains(2L));
        source.write(3);
        replica.await("the third row", seen -> rows(replica).contains(3L));
        replica.await("strict again", seen -> strict(replica));

        replica.server.asRoot("INSERT INTO app.writes VALUES (77)");
        source.write(4);
        obstacle(replica, ProblemCode.APPLIER_ERROR, "error 1950");
        assertThat(rows(replica)).contains(77L).doesNotContain(4L);
    }

    /** A race in the server, after a replica has hung up in the middle of its greeting. */
    @Test
    void aSenderThatDoesNotEndKeepsItsReplicaOutOnlyForAMoment() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        // As on a crowded host: a thread that is woken has to wait for its turn.
        String pid = Long.toString(primary.server.pid());
        assumeTrue(succeeds("taskset", "-apc", "0", pid), "needs CPU 0");
        assertThat(succeeds("chrt", "-abp", "0", pid)).isTrue();
        String stuck = "SELECT COUNT(*) FROM information_schema.PROCESSLIST"
                + " WHERE STATE='Waiting to finalize termination' AND TIME_MS > 1500";
        long end = System.nanoTime() + Seat.LIMIT.toNanos();
        while (primary.server.askRoot(stuck).equals("0")) {
            assumeTrue(
                    System.nanoTime() < end,
                    "needs a race in the server, which did not occur within " + Seat.LIMIT.toSeconds() + " s");
            replica.server.asRoot(
                    "STOP SLAVE", "START SLAVE", "STOP SLAVE", "START SLAVE", "STOP SLAVE", "START SLAVE");
        }
        replica.server.asRoot("STOP SLAVE");
        CompletableFuture<Void> write =
                CompletableFuture.runAsync(() -> tell(primary, "INSERT INTO app.writes VALUES (1)"));
        primary.await("a commit that waits", seen -> seen.waitingMillis() > 0);
        primary.await("the sender's end", seen -> ask(primary, stuck).equals("0"));
        primary.await("nobody attached", seen -> seen.acknowledgers() == 0);
        assertThat(write).as("the agent has acknowledged nothing").isNotDone();

        replica.server.asRoot("START SLAVE");
        primary.await("the commit", seen -> write.isDone());
        write.get();
        awaitRow(replica, 1);
    }

    @Test
    void aRestartedReplicaStillHasWhatItReceived() throws Exception {
        replicating();
        Seat<SqlServer> source = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        try (Connection holder = replica.server.root();
                Statement statement = holder.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            source.write(2);
            source.write(3);
            replica.await(
                    "all received", seen -> seen.received().equals(source.look().received()));
            source.server.kill9();
            replica.server.kill9();
            replica.server.awaitEnd(Seat.LIMIT);
        }
        replica.server.start();
        replica.await("the restarted server", seen -> seen.state() == ServerState.RUNNING);
        replica.engine.seal(Seat.LIMIT);
        Observation sealed = replica.await("all rows", seen -> rows(replica).size() == 3);
        assertThat(sealed.fitness().lostMillis()).isZero();
        replica.engine.promote(new Promotion(2, sealed.received(), 0), () -> true, Seat.LIMIT);
        replica.write(4);
        assertThat(rows(replica)).containsExactlyInAnyOrder(1L, 2L, 3L, 4L);

        source.server.awaitEnd(Seat.LIMIT);
        source.server.start();
        source.await("the old source", seen -> seen.state() == ServerState.RUNNING);
        source.engine.follow(new Following(replica.server.address(), true), Seat.LIMIT);
        source.await("what was written since", seen -> rows(source).contains(4L));
        assertThat(source.look().fitness().lostMillis()).isEqualTo(-1);
    }

    /** {@code mariadb-dump --dump-slave} stops it for hours. The agent may be started again while the server applies what is left. */
    @Test
    void aReplicaWhoseApplierWasStoppedKeepsWhatItReceived() throws Exception {
        replicating();
        Seat<SqlServer> source = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        source.server.asRoot("CREATE TABLE app.log (line LONGTEXT)");
        replica.await("the table", seen -> seen.applied().equals(source.look().received()));
        replica.server.asRoot("STOP SLAVE SQL_THREAD");
        // More than the agent reads from the beginning.
        for (int i = 0; i < 6; i++) {
            source.server.asRoot("INSERT INTO app.log VALUES (REPEAT('x', 14000000))");
        }
        source.write(2);
        String all = source.look().received();
        replica.await("all received", seen -> seen.received().equals(all));
        Seat<SqlServer> next;
        try (Connection holder = replica.server.root();
                Statement statement = holder.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            source.server.kill9();
            replica.engine.seal(Seat.LIMIT);
            replica.await("all kept", seen -> seen.received().equals(all));
            replica.close();
            next = seat(replica.server, Account.AGENT.password());
            seats.set(1, next);
            next.awaitState(ServerState.RUNNING);
            next.engine.seal(Seat.LIMIT);
            next.await("all kept by the next agent", seen -> seen.received().equals(all));
        }
        next.engine.promote(new Promotion(2, all, 0), () -> true, Seat.LIMIT);
        assertThat(rows(next)).containsExactlyInAnyOrder(1L, 2L);
    }

    /** The second server follows the first, and has its first row. */
    private void replicating() throws Exception {
        seats(2);
        Seat<SqlServer> source = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        source.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        replica.engine.follow(new Following(source.server.address(), true), Seat.LIMIT);
        source.write(1);
        replica.await("the first row", seen -> rows(replica).contains(1L));
    }

    private static boolean strict(Seat<SqlServer> replica) {
        try {
            return replica.server.askRoot("SELECT @@global.gtid_strict_mode").equals("1");
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    String byHand(SqlServer source, String channel) {
        return "CHANGE MASTER '" + channel + "' TO MASTER_HOST='"
                + source.address().host() + "', MASTER_PORT="
                + source.address().port() + ", MASTER_USER='" + Account.REPLICATION.user() + "', MASTER_PASSWORD='"
                + Account.REPLICATION.password() + "', MASTER_USE_GTID=slave_pos, MASTER_CONNECT_RETRY=60";
    }

    @Override
    String ownChannel(SqlServer server, String what) throws SQLException {
        try (Connection root = server.root();
                Statement statement = root.createStatement();
                ResultSet status = statement.executeQuery("SHOW SLAVE STATUS")) {
            return status.next() ? status.getString(what) : "";
        }
    }

    @Override
    String retrySeconds() {
        return "Connect_Retry";
    }

    @Override
    String start(String channel) {
        return "START SLAVE '" + channel + "'";
    }

    @Override
    void separate(SqlServer source, SqlServer member) throws SQLException {
        source.asRoot("SET GLOBAL gtid_domain_id=9");
        member.asRoot("SET GLOBAL gtid_ignore_duplicates=ON");
    }

    @Override
    String addressPrefix() {
        return "127.0.214.";
    }

    @Override
    String unreachable() {
        return "0-77-5";
    }

    @Override
    boolean dropsDataFirst() {
        return false;
    }

    @Override
    void slowCopies(Seat<SqlServer> recipient, Seat<SqlServer> donor) {}

    /** As a kill leaves it that comes while the server drops its relay logs, which following another source makes it do. */
    @Test
    void aReplicaWhoseRelayLogsAreGoneFollowsAgain() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        SqlServer server = replica.server;
        Observation before = replica.look();
        server.kill9();
        server.awaitEnd(Seat.LIMIT);
        try (DirectoryStream<Path> logs = Files.newDirectoryStream(server.dataDir(), "relay.0*")) {
            for (Path log : logs) {
                Files.delete(log);
            }
        }
        server.start();
        replica.await("another instance", seen -> !seen.instance().equals(before.instance()));
        replica.awaitState(ServerState.RUNNING);
        assertThatThrownBy(() -> server.asRoot("START SLAVE"))
                .isInstanceOf(SQLException.class)
                .hasMessageContaining("Could not initialize master info");

        replica.engine.follow(new Following(primary.server.address(), true), Seat.LIMIT);

        replica.await("receiving", Observation::receiving);
        primary.await("acknowledgers", seen -> seen.acknowledgers() == 1);
        primary.server.asRoot("INSERT INTO app.writes VALUES (777)");
        awaitRow(replica, 777);
    }

    @Test
    void aServerThatDoesntComeBackIsMarkedAndTheNextRebuildSucceeds() throws Exception {
        partedGroup();
        Seat<SqlServer> donor = seats.get(1);
        SqlServer server = seats.get(0).server;
        seats.get(0).close();
        try (Seat<SqlServer> clumsy = seat(server, engine(settings(server, Account.AGENT.password(), "true")))) {
            clumsy.awaitState(ServerState.RUNNING);
            // The limit is the only end of the wait for the server, and the copy must fit into it, on any machine.
            String failure = "";
            for (Duration limit = Duration.ofSeconds(12);
                    limit.compareTo(REBUILD_LIMIT) < 0 && !failure.contains("doesn't answer after");
                    limit = limit.multipliedBy(2)) {
                Duration allowed = limit;
                failure = assertThrows(
                                EngineException.class,
                                () -> clumsy.engine.rebuild(
                                        donor.server.address(), (stage, done, total) -> {}, allowed))
                        .toString();
            }
            assertThat(failure).contains("doesn't answer after it was started");
            assertThat(clumsy.look().state()).isEqualTo(ServerState.DEAD);
            assertThat(clumsy.look().rebuilding()).isTrue();
        }
        rebuildAgain(server, donor);
    }

    @Test
    void anAgentOfRootsRebuildsInTheNameOfTheServersUser() throws Exception {
        Privileges.assumeRoot("have two users");
        partedGroup();
        Seat<SqlServer> old = seats.get(0);
        Path data = old.server.dataDir();
        try (Stream<Path> files = Files.walk(data)) {
            for (Path file : files.toList()) {
                Files.setAttribute(file, "unix:uid", NOBODY);
            }
        }
        for (Path above = data.getParent(); above != null && above.startsWith(work); above = above.getParent()) {
            Files.setPosixFilePermissions(above, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
        old.engine.rebuild(seats.get(1).server.address(), (stage, done, total) -> {}, REBUILD_LIMIT);
        old.awaitState(ServerState.RUNNING);
        assertThat(rows(old)).isEqualTo(rows(seats.get(1))).doesNotContain(101L);
        assertThat(Files.getAttribute(data.resolve("ibdata1"), "unix:uid")).isEqualTo(NOBODY);
    }

    @Test
    void withoutRoomForBothTheDataIsDeletedFirst() throws Exception {
        partedGroup();
        Seat<SqlServer> old = seats.get(0);
        Seat<SqlServer> donor = seats.get(1);
        // The donor seems to be larger than any disk.
        Path pretended = donor.server.dataDir().resolve("undo-pretended");
        try (RandomAccessFile file = new RandomAccessFile(pretended.toFile(), "rw")) {
            file.setLength(1L << 43);
        }
        assertThatThrownBy(() -> old.engine.rebuild(
                        donor.server.address(), (stage, done, total) -> donor.server.kill9(), REBUILD_LIMIT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("isn't whole: ask for a rebuild again");
        Observation after = old.awaitState(ServerState.DEAD);
        assertThat(after.rebuilding()).isTrue();
        assertThat(old.server.dataDir().resolve("ibdata1")).doesNotExist();
        donor.server.awaitEnd(Seat.LIMIT);
        Files.delete(pretended);
        donor.server.start();
        donor.server.awaitReady(Seat.LIMIT);
        donor.awaitState(ServerState.RUNNING);
        old.close();
        rebuildAgain(old.server, donor);
    }

    /** With an agent that was started again beside a server that doesn't run. */
    private void rebuildAgain(SqlServer server, Seat<SqlServer> donor) throws Exception {
        Seat<SqlServer> again = seat(server, Account.AGENT.password());
        seats.set(0, again);
        assertThat(again.look().rebuilding()).isTrue();
        again.engine.rebuild(donor.server.address(), (stage, done, total) -> {}, REBUILD_LIMIT);
        Observation rebuilt = again.awaitState(ServerState.RUNNING);
        assertThat(rebuilt.rebuilding()).isFalse();
        assertThat(rebuilt.writable()).isFalse();
        assertThat(rows(again)).isEqualTo(rows(donor)).doesNotContain(101L);
        try (Stream<Path> files = Files.list(server.dataDir())) {
            assertThat(files.map(file -> String.valueOf(file.getFileName())))
                    .noneMatch(name -> name.startsWith(".ha-arbiter-") && !name.endsWith("canary"));
        }
    }

    /** The end of a copy by mariadb-backup, or a copy that hangs there: nothing that was received can be applied. */
    @Test
    void aBackupHoldsUpNoPromotion() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        primary.write(1);
        awaitRow(replica, 1);
        try (Connection backup = replica.server.root();
                Statement locking = backup.createStatement()) {
            for (String stage : List.of("START", "FLUSH", "BLOCK_DDL", "BLOCK_COMMIT")) {
                locking.execute("BACKUP STAGE " + stage);
            }
            primary.write(2);
            primary.server.kill9();
            long start = System.nanoTime();
            replica.engine.seal(Seat.LIMIT);
            figure("seal beside a backup", start, System.nanoTime());
            Observation sealed = replica.look();
            assertThat(sealed.applied()).isNotEqualTo(sealed.received());
            long promotion = System.nanoTime();
            replica.engine.promote(new Promotion(2, sealed.received(), 0), () -> true, Seat.LIMIT);
            figure("promotion past a backup", promotion, System.nanoTime());
            long writing = System.nanoTime();
            replica.write(3);
            figure("writing past a backup", writing, System.nanoTime());
        }
        assertThat(rows(replica)).contains(1L, 2L, 3L);
    }

    @Override
    boolean detectsUnsavedSettings() {
        return true;
    }

    @Override
    String openAll() {
        return "DO 0";
    }

    @Override
    String switchOn(String role, String account) {
        return "SET DEFAULT ROLE " + role + " FOR " + account;
    }
}
