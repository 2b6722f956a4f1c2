package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.admin.GroupView;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ProblemCode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ClientType;
import redis.clients.jedis.params.ClientKillParams;

/** A Redis replica and its primary get new addresses while they run, and an operator confirms them. */
@Tag("servers")
class AddressChangeIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final String GROUP = Arena.GROUP;
    private static final String WHY = "--reason=new network";

    @Test
    void replicasDnsAndSentinelClientsUseTheConfirmedAddresses() throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-address-");
        System.out.println("evidence is kept in " + work + " if this fails");
        try (Arena arena = Arena.open(
                new ArenaPlan(ArenaPlan.Engine.REDIS, 2, work, false, 1, ArenaPlan.PATIENT, "available", ""))) {
            long epoch = arena.makeWhole(LIMIT).epoch();
            DatabaseServer primary = arena.database("redis-1");
            DatabaseServer replica = arena.database("redis-2");

            Endpoint newReplica = move(arena, replica, "127.0.9.2");
            Ended rejected = Hactl.ended(arena, "switchover", GROUP, "--to", replica.name(), WHY);
            assertThat(rejected.err()).contains("its new address " + newReplica + " is not confirmed");
            hactl(arena, "pause", GROUP, WHY);
            Endpoint newPrimary = move(arena, primary, "127.0.9.1");
            assertThat(arena.dns().lookUp(arena.writeName()))
                    .hasValue(primary.address().host());

            try (Jedis server = connect(newPrimary)) {
                String fullResyncs = fullResyncs(server);
                server.clientKill(ClientKillParams.clientKillParams().type(ClientType.REPLICA));
                hactl(arena, "member", "confirm-address", "--all", "--yes", WHY);
                hactl(arena, "resume", GROUP, WHY);
                GroupView healthy = arena.api()
                        .await(
                                GROUP,
                                "is healthy at its new addresses",
                                LIMIT,
                                group -> group.state().equals("ok")
                                        && group.names().wanted().stream()
                                                .anyMatch(
                                                        name -> name.addresses().contains(newReplica.host())));

                assertThat(healthy.epoch()).isEqualTo(epoch);
                server.set("key", "value");
                assertThat(server.waitReplicas(1, 5_000)).isEqualTo(1);
                assertThat(fullResyncs(server)).isEqualTo(fullResyncs);
            }
            assertThat(arena.dns().lookUp(arena.writeName())).hasValue(newPrimary.host());
            assertThat(arena.dns().lookUp(arena.readName())).hasValue(newReplica.host());
            Endpoint port = arena.sentinels().get(0);
            try (Jedis sentinel = new Jedis(port.host(), port.port())) {
                assertThat(sentinel.sentinelGetMasterAddrByName(GROUP))
                        .containsExactly(newPrimary.host(), Integer.toString(newPrimary.port()));
            }
            hactl(arena, "switchover", GROUP, "--to", replica.name(), WHY);
            assertThat(arena.dns().lookUp(arena.writeName())).hasValue(newReplica.host());
        }
        Arena.deleteWorkDirectory(work);
    }

    /** Moves a running server and all ports of its agent to another host, and waits until the masters report it. */
    private static Endpoint move(Arena arena, DatabaseServer server, String host) throws Exception {
        try (Jedis root = connect(server.address())) {
            root.configSet("bind", host);
        }
        Path settings = arena.agentSettings(server.name());
        Files.writeString(
                settings, Files.readString(settings).replace(server.address().host() + ":", host + ":"));
        arena.restartAgent(server.name(), List.of());
        arena.api()
                .await(
                        GROUP,
                        "reports the new address of " + server.name(),
                        LIMIT,
                        group -> group.problems().stream()
                                .anyMatch(problem -> problem.code() == ProblemCode.MEMBER_ADDRESS_CHANGED
                                        && problem.subject().equals(server.name())));
        return new Endpoint(host, server.address().port());
    }

    private static Jedis connect(Endpoint address) {
        Jedis jedis = new Jedis(address.host(), address.port());
        jedis.auth(Account.ROOT.user(), Account.ROOT.password());
        return jedis;
    }

    private static String fullResyncs(Jedis server) {
        return server.info("stats")
                .lines()
                .filter(line -> line.startsWith("sync_full:"))
                .findFirst()
                .orElseThrow();
    }

    private static void hactl(Arena arena, String... arguments) throws Exception {
        Ended ended = Hactl.ended(arena, arguments);
        assertThat(ended.code()).as(ended.said()).isZero();
    }
}
