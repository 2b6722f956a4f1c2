package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.common.model.HostPort;

/**
 * Simulated operators that poll the admin API once per second, half of them like the console and half like {@code hactl
 * watch}. Each client sends its requests synchronously.
 */
public final class PollingClients implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 5_000;
    private static final List<String> HACTL_PATHS = List.of("/v1/status");

    private final ArbiterApi api;
    private final ScheduledExecutorService executor;
    private final AtomicLong responses = new AtomicLong();
    private final AtomicLong failures = new AtomicLong();

    /** Starts the clients, staggered over the first second and assigned to the masters round-robin. */
    public PollingClients(ArbiterApi api, String group, int count) {
        this.api = api;
        this.executor = Executors.newScheduledThreadPool(count);
        List<String> consolePaths = List.of(
                "/v1/status",
                "/v1/groups/" + group,
                "/v1/groups/" + group + "/why",
                "/v1/log?group=" + group + "&limit=10");
        for (int i = 0; i < count; i++) {
            HostPort master = api.masters().get(i % api.masters().size());
            List<String> paths = i % 2 == 0 ? consolePaths : HACTL_PATHS;
            var _ = executor.scheduleAtFixedRate(
                    () -> paths.forEach(path -> poll(master, path)), 1_000L * i / count, 1_000, TimeUnit.MILLISECONDS);
        }
    }

    private void poll(HostPort master, String path) {
        try {
            HttpURLConnection connection = api.open(master, path);
            connection.setRequestProperty("X-HA-Proxy", "1");
            connection.setRequestProperty("Accept-Encoding", "gzip");
            connection.setConnectTimeout(TIMEOUT_MILLIS);
            connection.setReadTimeout(TIMEOUT_MILLIS);
            try (InputStream body = connection.getInputStream()) {
                body.transferTo(OutputStream.nullOutputStream());
            }
            responses.incrementAndGet();
        } catch (IOException e) {
            failures.incrementAndGet();
        }
    }

    /** The number of successful responses. */
    public long responses() {
        return responses.get();
    }

    /**
     * True if more than 90% of the requests succeeded. Otherwise a benchmark would measure less load than it reports.
     */
    public boolean mostlySucceeded() {
        return responses.get() > 9 * failures.get();
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
