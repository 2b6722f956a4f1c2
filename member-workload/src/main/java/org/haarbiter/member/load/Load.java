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
import org.haarbiter.member.Threads;
import org.jspecify.annotations.Nullable;

/**
 * Clients that bind accounts, sometimes the same account to two members, and take some away again. Requests leave by the clock,
 * however slow the service is, and count from the moment at which they were due. A request with an unknown result is repeated with
 * the same token. The load knows the service by HTTP only.
 */
public final class Load {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int OK = 200;
    private static final int NOT_FOUND = 404;
    private static final int CONFLICT = 409;
    private static final int SERVERS_FAULT = 500;
    private static final int TOO_OFTEN = 429;
    private static final int DIGITS = 3;
    private static final int PLATFORMS = 20;
    private static final int MOST_UNDER_WAY = 5_000;
    private static final long AGAIN_MILLIS = 50;
    private static final long MOST_MILLIS = 1_000;
    private static final int SETTLE_SECONDS = 30;

    /** The time after an outage by which the requests that it held up are through. */
    private static final long SETTLED_MILLIS = 1_000;

    /**
     * How long requests took, from the moment at which they were due.
     *
     * @param count the number of requests
     */
    public record Latency(long count, long p50Millis, long p99Millis, long mostMillis) {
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
                    : String.format(
                            "half within %,d ms, 99 of 100 within %,d ms, all within %,d ms",
                            p50Millis, p99Millis, mostMillis);
        }
    }

    /**
     * Reads of members; none is asked again.
     *
     * @param failed the reads that were refused, or never answered
     * @param fromCache the answered reads that came from a cache
     * @param older the answered reads that were older than a version which the client had been told of, but hadn't demanded
     */
    public record Reads(Latency answered, int failed, int fromCache, int older) {}

    /**
     * The results of a load run.
     *
     * @param unknown requests without an end, half a minute after the last one was due: the service hasn't come back
     * @param longestGapMillis the longest time without an acknowledged binding, while requests left
     * @param all the latency of all bindings
     * @param before the latency of the bindings that were answered before the longest gap
     * @param during the latency of the bindings that waited in that gap, or were due within a second after it
     * @param after the latency of the remaining bindings
     * @param broken answers that lacked the version that the client had demanded, or a member that it had been told of: there must be
     *     none
     * @param askedAgain how often a binding had to be repeated, by the answer's status or by the error that broke the connection
     */
    public record Summary(
            int acknowledged,
            int refused,
            int unknown,
            long longestGapMillis,
            Latency all,
            Latency before,
            Latency during,
            Latency after,
            Reads reads,
            int broken,
            Map<String, Integer> askedAgain) {
        /** The summary as text for people. */
        public String sentence() {
            return String.format(
                    "%,d bindings acknowledged, %,d requests refused, %,d unknown; longest time without one: %,d ms%n"
                            + "    all bindings:     %s%n"
                            + "    before that time: %s%n"
                            + "    during it:        %s%n"
                            + "    after it:         %s%n"
                            + "    reads:            %s%n"
                            + "    %,d reads, %.1f %% of them from a cache, %,d failed, %,d older than the client's own last write,"
                            + " %,d older than it had asked for%n"
                            + "    asked again: %s",
                    acknowledged,
                    refused,
                    unknown,
                    longestGapMillis,
                    all,
                    before,
                    during,
                    after,
                    reads.answered(),
                    reads.answered().count(),
                    100.0 * reads.fromCache() / Math.max(1, reads.answered().count()),
                    reads.failed(),
                    reads.older(),
                    broken,
                    askedAgain.isEmpty() ? "never" : askedAgain);
        }
    }

    private record Call(long dueNanos, boolean bind, long member, String platform, String account, String token) {}

    /** The service's URL; it ends with a slash. */
    private final String service;

    private final String caller;
    private final int rate;
    private final int readsEach;
    private final Duration time;
    private final HttpClient client = HttpClient.newBuilder()
            .connectTimeout(Duration.ofSeconds(2))
            .version(HttpClient.Version.HTTP_1_1)
            // Its own would make a thread for each request that is under way, and nothing here waits.
            .executor(Executors.newFixedThreadPool(2, task -> Threads.daemon("client", task)))
            .build();
    private final ScheduledThreadPoolExecutor later =
            new ScheduledThreadPoolExecutor(1, task -> Threads.daemon("again", task));
    private final Semaphore underWay = new Semaphore(MOST_UNDER_WAY);
    private final Queue<Entry> entries = new ConcurrentLinkedQueue<>();
    private final Queue<Call> bound = new ConcurrentLinkedQueue<>();

    /** The newest version of each member that a client was told of. */
    private final Map<Long, Long> told = new ConcurrentHashMap<>();

    private final Map<String, Integer> again = new ConcurrentHashMap<>();
    private final Histogram reads = new SynchronizedHistogram(DIGITS);
    private final AtomicInteger failedReads = new AtomicInteger();
    private final AtomicInteger fromCache = new AtomicInteger();
    private final AtomicInteger older = new AtomicInteger();
    private final AtomicInteger broken = new AtomicInteger();
    private volatile long endNanos = Long.MAX_VALUE;

    /** When the last request was due, by the clock. */
    private volatile long sentMillis;

    private volatile @Nullable BufferedWriter ledger;
    private volatile @Nullable IOException unwritten;

    /**
     * Creates a load against the service at this address.
     *
     * @param caller the clients' name, for the service's limits
     * @param rate bindings a second
     * @param readsEach the members read for each binding
     */
    public Load(URI service, String caller, int rate, int readsEach, Duration time) {
        this.caller = caller;
        this.service = service.toString().replaceFirst("/*$", "/");
        this.rate = rate;
        this.readsEach = readsEach;
        this.time = time;
    }

    /**
     * Runs for the given time, and waits for the requests under way. Each result is written to the ledger at once, so the ledger can
     * be judged even if the load ends badly.
     */
    public Summary run(Path ledger) throws IOException, InterruptedException {
        String name = UUID.randomUUID().toString().substring(0, 8);
        // First, so that an earlier ledger stays where the service can't be reached.
        List<Long> members = members(name, Math.max(20, rate * (int) time.toSeconds() / 10));
        try (BufferedWriter out = Files.newBufferedWriter(ledger)) {
            this.ledger = out;
            sendAll(name, members);
        }
        IOException problem = unwritten;
        if (problem != null) {
            throw new IOException("the ledger " + ledger + " isn't whole: " + problem.getMessage(), problem);
        }
        return summary(List.copyOf(entries));
    }

    private void sendAll(String name, List<Long> members) throws InterruptedException {
        Random random = new Random();
        long start = System.nanoTime();
        long count = rate * time.toMillis() / 1_000;
        Call last = null;
        for (long i = 0; i < count; i++) {
            long due = start + i * 1_000_000_000L / rate;
            while (System.nanoTime() < due) {
                LockSupport.parkNanos(due - System.nanoTime());
            }
            long member = members.get(random.nextInt(members.size()));
            String token = name + "-" + i;
            Call old = i % 10 == 9 ? bound.poll() : null;
            Call call = old != null
                    ? new Call(due, false, old.member(), old.platform(), old.account(), old.token())
                    : i % 10 == 8 && last != null
                            ? new Call(due, true, member, last.platform(), last.account(), token)
                            : new Call(due, true, member, "p" + random.nextInt(PLATFORMS), "a-" + token, token);
            last = call;
            if (!underWay.tryAcquire()) {
                again.merge("not sent, since " + MOST_UNDER_WAY + " were under way", 1, Integer::sum);
                continue;
            }
            if (!call.bind()) {
                // Whoever judges the ledger of a load that was killed must know that this account may be gone.
                long now = System.currentTimeMillis();
                write(entry(call, now, now, Entry.SENT, 0));
            }
            send(call, AGAIN_MILLIS);
            for (int read = 0; read < readsEach; read++) {
                read(due, members.get(random.nextInt(members.size())), read % 2 == 0);
            }
        }
        sentMillis = System.currentTimeMillis();
        endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(SETTLE_SECONDS);
        underWay.acquire(MOST_UNDER_WAY);
        later.shutdownNow();
    }

    private static Entry entry(Call call, long dueMillis, long answeredMillis, String outcome, long version) {
        return new Entry(
                dueMillis,
                answeredMillis,
                call.bind(),
                call.member(),
                call.platform(),
                call.account(),
                call.token(),
                outcome,
                version);
    }

    private synchronized void write(Entry entry) {
        BufferedWriter out = ledger;
        if (out == null) {
            return;
        }
        try {
            out.write(entry.line());
            out.newLine();
            out.flush();
        } catch (IOException e) {
            unwritten = e;
        }
    }

    private Summary summary(List<Entry> all) {
        List<Long> times = all.stream()
                .filter(entry -> entry.ok() && entry.bind())
                .map(Entry::answeredMillis)
                .sorted()
                .collect(Collectors.toCollection(ArrayList::new));
        int acknowledged = times.size();
        // An outage that didn't end is one, too.
        long lastDue = sentMillis;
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
        long begin = gapEnd - gap;
        long over = gapEnd + SETTLED_MILLIS;
        return new Summary(
                acknowledged,
                (int) all.stream()
                        .filter(e -> e.outcome().equals(Entry.REFUSED))
                        .count(),
                (int) all.stream()
                        .filter(e -> e.outcome().equals(Entry.UNKNOWN))
                        .count(),
                gap,
                latency(all, entry -> true),
                latency(all, entry -> entry.answeredMillis() <= begin),
                latency(all, entry -> entry.answeredMillis() > begin && entry.dueMillis() <= over),
                latency(all, entry -> entry.dueMillis() > over),
                new Reads(Latency.of(reads), failedReads.get(), fromCache.get(), older.get()),
                broken.get(),
                new TreeMap<>(again));
    }

    private static Latency latency(List<Entry> all, Predicate<Entry> which) {
        Histogram latency = new Histogram(DIGITS);
        all.stream()
                .filter(which)
                .forEach(entry -> latency.recordValue(Math.max(0, entry.answeredMillis() - entry.dueMillis())));
        return Latency.of(latency);
    }

    private List<Long> members(String name, int count) throws IOException, InterruptedException {
        List<Long> members = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            members.add(member(name + "-member-" + i));
        }
        return members;
    }

    /** Creates a member. The same token gives the same member, however often the request is repeated. */
    private long member(String token) throws IOException, InterruptedException {
        HttpRequest wanted = request("members", token)
                .POST(HttpRequest.BodyPublishers.noBody())
                .build();
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(SETTLE_SECONDS);
        while (true) {
            HttpResponse<String> made;
            try {
                made = client.send(wanted, HttpResponse.BodyHandlers.ofString());
            } catch (IOException e) {
                throw new IOException(
                        service + " can't be reached: " + cause(e) + " (is 'member serve' running there?)", e);
            }
            if (made.statusCode() == OK) {
                return JSON.readTree(made.body()).path("member").asLong();
            }
            if ((made.statusCode() < SERVERS_FAULT && made.statusCode() != TOO_OFTEN) || System.nanoTime() - end > 0) {
                throw new IOException("POST " + service + "members: " + made.statusCode() + " " + made.body());
            }
            TimeUnit.MILLISECONDS.sleep(AGAIN_MILLIS);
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
     * @param demanding true to demand at least the version that the client has been told of
     */
    private void read(long dueNanos, long member, boolean demanding) {
        if (!underWay.tryAcquire()) {
            // A client that has no answers yet asks for no more.
            failedReads.incrementAndGet();
            return;
        }
        long least = told.getOrDefault(member, 0L);
        HttpRequest.Builder wanted = request("members/" + member);
        if (demanding && least > 0) {
            wanted.header("Min-Version", Long.toString(least));
        }
        var unused = client.sendAsync(wanted.build(), HttpResponse.BodyHandlers.ofString())
                .handle((response, failure) -> {
                    if (response != null && response.statusCode() == OK) {
                        reads.recordValue(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - dueNanos));
                        boolean kept = response.headers()
                                .firstValue("Source")
                                .filter("cache"::equals)
                                .isPresent();
                        fromCache.addAndGet(kept ? 1 : 0);
                        if (version(response.body()) < least) {
                            (demanding ? broken : older).incrementAndGet();
                        }
                    } else if (response != null && response.statusCode() == NOT_FOUND) {
                        broken.incrementAndGet();
                    } else {
                        failedReads.incrementAndGet();
                    }
                    underWay.release();
                    return failure == null;
                });
    }

    private static long version(String body) {
        try {
            return JSON.readTree(body).path("version").asLong();
        } catch (IOException e) {
            // Thrown, it would keep its request under way for ever. As the oldest of versions it fails the checks.
            return -1;
        }
    }

    /**
     * Sends a request.
     *
     * @param pauseMillis the pause before the request is sent again, if it must be
     */
    private void send(Call call, long pauseMillis) {
        HttpRequest.Builder request = request(
                "members/" + call.member() + "/accounts/" + call.platform() + "/" + call.account(),
                // A key is for one request: that which bound the account is used up.
                call.token() + (call.bind() ? "" : "-off"));
        HttpRequest wanted =
                (call.bind() ? request.PUT(HttpRequest.BodyPublishers.noBody()) : request.DELETE()).build();
        CompletableFuture<HttpResponse<String>> answer = client.sendAsync(wanted, HttpResponse.BodyHandlers.ofString());
        var unused = answer.handle((response, failure) -> {
            int status = response == null ? 0 : response.statusCode();
            if (failure != null && !(failure instanceof CompletionException) && !(failure instanceof IOException)) {
                end(call, Entry.UNKNOWN, 0);
            } else if (status == OK) {
                long version = version(response.body());
                told.merge(call.member(), version, Math::max);
                end(call, Entry.OK, version);
            } else if (status == CONFLICT || status == NOT_FOUND) {
                if (status == NOT_FOUND) {
                    // Each member was acknowledged before.
                    broken.incrementAndGet();
                }
                end(call, Entry.REFUSED, 0);
            } else if (System.nanoTime() > endNanos) {
                end(call, Entry.UNKNOWN, 0);
            } else {
                // Not known, or not done: the same token makes it one request.
                again.merge(response == null ? cause(failure) : Integer.toString(status), 1, Integer::sum);
                // Ever more seldom: a service that catches up after a failover has enough to do.
                long longer = Math.min(2 * pauseMillis, MOST_MILLIS);
                var unusedLater = later.schedule(() -> send(call, longer), pauseMillis, TimeUnit.MILLISECONDS);
            }
            return status;
        });
    }

    private static String cause(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause.getClass().getSimpleName();
    }

    private void end(Call call, String outcome, long version) {
        long took = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - call.dueNanos());
        long now = System.currentTimeMillis();
        Entry entry = entry(call, now - took, now, outcome, version);
        entries.add(entry);
        write(entry);
        if (call.bind() && outcome.equals(Entry.OK)) {
            bound.add(call);
        }
        underWay.release();
    }
}
