package org.haarbiter.master.daemon;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.ClassPreloader;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.pki.CertificateAuthority;
import org.jspecify.annotations.Nullable;

/**
 * Runs a single master until it leads, and exits, so that {@code archive-classes.sh} can record the loaded classes in a
 * CDS archive. Uses only the given directory and free ports, so it affects no master on this host.
 */
final class MasterCdsTrainingMain {
    private static final String CLUSTER = "cds-training";
    private static final String HOST = "127.0.0.1";
    private static final long POLL_MILLIS = 50;

    /** The classes for elections and replication, which a master without peers does not load. */
    private static final Pattern PEER_CLASSES = Pattern.compile(
            "org/haarbiter/master/raft/|com/alipay/sofa/jraft/(core/|closure/|entity/|rpc/RpcRequests|rpc/impl/core/)");

    private MasterCdsTrainingMain() {}

    /** Takes an empty directory as its argument. Exits with 0, or with 1 after an error. The caller limits the time. */
    public static void main(String[] arguments) {
        Logging.configure();
        try {
            train(Path.of(arguments[0]).toAbsolutePath());
        } catch (Exception e) {
            fail("the training run failed", e);
        }
        System.exit(0);
    }

    private static void train(Path directory) throws Exception {
        for (Class<?> type : List.of(MasterMain.class, Class.forName("com.alipay.sofa.jraft.Node"))) {
            ClassPreloader.loadFromJarOf(type, PEER_CLASSES.asPredicate());
        }
        // Other users of this host can connect to loopback. Without TLS, they could send commands to a process of the
        // user who can read the real master's key.
        TlsDirectory tls = new TlsDirectory(Files.createDirectory(directory.resolve("tls")));
        CertificateAuthority ca = new CertificateAuthority(tls, CLUSTER, Clock.systemUTC());
        ca.createRoot();
        ca.renewLocalCertificates("m1", List.of(HOST));
        tls.write(ca.secretFile(), JoinToken.randomHex(32));

        Path file = writeSettings(directory);
        MasterSettings settings = MasterSettings.read(file);
        Logging.apply(settings.log());
        try (MasterNode node = new MasterNode(
                settings, file, null, new CollectorRegistry(), SystemdNotifier.none(), MasterCdsTrainingMain::fail)) {
            node.start();
            // The roster lists this master once it has committed an entry as the leader.
            while (tls.roster().masters().isEmpty()) {
                Thread.sleep(POLL_MILLIS);
            }
            node.awaitWarmup();
            queryStatus(tls, settings.self().admin().port());
        }
    }

    private static Path writeSettings(Path directory) throws IOException {
        InetAddress host = InetAddress.getAllByName(HOST)[0];
        // All four are open at once, so that their ports differ.
        try (ServerSocket raft = new ServerSocket(0, 1, host);
                ServerSocket agents = new ServerSocket(0, 1, host);
                ServerSocket admin = new ServerSocket(0, 1, host);
                ServerSocket join = new ServerSocket(0, 1, host)) {
            String yaml = """
                    {cluster-id: %1$s, name: m1, data-directory: raft, audit-file: audit.jsonl, tls: {directory: tls},
                     masters: {m1: {raft: "%2$s:%3$d", agents: "%2$s:%4$d", admin: "%2$s:%5$d", join: "%2$s:%6$d"}}}
                    """.formatted(
                            CLUSTER,
                            HOST,
                            raft.getLocalPort(),
                            agents.getLocalPort(),
                            admin.getLocalPort(),
                            join.getLocalPort());
            return Files.writeString(directory.resolve("ha-master.yaml"), yaml);
        }
    }

    private static void queryStatus(TlsDirectory tls, int port) throws IOException {
        TlsContext client = TlsContext.load(new TlsSettings(tls.clientCertificate(), tls.clientKey(), tls.ca(), true));
        try (Socket socket = client.clientContext().getSocketFactory().createSocket(HOST, port)) {
            String request = "GET /v1/status?local=true HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (!response.startsWith("HTTP/1.1 200")) {
                throw new IOException("the admin API responded with: " + response);
            }
        }
    }

    /** Halts, because a partly started node cannot be closed gracefully. */
    private static void fail(String message, @Nullable Throwable cause) {
        Logging.printFatal(cause == null ? message : message + ": " + ErrorText.of(cause));
        Runtime.getRuntime().halt(1);
    }
}
