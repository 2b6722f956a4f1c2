package org.haarbiter.member.load;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedWriter;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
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
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.SynchronizedHistogram;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.load.BindingPlanner.Write;
import org.jspecify.annotations.Nullable;

/**
 * Simulates clients that bind, unbind and look up accounts, as {@link BindingPlanner} chooses them. The load is
 * open-loop: requests are sent on schedule however slow the service is, and latency is measured from their due time. A
 * request with an unknown outcome is retried with the same token. Uses only the service's HTTP API.
 */
public final class LoadGenerator {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int OK = 200;
    private static final int NOT_FOUND = 404;
    private static final int SERVER_ERROR = 500;
    private static final int TOO_MANY_REQUESTS = 429;
    private static final int HISTOGRAM_DIGITS = 3;
    private static final int MAX_IN_FLIGHT = 5_000;
    private static final long INITIAL_BACKOFF_MILLIS = 50;
    private static final long MAX_BACKOFF_MILLIS = 1_000;
    private static final int SETTLE_SECONDS = 30;

    /** One in this many lookups demands the primary. */
    private static final int PRIMARY_LOOKUP_INTERVAL = 5;

    /** The status of a request that was dropped because too many were in flight. */
    private static final String NOT_SENT = "not-sent";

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
     * Statistics of lookups by account, which are never retried. {@link LookupChecker} checks their results.
     *
     * @param failed the lookups that were rejected or got no response
     * @param sources the number of the other lookups, by the source that served them, or by status if they
     *     returned no member
     */
    public record Lookups(Latency latency, int failed, Map<String, Integer> sources) {
        @Override
        public String toString() {
            return String.format("%s; %,d failed, served from %s", latency, failed, sources);
        }
    }

    private static final class LookupRecorder {
        private final Histogram latency = new Histogram(HISTOGRAM_DIGITS);
        private final Map<String, Integer> sources = new TreeMap<>();
        private int failed;

        synchronized void add(Exchange lookup, String source) {
            if (lookup.failed()) {
                failed++;
            } else {
                latency.recordValue(lookup.latencyMillis());
                sources.merge(source, 1, Integer::sum);
            }
        }

