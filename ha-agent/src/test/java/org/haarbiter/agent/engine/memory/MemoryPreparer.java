package org.haarbiter.agent.engine.memory;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;

/** The settings of a {@link MemoryServer}: one of each kind of change. They outlive an agent. Thread-safe. */
public final class MemoryPreparer implements ServerPreparer {

    private final MemoryServer server;
    private final Set<Method> applied = ConcurrentHashMap.newKeySet();
    private volatile CountDownLatch startAllowed = new CountDownLatch(0);

    MemoryPreparer(MemoryServer server) {
        this.server = server;
    }

    /** The kinds of change that are in effect. */
    public Set<Method> applied() {
        return Set.copyOf(applied);
    }

    /** Makes restarts wait, with the server stopped, until the returned latch is counted down. */
    public CountDownLatch delayStart() {
        startAllowed = new CountDownLatch(1);
        return startAllowed;
    }

    @Override
    public List<ServerChange> plan(Purpose purpose, Duration timeout) {
        boolean release = purpose == Purpose.RELEASE;
        return Stream.of(Method.values())
                .filter(method -> applied.contains(method) == release)
                .map(method -> new ServerChange(
                        method.name().toLowerCase(Locale.ROOT) + "_setting",
                        release ? "ON" : "OFF",
                        release ? "OFF" : "ON",
                        method,
                        method == Method.ONLINE ? 1 : 0,
                        ""))
                .toList();
    }

    @Override
    public void applyOnline(Purpose purpose, int stage, Duration timeout) {
        apply(purpose, Method.ONLINE);
        if (purpose == Purpose.RELEASE) {
            server.locked(() -> server.sendsAcks = false);
        }
    }

    @Override
    public void configure(Purpose purpose, Duration timeout) {
        apply(purpose, Method.CONFIG_FILE);
    }

    @Override
    public void restart(Purpose purpose, BooleanSupplier resumeReplication, Duration timeout) throws EngineException {
        server.kill();
        try {
            startAllowed.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new EngineException("restart: interrupted", e);
        }
        apply(purpose, Method.RESTART);
        server.restart();
        if (resumeReplication.getAsBoolean()) {
            server.serve();
        }
    }

    @Override
    public void finishRelease() throws EngineException {
        if (!applied.isEmpty()) {
            throw new EngineException("not restored yet: " + applied);
        }
    }

    private void apply(Purpose purpose, Method method) {
        if (purpose == Purpose.ADOPTION) {
            applied.add(method);
        } else {
            applied.remove(method);
        }
    }
}
