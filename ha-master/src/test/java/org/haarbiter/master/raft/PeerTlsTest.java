package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.master.raft.RaftCluster.TIMEOUT;

import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManagerFactory;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.raft.RaftCluster.Member;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("ci")
class PeerTlsTest {
    private static final char[] PASSWORD = "password".toCharArray();

    @TempDir
    Path root;

    /** A self-signed certificate for the loopback address, generated with keytool. */
    private KeyStore key(String name) throws Exception {
        Path file = root.resolve(name + ".p12");
        Process tool = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "keytool")
                                .toString(),
                        "-genkeypair",
                        "-alias",
                        name,
                        "-keyalg",
                        "EC",
                        "-dname",
                        "CN=" + name,
                        "-ext",
                        "SAN=IP:127.77.0.1",
                        "-validity",
                        "2",
                        "-storetype",
                        "PKCS12",
                        "-keystore",
                        file.toString(),
                        "-storepass",
                        new String(PASSWORD))
                .redirectErrorStream(true)
                .start();
        String output = new String(tool.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (tool.waitFor() != 0) {
            throw new IOException(output);
        }
        KeyStore store = KeyStore.getInstance("PKCS12");
        try (InputStream in = Files.newInputStream(file)) {
            store.load(in, PASSWORD);
        }
        return store;
    }

    private static KeyManagerFactory keys(KeyStore store) throws Exception {
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, PASSWORD);
        return factory;
    }

    private static TrustManagerFactory trust(KeyStore other) throws Exception {
        KeyStore anchors = KeyStore.getInstance("PKCS12");
        anchors.load(null, null);
        String alias = other.aliases().nextElement();
        anchors.setCertificateEntry(alias, other.getCertificate(alias));
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(anchors);
        return factory;
    }

    private static SslContext server(KeyStore own, KeyStore trusted) throws Exception {
        return SslContextBuilder.forServer(keys(own))
                .trustManager(trust(trusted))
                .build();
    }

    private static SslContext client(KeyStore own, KeyStore trusted) throws Exception {
        return SslContextBuilder.forClient()
                .keyManager(keys(own))
                .trustManager(trust(trusted))
                .build();
    }

    private static PeerTls tls(KeyStore own, KeyStore trusted) throws Exception {
        SslContext server = server(own, trusted);
        SslContext client = client(own, trusted);
        return new PeerTls(() -> server, () -> client, PeerVerifier.ACCEPT_ALL, (session, channel) -> true);
    }

    @Test
    void mastersWithClusterKeysElectLeader() throws Exception {
        KeyStore clusterKey = key("ours");
        PeerTls tls = tls(clusterKey, clusterKey);
        try (RaftCluster cluster = RaftCluster.startNew(3, root, s -> s.withTls(tls))) {
            Member leader = cluster.awaitLeader();
            cluster.awaitReplicated(RaftCluster.proposeAll(leader, "word-", 50));
        }
    }

    /** Membership is not checked, so a removed master's certificate is accepted too. */
    @Test
    void acceptsMasterCertificateUntilRevoked() throws Exception {
        TestCa ca = new TestCa(root, "authority");
        TlsSettings own = ca.issue("m1", "EC", "ip:127.77.0.1,uri:ha-arbiter://eu/master/m1");
        TlsSettings removed = ca.issue("m4", "EC", "ip:127.77.0.1,uri:ha-arbiter://eu/master/m4");
        Path revokedFile = Files.createFile(root.resolve("revoked-serials"));
        TlsContext tls = TlsContext.load(
                new TlsSettings(own.certificate(), own.key(), own.ca(), true, IdentityRules.DEFAULTS, revokedFile));
        HostPort address = RaftCluster.freeAddress();
        RaftSettings clientSettings = RaftSettings.of("test", RaftCluster.freeAddress(), List.of(), root)
                .withTls(PeerTls.of(TlsContext.load(removed)));
        try (PeerTransport listener = new PeerTransport(
                        RaftSettings.of("test", address, List.of(), root).withTls(PeerTls.of(tls)));
                PeerTransport attacker = new PeerTransport(clientSettings);
                PeerTransport reconnecting = new PeerTransport(clientSettings)) {
            listener.server().bind();
            com.alipay.sofa.jraft.rpc.RaftRpcServerFactory.addRaftRequestProcessors(
                    listener.server(), Runnable::run, Runnable::run, Runnable::run);
            attacker.link(address).whenReady().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            Files.writeString(revokedFile, TestCa.serial(removed) + "\n");
            assertThat(tls.reload()).isTrue();
            RaftCluster.await(
                    "its connection is closed", () -> !attacker.link(address).isReady());
            assertThatThrownBy(() -> reconnecting.link(address).whenReady().get(1, TimeUnit.SECONDS))
                    .isInstanceOf(TimeoutException.class);
        }
    }

    @Test
    void idleUnauthenticatedClientsDoNotBlockMasters() throws Exception {
        KeyStore clusterKey = key("ours");
        HostPort address = RaftCluster.freeAddress();
        Deque<Socket> unauthenticatedClients = new ConcurrentLinkedDeque<>();
        AtomicBoolean stop = new AtomicBoolean();
        Thread flooder = new Thread(() -> {
            for (int i = 0; !stop.get(); i++) {
                try {
                    Socket socket = new Socket();
                    unauthenticatedClients.add(socket);
                    socket.bind(new InetSocketAddress("127.77.1." + (1 + i % 100), 0));
                    socket.connect(new InetSocketAddress(address.host(), address.port()));
                } catch (IOException e) {
                    // Too many connections are open, or the test has ended.
                    Thread.onSpinWait();
                }
                LockSupport.parkNanos(1_000_000);
            }
        });
        try (PeerTransport listener = new PeerTransport(
                        RaftSettings.of("test", address, List.of(), root).withTls(tls(clusterKey, clusterKey)));
                PeerTransport restarted =
                        new PeerTransport(RaftSettings.of("test", RaftCluster.freeAddress(), List.of(), root)
                                .withTls(tls(clusterKey, clusterKey)))) {
            listener.server().bind();
            com.alipay.sofa.jraft.rpc.RaftRpcServerFactory.addRaftRequestProcessors(
                    listener.server(), Runnable::run, Runnable::run, Runnable::run);
            // Link to a master that is down now and restarts later.
            listener.link(new HostPort("127.0.0.1", 1));
            flooder.start();
            RaftCluster.await(
                    "unauthenticated clients are rejected",
                    () -> !Long.valueOf(0)
                            .equals(listener.server().limits().rejections().get("rate")));
            restarted.link(address).whenReady().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } finally {
            stop.set(true);
            flooder.join();
            for (Socket unauthenticated : unauthenticatedClients) {
                unauthenticated.close();
            }
        }
    }

    @Test
    void rejectsPeerWithUntrustedOrMissingKey() throws Exception {
        KeyStore clusterKey = key("ours");
        KeyStore foreignKey = key("untrusted");
        HostPort address = RaftCluster.freeAddress();
        RaftSettings settings = RaftSettings.of("test", address, List.of(), root);
        RaftSettings clientSettings = RaftSettings.of("test", RaftCluster.freeAddress(), List.of(), root);
        PeerTransport listener = new PeerTransport(settings.withTls(tls(clusterKey, clusterKey)));
        PeerTransport plain = new PeerTransport(clientSettings);
        PeerTransport foreign = new PeerTransport(clientSettings.withTls(tls(foreignKey, clusterKey)));
        PeerTransport trustedPeer = new PeerTransport(clientSettings.withTls(tls(clusterKey, clusterKey)));
        // The certificate is valid but could belong to an agent. Here only the name "ours" identifies a master.
        PeerTls mastersOnly = tls(clusterKey, clusterKey);
        PeerTransport strict = new PeerTransport(RaftSettings.of("test", RaftCluster.freeAddress(), List.of(), root)
                .withTls(new PeerTls(
                        mastersOnly.server(),
                        mastersOnly.client(),
                        names -> "no master: " + names,
                        (session, channel) -> true)));
        PeerTransport distrusting = new PeerTransport(clientSettings.withTls(tls(clusterKey, foreignKey)));
        List<PeerTransport> all = List.of(listener, plain, foreign, trustedPeer, distrusting, strict);
        try {
            listener.server().bind();
            com.alipay.sofa.jraft.rpc.RaftRpcServerFactory.addRaftRequestProcessors(
                    listener.server(), Runnable::run, Runnable::run, Runnable::run);
            trustedPeer.link(address).whenReady().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            for (PeerTransport rejected : List.of(plain, foreign, distrusting)) {
                assertThatThrownBy(() -> rejected.link(address).whenReady().get(1, TimeUnit.SECONDS))
                        .isInstanceOf(TimeoutException.class);
            }
            assertThat(trustedPeer.link(address).isReady()).isTrue();
            // As a client, it aborts the connection.
            assertThatThrownBy(() -> strict.link(address).whenReady().get(1, TimeUnit.SECONDS))
                    .isInstanceOf(TimeoutException.class);
            // As a server, it does not respond.
            strict.server().bind();
            com.alipay.sofa.jraft.rpc.RaftRpcServerFactory.addRaftRequestProcessors(
                    strict.server(), Runnable::run, Runnable::run, Runnable::run);
            HostPort strictAddress = strict.settings().self();
            assertThatThrownBy(() -> trustedPeer.link(strictAddress).whenReady().get(1, TimeUnit.SECONDS))
                    .isInstanceOf(TimeoutException.class);
        } finally {
            all.forEach(PeerTransport::close);
        }
    }
}
