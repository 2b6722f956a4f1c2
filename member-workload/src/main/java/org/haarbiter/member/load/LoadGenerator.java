package org.haarbiter.member.load;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedWriter;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.SynchronizedHistogram;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;

/**
 * Simulates clients that bind accounts, sometimes the same account to two members, and unbind some. The load is
 * open-loop: requests are sent on schedule however slow the service is, and latency is measured from their due time. A
 * request with an unknown outcome is retried with the same token. Uses only the service's HTTP API.
 */
public final class LoadGenerator {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int OK = 200;
    private static final int NOT_FOUND = 404;
    private static final int CONFLICT = 409;
    private static final int SERVER_ERROR = 500;
    private static final int TOO_MANY_REQUESTS = 429;
    private static final int HISTOGRAM_DIGITS = 3;
    private static final int PLATFORMS = 20;
    private static final int MAX_IN_FLIGHT = 5_000;
    private static final long INITIAL_BACKOFF_MILLIS = 50;
    private static final long MAX_BACKOFF_MILLIS = 1_000;
    private static final int SETTLE_SECONDS = 30;

    /** The time allowed after an outage for the delayed requests to complete. */
    private static final long RECOVERY_MILLIS = 1_000;

    /**
     * Request latencies, measured from the due time.
     *
     * @param count the number of requests
     */
    public record Latency(long count, long p50Millis, long p99Millis, long maxMillis) {
        static Latency of(Histogram millis) {
            return new Latency(
                    millis.getTotalCount(),
                    millis.getValueAtPercentile(50),
                    millis.getValueAtPercentile(99),
                    millis.getMaxValue());
        }

        @Override
        public String toString() {
            return count == 0
                    ? "none"
                    : String.format("p50 %,d ms, p99 %,d ms, max %,d ms", p50Millis, p99Millis, maxMillis);
        }
    }

    /**
     * Statistics of member reads, which are never retried.
     *
     * @param failed the reads that were rejected or got no response
     * @param fromCache the successful reads that were served from a cache
     * @param staleReads the successful reads without a minimum version that were older than an acknowledged version
     */
    public record Reads(Latency latency, int failed, int fromCache, int staleReads) {}

    /**
     * The results of a load run.
     *
     * @param unknown requests still unresolved 30 seconds after the last one was due, because the service did not
     *     recover
     * @param longestGapMillis the longest time without an acknowledged binding while requests were being sent
     * @param all the latency of all bindings
     * @param before the latency of the bindings that completed before the longest gap
     * @param during the latency of the bindings that waited in that gap, or were due within a second after it
     * @param after the latency of the remaining bindings
     * @param violations responses that were older than the required version, or did not find an acknowledged member;
     *     must be 0
     * @param retries the number of binding retries, by response status or connection error
     */
    public record Summary(
            int acknowledged,
            int rejected,
            int unknown,
            long longestGapMillis,
            Latency all,
            Latency before,
            Latency during,
            Latency after,
            Reads reads,
            int violations,
            Map<String, Integer> retries) {
        /** The summary in human-readable form. */
        public String message() {
            return String.format(
                    "%,d bindings acknowledged, %,d requests rejected, %,d unknown; longest gap: %,d ms%n"
                            + "    all bindings:     %s%n"
                            + "    before the gap:   %s%n"
                            + "    during it:        %s%n"
                            + "    after it:         %s%n"
                            + "    reads:            %s%n"
                            + "    %,d reads, %.1f %% of them from a cache, %,d failed, %,d older than the client's own last write,"
                            + " %,d older than the required version%n" + "    retries: %s",
                    acknowledged,
                    rejected,
                    unknown,
                    longestGapMillis,
                    all,
                    before,
                    during,
                    after,
                    reads.latency(),
                    reads.latency().count(),
                    100.0 * reads.fromCache() / Math.max(1, reads.latency().count()),
                    reads.failed(),
                    reads.staleReads(),
                    violations,
                    retries.isEmpty() ? "none" : retries);
        }
    }

    private record Call(long dueNanos, boolean bind, long member, String platform, String account, String token) {}

    /** The service's URL; it ends with a slash. */
    private final String service;

