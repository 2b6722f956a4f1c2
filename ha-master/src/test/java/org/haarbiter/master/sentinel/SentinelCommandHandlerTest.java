package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SentinelCommandHandlerTest {
    private static final HostPort PRIMARY = new HostPort("10.0.0.1", 6379);
    private static final SentinelGroup CART = new SentinelGroup(
            "cart",
            7,
            PRIMARY,
            false,
            List.of(
                    new SentinelGroup.Replica(new HostPort("10.0.0.2", 6379), false, true, 50),
                    new SentinelGroup.Replica(new HostPort("10.0.0.3", 6379), true, false, 100)),
            "");
    private static final SentinelGroup DOWN = new SentinelGroup(
            "stock", 3, new HostPort("10.0.1.1", 6380), true, List.of(), "no replica could take over: none is in sync");

    private SentinelCommandHandler handler = newHandler(null);

    static SentinelCommandHandler newHandler(@Nullable Credentials credentials) {
        TreeMap<String, SentinelGroup> groups = new TreeMap<>();
        groups.put("cart", CART);
        groups.put("stock", DOWN);
        return new SentinelCommandHandler(
                new SentinelCommandHandler.ServerInfo(
                        "id-of-m1",
                        List.of(new HostPort("10.0.9.2", 26379), new HostPort("10.0.9.3", 26379)),
                        List.of("id-of-m2", "id-of-m3"),
                        credentials),
                42,
                new SentinelCommandHandler.GroupSource() {
                    @Override
                    public SortedMap<String, SentinelGroup> all() {
                        return groups;
                    }

                    @Override
                    public @Nullable SentinelGroup get(String name) {
                        return groups.get(name);
                    }
                });
    }

    /** Returns the reply with each line ending replaced by a space. */
    private String execute(String command) {
        SentinelCommandHandler.Response response = handler.handle(List.of(command.split(" ")));
        return encode(response.replies());
    }

    private String encode(List<RespReply> replies) {
        ByteBuf bytes = Unpooled.buffer();
        replies.forEach(reply -> RespEncoder.write(reply, handler.version(), bytes));
        return bytes.toString(StandardCharsets.UTF_8).replace("\r\n", " ").strip();
    }

    @Test
    void returnsPrimaryHostAndPort() {
        assertThat(execute("SENTINEL GET-MASTER-ADDR-BY-NAME cart")).isEqualTo("*2 $8 10.0.0.1 $4 6379");
        assertThat(execute("sentinel get-master-addr-by-name cart")).isEqualTo("*2 $8 10.0.0.1 $4 6379");
        assertThat(execute("SENTINEL GET-MASTER-ADDR-BY-NAME nothing")).isEqualTo("*-1");
        execute("HELLO 3");
        assertThat(execute("SENTINEL GET-MASTER-ADDR-BY-NAME nothing")).isEqualTo("_");
    }

    @Test
    void usesMapsInResp3AndFlatListsInResp2() {
        assertThat(execute("SENTINEL MASTER cart"))
                .startsWith("*20 $4 name $4 cart $2 ip $8 10.0.0.1 $4 port $4 6379")
                .contains("$5 flags $6 master")
                .contains("$19 num-other-sentinels $1 2");
        assertThat(execute("HELLO 3"))
                .startsWith("%7 $6 server $5 redis")
                .contains("$5 proto :3", "$4 mode $8 sentinel");
        assertThat(execute("SENTINEL MASTER cart")).startsWith("%10 $4 name $4 cart");
        assertThat(execute("SENTINEL MASTERS"))
                .startsWith("*2 %10 $4 name $4 cart")
                .contains("$5 flags $20 master,s_down,o_down");
    }

    @Test
    void replicaFlagsShowReadability() {
        String replicas = execute("SENTINEL REPLICAS cart");
        assertThat(replicas)
                .startsWith("*2 *20 $4 name $13 10.0.0.2:6379")
                .contains("$5 flags $5 slave $13 role-reported", "$18 master-link-status $2 ok")
                .contains("$5 flags $25 slave,s_down,disconnected", "$18 master-link-status $3 err")
                .contains("$11 master-host $8 10.0.0.1", "$11 master-port $4 6379", "$14 slave-priority $2 50");
        assertThat(execute("SENTINEL SLAVES cart")).isEqualTo(replicas);
    }

    @Test
    void listsOtherMastersAsSentinels() {
        assertThat(execute("SENTINEL SENTINELS cart"))
                .isEqualTo(
                        "*2 *10 $4 name $8 id-of-m2 $2 ip $8 10.0.9.2 $4 port $5 26379 $5 runid $8 id-of-m2 $5 flags $8 sentinel"
                                + " *10 $4 name $8 id-of-m3 $2 ip $8 10.0.9.3 $4 port $5 26379 $5 runid $8 id-of-m3 $5 flags $8 sentinel");
        assertThat(execute("SENTINEL MYID")).isEqualTo("$8 id-of-m1");
    }

    @ParameterizedTest
    @CsvSource({
        "SENTINEL MASTER nothing, -ERR No such master with that name",
        "SENTINEL REPLICAS nothing, -ERR No such master with that name",
        "SENTINEL MASTER, -ERR wrong number of arguments for 'sentinel|master' command",
        "SENTINEL FAILOVER cart, -ERR SENTINEL FAILOVER is not available",
        "SENTINEL RESET *, -ERR SENTINEL RESET is not available",
        "SENTINEL WHAT, -ERR unknown subcommand 'WHAT' of SENTINEL",
        "SET a b, -ERR unknown command 'SET'",
        "CLIENT KILL, -ERR unknown subcommand 'KILL' of CLIENT",
        "HELLO 4, -NOPROTO unsupported protocol version",
        "HELLO 3 WHAT, -ERR Syntax error in HELLO option 'WHAT'",
        "PING a b, -ERR wrong number of arguments for 'ping' command",
        "SUBSCRIBE, -ERR wrong number of arguments for 'subscribe' command"
    })
    void invalidCommandsReturnErrors(String command, String response) {
        assertThat(execute(command)).startsWith(response.replace("''", "'"));
    }

    @ParameterizedTest
    @CsvSource({
        "PING, +PONG",
        "PING a, $1 a",
        "CLIENT ID, :42",
        "CLIENT SETINFO LIB-NAME jedis, +OK",
        "AUTH needless, +OK",
        "AUTH default needless, +OK",
        "COMMAND COUNT, :0",
        "SENTINEL PENDING-SCRIPTS, *0",
        "CLIENT MAINT_NOTIFICATIONS ON, +OK",
        "COMMAND, *0",
        "ROLE, *2 $8 sentinel *2 $4 cart $5 stock"
    })
    void supportsClientHandshakeCommands(String command, String response) {
        assertThat(execute(command)).isEqualTo(response);
    }

    @Test
    void notifiesSubscribersInNegotiatedVersion() {
        assertThat(execute("SUBSCRIBE +switch-master +slave"))
                .isEqualTo("*3 $9 subscribe $14 +switch-master :1 *3 $9 subscribe $6 +slave :2");
        assertThat(execute("PING")).isEqualTo("*2 $4 pong $0");
        assertThat(execute("SENTINEL MASTERS")).startsWith("-ERR Can't execute 'SENTINEL'");
        assertThat(encode(handler.messagesFor("+switch-master", "cart a 1 b 2")))
                .isEqualTo("*3 $7 message $14 +switch-master $12 cart a 1 b 2");
        assertThat(handler.messagesFor("+sdown", "x")).isEmpty();
        assertThat(execute("UNSUBSCRIBE"))
                .isEqualTo("*3 $11 unsubscribe $6 +slave :1 *3 $11 unsubscribe $14 +switch-master :0");
        assertThat(execute("UNSUBSCRIBE")).isEqualTo("*3 $11 unsubscribe *-1 :0");
        execute("HELLO 3");
        assertThat(execute("PSUBSCRIBE *")).isEqualTo(">3 $10 psubscribe $1 * :1");
        assertThat(encode(handler.messagesFor("+switch-master", "cart a 1 b 2")))
                .isEqualTo(">4 $8 pmessage $1 * $14 +switch-master $12 cart a 1 b 2");
        assertThat(execute("SENTINEL GET-MASTER-ADDR-BY-NAME cart")).isEqualTo("*2 $8 10.0.0.1 $4 6379");
    }

    @Test
    void requiresAuthenticationWhenPasswordIsSet() {
        handler = newHandler(new Credentials("apps", "secret"));
        assertThat(execute("SENTINEL MASTERS")).isEqualTo("-NOAUTH Authentication required.");
        assertThat(handler.needsGroups(List.of("SENTINEL", "MASTERS"))).isFalse();
        assertThat(execute("HELLO 3")).startsWith("-NOAUTH");
        assertThat(execute("HELLO 3 AUTH apps wrong")).startsWith("-WRONGPASS");
        assertThat(handler.version()).isEqualTo(2);
        assertThat(execute("AUTH wrong")).startsWith("-WRONGPASS");
        assertThat(execute("AUTH default wrong")).startsWith("-WRONGPASS");
        assertThat(execute("AUTH default secret")).isEqualTo("+OK");
        assertThat(execute("AUTH secret")).isEqualTo("+OK");
        assertThat(execute("SENTINEL MYID")).isEqualTo("$8 id-of-m1");
        handler = newHandler(new Credentials("apps", "secret"));
        assertThat(execute("HELLO 3 AUTH apps secret SETNAME me")).startsWith("%7");
        assertThat(execute("CLIENT GETNAME")).isEqualTo("$2 me");
    }

    @Test
    void stripsLineBreaksFromErrors() {
        assertThat(encode(handler.handle(List.of("a\r\n+OK")).replies())).startsWith("-ERR unknown command 'a  +OK'");
    }

    @ParameterizedTest
    @CsvSource({
        "*, +switch-master, true",
        "+switch-*, +switch-master, true",
        "+s?itch-master, +switch-master, true",
        "+[st]witch-master, +switch-master, true",
        "+[^s]witch-master, +switch-master, false",
        "\\*, +switch-master, false",
        "+switch-master, +switch-masters, false",
        "+[a-t]witch-master, +switch-master, true",
        "+[t-a]witch-master, +switch-master, true",
        "+[a-r]witch-master, +switch-master, false",
        "[+, [+, true",
        "*-*-master, +switch-master, false",
        "*-m*r, +switch-master, true",
        "+switch.master, +switch-master, false"
    })
    void matchesRedisGlobPatterns(String pattern, String channel, boolean matches) {
        assertThat(new Glob(pattern).matches(channel)).isEqualTo(matches);
    }

    /** An unauthenticated client's pattern must not block the thread that serves all clients. */
    @Test
    void pathologicalPatternsMatchQuickly() {
        assertThat(new Glob("*".repeat(60) + "Z").matches("+switch-master")).isFalse();
        assertThat(new Glob("*a".repeat(200) + "Z").matches("a".repeat(2_000))).isFalse();
    }
}
