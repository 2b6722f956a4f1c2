package org.haarbiter.common.join;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps an agent's {@link TlsDirectory} current: stores the rosters that the masters send, and renews the certificate.
 * File and network I/O run on its own thread. Thread-safe.
 */
public final class CertificateRenewer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateRenewer.class);
    private static final int CHECK_SECONDS = 10;
    /** A CA that is about to expire issues certificates that are due at once. */
    static final Duration MIN_INTERVAL = Duration.ofHours(1);

    private final TlsContext tls;
    private final TlsDirectory files;
    private final @Nullable DatabaseCertificateRenewer database;
    private final ScheduledExecutorService scheduler =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("certificate-renewer"));
    private final AtomicBoolean checkQueued = new AtomicBoolean();
    private volatile Roster roster;
    private volatile boolean heard;
    private volatile @Nullable Problem problem;

    // Confined to the scheduler thread.
    private Instant renewedAt = Instant.EPOCH;
    private long renewedAtVersion;

    /**
     * Reads the stored roster; nothing runs before {@link #start}.
     *
     * @param databaseHost the host of the agent's database server if that needs a certificate too; otherwise null
     */
    public CertificateRenewer(TlsContext tls, TlsDirectory files, @Nullable String databaseHost) {
        this.database = databaseHost == null ? null : new DatabaseCertificateRenewer(tls, files, databaseHost);
        this.tls = tls;
        this.files = files;
        this.roster = files.roster();
    }

    /**
     * Whether a third of the lifetime has passed. Expiry stops writes, so most of it is left for repairing a failure.
     */
    public static boolean isDue(X509Certificate certificate, Instant now) {
        return elapsedShare(certificate, now) >= 1.0 / 3;
    }

    /** The part of the lifetime that has passed: 0 at its start, 1 at its end. */
    public static double elapsedShare(X509Certificate certificate, Instant now) {
        Instant start = certificate.getNotBefore().toInstant();
        return (double) Duration.between(start, now).toMillis()
                / Duration.between(start, certificate.getNotAfter().toInstant()).toMillis();
    }

    /** Starts the periodic checks. */
    public void start() {
        var _ = scheduler.scheduleWithFixedDelay(this::check, 0, CHECK_SECONDS, TimeUnit.SECONDS);
    }

    /** The latest roster, which may not be stored yet. */
    public Roster roster() {
        return roster;
    }

    /** Accepts a roster if it is newer than the current one, and returns whether it is. Does not block. */
    public synchronized boolean offer(Roster received) {
        if (received.version() <= roster.version() || scheduler.isShutdown()) {
            return false;
        }
        roster = received;
        queueCheck();
        return true;
    }

    /**
     * Records that a master has read a heartbeat. Until then the agent may be waiting for its acceptance, and does not
     * ask for a database certificate: thousands of such agents would overload the join port. Does not block.
     */
    public synchronized void onHeard() {
        if (!heard && !scheduler.isShutdown()) {
            heard = true;
            queueCheck();
        }
    }

    private void queueCheck() {
        if (!checkQueued.getAndSet(true)) {
            scheduler.execute(this::check);
        }
    }

    /** Why the last check failed; null if it succeeded. */
    public @Nullable Problem problem() {
        return problem;
    }

    private void check() {
        checkQueued.set(false);
        Roster current = roster;
        try {
            files.update(current);
            List<X509Certificate> chain = Pem.readCertificates(files.certificate());
            Instant now = Instant.now();
            // The key of a removed master can be revoked only when no certificate depends on it.
            boolean issuerRemoved =
                    !Collections.disjoint(KeyIds.of(chain), current.removed().keySet());
            if ((issuerRemoved && current.version() > renewedAtVersion)
                    || (isDue(chain.get(0), now) && now.isAfter(renewedAt.plus(MIN_INTERVAL)))) {
                renew(current, chain.get(0));
                renewedAt = now;
                renewedAtVersion = current.version();
            }
            if (database != null && heard) {
                database.check(current, chain.get(0), now);
            }
            problem = null;
        } catch (JoinException | IOException | GeneralSecurityException | RuntimeException e) {
            Problem failure = Problem.warning(
                    ProblemCode.TLS_RENEWAL_FAILED,
                    "The agent cannot update its TLS files: " + ErrorText.of(e) + ". Its certificate expires at "
                            + tls.expiresAt() + ".",
                    "Make sure that the agent reaches the masters' join port and can write to " + files.path() + ".");
            if (!failure.equals(problem)) {
                LOG.warn("{}", failure);
            }
            problem = failure;
        }
    }

    private void renew(Roster current, X509Certificate old) throws JoinException, IOException {
        String text = JoinTransport.of(tls)
                .call(current.joinAddresses(), JoinRoute.RENEW_AGENT, JoinRequest.newBuilder(), Duration.ZERO)
                .body()
                .getChain();
        List<X509Certificate> chain = Pem.parseCertificates(text);
        String error = chain.get(0).getPublicKey().equals(old.getPublicKey())
                ? tls.validationError(chain)
                : "it is for another key";
        if (error != null) {
            throw new JoinException("the renewed certificate is unusable: " + error);
        }
        files.write(files.certificate(), text);
        tls.reload();
    }

    @Override
    public synchronized void close() {
        scheduler.shutdownNow();
    }
}
