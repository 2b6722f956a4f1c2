package org.haarbiter.bench.member;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.haarbiter.testkit.cluster.WorkDirectories;

/** Clients that search for members by platform under one caller name, at a fixed rate regardless of response time. */
public final class SearchClients implements AutoCloseable {
    private static final int OK = 200;
    private static final int TOO_MANY_REQUESTS = 429;

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor();
    private final String caller;
    private final Map<String, Integer> outcomes = new ConcurrentSkipListMap<>();

    /**
     * Starts the searches.
     *
     * @param rate searches per second
     */
    public SearchClients(String url, String caller, int rate) {
        this.caller = caller;
        HttpRequest search = HttpRequest.newBuilder(URI.create(url + "/members?platform=p1&limit=20"))
                .timeout(Duration.ofSeconds(5))
                .header("Authorization", "Bearer " + token(caller))
                .build();
        var _ = scheduler.scheduleAtFixedRate(() -> send(search), 0, 1_000_000 / rate, TimeUnit.MICROSECONDS);
    }

    /**
     * Writes a caller's token to a file that only its owner can read, and returns the file's absolute path.
     *
     * @throws UncheckedIOException if the directory is not writable
     */
    public static Path writeTokenFile(Path directory, String caller) {
        try {
            Path file = directory.resolve(caller + ".token");
            WorkDirectories.writeSecret(file, token(caller));
            return file.toAbsolutePath();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A caller's token in tests and demos. */
    public static String token(String caller) {
        return "demo-token-of-caller-" + caller;
    }

    private void send(HttpRequest search) {
        var _ = client.sendAsync(search, HttpResponse.BodyHandlers.discarding()).handle((response, failure) -> {
            int status = response == null ? 0 : response.statusCode();
            String outcome = status == OK ? "answered" : status == TOO_MANY_REQUESTS ? "rate-limited" : "failed";
            return outcomes.merge(outcome, 1, Integer::sum);
        });
    }

    /** A human-readable count of the searches by outcome. */
    public String summary() {
        return "searches of '" + caller + "': "
                + outcomes.toString().replaceAll("[{}]", "").replace("=", " ");
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
