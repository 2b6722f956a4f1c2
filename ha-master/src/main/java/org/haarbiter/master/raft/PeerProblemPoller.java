package org.haarbiter.master.raft;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Function;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Collects the problems that the other masters report about themselves, for the leader's status. No method blocks. */
public final class PeerProblemPoller {
    private static final Logger LOG = LoggerFactory.getLogger(PeerProblemPoller.class);
    private static final Duration INTERVAL = Duration.ofSeconds(2);

    private final JraftNode node;
    private final Function<HostPort, String> nameOf;
    private final Map<HostPort, List<Problem>> problemsByPeer = new ConcurrentSkipListMap<>();
    private boolean polled;
    private long polledNanos;

    /**
     * Creates a poller that knows no problems yet.
     *
     * @param nameOf gives the name of the master at a Raft address
     */
    public PeerProblemPoller(JraftNode node, Function<HostPort, String> nameOf) {
        this.node = node;
        this.nameOf = nameOf;
    }

    /** Queries every connected master, at most once every two seconds. Not thread-safe. */
    public void tick(long nowNanos) {
        if (polled && nowNanos - polledNanos < INTERVAL.toNanos()) {
            return;
        }
        polled = true;
        polledNanos = nowNanos;
        List<HostPort> peers = node.connectedPeers();
        problemsByPeer.keySet().retainAll(peers);
        for (HostPort peer : peers) {
            var _ = node.requestProblems(peer, INTERVAL).whenComplete((problems, failure) -> {
                if (failure == null) {
                    problemsByPeer.put(peer, problems);
                } else {
                    LOG.debug(
                            "master {} did not report its problems; its last report stays: {}",
                            peer,
                            ErrorText.of(failure));
                }
            });
        }
    }

    /** The last reported problems of the connected masters, each with its master's name as the subject. Any thread. */
    public List<Problem> problems() {
        List<Problem> all = new ArrayList<>();
        problemsByPeer.forEach(
                (peer, problems) -> problems.forEach(problem -> all.add(problem.withSubject(nameOf.apply(peer)))));
        return all;
    }
}
