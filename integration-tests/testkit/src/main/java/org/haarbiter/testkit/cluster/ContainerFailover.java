package org.haarbiter.testkit.cluster;

import static org.haarbiter.testkit.cluster.ComposeStack.TIMEOUT;
import static org.haarbiter.testkit.cluster.ComposeStack.docker;

import java.io.IOException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.Jedis;

/** Like {@link FailoverRun}, for the group of a {@link ComposeStack}. Not thread-safe. */
public final class ContainerFailover {
    private static final int PRE_FAULT_SECONDS = 3;
    private static final int POST_FAULT_WRITES = 300;

    /** A fault of the primary's containers. */
    public enum ContainerFault {
        /** {@code docker kill} of the server. */
        KILL,
        /** SIGSTOP to the server. */
        HANG,
        /** {@code docker network disconnect}. */
        PARTITION,
        /** {@code docker kill} of the agent. */
        KILL_AGENT,
        /** {@code docker pause} of the agent. */
        PAUSE_AGENT,
        /** {@code docker kill} of the watchdog, which owns the member's namespaces. */
        KILL_WATCHDOG
    }

    private final ComposeStack stack;
    private final ContainerFault fault;
    private final String member;
    private final HostPort address;

    /** Waits until the group is healthy. The fault will hit its current primary. */
    public ContainerFailover(ComposeStack stack, ContainerFault fault) throws IOException {
        this.stack = stack;
        this.fault = fault;
        this.member = stack.awaitRecovered();
        this.address = stack.address(member, stack.network());
    }

    /**
     * Injects the fault while a client writes through the DNS name, and checks the history. The fault lasts until
     * {@link #heal}.
     *
     * @param firstId the first ID to write; the run may use {@link FailoverRun#IDS_PER_RUN} IDs
     * @param pinnedClient adds a client that writes to the old primary throughout, over a network that no fault affects
     */
    public FailoverRun.Result run(DataClient client, int writesPerSecond, long firstId, boolean pinnedClient)
            throws IOException {
        createTable();
        List<HostPort> servers = new ArrayList<>();
        for (String name : stack.members()) {
            servers.add(stack.address(name, stack.network()));
        }
        WriteWorkload.Config config =
                WriteWorkload.Config.of(8, writesPerSecond).withFirstId(firstId).withClient(client);
        List<Acknowledgement> acks = new ArrayList<>();
        WriteHistory.Outage outage;
        try (PinnedClient pinned = pinnedClient ? new PinnedClient(config) : null;
                WriteWorkload workload = WriteWorkload.start(stack.writeName(), config.withWarmServers(servers))) {
            workload.awaitAcknowledged(PRE_FAULT_SECONDS * writesPerSecond, TIMEOUT);
            if (pinned != null) {
                pinned.workload.awaitAcknowledged(1, TIMEOUT);
            }
            long faultNanos = System.nanoTime();
            inject();
            outage = workload.awaitOutageEnd(faultNanos, address, TIMEOUT);
            workload.awaitAcknowledged(workload.history().ids().size() + POST_FAULT_WRITES, TIMEOUT);
            acks.addAll(workload.history().acks());
            acks.addAll(acksOf(pinned));
        }
        String successor = stack.api().awaitSteady(stack.group(), TIMEOUT);
        HostPort successorAddress = stack.address(successor, stack.network());
        HistoryChecker.CheckResult result = HistoryChecker.check(
                List.of(address, successorAddress), acks, List.of(), List.of(), storedIds(successorAddress), false);
        return new FailoverRun.Result(
                stack.group(),
                "containers",
                fault.name().toLowerCase(Locale.ROOT),
                FailoverRun.Client.DNS.label(),
                member,
                successor,
                outage.durationMillis(),
                outage.firstNewMillis(),
                stack.api().phases(stack.group()),
                result.acknowledged(),
                result.lost().size(),
                result.overlapMillis());
    }

