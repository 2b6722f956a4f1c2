package org.haarbiter.link;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks periodically whether the files of a {@link Tls} were renewed. It has a thread of its own, so that no event loop waits for a
 * file system. Begins at once; for any thread.
 */
public final class TlsRenewal implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(TlsRenewal.class);
    private static final int LOOK_MILLIS = 2_000;
    private static final Duration SOON = Duration.ofDays(14);
    private static final Duration REMIND = Duration.ofDays(1);

    private final Tls tls;
    private final Clock clock;
    private final ScheduledExecutorService thread;

    // The rest belongs to the thread.
    private String before = "";
    private String told = "";
    private Instant reminded = Instant.MIN;

    /** Checks the files every two seconds, as in production. */
    public TlsRenewal(Tls tls) {
        this(tls, LOOK_MILLIS, Clock.systemUTC());
    }

    /** Checks the files every {@code lookMillis}. */
    TlsRenewal(Tls tls, int lookMillis, Clock clock) {
        this.tls = tls;
        this.clock = clock;
        this.thread = Executors.newSingleThreadScheduledExecutor(task -> {
            Thread made = new Thread(task, "tls-renewal");
            made.setDaemon(true);
            return made;
        });
        var unused = thread.scheduleWithFixedDelay(this::look, 0, lookMillis, TimeUnit.MILLISECONDS);
    }

    /**
     * The problems that an operator should mend: unusable files, a certificate that expires within two weeks, or admitting more peers
     * than necessary.
     */
    public List<Problem> problems() {
        String problem = tls.problem();
        if (!problem.isEmpty()) {
            return List.of(Problem.warning(
                    ProblemCode.TLS_FILES_UNUSABLE,
                    "The TLS files cannot be loaded: " + problem + ".",
                    "Fix the files. They are reloaded without a restart."));
        }
        List<Problem> found = new ArrayList<>(tls.weaknesses());
        Instant expires = tls.expires();
        if (!clock.instant().isBefore(expires.minus(SOON))) {
            found.add(Problem.warning(
                    ProblemCode.TLS_CERTIFICATE_EXPIRING,
                    "A certificate in the TLS files expires at " + expires + ".",
                    "Renew the certificate. It is reloaded without a restart."));
        }
        return found;
    }

    private void look() {
        try {
            tls.look();
            // A certificate and its key are two files: between the two the pair doesn't fit, and it's no mistake yet.
            String problem = tls.problem();
            if (problem.equals(before) && !problem.equals(told)) {
                told = problem;
                if (!problem.isEmpty()) {
                    LOG.warn("tls: {}", problem);
                }
            }
            before = problem;
            Instant now = clock.instant();
            if (problem.isEmpty()
                    && !problems().isEmpty()
                    && (reminded.equals(Instant.MIN) || !now.isBefore(reminded.plus(REMIND)))) {
                reminded = now;
                problems().forEach(each -> LOG.warn("{}", each));
            }
        } catch (RuntimeException e) {
            // A scheduled task that throws is never run again, and nobody hears of it.
            LOG.error("tls: looking for renewed files failed; it is tried again", e);
        }
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
