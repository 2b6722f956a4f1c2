package org.haarbiter.inprocess;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocket;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.master.sentinel.SentinelGroups;
import org.haarbiter.master.sentinel.SentinelServer;
import org.haarbiter.master.sentinel.SentinelSettings;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.testkit.Polling;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.exceptions.JedisConnectionException;

/** The masters' Sentinel port with {@code sentinel-tls}, used by Jedis and by the member service. */
@Tag("components")
@SuppressWarnings("NullAway.Init")
class SentinelTlsIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Credentials LOGIN = new Credentials("clients", "secret");
    private static final String HOST = "127.78.0.1";

    /** What Jedis reports if a Sentinel has accepted its login and answered that it has no such group. */
    private static final String ANSWERED = "Can connect to sentinel";

    @TempDir
    private Path directory;

    private TestCa ca;
    private HostPort address;

    @BeforeEach
    void createCas() throws Exception {
        ca = new TestCa(directory, "masters");
        TestCa _ = new TestCa(directory, "other");
        address = FreeEndpoint.at(HOST);
    }

    @Test
    void servesOnlyTlsClientsThatLogIn() throws Exception {
        try (SentinelServer server = start(certificate(HOST))) {
            assertThatThrownBy(() -> new Jedis(new HostAndPort(HOST, address.port()), config().build()).close())
                    .as("a plaintext client")
                    .isInstanceOf(JedisConnectionException.class);
            assertThatThrownBy(() -> connect("other").close()).hasCauseInstanceOf(SSLHandshakeException.class);

            try (Jedis client = connect("masters");
                    Socket silent = openSocket("masters")) {
                assertThat(silent.getInputStream().read())
                        .as("a client that does not log in is disconnected")
                        .isEqualTo(-1);
                // This connection is older, so it would have been closed too if its login did not count.
                assertThat(client.sentinelMasters()).isEmpty();

                List<String> events = new ArrayList<>();
                client.subscribe(
                        new JedisPubSub() {
                            @Override
                            public void onSubscribe(String channel, int count) {
                                server.publish(channel, "cart a 1 b 2");
                            }

                            @Override
                            public void onMessage(String channel, String message) {
                                events.add(message);
                                unsubscribe();
                            }
                        },
                        "+switch-master");
                assertThat(events).containsExactly("cart a 1 b 2");
            }
        }
    }

    /** A client that has logged in must not count towards the 16 unauthenticated connections of its address. */
    @Test
    void admitsManyClientsFromOneAddress() throws Exception {
        List<Jedis> clients = new ArrayList<>();
        try (SentinelServer server = start(certificate(HOST))) {
            for (int i = 0; i < 25; i++) {
                clients.add(connect("masters"));
            }
            assertThat(server.limits().connections()).isEqualTo(25);
            clients.forEach(Jedis::close);
        }
    }

    @Test
    void memberServiceRejectsCertificateOfAnotherHostUntilItIsRenewed() throws Exception {
        TlsContext tls = certificate("127.78.0.9");
        SentinelServer server = start(tls);
        try (server) {
            awaitMemberError("masters", "secret", "All sentinels down");

            TlsContext _ = certificate(HOST);
            assertThat(tls.reload()).isTrue();
            awaitMemberError("masters", "secret", ANSWERED);
        }
    }

    @Test
    void memberServiceReachesMasterOnlyWithItsCaAndPassword() throws Exception {
        try (MemoryArbiter arbiter = new MemoryArbiter(directory, MemoryArbiter.RELAXED_TIMING, 1)) {
            arbiter.ca = ca;
            arbiter.sentinelTlsLogin = LOGIN;
            arbiter.startMasters();
            address = requireNonNull(arbiter.addresses("m1").sentinel());
            awaitMemberError("masters", "secret", ANSWERED);
            awaitMemberError("other", "secret", "All sentinels down");
            awaitMemberError("masters", "wrong", "All sentinels down");
        }
    }

    /** Issues the master's certificate, always into the same files. */
    private TlsContext certificate(String host) throws Exception {
        return TlsContext.load(ca.issue("m1", "EC", "ip:" + host));
    }

    private SentinelServer start(TlsContext tls) throws IOException {
        tls.warmUp();
        SentinelServer server = new SentinelServer(
                new SentinelSettings("test", "m1", new TreeMap<>(Map.of("m1", address)), LOGIN, true),
                tls,
                new SentinelGroups(1_000, Ticker.SYSTEM, (channel, message) -> {}),
                () -> CompletableFuture.completedFuture(null));
        server.start();
        return server;
    }

    private static DefaultJedisClientConfig.Builder config() {
        return DefaultJedisClientConfig.builder()
                .autoNegotiateProtocol(false)
                .timeoutMillis((int) TIMEOUT.toMillis())
                .blockingSocketTimeoutMillis((int) TIMEOUT.toMillis())
                .user(LOGIN.user())
                .password(LOGIN.password());
    }

    private Jedis connect(String caName) {
        return new Jedis(
                () -> {
                    try {
                        return openSocket(caName);
                    } catch (IOException e) {
                        throw new JedisConnectionException(e);
                    }
                },
                config().build());
    }

    private Socket openSocket(String caName) throws IOException {
        SSLSocket socket = (SSLSocket) TlsContext.trustingContext(directory.resolve(caName + "-ca.crt"))
                .getSocketFactory()
                .createSocket(HOST, address.port());
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        socket.startHandshake();
        return socket;
    }

    /** Reads from a cache of the member service. The read always fails, because there is no Redis group. */
    private void awaitMemberError(String caName, String password, String expected) throws IOException {
        Files.setPosixFilePermissions(
                Files.writeString(directory.resolve("login.yaml"), "user: clients\npassword: " + password + "\n"),
                PosixFilePermissions.fromString("rw-------"));
        MemberSettings settings = MemberSettings.read(
                Files.writeString(directory.resolve("member.yaml"), """
                site: a
                caches:
                  a: {sentinels: ["%s"], group: cache, sentinel-credentials-file: login.yaml, sentinel-ca-file: %s-ca.crt}
                """.formatted(address, caName)));
        // The service's timeouts are short, so an attempt can fail on a busy machine.
        Polling.await(expected, TIMEOUT).pollInterval(Duration.ofMillis(200)).untilAsserted(() -> {
            try (DerivedStores stores = new DerivedStores(settings)) {
                assertThatThrownBy(
                                () -> stores.caches().values().iterator().next().documents(List.of("1")))
                        .hasStackTraceContaining(expected);
            }
        });
    }
}
