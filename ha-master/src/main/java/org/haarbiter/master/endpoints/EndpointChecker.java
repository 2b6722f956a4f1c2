package org.haarbiter.master.endpoints;

import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs health checks on every endpoint in the replicated state, on every master. One thread runs all checks. Each
 * endpoint has its own schedule and one check at a time. At most {@link #MAX_CONCURRENT} endpoints are checked at once.
 */
public final class EndpointChecker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EndpointChecker.class);

    /** The maximum number of concurrent connections. Further checks are queued. */
    static final int MAX_CONCURRENT = 512;

    private static final int MAX_INITIAL_DELAY_MILLIS = 500;
    private static final int RESULT_TTL_INTERVALS = 3;

    private record EndpointKey(String group, String endpoint) implements Comparable<EndpointKey> {
        @Override
        public int compareTo(EndpointKey other) {
            int byGroup = group.compareTo(other.group);
            return byGroup != 0 ? byGroup : endpoint.compareTo(other.endpoint);
        }
    }

    private final MultiThreadIoEventLoopGroup threads = new MultiThreadIoEventLoopGroup(
            1, new DefaultThreadFactory("endpoint-checks", true), NioIoHandler.newFactory());
    private final EventLoop loop = threads.next();
    private final TlsClientContexts tls = new TlsClientContexts();
    private final Ticker ticker;
    private final RandomGenerator random;

    // These three fields are confined to the event loop.
    private final TreeMap<EndpointKey, Target> targets = new TreeMap<>();
    private final ArrayDeque<Target> waiting = new ArrayDeque<>();
    private int inFlight;

    /**
     * Creates an idle checker; no thread starts before {@link #setEndpoints}.
     *
     * @param random the source of scheduling jitter; used by one thread
     */
    public EndpointChecker(Ticker ticker, RandomGenerator random) {
        this.ticker = ticker;
        this.random = random;
    }

    /**
     * Sets the endpoints to check. Thread-safe; does not block. An endpoint whose check is unchanged keeps its state.
     */
    public void setEndpoints(SortedMap<String, EndpointGroup> groups) {
        loop.execute(() -> reconcile(groups));
    }

    /** Returns this master's current check results. Thread-safe; fails after {@link #close}. */
    public CompletableFuture<EndpointReport> report() {
        return CompletableFuture.supplyAsync(this::buildReport, loop);
    }

    private void reconcile(SortedMap<String, EndpointGroup> groups) {
        TreeMap<EndpointKey, Target> before = new TreeMap<>(targets);
        targets.clear();
        for (EndpointGroup group : groups.values()) {
            for (Map.Entry<String, CheckedEndpoint> entry : group.endpoints().entrySet()) {
                EndpointKey key = new EndpointKey(group.name(), entry.getKey());
                String address = entry.getValue().address();
                Target target = before.get(key);
                if (target != null && target.address.equals(address) && target.check.equals(group.check())) {
                    before.remove(key);
                } else {
                    target = new Target(key, address, group.check());
                    target.schedule(random.nextInt(
                            Math.min(MAX_INITIAL_DELAY_MILLIS, group.check().intervalMillis())));
                }
                target.setIndex = group.setIndex();
                targets.put(key, target);
            }
        }
        before.values().forEach(Target::cancel);
    }

    private EndpointReport buildReport() {
        TreeMap<String, TreeMap<String, EndpointReport.CheckResult>> results = new TreeMap<>();
        TreeMap<String, Long> setIndexes = new TreeMap<>();
        targets.forEach((key, target) -> {
            setIndexes.put(key.group(), target.setIndex);
            EndpointReport.CheckResult result = target.latestResult();
            if (result != null) {
                results.computeIfAbsent(key.group(), g -> new TreeMap<>()).put(key.endpoint(), result);
            }
        });
        TreeMap<String, EndpointReport.GroupResults> groups = new TreeMap<>();
        setIndexes.forEach((group, setIndex) -> groups.put(
                group, new EndpointReport.GroupResults(setIndex, results.getOrDefault(group, new TreeMap<>()))));
        return new EndpointReport(groups);
    }

    /** Cancels all checks and waits for the thread to stop. */
    @Override
    public void close() {
        loop.submit(() -> reconcile(new TreeMap<>())).awaitUninterruptibly();
        threads.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
    }

    /** One endpoint and its known state. Confined to the event loop. */
    private final class Target {
        private final EndpointKey key;
        private final String address;
        private final EndpointCheck check;
        private final RiseFallCounter riseFall;
        private long setIndex;
        private long startedNanos;
        private long lastResultNanos;
        private String detail = "";
        private EndpointReport.ClusterView cluster = EndpointReport.ClusterView.NONE;
        /** The number of consecutive checks that found {@link #cluster}, up to {@code fall}. */
        private int clusterCount;

        private boolean cancelled;
        private @Nullable ScheduledFuture<?> nextProbe;
        private @Nullable EndpointProbe probe;

        Target(EndpointKey key, String address, EndpointCheck check) {
            this.key = key;
            this.address = address;
            this.check = check;
            this.riseFall = new RiseFallCounter(check.rise(), check.fall());
        }

        void schedule(long millis) {
            nextProbe = loop.schedule(this::probeOrEnqueue, millis, TimeUnit.MILLISECONDS);
        }

        void cancel() {
            cancelled = true;
            if (nextProbe != null) {
                nextProbe.cancel(false);
            }
            if (probe != null) {
                probe.cancel();
            }
        }

        private void probeOrEnqueue() {
            if (inFlight < MAX_CONCURRENT) {
                startProbe();
            } else {
                waiting.add(this);
            }
        }

        private void startProbe() {
            inFlight++;
            startedNanos = ticker.nanos();
            EndpointProbe newProbe = new EndpointProbe(loop, tls, ticker, address, check, this::onProbeDone);
            probe = newProbe;
            try {
                newProbe.start();
            } catch (RuntimeException e) {
                // A local error must not count against the endpoint.
                LOG.error("cannot check endpoint {} of {}", key.endpoint(), key.group(), e);
                newProbe.cancel();
            }
        }

        private void onProbeDone(EndpointProbe.Outcome outcome) {
            inFlight--;
            probe = null;
            if (!cancelled) {
                recordOutcome(outcome);
                long elapsedMillis = TimeUnit.NANOSECONDS.toMillis(ticker.nanos() - startedNanos);
                int jitterMillis = Math.max(1, check.intervalMillis() / 10);
                schedule(Math.max(
                        0, check.intervalMillis() - jitterMillis + random.nextInt(2 * jitterMillis) - elapsedMillis));
            }
            Target queued = waiting.poll();
            while (queued != null && queued.cancelled) {
                queued = waiting.poll();
            }
            if (queued != null) {
                queued.startProbe();
            }
        }

        private void recordOutcome(EndpointProbe.Outcome outcome) {
            if (outcome.result() == EndpointProbe.Result.UNKNOWN) {
                LOG.warn("endpoint {} of {}: {}", key.endpoint(), key.group(), outcome.detail());
                return;
            }
            Boolean before = riseFall.healthy();
            riseFall.recordResult(outcome.result() == EndpointProbe.Result.SUCCESS);
            lastResultNanos = ticker.nanos();
            detail = outcome.detail();
            clusterCount = outcome.cluster().equals(cluster) ? Math.min(clusterCount + 1, check.fall()) : 1;
            cluster = outcome.cluster();
            if (before == null || !before.equals(riseFall.healthy())) {
                LOG.info(
                        "endpoint {} of {} ({} at {}) is {}: {}",
                        key.endpoint(),
                        key.group(),
                        check.describe(),
                        address,
                        Boolean.TRUE.equals(riseFall.healthy()) ? "healthy" : "unhealthy",
                        detail);
            }
        }

        /** The latest result for this endpoint; null if there is none or it is stale. */
        EndpointReport.@Nullable CheckResult latestResult() {
            Boolean healthy = riseFall.healthy();
            long ttlMillis = (long) RESULT_TTL_INTERVALS * check.intervalMillis() + check.timeoutMillis();
            if (healthy == null || ticker.nanos() - lastResultNanos > TimeUnit.MILLISECONDS.toNanos(ttlMillis)) {
                return null;
            }
            return new EndpointReport.CheckResult(
                    healthy,
                    riseFall.consecutiveOpposite() == 0
                            ? detail
                            : detail + " (" + riseFall.consecutiveOpposite() + " of "
                                    + (healthy ? check.fall() : check.rise()) + " in a row)",
                    // Endpoints are checked at different moments, so a change would look like a disagreement at first.
                    check.kind().isProtocol() && clusterCount == check.fall() ? cluster : null);
        }
    }
}
