package org.haarbiter.system.engine;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.DatabaseServer;

/** A server and its engine. */
final class EngineNode<S extends DatabaseServer> implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofSeconds(40);
    private static final Duration POLL_PROBE_TIMEOUT = Duration.ofMillis(100);

    /**
     * For probes whose result is asserted. On an overloaded machine a response can take longer than an agent would
     * wait.
     */
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    private static final boolean HAS_NET_ADMIN = RootPrivileges.hasNetAdmin();

    record ExitEvent(String instance, String evidence, long nanos) {}

    final S server;
    final Engine engine;
    final BlockingQueue<ExitEvent> exits = new LinkedBlockingQueue<>();

    private final ClientFactory<S> clientFactory;

    /** Whether writes wait for a replica, as in a lossless group. */
    volatile boolean waitForReplica;

    EngineNode(S server, Engine engine, ClientFactory<S> clientFactory) {
        this.clientFactory = clientFactory;
        this.server = server;
        this.engine = engine;
        engine.onExit((instance, evidence) -> exits.add(new ExitEvent(instance, evidence, System.nanoTime())));
    }

    Observation probe() {
        return observe(PROBE_TIMEOUT);
    }

    /** Synchronized, because an engine must be probed by one thread at a time. */
    private synchronized Observation observe(Duration timeout) {
        Observation obs = engine.observe(timeout);
        if (HAS_NET_ADMIN) {
            return obs;
        }
        // Every observation of an unprivileged agent has this problem, which says nothing about the server.
        return new Observation(
                obs.server(),
                obs.replication(),
                obs.ackStatus(),
                obs.sendsAcks(),
                obs.problems().stream()
                        .filter(problem -> !isResetUnavailable(problem))
                        .toList(),
                obs.data(),
                obs.priority(),
                obs.node(),
                obs.checks(),
                obs.fullResponse(),
                obs.relayLogGeneration(),
                obs.ageNanos(),
                obs.stoppedThreads(),
                obs.commitsStuck());
    }

    boolean canResetConnections() {
        return HAS_NET_ADMIN && probe().problems().stream().noneMatch(EngineNode::isResetUnavailable);
    }

    private static boolean isResetUnavailable(Problem problem) {
        return problem.code() == ProblemCode.CONNECTION_RESET_UNAVAILABLE;
    }

    /** A probe that times out repeats the previous observation, which may predate the command being awaited. */
    Observation await(String description, Predicate<Observation> condition) {
        return Polling.await(server + ": " + description, TIMEOUT)
                .pollInterval(Polling.backOff())
                .until(
                        () -> observe(POLL_PROBE_TIMEOUT),
                        obs -> (obs.fullResponse() || obs.state() != ServerState.RUNNING) && condition.test(obs));
    }

    /**
     * Waits for the results of the agent's checks. On a busy machine a status query can exceed the probe's timeout,
     * which that one observation reports as a problem.
     */
    Observation awaitProblems() {
        return await(
                "problems, none of which is a failed query",
                obs -> !obs.problems().isEmpty()
                        && obs.problems().stream()
                                .noneMatch(problem -> problem.code() == ProblemCode.SERVER_QUERY_FAILED));
    }

    Observation awaitState(ServerState state) {
        return await("state " + state, obs -> obs.state() == state);
    }

    ClientFactory.Client connect() throws ClientException {
        return clientFactory.connect(server);
    }

    void write(long id) throws ClientException {
        try (ClientFactory.Client client = connect()) {
            client.write(id, waitForReplica);
        }
    }

    Set<Long> rows() {
        return clientFactory.rows(server);
    }

    @Override
    public void close() {
        engine.close();
    }
}
