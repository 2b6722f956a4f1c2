package org.haarbiter.trial;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.words.Endpoint;

/** Simulated operators who query a group each second, alternately as the console and as {@code hactl watch} do. Each waits for its answers. */
final class Watchers implements AutoCloseable {
    private static final int LIMIT_MILLIS = 5_000;
    private static final List<String> HACTL = List.of("/v1/status");

    private final ScheduledExecutorService threads;
    private final AtomicLong answers = new AtomicLong();
    private final AtomicLong failures = new AtomicLong();

    /** Starts the watchers one after the other within the first second, each at a master of its own. */
    Watchers(List<Endpoint> masters, String group, int many) {
        this.threads = Executors.newScheduledThreadPool(many);
        List<String> console = List.of(
                "/v1/status",
                "/v1/groups/" + group,
                "/v1/groups/" + group + "/why",
                "/v1/log?group=" + group + "&limit=10");
        for (int i = 0; i < many; i++) {
            String master = "http://" + masters.get(i % masters.size());
            List<String> paths = i % 2 == 0 ? console : HACTL;
            var unused = threads.scheduleAtFixedRate(
                    () -> paths.forEach(path -> look(master + path)), 1_000L * i / many, 1_000, TimeUnit.MILLISECONDS);
        }
    }

    private void look(String address) {
        try {
            HttpURLConnection connection =
                    (HttpURLConnection) URI.create(address).toURL().openConnection();
            connection.setRequestProperty("X-HA-Relay", "1");
            connection.setRequestProperty("Accept-Encoding", "gzip");
            connection.setConnectTimeout(LIMIT_MILLIS);
            connection.setReadTimeout(LIMIT_MILLIS);
            try (InputStream body = connection.getInputStream()) {
                body.transferTo(OutputStream.nullOutputStream());
            }
            answers.incrementAndGet();
        } catch (IOException e) {
            failures.incrementAndGet();
        }
    }

    /** How many questions were answered. */
    long answers() {
        return answers.get();
    }

    /** True if questions were answered, and nine in ten at least. Otherwise a bench would measure fewer watchers than it says. */
    boolean answered() {
        return answers.get() > 9 * failures.get();
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
