package org.haarbiter.trial;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.words.Endpoint;

/** Simulated operators who query a group each second, alternately as the console and as {@code hactl watch} do. */
final class Watchers implements AutoCloseable {
    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final List<String> HACTL = List.of("/v1/status");

    private final HttpClient client = HttpClient.newHttpClient();
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    private final AtomicLong answers = new AtomicLong();

    /** Starts the watchers one after the other within the first second, each at a master of its own. */
    Watchers(List<Endpoint> masters, String group, int many) {
        List<String> console = List.of(
                "/v1/status",
                "/v1/groups/" + group,
                "/v1/groups/" + group + "/why",
                "/v1/log?group=" + group + "&limit=10");
        for (int i = 0; i < many; i++) {
            String master = "http://" + masters.get(i % masters.size());
            List<String> paths = i % 2 == 0 ? console : HACTL;
            var unused = thread.scheduleAtFixedRate(
                    () -> paths.forEach(path -> look(master + path)), 1_000L * i / many, 1_000, TimeUnit.MILLISECONDS);
        }
    }

    private void look(String address) {
        HttpRequest request = HttpRequest.newBuilder(URI.create(address))
                .header("X-HA-Relay", "1")
                .header("Accept-Encoding", "gzip")
                .timeout(LIMIT)
                .build();
        var unused = client.sendAsync(request, HttpResponse.BodyHandlers.discarding())
                .thenAccept(answer -> answers.addAndGet(answer.statusCode() == 200 ? 1 : 0));
    }

    /** How many questions were answered. */
    long answers() {
        return answers.get();
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
