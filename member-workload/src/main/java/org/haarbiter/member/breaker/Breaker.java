package org.haarbiter.member.breaker;

import io.github.resilience4j.circuitbreaker.CircuitBreaker;
import io.github.resilience4j.circuitbreaker.CircuitBreakerConfig;
import io.prometheus.client.Counter;
import io.prometheus.client.Gauge;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.common.os.DaemonThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The circuit breaker of one dependency. It opens when half of the last {@value #WINDOW} calls failed, or half were
 * slow. It then admits one trial call after each pause, and closes when one succeeds in time. Thread-safe.
 */
public final class Breaker {
    private static final Logger LOG = LoggerFactory.getLogger(Breaker.class);
    private static final Gauge OPEN = Gauge.build(
                    "member_breaker_open", "1 while a dependency's circuit breaker is open or half-open.")
            .labelNames("kind", "name")
            .register();
    private static final Counter REJECTED = Counter.build(
                    "member_breaker_rejected_calls_total", "The calls that a circuit breaker rejected or diverted.")
            .labelNames("kind", "name")
            .register();

    /** Small, so that a breaker opens within seconds even for one group in a thousand, which gets few calls. */
    private static final int WINDOW = 6;

    private static final int THRESHOLD_PERCENT = 50;

    /** A kind of call, with the duration from which it is slow, and the pause between trial calls, in ms. */
    public enum Kind {
        GROUP(150, 100),
        REPLICAS(150, 500),
        CACHE(50, 500),
        /** Separate from reads, because a batch takes longer, and a slow cache must still be kept up to date. */
        CACHE_UPDATES(2_000, 100),
        /** Only the first connection; the client follows failovers itself. It logs every failed attempt. */
        SENTINELS(5_000, 2_000),
        /** Searches by platform. */
        SEARCH(1_000, 500),
        /** Separate from searches by platform, which take longer and have no other source. */
        SEARCH_READS(500, 500),
        SEARCH_UPDATES(2_000, 100),
        STREAM(800, 100);

        private final int slowMillis;
        private final int pauseMillis;

        Kind(int slowMillis, int pauseMillis) {
            this.slowMillis = slowMillis;
            this.pauseMillis = pauseMillis;
        }

        /**
         * Whether a dependency that is only slow gets all calls. An update takes several calls in a row, and would
         * never finish if each slow one caused the next to be rejected.
         */
        private boolean admitsSlowCalls() {
            return this == CACHE_UPDATES || this == SEARCH_UPDATES || this == STREAM;
        }
    }

    /** A call to the dependency. */
    public interface Call<T, E extends Exception> {
        /** Makes the call, which must have a timeout. */
        T run() throws E;
    }

    private final CircuitBreaker breaker;
    private final Counter.Child rejected;
    private final Kind kind;
    private final Predicate<Throwable> isFailure;
    private volatile boolean lastCallFailed;

    /** Creates a closed breaker. The name identifies the dependency in metrics and messages. */
    public Breaker(Kind kind, String name) {
        this(kind, name, failure -> true);
    }

    /** Creates a closed breaker that counts only some exceptions as failures, and the others as responses. */
    public Breaker(Kind kind, String name, Predicate<Throwable> isFailure) {
        this.kind = kind;
        this.isFailure = isFailure;
        String label = EnumLabels.kebab(kind);
        this.breaker = CircuitBreaker.of(
                label + " " + name,
                CircuitBreakerConfig.custom()
                        .slidingWindowSize(WINDOW)
                        .minimumNumberOfCalls(WINDOW / 2)
                        .failureRateThreshold(THRESHOLD_PERCENT)
                        .slowCallRateThreshold(THRESHOLD_PERCENT)
                        .slowCallDurationThreshold(Duration.ofMillis(kind.slowMillis))
                        .waitDurationInOpenState(Duration.ofMillis(kind.pauseMillis))
                        .permittedNumberOfCallsInHalfOpenState(1)
                        .recordException(isFailure)
                        .clock(new MonotonicClock())
                        .build());
        this.rejected = REJECTED.labels(label, name);
        Gauge.Child open = OPEN.labels(label, name);
        open.set(0);
        breaker.getEventPublisher().onStateTransition(event -> {
            open.set(isOpen() ? 1 : 0);
            if (event.getStateTransition().getFromState() == CircuitBreaker.State.CLOSED) {
                LOG.warn(
                        "the circuit breaker of {} {} opened: calls fail or take over {} ms",
                        label,
                        name,
                        kind.slowMillis);
            } else if (event.getStateTransition().getToState() == CircuitBreaker.State.CLOSED) {
                LOG.info("the circuit breaker of {} {} closed", label, name);
            }
        });
    }

    /** Whether the dependency counts as failing or slow. */
    public boolean isOpen() {
        return breaker.getState() != CircuitBreaker.State.CLOSED;
    }

    /**
     * Makes a call unless the breaker rejects it. An open breaker for updates does so only after a failed call.
     *
     * @param rejection creates the exception for a rejected call from a message
     */
    public <T, E extends Exception> T call(Call<T, E> call, Function<String, E> rejection) throws E {
        if (!breaker.tryAcquirePermission() && (lastCallFailed || !kind.admitsSlowCalls())) {
            rejected.inc();
            throw rejection.apply("the circuit breaker of " + breaker.getName() + " is open");
        }
        return record(call);
    }

    /** Makes a call even if the breaker is open, and records its outcome and duration. */
    public <T, E extends Exception> T record(Call<T, E> call) throws E {
        long startNanos = System.nanoTime();
        try {
            T result = call.run();
            lastCallFailed = false;
            breaker.onSuccess(System.nanoTime() - startNanos, TimeUnit.NANOSECONDS);
            return result;
        } catch (Exception e) {
            lastCallFailed = isFailure.test(e);
            breaker.onError(System.nanoTime() - startNanos, TimeUnit.NANOSECONDS, e);
            throw e;
        }
    }

    /** Records a failure that occurred outside {@link #record}. */
    public void recordFailure(Exception failure) {
        lastCallFailed = isFailure.test(failure);
        breaker.onError(0, TimeUnit.NANOSECONDS, failure);
    }

    /**
     * Returns whether the caller should use another source. If a trial call is due, runs it on a thread of its own, so
     * that no client waits for it.
     */
    public boolean diverts(Call<?, ?> trial) {
        if (!isOpen()) {
            return false;
        }
        rejected.inc();
        if (breaker.tryAcquirePermission()) {
            DaemonThreads.create("breaker-trial", () -> {
                        try {
                            Object _ = record(trial);
                        } catch (Exception e) {
                            LOG.debug("the trial call to {} failed", breaker.getName(), e);
                        }
                    })
                    .start();
        }
        return true;
    }

    /** By default the library times its pause by the wall clock, so setting that back would keep a breaker open. */
    private static final class MonotonicClock extends Clock {
        @Override
        public Instant instant() {
            return Instant.ofEpochSecond(0, System.nanoTime());
        }

        @Override
        public ZoneId getZone() {
            return ZoneOffset.UTC;
        }

        @Override
        public Clock withZone(ZoneId zone) {
            return this;
        }
    }
}
