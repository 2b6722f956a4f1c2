package org.haarbiter.agent.daemon;

import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.os.DaemonThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the server's resource usage on its own thread, and publishes the peaks every five minutes. Each change costs
 * a full heartbeat and an evaluation of the group, so the measurements themselves are not published.
 */
final class UsageSampler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(UsageSampler.class);
    private static final long SAMPLE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final int SAMPLES_PER_WINDOW = 30;

    private final Map<ResourceUsage.Resource, ResourceUsage> peaks = new EnumMap<>(ResourceUsage.Resource.class);
    private int samples;
    private volatile List<ResourceUsage> published = List.of();
    private volatile boolean closed;

    /** Starts the thread. */
    void start(Engine engine) {
        DaemonThreads.create("usage-sampler", () -> run(engine)).start();
    }

    private void run(Engine engine) {
        LockSupport.parkNanos(this, SAMPLE_INTERVAL_NANOS);
        while (!closed) {
            try {
                add(engine.measureUsage());
            } catch (EngineException e) {
                // Probes report a server that does not respond.
                LOG.debug("cannot measure the resource usage", e);
                add(List.of());
            }
            LockSupport.parkNanos(this, SAMPLE_INTERVAL_NANOS);
        }
    }

    /** Adds a measurement. A resource that was unknown is published at once. Not thread-safe. */
    void add(List<ResourceUsage> measured) {
        for (ResourceUsage usage : measured) {
            peaks.merge(usage.resource(), usage, (peak, next) -> next.ratio() >= peak.ratio() ? next : peak);
        }
        if (++samples >= SAMPLES_PER_WINDOW || peaks.size() > published.size()) {
            published = List.copyOf(peaks.values());
            peaks.clear();
            samples = 0;
        }
    }

    /** The peaks of the last complete window. Thread-safe; does not block. */
    List<ResourceUsage> usage() {
        return published;
    }

    /** Makes the thread exit before its next measurement. */
    @Override
    public void close() {
        closed = true;
    }
}