        synchronized Lookups summary() {
            return new Lookups(Latency.of(latency), failed, new TreeMap<>(sources));
        }
    }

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
     * @param primaryLookups the lookups that demanded the primary; not included in {@code lookups}
     * @param violations responses that were malformed, older than the required version, or did not find an
     *     acknowledged member; must be 0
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
            Lookups lookups,
            Lookups primaryLookups,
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
                            + "    lookups:          %s%n"
                            + "    primary lookups:  %s%n"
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
                    lookups,
                    primaryLookups,
                    reads.latency(),
                    reads.latency().count(),
                    100.0 * reads.fromCache() / Math.max(1, reads.latency().count()),
                    reads.failed(),
                    reads.staleReads(),
                    violations,
                    retries.isEmpty() ? "none" : retries);
        }
    }

    /**
     * An HTTP response.
     *
     * @param code the status code; 0 if there was no response
     */
    private record Response(Exchange exchange, int code, long version, String source) {}

    /** The service's URL; it ends with a slash. */
    private final String service;

    private final @Nullable String bearerToken;
    private final int rate;
    private final int readsPerBinding;
    private final int lookupsPerBinding;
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
    private final LookupRecorder lookups = new LookupRecorder();
    private final LookupRecorder primaryLookups = new LookupRecorder();
    private final long originMillis = System.currentTimeMillis();
    private final long originNanos = System.nanoTime();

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
     * @param bearerToken the caller's token; null to send none
     * @param rate bindings per second
     * @param readsPerBinding the members read for each binding
     * @param lookupsPerBinding the accounts looked up for each binding
     */
    public LoadGenerator(
            URI service,
            @Nullable String bearerToken,
            int rate,
            int readsPerBinding,
            int lookupsPerBinding,
            Duration duration) {
        this.bearerToken = bearerToken;
        this.service = service.toString().replaceFirst("/*$", "/");
        this.rate = rate;
        this.readsPerBinding = readsPerBinding;
        this.lookupsPerBinding = lookupsPerBinding;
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
            sendAll(new BindingPlanner(runId, members, new Random()));
        }
        IOException problem = writeFailure;
        if (problem != null) {
            throw new IOException("the ledger " + ledger + " is incomplete: " + ErrorText.of(problem), problem);
        }
        return summary(List.copyOf(entries));
    }

    private void sendAll(BindingPlanner planner) throws InterruptedException {
        long start = System.nanoTime();
        long count = rate * duration.toMillis() / 1_000;
        for (long i = 0; i < count; i++) {
            long dueNanos = start + i * 1_000_000_000L / rate;
            while (System.nanoTime() < dueNanos) {
                LockSupport.parkNanos(dueNanos - System.nanoTime());
            }
            long dueMillis = toMillis(dueNanos);
            startWrite(planner, dueMillis);
            for (int read = 0; read < readsPerBinding; read++) {
                read(dueMillis, planner.memberToRead(), read % 2 == 0);
            }
            for (int lookup = 0; lookup < lookupsPerBinding; lookup++) {
                boolean primary = (i * lookupsPerBinding + lookup) % PRIMARY_LOOKUP_INTERVAL == 0;
                lookUp(dueMillis, planner.accountToLookUp(), primary);
            }
        }
        lastSentMillis = nowMillis();
        deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(SETTLE_SECONDS);
        inFlight.acquire(MAX_IN_FLIGHT);
        retryScheduler.shutdownNow();
    }

    /** Ledger times follow the monotonic clock, so that a step of the wall clock cannot reorder requests. */
    private long toMillis(long nanos) {
        return originMillis + TimeUnit.NANOSECONDS.toMillis(nanos - originNanos);
    }

    private long nowMillis() {
        return toMillis(System.nanoTime());
    }

    private static LedgerEntry entry(Write call, long dueMillis, long respondedMillis, String outcome, long version) {
        return new LedgerEntry(
                dueMillis,
                respondedMillis,
                call.bind(),
                call.member(),
                call.platform(),
                call.account(),
                call.key(),
                outcome,
                version);
    }

    private synchronized void append(Record line) {
        BufferedWriter out = ledger;
        if (out == null) {
            return;
        }
        try {
            out.write(JSON.writeValueAsString(line));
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
        if (!times.isEmpty() && lastDue > times.getLast()) {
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
                lookups.summary(),
                primaryLookups.summary(),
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
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create(service + path)).timeout(Duration.ofSeconds(10));
        return bearerToken == null ? request : request.header("Authorization", "Bearer " + bearerToken);
    }

    private HttpRequest.Builder request(String path, String token) {
        return request(path).header("Idempotency-Key", token);
    }

    /**
     * Reads a member.
     *
     * @param requireMinVersion true to require at least the last acknowledged version
     */
    private void read(long dueMillis, long member, boolean requireMinVersion) {
        long minVersion = ackedVersions.getOrDefault(member, 0L);
        HttpRequest.Builder request = request("members/" + member);
        if (requireMinVersion && minVersion > 0) {
            request.header("Min-Version", Long.toString(minVersion));
        }
        sendOnce(request, unsent(Exchange.Kind.READ, dueMillis, "", member), response -> {
            if (response.code() == OK) {
                reads.recordValue(response.exchange().latencyMillis());
                fromCache.addAndGet(response.source().equals("cache") ? 1 : 0);
                if (response.version() < minVersion) {
                    (requireMinVersion ? violations : staleReads).incrementAndGet();
                }
            } else {
                (response.code() == NOT_FOUND ? violations : failedReads).incrementAndGet();
            }
        });
    }

    private void lookUp(long dueMillis, String account, boolean primary) {
        HttpRequest.Builder request = request("accounts/" + account);
        if (primary) {
            request.header("Max-Staleness-Millis", "0");
        }
        sendOnce(
                request,
                unsent(primary ? Exchange.Kind.PRIMARY_LOOKUP : Exchange.Kind.LOOKUP, dueMillis, account, 0),
                response -> (primary ? primaryLookups : lookups).add(response.exchange(), response.source()));
    }

    private void sendOnce(HttpRequest.Builder request, Exchange unsent, Consumer<Response> handler) {
        if (!inFlight.tryAcquire()) {
            append(unsent);
            handler.accept(new Response(unsent, 0, 0, ""));
            return;
        }
        send(request, unsent, handler.andThen(response -> inFlight.release()));
    }

    private void startWrite(BindingPlanner planner, long dueMillis) {
        Write write = planner.nextWrite();
        if (!inFlight.tryAcquire()) {
            retries.merge(NOT_SENT, 1, Integer::sum);
            append(unsent(write, dueMillis));
            return;
        }
        // If the load generator is killed, the checkers must know that this request may have been applied.
        append(entry(write, dueMillis, dueMillis, LedgerEntry.SENT, 0));
        sendWithRetries(write, dueMillis, INITIAL_BACKOFF_MILLIS, response -> {
            String outcome = response.exchange().failed() ? LedgerEntry.UNKNOWN : LedgerEntry.REJECTED;
            if (response.code() == OK) {
                outcome = LedgerEntry.OK;
                ackedVersions.merge(write.member(), response.version(), Math::max);
                planner.onAcknowledged(write);
            } else if (response.code() == NOT_FOUND) {
                // Every member's creation was acknowledged.
                violations.incrementAndGet();
            }
            LedgerEntry entry =
                    entry(write, dueMillis, response.exchange().respondedMillis(), outcome, response.version());
            entries.add(entry);
            append(entry);
            inFlight.release();
        });
    }

    /** Passes the first definite response to the handler, or the last failure once the deadline has passed. */
    private void sendWithRetries(Write write, long dueMillis, long backoffMillis, Consumer<Response> handler) {
        HttpRequest.Builder request = request(
                        "members/" + write.member() + "/accounts/" + write.accountPath(), write.key())
                .method(write.bind() ? "PUT" : "DELETE", HttpRequest.BodyPublishers.noBody());
        send(request, unsent(write, dueMillis), response -> {
            if (!response.exchange().failed() || System.nanoTime() > deadlineNanos) {
                handler.accept(response);
                return;
            }
            retries.merge(response.exchange().status(), 1, Integer::sum);
            // Back off exponentially, to spare a service that is catching up after a failover.
            var _ = retryScheduler.schedule(
                    () -> sendWithRetries(write, nowMillis(), Math.min(2 * backoffMillis, MAX_BACKOFF_MILLIS), handler),
                    backoffMillis,
                    TimeUnit.MILLISECONDS);
        });
    }

    private static Exchange unsent(Write write, long dueMillis) {
        Exchange.Kind kind = write.bind() ? Exchange.Kind.BIND : Exchange.Kind.UNBIND;
        return unsent(kind, dueMillis, write.accountPath(), write.member());
    }

    private static Exchange unsent(Exchange.Kind kind, long dueMillis, String account, long member) {
        return new Exchange(kind, dueMillis, dueMillis, NOT_SENT, account, member, 0, false);
    }

    /** Sends a request, records the exchange in the ledger, and calls the handler exactly once. */
    private void send(HttpRequest.Builder request, Exchange unsent, Consumer<Response> handler) {
        var _ = client.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString())
                .whenComplete((reply, failure) -> {
                    Response response = reply == null ? failure(unsent, cause(failure)) : parse(unsent, reply);
                    append(response.exchange());
                    handler.accept(response);
                });
    }

    private Response parse(Exchange unsent, HttpResponse<String> reply) {
        try {
            JsonNode body = reply.statusCode() == OK ? JSON.readTree(reply.body()) : JSON.missingNode();
            return new Response(
                    unsent.completed(
                            nowMillis(),
                            Integer.toString(reply.statusCode()),
                            body.path("member").asLong(unsent.member()),
                            reply.headers().firstValueAsLong("Staleness-Millis").orElse(0),
                            reply.headers().allValues("Degraded").contains("true")),
                    reply.statusCode(),
                    body.path("version").asLong(),
                    reply.headers().firstValue("Source").orElse("status " + reply.statusCode()));
        } catch (IOException | NumberFormatException e) {
            violations.incrementAndGet();
            return failure(unsent, "invalid-response");
        }
    }

    private Response failure(Exchange unsent, String status) {
        return new Response(unsent.completed(nowMillis(), status, unsent.member(), 0, false), 0, 0, "");
    }

    private static String cause(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause instanceof HttpTimeoutException ? "timeout" : ErrorText.of(cause);
    }
}
