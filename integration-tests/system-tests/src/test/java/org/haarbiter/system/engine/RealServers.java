package org.haarbiter.system.engine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbEngine;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlEngine;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.sim.AssumptionContract;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;

/**
 * Three real servers for {@link AssumptionContract}, which its tests share. The agent's engine probes and controls
 * them.
 */
final class RealServers implements AssumptionContract.Servers, AutoCloseable {
    private static final Duration PAUSE = Duration.ofMillis(700);

    private final Path workDir;
    private final ReplicatedGroup<SqlServer> group;
    private final List<EngineNode<SqlServer>> nodes = new ArrayList<>();
    private final EngineNode<SqlServer> primary;
    private final List<Process> clients = new ArrayList<>();
    private @Nullable Connection tableLock;
    private long nextId = 1;
    private long epoch;

    /** Starts the servers at the addresses {@code addressPrefix + 1} to 3. */
    RealServers(Path workDir, String addressPrefix, Function<ServerSpec, SqlServer> factory) throws IOException {
        this.workDir = workDir;
        group = ReplicatedGroup.start(
                IntStream.rangeClosed(1, 3)
                        .mapToObj(i -> ServerSpec.of("db-" + i, new HostPort(addressPrefix + i, 24_316), i, workDir))
                        .toList(),
                factory);
        for (SqlServer server : group.servers()) {
            MysqlSettings settings = SqlContract.defaultSettings(server, workDir);
            Engine engine = server instanceof MariadbServer ? new MariadbEngine(settings) : new MysqlEngine(settings);
            engine.markAdopted();
            nodes.add(new EngineNode<>(server, engine, new SqlContract.JdbcClientFactory()));
        }
        primary = nodes.get(0);
    }

    /** Ends what the last test has left, and returns to the state in which each test starts. */
    RealServers reset() throws Exception {
        nodes.forEach(node -> node.awaitState(ServerState.RUNNING));
        releaseTableLock();
        if (probe(0).writable()) {
            // MariaDB's promotion rotates the binary log, which must not wait behind a commit.
            follow(1, true);
            follow(2, true);
            primary.write(nextId++);
            await("the commits", () -> clients.stream().noneMatch(Process::isAlive));
        }
        promote();
        follow(1, true);
        follow(2, true);
        clients.clear();
        primary.write(nextId++);
        Position written = protocol().parse(probe(0).applied());
        for (int replica = 1; replica <= 2; replica++) {
            nodes.get(replica)
                    .await("all rows", obs -> protocol().parse(obs.applied()).covers(written));
            seal(replica);
        }
        return this;
    }

    void promote() throws EngineException {
        primary.engine.promote(new PromoteRequest(++epoch, "", 1), () -> true, EngineNode.TIMEOUT);
        primary.engine.finishPromotion(EngineNode.TIMEOUT);
    }

    /** Crashes the primary, copies its files, and starts it again. Returns the copy. */
    Path takeSnapshot() throws IOException, EngineException {
        Path snapshot = workDir.resolve("snapshot");
        restartAfterCopy(primary.server.dataDir(), snapshot);
        return snapshot;
    }

    /** Crashes the primary, and starts it on these files. Its agent keeps its state. */
    void restore(Path snapshot) throws IOException, EngineException {
        restartAfterCopy(snapshot, primary.server.dataDir());
    }

    private void restartAfterCopy(Path from, Path to) throws IOException, EngineException {
        String instance = probe(0).instance();
        primary.server.kill9();
        primary.server.awaitExit(EngineNode.TIMEOUT);
        WorkDirectories.delete(Files.createDirectories(to));
        ServerBinaries.run("cp", "-a", from.toString(), to.toString());
        primary.server.start();
        sealRestarted(0, instance);
    }

    /** True if the state directory of the primary's agent has this file. */
    boolean hasStateFile(String name) {
        return Files.exists(SqlContract.defaultSettings(primary.server, workDir)
                .rebuild()
                .stateDirectory()
                .resolve(name));
    }

    @Override
    public ReplicationProtocol protocol() {
        return primary.engine.capabilities().protocol();
    }

