package org.haarbiter.member.store;

import io.prometheus.client.Counter;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.ratelimit.CallerContext;

/**
 * Makes requests wait for a row in the service rather than in the server, where each would occupy one of the group's
 * few connections. The number of waiting threads is bounded too. Thread-safe.
 */
final class RowLockQueue {
    private static final Counter CONFLICTS = Counter.build(
                    "member_lock_conflicts_total", "The operations that failed because a row was locked or busy.")
            .register();

    /** The limit for each caller, over all rows. */
    static final int MAX_WAITERS = 96;

    /** More than the default of {@code rate-limits.per-subject}, so that a burst within that limit gets no 503. */
    private static final int MAX_WAITERS_PER_ROW = 64;

    private static final long MIN_TIMEOUT_NANOS = 1_000_000_000;
    private static final long MIN_PAUSE_NANOS = 2_000_000;
    private static final long MAX_PAUSE_NANOS = 100_000_000;

    interface Call<T> {
        T run() throws ShardException;
    }

    /** @param users the calls that hold the permit or wait for it */
    private record Row(Semaphore permit, int users) {}

    private final Map<Object, Row> rows = new ConcurrentHashMap<>();
    private final Map<String, Semaphore> waitersByCaller = new ConcurrentHashMap<>();
    private final long timeoutNanos;

    RowLockQueue(long timeoutNanos) {
        this.timeoutNanos = Math.max(MIN_TIMEOUT_NANOS, timeoutNanos);
    }

    /** Like {@link #retry(Call)}, but after the earlier calls with an equal key have finished. */
    <T> T serialize(String group, Object key, Call<T> call) throws ShardException {
        long deadline = System.nanoTime() + timeoutNanos;
        Row row = Objects.requireNonNull(rows.merge(
                key, new Row(new Semaphore(1, true), 1), (old, first) -> new Row(old.permit(), old.users() + 1)));
        try {
            if (!acquire(row)) {
                CONFLICTS.inc();
                throw ShardException.lockConflict(
                        group, false, "group " + group + ": earlier requests for " + key + " are still waiting", null);
            }
            try {
                return retry(call, deadline);
            } finally {
                row.permit().release();
            }
        } finally {
            rows.computeIfPresent(key, (same, old) -> old.users() == 1 ? null : new Row(old.permit(), old.users() - 1));
        }
    }

    /** Each caller has its own limit, so that a flood on a few rows does not fail other callers' brief waits. */
    private Semaphore waiters() {
        return waitersByCaller.computeIfAbsent(CallerContext.current().name(), name -> new Semaphore(MAX_WAITERS));
    }

    private boolean acquire(Row row) {
        if (row.permit().tryAcquire()) {
            return true;
        }
        if (row.users() > MAX_WAITERS_PER_ROW || !waiters().tryAcquire()) {
            return false;
        }
        try {
            return row.permit().tryAcquire(timeoutNanos, TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        } finally {
            waiters().release();
        }
    }

    /** Runs the call, and repeats it until the timeout while it fails with a lock conflict. */
    <T> T retry(Call<T> call) throws ShardException {
        return retry(call, System.nanoTime() + timeoutNanos);
    }

    private <T> T retry(Call<T> call, long deadlineNanos) throws ShardException {
        ShardException unknownOutcome = null;
        for (long pause = MIN_PAUSE_NANOS; ; pause = Math.min(MAX_PAUSE_NANOS, 2 * pause)) {
            try {
                return call.run();
            } catch (ShardException e) {
                // A later failure does not show that an earlier commit failed.
                unknownOutcome = e.outcomeUnknown() ? e : unknownOutcome;
                if (!e.isLockConflict()
                        || System.nanoTime() - deadlineNanos >= 0
                        || !waiters().tryAcquire()) {
                    CONFLICTS.inc(e.isLockConflict() ? 1 : 0);
                    throw Objects.requireNonNullElse(unknownOutcome, e);
                }
                LockSupport.parkNanos(pause);
                waiters().release();
            }
        }
    }
}
