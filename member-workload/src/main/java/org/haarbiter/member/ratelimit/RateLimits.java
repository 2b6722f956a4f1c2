package org.haarbiter.member.ratelimit;

import com.alibaba.csp.sentinel.slots.block.flow.param.RollingParamEvent;
import com.alibaba.csp.sentinel.slots.statistic.base.LeapArray;
import com.alibaba.csp.sentinel.slots.statistic.base.UnaryLeapArray;
import com.alibaba.csp.sentinel.slots.statistic.base.WindowWrap;
import com.alibaba.csp.sentinel.slots.statistic.data.ParamMapBucket;
import io.prometheus.client.Counter;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.member.settings.TrafficRules;
import org.haarbiter.member.settings.TrafficRules.Caller;
import org.jspecify.annotations.Nullable;

/**
 * Admits or rejects requests by the {@link TrafficRules}. A request is counted only after it has passed every rule, so
 * a rejection consumes no budget. This class therefore uses Alibaba Sentinel's sliding windows directly: Sentinel's
 * slot chain takes a hot parameter's token before it checks the other rules. Thread-safe.
 */
public final class RateLimits {
    private static final Counter REJECTED = Counter.build(
                    "member_rate_limited_total", "Requests rejected with status 429.")
            .labelNames("caller", "rule")
            .register();

    private static final int WINDOW_MILLIS = 1_000;
    private static final int BUCKETS = 10;

    /**
     * One of several callers may use this multiple of what is still free, so that something always remains for the
     * others (the dynamic thresholds of Choudhury and Hahne). A single flood gets 90 % of the shared rate.
     */
    private static final int RATE_FACTOR = 9;

    /** The same for request threads. A single flood gets 75 % of them. */
    private static final int THREAD_FACTOR = 3;

    /** The rules, in the order in which they are checked. */
    public enum Rule {
        /** The rate for one member or account. */
        SUBJECT,
        /** The caller's rate. */
        CALLER,
        /** The rate of all callers together. */
        TOTAL,
        /** The caller's share of the request threads. */
        CONCURRENCY;

        /** The name in responses, reports and metrics. */
        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The rule that rejected a request, with a message for the client. */
    public record Rejection(Rule rule, String message) {}

    /**
     * One caller's traffic on this instance. Rates are admitted requests per second; counts and the peak cover the time
     * since the service started.
     *
     * @param rejected the number of rejected requests, by {@link Rule#label}
     */
    public record CallerTraffic(
            String caller,
            int limit,
            int reserved,
            long rate,
            long peakRate,
            long admitted,
            Map<String, Long> rejected) {}

    /** One caller's counters, which outlive a reload. */
    private static final class Usage {
        final UnaryLeapArray reserved = new UnaryLeapArray(BUCKETS, WINDOW_MILLIS);
        final UnaryLeapArray shared = new UnaryLeapArray(BUCKETS, WINDOW_MILLIS);
        final Map<String, Long> rejected = new TreeMap<>();
        int inProgress;
        long admitted;
        long peakRate;

        Usage(String caller) {
            for (Rule rule : Rule.values()) {
                rejected.put(rule.label(), 0L);
                // Prometheus cannot compute an increase from a series that was absent.
                REJECTED.labels(caller, rule.label()).inc(0);
            }
        }
    }

    /** Includes the caller, so that a flood cannot lock an account's user out of other applications. */
    private record SubjectKey(String caller, Object subject) {}

    /** Counts the most recently used subjects. Memory use is bounded; a hot subject is never the one to be evicted. */
    private static final class SubjectWindow extends LeapArray<ParamMapBucket> {
        private static final int CAPACITY = 4_000;

        SubjectWindow() {
            super(2, WINDOW_MILLIS);
        }

        @Override
        public ParamMapBucket newEmptyBucket(long millis) {
            return new ParamMapBucket(CAPACITY);
        }

        @Override
        protected WindowWrap<ParamMapBucket> resetWindowTo(WindowWrap<ParamMapBucket> bucket, long startMillis) {
            bucket.setValue(newEmptyBucket(startMillis));
            return bucket.resetTo(startMillis);
        }

        int count(SubjectKey key, long now) {
            var _ = currentWindow(now);
            int count = 0;
            for (ParamMapBucket bucket : values(now)) {
                count += bucket.get(RollingParamEvent.REQUEST_PASSED, key);
            }
            return count;
        }
    }

    private final int threads;
    private final Ticker ticker;
    private final long startNanos;
    private volatile TrafficRules rules;

