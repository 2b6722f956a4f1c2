package org.haarbiter.testkit.chaos;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSocketFactory;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.cluster.DaemonSetup.Daemon;
import org.haarbiter.testkit.cluster.TestCertificateAuthority;

/**
 * Keeps replacing the key and the certificate of each master and agent, as cert-manager or Vault would. The built-in CA
 * cannot do that, because its certificates last a year. A connection ends when the certificate of its handshake
 * expires, so every link is also reconnected every 60 to 90 s. Thread-safe.
 */
final class ShortLivedCertificates implements AutoCloseable {
    private static final Duration LIFETIME = Duration.ofSeconds(90);
    private static final long RENEWAL_SECONDS = 30;

    private final TestCertificateAuthority authority = new TestCertificateAuthority(LIFETIME);
    private final Map<String, Daemon> holders = new TreeMap<>();
    private final ScheduledExecutorService renewer =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("certificate-renewer"));
    private int renewals;

    ShortLivedCertificates() throws IOException {
        var _ = renewer.scheduleWithFixedDelay(this::renewAll, RENEWAL_SECONDS, RENEWAL_SECONDS, TimeUnit.SECONDS);
    }

    SSLSocketFactory adminSockets() {
        return authority.adminSockets();
    }

    /** How often each certificate has been replaced. */
    synchronized int renewals() {
        return renewals;
    }

    /** Writes the TLS files of a process, and renews them from now on. Returns its section {@code tls}. */
    synchronized String enroll(Daemon daemon) throws IOException {
        String section = authority.prepare(daemon);
        holders.put(daemon.name(), daemon);
        return section;
    }

    private synchronized void renewAll() {
        if (renewer.isShutdown()) {
            return;
        }
        try {
            for (Daemon daemon : holders.values()) {
                authority.renew(daemon);
            }
            renewals++;
        } catch (IOException | RuntimeException e) {
            System.out.println("ERROR: the test cannot renew the certificates, and will retry: " + e);
        }
    }

    /** Waits for a renewal in progress, and starts no other. */
    @Override
    public synchronized void close() {
        renewer.shutdown();
    }
}
