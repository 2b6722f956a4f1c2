package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ClientType;
import redis.clients.jedis.params.ClientKillParams;

/** A Redis replica and its primary get new addresses while they run, and an operator confirms them. */
@Tag("routing")
class AddressChangeIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String GROUP = TestCluster.GROUP;
    private static final String REASON = "--reason=new network";

    @Test
    void replicasDnsAndSentinelClientsUseTheConfirmedAddresses() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-address-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(new TestClusterSpec(
                TestClusterSpec.Engine.REDIS,
                2,
                workDir,
                false,
                1,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "available",
                ""))) {
            long epoch = cluster.recover(TIMEOUT).epoch();
            DatabaseServer primary = cluster.database("redis-1");
            DatabaseServer replica = cluster.database("redis-2");

            HostPort newReplica = move(cluster, replica, "127.0.9.2");
            CommandOutput rejected = HactlRunner.capture(cluster, "switchover", GROUP, "--to", replica.name(), REASON);
            assertThat(rejected.err()).contains("its new address " + newReplica + " is not confirmed");
            hactl(cluster, "pause", GROUP, REASON);
            HostPort newPrimary = move(cluster, primary, "127.0.9.1");
            assertThat(cluster.dns().server().lookUp(cluster.dns().writeName()))
                    .hasValue(primary.address().host());

            try (Jedis server = connect(newPrimary)) {
                String fullResyncs = fullResyncs(server);
                server.clientKill(ClientKillParams.clientKillParams().type(ClientType.REPLICA));
                hactl(cluster, "member", "confirm-address", "--all", "--yes", REASON);
                hactl(cluster, "resume", GROUP, REASON);
                GroupView healthy = cluster.api()
                        .await(
                                GROUP,
                                "is healthy at its new addresses",
                                TIMEOUT,
                                group -> group.state().equals("ok")
                                        && group.dns().desired().stream()
                                                .anyMatch(
                                                        name -> name.addresses().contains(newReplica.host())));

                assertThat(healthy.epoch()).isEqualTo(epoch);
                server.set("key", "value");
                assertThat(server.waitReplicas(1, 5_000)).isEqualTo(1);
                assertThat(fullResyncs(server)).isEqualTo(fullResyncs);
            }
            assertThat(cluster.dns().server().lookUp(cluster.dns().writeName())).hasValue(newPrimary.host());
            assertThat(cluster.dns().server().lookUp(cluster.dns().readName())).hasValue(newReplica.host());
            HostPort port = cluster.masters().sentinelAddresses().get(0);
            try (Jedis sentinel = new Jedis(port.host(), port.port())) {
                assertThat(sentinel.sentinelGetMasterAddrByName(GROUP))
                        .containsExactly(newPrimary.host(), Integer.toString(newPrimary.port()));
            }
            hactl(cluster, "switchover", GROUP, "--to", replica.name(), REASON);
            assertThat(cluster.dns().server().lookUp(cluster.dns().writeName())).hasValue(newReplica.host());
        }
        WorkDirectories.delete(workDir);
    }

    /** Moves a running server and all ports of its agent to another host, and waits until the masters report it. */
    private static HostPort move(TestCluster cluster, DatabaseServer server, String host) throws Exception {
        try (Jedis root = connect(server.address())) {
            root.configSet("bind", host);
        }
        Path settings = cluster.agents().configFile(server.name());
        Files.writeString(
                settings, Files.readString(settings).replace(server.address().host() + ":", host + ":"));
        cluster.agents().restart(server.name(), List.of());
        cluster.api()
                .await(
                        GROUP,
                        "reports the new address of " + server.name(),
                        TIMEOUT,
                        group -> group.problems().stream()
                                .anyMatch(problem -> problem.code() == ProblemCode.MEMBER_ADDRESS_CHANGED
                                        && problem.subject().equals(server.name())));
        return new HostPort(host, server.address().port());
    }

    private static Jedis connect(HostPort address) {
        Jedis jedis = new Jedis(address.host(), address.port());
        jedis.auth(TestAccount.ROOT.user(), TestAccount.ROOT.password());
        return jedis;
    }

    private static String fullResyncs(Jedis server) {
        return server.info("stats")
                .lines()
                .filter(line -> line.startsWith("sync_full:"))
                .findFirst()
                .orElseThrow();
    }

    private static void hactl(TestCluster cluster, String... arguments) throws Exception {
        CommandOutput result = HactlRunner.capture(cluster, arguments);
        assertThat(result.exitCode()).as(result.combined()).isZero();
    }
}