    // Guarded by this.
    private final Map<String, Usage> usageByCaller = new HashMap<>();
    private final UnaryLeapArray shared = new UnaryLeapArray(BUCKETS, WINDOW_MILLIS);
    private final SubjectWindow subjectWindow = new SubjectWindow();
    private int sharedLimit;
    private int inProgress;

    /**
     * Creates limits with full budgets.
     *
     * @param threads the number of request threads that the callers share
     */
    public RateLimits(TrafficRules rules, int threads, Ticker ticker) {
        this.rules = rules;
        this.threads = threads;
        this.ticker = ticker;
        this.startNanos = ticker.nanos();
        apply(rules);
    }

    /** The rules in effect. */
    public TrafficRules rules() {
        return rules;
    }

    /** Replaces the rules. Requests that were already admitted count against the new limits. */
    public synchronized void apply(TrafficRules replacement) {
        rules = replacement;
        sharedLimit = replacement.shared();
        replacement.callers().values().forEach(this::usage);
    }

    /**
     * Checks and counts a request. If it is admitted, call {@link #release} when it ends.
     *
     * @param subjects the validated member ID and account that the request is about; may be empty
     * @return null if the request is admitted
     */
    public synchronized @Nullable Rejection tryAcquire(Caller caller, List<?> subjects) {
        long now = nowMillis();
        Usage usage = usage(caller);
        for (Object subject : subjects) {
            if (subjectWindow.count(new SubjectKey(caller.name(), subject), now) >= rules.perSubject()) {
                return reject(caller, Rule.SUBJECT, rules.perSubject() + " requests per second for " + subject);
            }
        }
        long usedReserved = caller.reserved() == 0 ? 0 : count(usage.reserved, now);
        long usedShared = count(usage.shared, now);
        boolean reserved = usedReserved < caller.reserved();
        // A caller whose rate is the whole total, as by default, is told about the total.
        if (usedReserved + usedShared >= caller.rate() && caller.rate() < rules.total()) {
            return reject(caller, Rule.CALLER, "its limit of " + caller.rate() + " requests per second");
        }
        if (!reserved && !withinShare(usedShared, sharedLimit - count(shared, now), RATE_FACTOR)) {
            return reject(caller, Rule.TOTAL, "its share of " + rules.total() + " requests per second in total");
        }
        if (!withinShare(usage.inProgress, threads - inProgress, THREAD_FACTOR)) {
            return reject(caller, Rule.CONCURRENCY, "its share of " + threads + " concurrent requests");
        }
        for (Object subject : subjects) {
            subjectWindow
                    .currentWindow(now)
                    .value()
                    .add(RollingParamEvent.REQUEST_PASSED, 1, new SubjectKey(caller.name(), subject));
        }
        if (reserved) {
            usage.reserved.currentWindow(now).value().increment();
        } else {
            usage.shared.currentWindow(now).value().increment();
            shared.currentWindow(now).value().increment();
        }
        usage.admitted++;
        usage.peakRate = Math.max(usage.peakRate, usedReserved + usedShared + 1);
        usage.inProgress++;
        inProgress++;
        return null;
    }

    /** Ends a request that {@link #tryAcquire} admitted. */
    public synchronized void release(Caller caller) {
        usage(caller).inProgress--;
        inProgress--;
    }

    /** The traffic of each caller in the current rules, sorted by name. */
    public synchronized List<CallerTraffic> report() {
        long now = nowMillis();
        return rules.callers().values().stream()
                .map(caller -> {
                    Usage usage = usage(caller);
                    return new CallerTraffic(
                            caller.name(),
                            caller.rate(),
                            caller.reserved(),
                            count(usage.reserved, now) + count(usage.shared, now),
                            usage.peakRate,
                            usage.admitted,
                            new TreeMap<>(usage.rejected));
                })
                .toList();
    }

    private boolean withinShare(long used, long free, int factor) {
        return rules.callers().size() == 1 ? free > 0 : used < factor * free;
    }

    private Rejection reject(Caller caller, Rule rule, String limit) {
        usage(caller).rejected.merge(rule.label(), 1L, Long::sum);
        REJECTED.labels(caller.name(), rule.label()).inc();
        return new Rejection(rule, "caller '" + caller.name() + "' exceeds " + limit);
    }

    private Usage usage(Caller caller) {
        return usageByCaller.computeIfAbsent(caller.name(), Usage::new);
    }

    private long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(ticker.nanos() - startNanos);
    }

    private static long count(UnaryLeapArray window, long now) {
        // Expires the bucket that is exactly one window old.
        var _ = window.currentWindow(now);
        long count = 0;
        for (LongAdder bucket : window.values(now)) {
            count += bucket.sum();
        }
        return count;
    }
}