    private void inject() throws IOException {
        switch (fault) {
            case KILL -> docker("kill", stack.container(member));
            // 'docker kill --signal' would also disable the container's restart policy.
            case HANG -> docker("exec", stack.container(member + "-watchdog"), "bash", "-c", """
                    cd /proc; kill -STOP $(grep -lsxE 'mysqld|mariadbd|redis-server' [0-9]*/comm | cut -d / -f 1)""");
            case PARTITION -> docker("network", "disconnect", stack.network(), stack.container(member + "-watchdog"));
            case KILL_AGENT -> docker("kill", stack.container(member + "-agent"));
            case PAUSE_AGENT -> docker("pause", stack.container(member + "-agent"));
            case KILL_WATCHDOG -> docker("kill", stack.container(member + "-watchdog"));
        }
    }

    /**
     * Ends the fault. A hung server needs no help: its agent kills it once its lease has expired, and Docker restarts
     * it.
     */
    public void heal() throws IOException {
        switch (fault) {
            case KILL -> stack.compose("start", member);
            case HANG -> {}
            case PARTITION ->
                docker(
                        "network",
                        "connect",
                        "--alias",
                        member,
                        "--ip",
                        address.host(),
                        stack.network(),
                        stack.container(member + "-watchdog"));
            case KILL_AGENT -> stack.compose("start", member + "-agent");
            case PAUSE_AGENT -> docker("unpause", stack.container(member + "-agent"));
            case KILL_WATCHDOG -> stack.compose("start", member + "-watchdog", member, member + "-agent");
        }
    }

    /** The pinned client's acknowledgements, under the address by which the other client knows the old primary. */
    private List<Acknowledgement> acksOf(@Nullable PinnedClient pinned) {
        return pinned == null
                ? List.of()
                : pinned.workload.history().acks().stream()
                        .map(ack -> new Acknowledgement(
                                ack.id(), address, ack.connectedNanos(), ack.sentNanos(), ack.ackedNanos()))
                        .toList();
    }

    private final class PinnedClient implements AutoCloseable {
        private final String network = stack.network() + "-client";
        private final WriteWorkload workload;

        PinnedClient(WriteWorkload.Config config) throws IOException {
            docker("network", "create", "--internal", network);
            docker("network", "connect", network, stack.container(member + "-watchdog"));
            workload = WriteWorkload.start(
                    new WriteWorkload.AnyMember(List.of(stack.address(member, network))),
                    config.withFirstId(config.firstId() + FailoverRun.IDS_PER_RUN / 2));
        }

        @Override
        public void close() throws IOException {
            workload.close();
            docker("network", "disconnect", network, stack.container(member + "-watchdog"));
            docker("network", "rm", network);
        }
    }

    private void createTable() throws IOException {
        if (stack.engine().isSql()) {
            try (Connection connection = connect(address);
                    Statement statement = connection.createStatement()) {
                statement.execute("CREATE TABLE IF NOT EXISTS app.writes (id BIGINT PRIMARY KEY)");
            } catch (SQLException e) {
                throw new IOException("cannot create app.writes on " + member + ": " + e.getMessage(), e);
            }
        }
    }

    /** Reads as the application, because the containers have no other account for remote clients. */
    private Set<Long> storedIds(HostPort server) throws IOException {
        if (!stack.engine().isSql()) {
            try (Jedis jedis = new Jedis(
                    server.host(),
                    server.port(),
                    DefaultJedisClientConfig.builder()
                            .user(TestAccount.APPLICATION.user())
                            .password(TestAccount.APPLICATION.password())
                            .autoNegotiateProtocol(false)
                            .socketTimeoutMillis((int) TIMEOUT.toMillis())
                            .build())) {
                return jedis.zrange("app:writes", 0, -1).stream()
                        .map(Long::valueOf)
                        .collect(Collectors.toSet());
            }
        }
        try (Connection connection = connect(server);
                Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery("SELECT id FROM app.writes")) {
            Set<Long> ids = new HashSet<>();
            while (rows.next()) {
                ids.add(rows.getLong(1));
            }
            return ids;
        } catch (SQLException e) {
            throw new IOException("cannot read app.writes on " + server + ": " + e.getMessage(), e);
        }
    }

    private static Connection connect(HostPort server) throws SQLException {
        int timeoutMillis = (int) TIMEOUT.toMillis();
        return Jdbc.connect(Jdbc.url(server, TestAccount.APPLICATION, timeoutMillis, timeoutMillis));
    }
}
