package org.haarbiter.agent.daemon;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.settings.Timing;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a bug in an engine's probe does not leave an outdated state looking current. */
class ProbeErrorTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @Test
    void errorIsReportedUntilProbeSucceeds(@TempDir Path directory) throws Exception {
        MemoryFleet fleet = new MemoryFleet();
        MemoryServer server = fleet.add(new HostPort("127.0.0.1", 13_306));
        AtomicBoolean failing = new AtomicBoolean(true);
        try (AgentNode node = new AgentNode(
                new MemberIdentity("members", "a", "here", server.address(), new HostPort("127.0.0.1", 17_401), true),
                withFailingProbe(new MemoryEngine(fleet, server), failing),
                Timing.Profile.NORMAL.timing(),
                0,
                directory.resolve("state"),
                List.of(new HostPort("127.0.0.1", 1)),
                null,
                WatchdogReporter.none())) {
            Eventually.await("the error is reported", TIMEOUT).until(() -> reportsError(node));
            failing.set(false);
            Eventually.await("the error is gone", TIMEOUT).until(() -> !reportsError(node));
        }
    }

    /** The first probe succeeds, so that the agent has a state that can become outdated. */
    private static Engine withFailingProbe(Engine engine, AtomicBoolean failing) {
        AtomicBoolean probed = new AtomicBoolean();
        return (Engine) Proxy.newProxyInstance(
                Engine.class.getClassLoader(), new Class<?>[] {Engine.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("observe") && probed.getAndSet(true) && failing.get()) {
                        throw new IllegalArgumentException("an unexpected response");
                    }
                    try {
                        return method.invoke(engine, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getTargetException();
                    }
                });
    }

    private static boolean reportsError(AgentNode node) {
        return new AgentMetrics(node)
                .collect().stream()
                        .flatMap(family -> family.samples.stream())
                        .anyMatch(sample -> sample.labelValues.contains(ProblemCode.AGENT_COMMAND_FAILED.name()));
    }
}