    /**
     * The client uses the Unix socket, because the agent would close a TCP connection whose commit waits on MariaDB.
     */
    @Override
    public AssumptionContract.Write insert() throws IOException {
        long id = nextId++;
        Path beside = primary.server.toolsDir().resolve(protocol() == ReplicationProtocol.MYSQL ? "mysql" : "mariadb");
        Path program = Files.exists(beside) ? beside : ServerBinaries.onPath("mariadb");
        ProcessBuilder builder = new ProcessBuilder(
                program.toString(),
                "--no-defaults",
                "--loose-disable-ssl-verify-server-cert",
                "--socket=" + primary.server.socket(),
                "--user=" + TestAccount.APPLICATION.user(),
                "--execute=INSERT INTO app.writes VALUES (" + id + ")");
        builder.environment().put("MYSQL_PWD", TestAccount.APPLICATION.password());
        Process client = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
        clients.add(client);
        await("the commit's wait", () -> !client.isAlive() || !waitingSession().isEmpty());
        if (!client.isAlive() && client.exitValue() != 0) {
            throw new IOException("the client has failed with exit code " + client.exitValue());
        }
        return new AssumptionContract.Write() {
            @Override
            public boolean succeeded() {
                return !client.isAlive() && client.exitValue() == 0;
            }

            @Override
            public boolean isVisibleOn(int member) {
                return nodes.get(member).rows().contains(id);
            }
        };
    }

    private String waitingSession() {
        try {
            return primary.server.queryAsRoot(
                    "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'");
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void cancelQuery() throws SQLException {
        probe(0);
        primary.server.executeAsRoot("KILL QUERY " + waitingSession());
    }

    @Override
    public void releaseCommits(String replicated) throws EngineException {
        primary.engine.releaseCommits(replicated, EngineNode.TIMEOUT);
    }

    @Override
    public void requireTwoAcks() throws EngineException {
        primary.engine.setRequiredAcks(1, 2, EngineNode.TIMEOUT);
    }

    @Override
    public void fencePrimary() {
        EngineContract.fence(primary);
    }

    @Override
    public void follow(int replica, boolean sendsAcks) throws EngineException {
        nodes.get(replica).engine.follow(new FollowRequest(primary.server.address(), sendsAcks), EngineNode.TIMEOUT);
        nodes.get(replica).await("receiving", Observation::receiving);
    }

    @Override
    public void seal(int replica) throws EngineException {
        nodes.get(replica).engine.seal(EngineNode.TIMEOUT);
    }

    @Override
    public void blockApplier(int replica) throws SQLException {
        tableLock = nodes.get(replica).server.connectAsRoot();
        try (Statement statement = tableLock.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
        }
    }

    private void releaseTableLock() throws SQLException {
        if (tableLock != null) {
            tableLock.close();
            tableLock = null;
        }
    }

    @Override
    public void crashAndRestart(int member) throws IOException, EngineException {
        String instance = probe(member).instance();
        nodes.get(member).server.restart();
        sealRestarted(member, instance);
    }

    private void sealRestarted(int member, String instance) throws EngineException {
        EngineNode<SqlServer> node = nodes.get(member);
        node.await(
                "its restart",
                obs -> obs.state() == ServerState.RUNNING && !obs.instance().equals(instance));
        seal(member);
    }

    @Override
    public void underLoad(Runnable action) throws ClientException {
        try (ConcurrentWriters<SqlServer> writers = new ConcurrentWriters<>(primary, 4, 1_000_000)) {
            writers.awaitAcknowledged(1);
            action.run();
        }
    }

    @Override
    public Observation probe(int member) {
        return nodes.get(member).await("a response", obs -> obs.state() == ServerState.RUNNING);
    }

    @Override
    public void await(String description, BooleanSupplier condition) {
        // The agent's workarounds for stalled commits run in its probes.
        Polling.await(description, EngineNode.TIMEOUT)
                .pollInterval(Duration.ofMillis(15))
                .until(() -> probe(0).responded() && condition.getAsBoolean());
    }

    @Override
    public void pause() throws InterruptedException {
        Thread.sleep(PAUSE.toMillis());
    }

    @Override
    public void close() throws IOException, SQLException {
        clients.forEach(Process::destroyForcibly);
        nodes.forEach(EngineNode::close);
        group.close();
        releaseTableLock();
    }
}
