package org.haarbiter.master.pki;

import java.io.IOException;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.common.join.CertificateRenewer;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.join.JoinRoute;
import org.haarbiter.common.join.JoinTransport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.protocol.InitialTokenMessage;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.master.core.enrollment.Enrollments.Holder;
import org.haarbiter.master.raft.ReplicatedLog;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The background work of a master with a built-in CA: it renews the master's certificates, registers the master with
 * the leader, and keeps the roster current and password rotations going. Its threads start immediately. Thread-safe.
 */
public final class CaMaintenance implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CaMaintenance.class);
    private static final int ROSTER_INTERVAL_MILLIS = 200;
    private static final int REGISTER_INTERVAL_MILLIS = 500;
    private static final int RENEW_INTERVAL_MILLIS = 5_000;

    private static final Duration INTERMEDIATE_RETRY = Duration.ofHours(1);
    /** The root key may be offline on purpose, so an intermediate is reported only late in its lifetime. */
    private static final double INTERMEDIATE_WARNING_SHARE = 0.8;

    private final String name;
    private final MasterAddresses self;
    private final TlsContext tls;
    private final CertificateAuthority ca;
    private final EnrollmentService service;
    private final ReplicatedLog log;
    /** A thread for each task, so that an unreachable master does not delay a revocation. */
    private final ScheduledExecutorService scheduler =
            Executors.newScheduledThreadPool(3, DaemonThreads.factory("ca-maintenance"));

    private final ConcurrentSkipListMap<String, String> failures = new ConcurrentSkipListMap<>();
    private volatile Instant intermediateRequestedAt = Instant.EPOCH;

    @FunctionalInterface
    private interface Task {
        void run() throws IOException, GeneralSecurityException, JoinException, JoinRejectedException;
    }

    /** Starts the work for the master with this name and these addresses. */
    public CaMaintenance(
            String name,
            MasterAddresses self,
            TlsContext tls,
            CertificateAuthority ca,
            EnrollmentService service,
            ReplicatedLog log) {
        this.name = name;
        this.self = self;
        this.tls = tls;
        this.ca = ca;
        this.service = service;
        this.log = log;
        repeat("renew its certificates", RENEW_INTERVAL_MILLIS, this::renew);
        repeat("register with the leader", REGISTER_INTERVAL_MILLIS, this::register);
        repeat("update the roster", ROSTER_INTERVAL_MILLIS, this::updateRoster);
    }

    /** A task that failed at its last attempt; null if there is none. */
    public @Nullable Problem problem() {
        Map.Entry<String, String> failure = failures.firstEntry();
        return failure == null
                ? null
                : Problem.warning(
                        ProblemCode.TLS_RENEWAL_FAILED,
                        "This master cannot " + failure.getKey() + ": " + failure.getValue() + ".",
                        "Check the files in " + ca.files().path()
                                + ", and that the masters reach each other's join port.");
    }

    private void repeat(String description, int intervalMillis, Task task) {
        Runnable attempt = () -> {
            try {
                task.run();
                failures.remove(description);
            } catch (IOException
                    | GeneralSecurityException
                    | JoinException
                    | JoinRejectedException
                    | RuntimeException e) {
                String message = ErrorText.of(e);
                if (!message.equals(failures.put(description, message)) && !scheduler.isShutdown()) {
                    LOG.warn("this master cannot {}, and will retry: {}", description, message);
                }
            }
        };
        var _ = scheduler.scheduleWithFixedDelay(attempt, 0, intervalMillis, TimeUnit.MILLISECONDS);
    }

    private void updateRoster() throws IOException, JoinRejectedException {
        ca.files().update(service.state().roster());
        if (self.raft().equals(log.leader()) && service.isLeading()) {
            // A restored log lacks the revocations after its backup. The file never loses one.
            service.restoreRevocations(name, ca.files().roster().revokedKeys());
            service.reconcileRoster();
            service.reconcileWriteName();
            service.advancePasswords();
        }
    }

    private void register() throws IOException, JoinException {
        if (log.leader() == null && log.members().contains(self.raft())) {
            // A voter learns of the leader through Raft. Only a joining master has to look for it.
            return;
        }
        Holder holder = EnrollmentService.holder("", name, ca.intermediate(), self.hosts(), self);
        JoinRequest.Builder request = JoinRequest.newBuilder().setAddresses(EnrollmentService.toMessage(self));
        if (Files.exists(ca.initialTokenFile())) {
            for (String line : Files.readAllLines(ca.initialTokenFile())) {
                request.addInitialTokens(
                        InitialTokenMessage.parseFrom(Base64.getDecoder().decode(line)));
            }
        } else if (service.isRecorded(holder) && !service.state().isJoining(holder)) {
            return;
        }
        call(JoinRoute.REGISTER, request);
        if (request.getInitialTokensCount() > 0) {
            Files.delete(ca.initialTokenFile());
        }
    }

    private void renew() throws IOException, GeneralSecurityException, JoinException {
        List<X509Certificate> chain = ca.intermediate();
        String error = tls.validationError(chain);
        if (error != null) {
            throw new JoinException(ca.intermediateFile() + " is unusable: " + error);
        }
        ca.renewLocalCertificates(name, self.hosts());
        tls.reload();
        Instant now = ca.clock().instant();
        // A longer chain depends on another master's intermediate, which could then not be revoked.
        if ((chain.size() > 1 || CertificateRenewer.isDue(chain.get(0), now))
                && service.isMastersKey(name, chain.get(0))
                && now.isAfter(intermediateRequestedAt.plus(INTERMEDIATE_RETRY))) {
            intermediateRequestedAt = now;
            renewIntermediate(chain.get(0));
        }
        X509Certificate current = ca.intermediate().get(0);
        if (CertificateRenewer.elapsedShare(current, now) > INTERMEDIATE_WARNING_SHARE) {
            throw new JoinException(
                    "its intermediate CA expires at " + current.getNotAfter().toInstant()
                            + ", and only a master with root.key, or your company CA, can renew it");
        }
    }

    private void renewIntermediate(X509Certificate old) throws IOException, GeneralSecurityException, JoinException {
        List<X509Certificate> renewed;
        try {
            renewed = Pem.parseCertificates(
                    call(JoinRoute.RENEW_INTERMEDIATE, JoinRequest.newBuilder()).getChain());
        } catch (JoinException e) {
            LOG.info(
                    "the intermediate CA stays valid until {}: {}",
                    old.getNotAfter().toInstant(),
                    e.getMessage());
            return;
        }
        if (tls.validationError(renewed) != null
                || !renewed.get(0).getPublicKey().equals(old.getPublicKey())) {
            throw new JoinException("the renewed intermediate CA is invalid; root.key must belong to ca.crt");
        }
        ca.files().write(ca.intermediateFile(), Pem.encode(renewed));
        ca.renewLocalCertificates(name, self.hosts());
        tls.reload();
    }

    private JoinResponse call(JoinRoute route, JoinRequest.Builder request) throws JoinException {
        List<HostPort> masters = Stream.concat(
                        Stream.ofNullable(self.join()), ca.files().roster().joinAddresses().stream())
                .distinct()
                .toList();
        return JoinTransport.of(tls)
                .call(masters, route, request, Duration.ZERO)
                .body();
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
