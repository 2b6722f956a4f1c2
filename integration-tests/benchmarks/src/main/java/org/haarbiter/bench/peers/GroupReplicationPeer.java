package org.haarbiter.bench.peers;

import java.io.IOException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;

/** MySQL Group Replication in single-primary mode. */
record GroupReplicationPeer(boolean tuned) implements PeerSystem {
    private static final int PORT = 13_361;

    @Override
    public String name() {
        return "group-replication";
    }

    @Override
    public Engine engine() {
        return Engine.MYSQL;
    }

    @Override
    public String version() {
        return "Group Replication " + Testbed.program(engine()).version();
    }

    @Override
    public ClientRoute.Factory start(Testbed testbed) throws IOException, SQLException {
        TestCluster cluster = testbed.startServers(List.of(
                "plugin_load_add=group_replication.so",
                "group_replication_group_name=" + UUID.randomUUID(),
                "group_replication_start_on_boot=OFF",
                "group_replication_ip_allowlist=127.0.0.0/8",
                "group_replication_recovery_get_public_key=ON",
                tuned ? "group_replication_member_expel_timeout=0" : ""));
        List<SqlServer> servers = cluster.servers().sqlGroup().servers();
        String seeds = servers.stream().map(GroupReplicationPeer::groupAddress).collect(Collectors.joining(","));
        for (SqlServer server : servers) {
            server.executeAsRoot(
                    "RESET REPLICA ALL",
                    "CHANGE REPLICATION SOURCE TO SOURCE_USER='%s', SOURCE_PASSWORD='%s' FOR CHANNEL 'group_replication_recovery'"
                            .formatted(TestAccount.REPLICATION.user(), TestAccount.REPLICATION.password()),
                    "SET PERSIST group_replication_local_address='" + groupAddress(server) + "'",
                    "SET PERSIST group_replication_group_seeds='" + seeds + "'",
                    "SET PERSIST group_replication_start_on_boot=ON");
        }

        SqlServer primary = servers.get(0);
        primary.executeAsRoot("SET GLOBAL group_replication_bootstrap_group=ON");
        for (SqlServer server : servers) {
            try (Connection connection = server.connectAsRoot();
                    Statement statement = connection.createStatement()) {
                connection.setNetworkTimeout(Runnable::run, Math.toIntExact(Testbed.START_TIMEOUT.toMillis()));
                statement.execute("START GROUP_REPLICATION");
                statement.execute("SET GLOBAL group_replication_bootstrap_group=OFF");
            }
        }
        String online =
                "SELECT COUNT(*) FROM performance_schema.replication_group_members WHERE member_state = 'ONLINE'";
        Polling.await("all members are online", Testbed.START_TIMEOUT)
                .pollInterval(Duration.ofMillis(200))
                .until(() -> Integer.parseInt(primary.queryAsRoot(online)) == servers.size());
        return host ->
                new ProxyRoute(host, primary.address(), testbed.closeLater(new MembershipLookup(servers.get(1))));
    }

    /** Reads the primary from the group's membership, as MySQL Router does, on a member that no fault affects. */
    private static final class MembershipLookup implements ProxyRoute.Lookup, AutoCloseable {
        private final SqlServer member;
        private volatile @Nullable Connection connection;

        MembershipLookup(SqlServer member) {
            this.member = member;
        }

        @Override
        public Optional<HostPort> primary() throws SQLException {
            Connection current = connection;
            if (current == null || current.isClosed()) {
                current = Jdbc.connect(Jdbc.url(member.address(), TestAccount.ROOT, 500, 500));
                connection = current;
            }
            try (Statement statement = current.createStatement();
                    ResultSet rows = statement.executeQuery("SELECT member_host, member_port FROM"
                            + " performance_schema.replication_group_members WHERE member_role = 'PRIMARY'")) {
                return rows.next() ? Optional.of(new HostPort(rows.getString(1), rows.getInt(2))) : Optional.empty();
            }
        }

        @Override
        public void close() throws SQLException {
            Connection current = connection;
            if (current != null) {
                current.abort(Runnable::run);
            }
        }
    }

    private static String groupAddress(SqlServer server) {
        return server.address().host() + ":" + PORT;
    }
}
