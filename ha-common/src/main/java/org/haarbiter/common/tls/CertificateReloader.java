package org.haarbiter.common.tls;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Periodically reloads the files of a {@link TlsContext} when they change. Uses its own thread, which starts
 * immediately, so that no event loop blocks on the file system. Thread-safe.
 */
public final class CertificateReloader implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateReloader.class);
    private static final int POLL_MILLIS = 2_000;
    private static final Duration WARNING_PERIOD = Duration.ofDays(30);
    private static final Duration CRITICAL_PERIOD = Duration.ofDays(14);
    private static final Duration REMINDER_INTERVAL = Duration.ofDays(1);

    private final TlsContext tls;
    private final Clock clock;
    private final ScheduledExecutorService scheduler;

    // Confined to the scheduler thread.
    private String previousProblem = "";
    private String loggedProblem = "";
    private Instant lastReminder = Instant.MIN;

    /** Checks the files every two seconds, as in production. */
    public CertificateReloader(TlsContext tls) {
        this(tls, POLL_MILLIS, Clock.systemUTC());
    }

    /** Checks the files every {@code pollMillis}. */
    CertificateReloader(TlsContext tls, int pollMillis, Clock clock) {
        this.tls = tls;
        this.clock = clock;
        this.scheduler = Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("certificate-reloader"));
        var _ = scheduler.scheduleWithFixedDelay(this::poll, 0, pollMillis, TimeUnit.MILLISECONDS);
    }

    /**
     * The problems that an operator should fix: unusable files, an {@link #expiry}, or admitting more peers than
     * necessary.
     */
    public List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        String problem = tls.problem();
        if (problem.isEmpty()) {
            problems.addAll(tls.weaknesses());
        } else {
            problems.add(Problem.warning(
                    ProblemCode.TLS_FILES_UNUSABLE,
                    "The TLS files cannot be loaded: " + problem + ".",
                    "Fix the files. They are reloaded without a restart."));
        }
        // Also with unusable files: after a failed renewal the old certificate is still in use.
        Problem expiry = expiry();
        if (expiry != null) {
            problems.add(expiry);
        }
        return problems;
    }

    /**
     * A warning from 30 days before a certificate in use expires, a critical problem from 14 days before; otherwise
     * null. A short-lived certificate must also be in the last quarter or eighth of its lifetime, because cert-manager
     * and step-ca renew in the last third.
     */
    public @Nullable Problem expiry() {
        Instant now = clock.instant();
        List<CertificateValidity> ending = tls.validities().stream()
                .filter(validity -> validity.endsWithin(now, WARNING_PERIOD, 4))
                .sorted(Comparator.comparing(CertificateValidity::end))
                .toList();
        if (ending.isEmpty()) {
            return null;
        }
        Instant expires = ending.get(0).end();
        Problem problem = Problem.warning(
                ProblemCode.TLS_CERTIFICATE_EXPIRING,
                "A certificate in the TLS files " + (now.isBefore(expires) ? "expires" : "expired") + " at " + expires
                        + ". Expiry closes open connections. Certificates that were issued together expire together, and then"
                        + " every primary loses its lease and all writes stop.",
                "Renew the certificates of all masters and agents. They are reloaded without a restart.");
        return ending.stream().anyMatch(validity -> validity.endsWithin(now, CRITICAL_PERIOD, 8))
                ? problem.withSeverity(Severity.CRITICAL)
                : problem;
    }

    private void poll() {
        try {
            tls.reload();
            // Certificate and key are separate files and briefly mismatch during a renewal, so log only a problem that
            // persists.
            String problem = tls.problem();
            if (problem.equals(previousProblem) && !problem.equals(loggedProblem)) {
                loggedProblem = problem;
                if (!problem.isEmpty()) {
                    LOG.warn("tls: {}", problem);
                }
            }
            previousProblem = problem;
            Instant now = clock.instant();
            if (problem.isEmpty()
                    && !problems().isEmpty()
                    && (lastReminder.equals(Instant.MIN) || !now.isBefore(lastReminder.plus(REMINDER_INTERVAL)))) {
                lastReminder = now;
                problems().forEach(each -> LOG.warn("{}", each));
            }
        } catch (RuntimeException e) {
            // An uncaught exception would silently cancel the scheduled task.
            LOG.error("tls: cannot check for renewed files; will retry", e);
        }
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
