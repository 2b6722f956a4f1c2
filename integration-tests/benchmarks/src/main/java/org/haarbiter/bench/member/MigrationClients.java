package org.haarbiter.bench.member;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.Polling;

/**
 * Clients that move accounts between legacy members and new ones. Each client has its own members and retries each
 * write until it is decided, so it knows exactly what every response and both databases must contain. Requests go to a
 * random instance. Thread-safe.
 */
final class MigrationClients implements AutoCloseable {
    static final int CLIENTS = 4;

    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(20);
    private static final long ROUND_NANOS = 200_000_000;
    private static final ObjectMapper JSON = new ObjectMapper();

    private record Exchange(String method, String path, String key, int status, JsonNode body) {}

    private final List<String> urls;
    private final int members;
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final List<Thread> threads = new ArrayList<>();
    private final Map<Long, Set<String>> expected = new ConcurrentHashMap<>();
    private final Queue<String> violations = new ConcurrentLinkedQueue<>();
    private final Map<String, Long> longestGaps = new LinkedHashMap<>();
    private String stage = "";
    private long lastBindingNanos;
    private int acknowledged;
    private volatile boolean stopping;

    MigrationClients(List<String> urls, int members) {
        this.urls = urls;
        this.members = members;
        for (int i = 0; i < CLIENTS; i++) {
            int client = i;
            threads.add(DaemonThreads.create("migration-client", () -> run(client)));
        }
        threads.forEach(Thread::start);
    }

    private void run(int client) {
        Random random = new Random(client);
        List<Exchange> history = new ArrayList<>();
        long previous = legacyMember(client, random);
        try {
            while (!stopping) {
                long startNanos = System.nanoTime();
                // Often an account moves again while its last move is still being mirrored.
                long from = random.nextBoolean() ? previous : legacyMember(client, random);
                long to = random.nextInt(4) == 0 ? createMember(history) : legacyMember(client, random);
                if (from != to) {
                    move(from, to, history);
                    Exchange old = history.get(random.nextInt(history.size()));
                    Exchange retry = send(old.method(), old.path(), old.key());
                    check(retry.equals(old), "a retry of " + old + " got " + retry);
                }
                previous = to;
                LockSupport.parkNanos(startNanos + ROUND_NANOS - System.nanoTime());
            }
        } catch (Exception e) {
            // A wait also propagates checked exceptions, such as the interrupt from close().
            violations.add("client " + client + " has stopped: " + e);
        }
    }

    private long legacyMember(int client, Random random) {
        int first = LegacyFixture.UNTIDY_MEMBERS + 1;
        return first + client + (long) CLIENTS * random.nextInt((members - first) / CLIENTS);
    }

    private long createMember(List<Exchange> history) {
        long member =
                write("POST", "/members", 200, history).body().path("member").asLong();
        expected.put(member, new TreeSet<>());
        return member;
    }

    private void move(long from, long to, List<Exchange> history) {
        Optional<String> replaced = wechatAccount(to);
        replaced.ifPresent(account -> unbind(to, account, history));
        Optional<String> moved = wechatAccount(from);
        String account = moved.orElse("wechat:" + UUID.randomUUID());
        if (moved.isPresent()) {
            write("PUT", path(to, account), 409, history);
            unbind(from, account, history);
        }
        bind(to, account, history);
        replaced.ifPresent(swapped -> bind(from, swapped, history));
        Exchange owner = send("GET", "/accounts/" + account.replace(':', '/'), "");
        check(owner.body().path("member").asLong() == to, "expected member " + to + ", got " + owner);
        Exchange member = send("GET", "/members/" + from, "");
        Set<String> accounts = new TreeSet<>();
        member.body()
                .path("accounts")
                .forEach(item -> accounts.add(item.path("platform").asText() + ":"
                        + item.path("account").asText()));
        check(
                member.status() == 200 && accounts.equals(accounts(from)),
                "expected " + accounts(from) + ", got " + member);
    }

    private Set<String> accounts(long member) {
        return expected.computeIfAbsent(member, LegacyFixture::initialAccounts);
    }

    private Optional<String> wechatAccount(long member) {
        return accounts(member).stream()
                .filter(account -> account.startsWith("wechat:"))
                .findFirst();
    }

    private static String path(long member, String account) {
        return "/members/" + member + "/accounts/" + account.replace(':', '/');
    }

    private void unbind(long member, String account, List<Exchange> history) {
        write("DELETE", path(member, account), 200, history);
        accounts(member).remove(account);
    }

    /** After a fault, a freed account may stay reserved for some seconds. A 409 then needs a new key. */
    private void bind(long member, String account, List<Exchange> history) {
        history.add(Polling.await(account + " is bound to " + member, TIMEOUT)
                .pollInterval(RETRY_INTERVAL)
                .until(
                        () -> send(
                                "PUT", path(member, account), UUID.randomUUID().toString()),
                        result -> result.status() == 200));
        accounts(member).add(account);
        onBinding();
    }

    private Exchange write(String method, String path, int status, List<Exchange> history) {
        Exchange result = send(method, path, UUID.randomUUID().toString());
        check(result.status() == status, "expected status " + status + ", got " + result);
        history.add(result);
        return result;
    }

    private Exchange send(String method, String path, String key) {
        return Polling.await(method + " " + path + " is decided", TIMEOUT)
                .pollInterval(RETRY_INTERVAL)
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(
                        () -> sendOnce(method, path, key),
                        result -> !Set.of(429, 503, 504).contains(result.status()));
    }

    private Exchange sendOnce(String method, String path, String key) throws IOException, InterruptedException {
        String url = urls.get(ThreadLocalRandom.current().nextInt(urls.size()));
        HttpRequest request = HttpRequest.newBuilder(URI.create(url + path))
                .method(method, HttpRequest.BodyPublishers.noBody())
                .header("Idempotency-Key", key)
                .timeout(Duration.ofSeconds(10))
                .build();
        HttpResponse<String> response = http.send(request, HttpResponse.BodyHandlers.ofString());
        return new Exchange(method, path, key, response.statusCode(), JSON.readTree(response.body()));
    }

    private void check(boolean condition, String violation) {
        if (!condition) {
            violations.add(violation);
        }
    }

    private synchronized void onBinding() {
        long now = System.nanoTime();
        if (!stage.isEmpty()) {
            longestGaps.merge(stage, TimeUnit.NANOSECONDS.toMillis(now - lastBindingNanos), Math::max);
        }
        lastBindingNanos = now;
        acknowledged++;
    }

    /** Waits until bindings succeed again, and attributes the following gaps between them to this stage. */
    void beginStage(String name) {
        int target = acknowledged() + 3 * CLIENTS;
        Polling.await("the clients bind accounts", TIMEOUT).until(() -> acknowledged() >= target);
        synchronized (this) {
            stage = name;
        }
    }

    synchronized int acknowledged() {
        return acknowledged;
    }

    /** The longest time without an acknowledged binding in each stage, in ms. */
    synchronized Map<String, Long> longestGaps() {
        return new LinkedHashMap<>(longestGaps);
    }

    List<String> violations() {
        return List.copyOf(violations);
    }

    /** Lets each client finish its round, and returns the accounts of all members that they have touched. */
    Map<Long, Set<String>> finish() throws InterruptedException {
        beginStage("");
        stopping = true;
        for (Thread thread : threads) {
            thread.join();
        }
        return new HashMap<>(expected);
    }

    @Override
    public void close() {
        stopping = true;
        threads.forEach(Thread::interrupt);
    }
}
