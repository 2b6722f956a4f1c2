package org.haarbiter.trial;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** Clients that look for members by platform, all by the same name, however slow the answers are. */
final class Searchers implements AutoCloseable {
    private static final int OK = 200;
    private static final int TOO_MANY = 429;

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor();
    private final String caller;
    private final Map<String, Integer> seen = new ConcurrentSkipListMap<>();

    /**
     * Starts the searches.
     *
     * @param rate searches a second
     */
    Searchers(String url, String caller, int rate) {
        this.caller = caller;
        HttpRequest search = HttpRequest.newBuilder(URI.create(url + "/members?platform=p1&most=20"))
                .timeout(Duration.ofSeconds(5))
                .header("Caller", caller)
                .build();
        var unused = clock.scheduleAtFixedRate(() -> ask(search), 0, 1_000_000 / rate, TimeUnit.MICROSECONDS);
    }

    private void ask(HttpRequest search) {
        var unused = client.sendAsync(search, HttpResponse.BodyHandlers.discarding())
                .handle((answer, failure) -> {
                    int status = answer == null ? 0 : answer.statusCode();
                    String what = status == OK ? "answered" : status == TOO_MANY ? "refused by its limit" : "failed";
                    return seen.merge(what, 1, Integer::sum);
                });
    }

    /** The outcome of the searches, as a readable sentence. */
    String sentence() {
        return "searches of '" + caller + "': "
                + seen.toString().replaceAll("[{}]", "").replace("=", " ");
    }

    @Override
    public void close() {
        clock.shutdownNow();
    }
}