    private final String caller;
    private final int rate;
    private final int readsPerBinding;
    private final Duration duration;
    private final HttpClient client = HttpClient.newBuilder()
            .connectTimeout(Duration.ofSeconds(2))
            .version(HttpClient.Version.HTTP_1_1)
            // The default executor would create a thread per request in flight, and no task here blocks.
            .executor(Executors.newFixedThreadPool(2, DaemonThreads.factory("client")))
            .build();
    private final ScheduledThreadPoolExecutor retryScheduler =
            new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("retry"));
    private final Semaphore inFlight = new Semaphore(MAX_IN_FLIGHT);
    private final Queue<LedgerEntry> entries = new ConcurrentLinkedQueue<>();
    private final Queue<Call> bound = new ConcurrentLinkedQueue<>();

    /** The highest acknowledged version of each member. */
    private final Map<Long, Long> ackedVersions = new ConcurrentHashMap<>();

    private final Map<String, Integer> retries = new ConcurrentHashMap<>();
    private final Histogram reads = new SynchronizedHistogram(HISTOGRAM_DIGITS);
    private final AtomicInteger failedReads = new AtomicInteger();
    private final AtomicInteger fromCache = new AtomicInteger();
    private final AtomicInteger staleReads = new AtomicInteger();
    private final AtomicInteger violations = new AtomicInteger();
    private volatile long deadlineNanos = Long.MAX_VALUE;

    /** The wall-clock time at which the last request was due. */
    private volatile long lastSentMillis;

    private volatile @Nullable BufferedWriter ledger;
    private volatile @Nullable IOException writeFailure;

    /**
     * Creates a load generator for the service at this address.
     *
     * @param caller the client name for the service's rate limits
     * @param rate bindings per second
     * @param readsPerBinding the members read for each binding
     */
    public LoadGenerator(URI service, String caller, int rate, int readsPerBinding, Duration duration) {
        this.caller = caller;
        this.service = service.toString().replaceFirst("/*$", "/");
        this.rate = rate;
        this.readsPerBinding = readsPerBinding;
        this.duration = duration;
    }

    /**
     * Runs for the given duration, then waits for the requests in flight. Each result is written to the ledger
     * immediately, so that the ledger can be checked even after a crash.
     */
    public Summary run(Path ledger) throws IOException, InterruptedException {
        String runId = UUID.randomUUID().toString().substring(0, 8);
        // Do this first, so that an existing ledger is preserved if the service is unreachable.
        List<Long> members = createMembers(runId, Math.max(20, rate * (int) duration.toSeconds() / 10));
        try (BufferedWriter out = Files.newBufferedWriter(ledger)) {
            this.ledger = out;
            sendAll(runId, members);
        }
        IOException problem = writeFailure;
        if (problem != null) {
            throw new IOException("the ledger " + ledger + " is incomplete: " + problem.getMessage(), problem);
        }
        return summary(List.copyOf(entries));
    }

    private void sendAll(String runId, List<Long> members) throws InterruptedException {
        Random random = new Random();
        long start = System.nanoTime();
        long count = rate * duration.toMillis() / 1_000;
        Call last = null;
        for (long i = 0; i < count; i++) {
            long dueNanos = start + i * 1_000_000_000L / rate;
            while (System.nanoTime() < dueNanos) {
                LockSupport.parkNanos(dueNanos - System.nanoTime());
            }
            long member = members.get(random.nextInt(members.size()));
            String token = runId + "-" + i;
            Call toUnbind = i % 10 == 9 ? bound.poll() : null;
            Call call = toUnbind != null
                    ? new Call(
                            dueNanos,
                            false,
                            toUnbind.member(),
                            toUnbind.platform(),
                            toUnbind.account(),
                            toUnbind.token())
                    : i % 10 == 8 && last != null
                            ? new Call(dueNanos, true, member, last.platform(), last.account(), token)
                            : new Call(dueNanos, true, member, "p" + random.nextInt(PLATFORMS), "a-" + token, token);
            last = call;
            if (!inFlight.tryAcquire()) {
                retries.merge("not sent: " + MAX_IN_FLIGHT + " requests already in flight", 1, Integer::sum);
                continue;
            }
            if (!call.bind()) {
                // If the load generator is killed, the checker must know that this account may have been unbound.
                long now = System.currentTimeMillis();
                write(entry(call, now, now, LedgerEntry.SENT, 0));
            }
            send(call, INITIAL_BACKOFF_MILLIS);
            for (int read = 0; read < readsPerBinding; read++) {
                read(dueNanos, members.get(random.nextInt(members.size())), read % 2 == 0);
            }
        }
        lastSentMillis = System.currentTimeMillis();
        deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(SETTLE_SECONDS);
        inFlight.acquire(MAX_IN_FLIGHT);
        retryScheduler.shutdownNow();
    }

    private static LedgerEntry entry(Call call, long dueMillis, long respondedMillis, String outcome, long version) {
        return new LedgerEntry(
                dueMillis,
                respondedMillis,
                call.bind(),
                call.member(),
                call.platform(),
                call.account(),
                call.token(),
                outcome,
                version);
    }

    private synchronized void write(LedgerEntry entry) {
        BufferedWriter out = ledger;
        if (out == null) {
            return;
        }
        try {
            out.write(entry.toJson());
            out.newLine();
            out.flush();
        } catch (IOException e) {
            writeFailure = e;
        }
    }

    private Summary summary(List<LedgerEntry> ledgerEntries) {
        List<Long> times = ledgerEntries.stream()
                .filter(entry -> entry.ok() && entry.bind())
                .map(LedgerEntry::respondedMillis)
                .sorted()
                .collect(Collectors.toCollection(ArrayList::new));
        int acknowledged = times.size();
        // Also count an outage that lasts until the end.
        long lastDue = lastSentMillis;
        if (!times.isEmpty() && lastDue > times.get(times.size() - 1)) {
            times.add(lastDue);
        }
        long gap = 0;
        long gapEnd = 0;
        for (int i = 1; i < times.size(); i++) {
            if (times.get(i) - times.get(i - 1) > gap) {
                gap = times.get(i) - times.get(i - 1);
                gapEnd = times.get(i);
            }
        }
        long gapStart = gapEnd - gap;
        long recoveredAt = gapEnd + RECOVERY_MILLIS;
        return new Summary(
                acknowledged,
                (int) ledgerEntries.stream()
                        .filter(e -> e.outcome().equals(LedgerEntry.REJECTED))
                        .count(),
                (int) ledgerEntries.stream()
                        .filter(e -> e.outcome().equals(LedgerEntry.UNKNOWN))
                        .count(),
                gap,
                latency(ledgerEntries, entry -> true),
                latency(ledgerEntries, entry -> entry.respondedMillis() <= gapStart),
                latency(ledgerEntries, entry -> entry.respondedMillis() > gapStart && entry.dueMillis() <= recoveredAt),
                latency(ledgerEntries, entry -> entry.dueMillis() > recoveredAt),
                new Reads(Latency.of(reads), failedReads.get(), fromCache.get(), staleReads.get()),
                violations.get(),
                new TreeMap<>(retries));
    }

    private static Latency latency(List<LedgerEntry> ledgerEntries, Predicate<LedgerEntry> filter) {
        Histogram latency = new Histogram(HISTOGRAM_DIGITS);
        ledgerEntries.stream()
                .filter(filter)
                .forEach(entry -> latency.recordValue(Math.max(0, entry.respondedMillis() - entry.dueMillis())));
        return Latency.of(latency);
    }

    private List<Long> createMembers(String runId, int count) throws IOException, InterruptedException {
        List<Long> members = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            members.add(createMember(runId + "-member-" + i));
        }
        return members;
    }

    /** Creates a member. Retries with the same token return the same member. */
    private long createMember(String token) throws IOException, InterruptedException {
        HttpRequest httpRequest = request("members", token)
                .POST(HttpRequest.BodyPublishers.noBody())
                .build();
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(SETTLE_SECONDS);
        while (true) {
            HttpResponse<String> response;
            try {
                response = client.send(httpRequest, HttpResponse.BodyHandlers.ofString());
            } catch (IOException e) {
                throw new IOException(
                        service + " is unreachable: " + cause(e) + " (is 'member serve' running there?)", e);
            }
            if (response.statusCode() == OK) {
                return JSON.readTree(response.body()).path("member").asLong();
            }
            if ((response.statusCode() < SERVER_ERROR && response.statusCode() != TOO_MANY_REQUESTS)
                    || System.nanoTime() - deadline > 0) {
                throw new IOException("POST " + service + "members: " + response.statusCode() + " " + response.body());
            }
            TimeUnit.MILLISECONDS.sleep(INITIAL_BACKOFF_MILLIS);
        }
    }

    private HttpRequest.Builder request(String path) {
        return HttpRequest.newBuilder(URI.create(service + path))
                .timeout(Duration.ofSeconds(10))
                .header("Caller", caller);
    }

    private HttpRequest.Builder request(String path, String token) {
        return request(path).header("Idempotency-Key", token);
    }

    /**
     * Reads a member.
     *
     * @param requireMinVersion true to require at least the last acknowledged version
     */
    private void read(long dueNanos, long member, boolean requireMinVersion) {
        if (!inFlight.tryAcquire()) {
            // Too many requests are in flight.
            failedReads.incrementAndGet();
            return;
        }
        long minVersion = ackedVersions.getOrDefault(member, 0L);
        HttpRequest.Builder httpRequest = request("members/" + member);
        if (requireMinVersion && minVersion > 0) {
            httpRequest.header("Min-Version", Long.toString(minVersion));
        }
        var unused = client.sendAsync(httpRequest.build(), HttpResponse.BodyHandlers.ofString())
                .handle((response, failure) -> {
                    if (response != null && response.statusCode() == OK) {
                        reads.recordValue(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - dueNanos));
                        boolean cacheHit = response.headers()
                                .firstValue("Source")
                                .filter("cache"::equals)
                                .isPresent();
                        fromCache.addAndGet(cacheHit ? 1 : 0);
                        if (version(response.body()) < minVersion) {
                            (requireMinVersion ? violations : staleReads).incrementAndGet();
                        }
                    } else if (response != null && response.statusCode() == NOT_FOUND) {
                        violations.incrementAndGet();
                    } else {
                        failedReads.incrementAndGet();
                    }
                    inFlight.release();
                    return failure == null;
                });
    }

    private static long version(String body) {
        try {
            return JSON.readTree(body).path("version").asLong();
        } catch (IOException e) {
            // Throwing would leave the request in flight forever. The lowest version fails the checks instead.
            return -1;
        }
    }

    /**
     * Sends a request.
     *
     * @param pauseMillis the delay before a retry
     */
    private void send(Call call, long pauseMillis) {
        HttpRequest.Builder request = request(
                "members/" + call.member() + "/accounts/" + call.platform() + "/" + call.account(),
                // An unbind needs its own key, because the bind has consumed the original.
                call.token() + (call.bind() ? "" : "-off"));
        HttpRequest httpRequest =
                (call.bind() ? request.PUT(HttpRequest.BodyPublishers.noBody()) : request.DELETE()).build();
        CompletableFuture<HttpResponse<String>> reply =
                client.sendAsync(httpRequest, HttpResponse.BodyHandlers.ofString());
        var unused = reply.handle((response, failure) -> {
            int status = response == null ? 0 : response.statusCode();
            if (failure != null && !(failure instanceof CompletionException) && !(failure instanceof IOException)) {
                complete(call, LedgerEntry.UNKNOWN, 0);
            } else if (status == OK) {
                long version = version(response.body());
                ackedVersions.merge(call.member(), version, Math::max);
                complete(call, LedgerEntry.OK, version);
            } else if (status == CONFLICT || status == NOT_FOUND) {
                if (status == NOT_FOUND) {
                    // Every member's creation was acknowledged.
                    violations.incrementAndGet();
                }
                complete(call, LedgerEntry.REJECTED, 0);
            } else if (System.nanoTime() > deadlineNanos) {
                complete(call, LedgerEntry.UNKNOWN, 0);
            } else {
                // The request failed or its outcome is unknown; the same token makes the retry idempotent.
                retries.merge(response == null ? cause(failure) : Integer.toString(status), 1, Integer::sum);
                // Back off exponentially, to spare a service that is catching up after a failover.
                long nextPauseMillis = Math.min(2 * pauseMillis, MAX_BACKOFF_MILLIS);
                var unusedRetry =
                        retryScheduler.schedule(() -> send(call, nextPauseMillis), pauseMillis, TimeUnit.MILLISECONDS);
            }
            return status;
        });
    }

    private static String cause(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause.getClass().getSimpleName();
    }

    private void complete(Call call, String outcome, long version) {
        long elapsedMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - call.dueNanos());
        long now = System.currentTimeMillis();
        LedgerEntry entry = entry(call, now - elapsedMillis, now, outcome, version);
        entries.add(entry);
        write(entry);
        if (call.bind() && outcome.equals(LedgerEntry.OK)) {
            bound.add(call);
        }
        inFlight.release();
    }
}
