package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.haarbiter.agent.process.DeferredAccept;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.transport.AgentConnection;
import org.haarbiter.common.transport.LinkClient;
import org.haarbiter.common.transport.LinkClientListener;
import org.haarbiter.common.transport.LinkLoop;
import org.haarbiter.common.transport.LinkServer;
import org.haarbiter.common.transport.LinkServerListener;
import org.haarbiter.common.transport.LinkSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The links between the agents of one group. Every agent accepts links, and the primary's agent keeps one open to each
 * peer, so no connection has to be set up when the masters become unreachable. In a lossless group each replica's
 * agent keeps one open to the primary's, to probe its host. Confined to the agent's link thread.
 */
final class PeerLinks implements AgentLoop.Peers, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerLinks.class);

    /**
     * How long the peer list must be stable before the links are updated. The list changes with each switch, and the
     * links are not needed until a lease expires. Opening and closing them must not slow down the switch.
     */
    private static final long DEBOUNCE_NANOS = 250_000_000L;

    private final String group;
    private final @Nullable TlsContext tls;
    private final LinkSettings settings;
    private final LinkLoop linkLoop;
    private final Ticker ticker;
    private final LinkServer server;
    private final Consumer<PeerLeaseResponse> responseHandler;
    private final Consumer<String> pongHandler;
    private final TreeMap<String, LinkClient> peers = new TreeMap<>();
    private List<Peer> linkedPeers = List.of();
    private List<Peer> desiredPeers = List.of();
    private long desiredSinceNanos;

    /**
     * Starts listening.
     *
     * @param group the group that these agents belong to
     * @param requestHandler handles another agent's request; its second argument tests whether that agent is known to
     *     be at a given host
     * @param responseHandler handles another agent's response
     * @param pongHandler receives the name of each member whose agent responds to a ping
     * @throws IOException if the address cannot be bound; the message includes the address
     */
    PeerLinks(
            String group,
            HostPort listen,
            @Nullable TlsContext tls,
            LinkSettings settings,
            LinkLoop linkLoop,
            Ticker ticker,
            BiFunction<PeerLeaseRequest, Predicate<String>, PeerLeaseResponse> requestHandler,
            Consumer<PeerLeaseResponse> responseHandler,
            Consumer<String> pongHandler)
            throws IOException {
        this.group = group;
        this.tls = tls;
        this.settings = settings;
        this.linkLoop = linkLoop;
        this.ticker = ticker;
        this.responseHandler = responseHandler;
        this.pongHandler = pongHandler;
        this.server = new LinkServer(listen, tls, settings, linkLoop, ticker, new RequestListener(requestHandler));
        server.start();
        try {
            // Replicas probe this port when this agent is late. Accepting those connections would delay it further,
            // until it loses its lease.
            DeferredAccept.enable(listen.port());
        } catch (IOException e) {
            LOG.warn("the replicas' probes will cost this agent CPU time: {}", ErrorText.of(e));
        }
    }

    /** Maintains links to exactly these peers, once the list is stable. */
    @Override
    public void update(PeerList list) {
        long now = ticker.nanos();
        if (!list.peers().equals(desiredPeers)) {
            desiredPeers = list.peers();
            desiredSinceNanos = now;
        }
        if (desiredPeers.equals(linkedPeers) || now - desiredSinceNanos < DEBOUNCE_NANOS) {
            return;
        }
        linkedPeers = desiredPeers;
        peers.entrySet().removeIf(entry -> {
            boolean retained = desiredPeers.stream()
                    .anyMatch(peer -> peer.member().equals(entry.getKey())
                            && peer.agent().equals(entry.getValue().remote()));
            if (!retained) {
                entry.getValue().close();
            }
            return !retained;
        });
        for (Peer peer : desiredPeers) {
            peers.computeIfAbsent(peer.member(), member -> {
                LinkClient link = new LinkClient(
                        peer.agent(),
                        "the agent of " + member,
                        tls,
                        tls == null ? PeerVerifier.ACCEPT_ALL : tls.agentOf(group, member),
                        settings,
                        linkLoop,
                        ticker,
                        new ResponseListener(member, responseHandler, pongHandler));
                link.start();
                return link;
            });
        }
    }

    /**
     * Registers the host of another member's agent, so that unauthenticated clients on other hosts cannot block its
     * requests. Thread-safe; blocks if the host name must be resolved.
     */
    void expect(String host) {
        try {
            server.addKnownAddress(InetAddress.getByName(host));
        } catch (UnknownHostException e) {
            LOG.debug("cannot resolve peer host {} yet", host, e);
        }
    }

    @Override
    public void broadcast(PeerLeaseRequest request) {
        LinkClient.sendToAll(peers.values(), request);
    }

    @Override
    public void ping(String member) {
        LinkClient link = peers.get(member);
        if (link != null) {
            link.ping();
        }
    }

    @Override
    public void probeHost(String member, @Nullable HostPort server, Runnable onResponse) {
        LinkClient link = peers.get(member);
        if (link != null) {
            link.probeHost(server, onResponse);
        }
    }

    /**
     * The link failures. A replica reports only a link that never worked, because the masters themselves notice that
     * the primary's agent is down.
     */
    List<Problem> problems(boolean primary) {
        List<Problem> problems = new ArrayList<>();
        peers.forEach((member, link) -> {
            String failure = link.failure();
            if (!link.connected() && failure != null && (primary || !link.wasConnected())) {
                problems.add(Problem.warning(
                        ProblemCode.PEER_LINK_DOWN,
                        "The agent cannot reach a peer: " + failure
                                + (primary
                                        ? ". If all masters were lost now, this primary would be fenced."
                                        : ". A loss of the primary's host may be detected only after the heartbeat timeout."),
                        "Start the agent of " + member + ", and check the network path to it."));
            }
        });
        return problems;
    }

    @Override
    public void close() {
        peers.values().forEach(LinkClient::close);
        server.close();
    }

    /** The peer listener's connection limits and rejection counts. */
    ConnectionLimits limits() {
        return server.limits();
    }

    private record RequestListener(BiFunction<PeerLeaseRequest, Predicate<String>, PeerLeaseResponse> requestHandler)
            implements LinkServerListener {
        @Override
        public void onConnected(AgentConnection agent) {
            LOG.debug("{} connected", agent);
        }

        @Override
        public void onHeartbeat(AgentConnection from, Heartbeat heartbeat, long arrivedNanos) throws WireException {
            throw new WireException(
                    "frame: unexpected heartbeat (must be a lease request: this is an agent, not a master)");
        }

        @Override
        public void onRequest(AgentConnection from, PeerLeaseRequest request) {
            from.send(requestHandler.apply(request, from::matchesHost));
        }

        @Override
        public void onDisconnected(AgentConnection agent) {
            LOG.debug("{} disconnected", agent);
        }
    }

    /** Receives one peer's responses. A peer may respond only for its own member. */
    private record ResponseListener(
            String member, Consumer<PeerLeaseResponse> responseHandler, Consumer<String> pongHandler)
            implements LinkClientListener {
        @Override
        public void onPong() {
            pongHandler.accept(member);
        }

        @Override
        public void onConnected(HostPort remote) {
            LOG.info("connected to the agent at {}", remote);
        }

        @Override
        public void onResponse(HostPort master, HeartbeatResponse response) {
            LOG.warn("ignoring a heartbeat response from {}, which is an agent", master);
        }

        @Override
        public void onResponse(HostPort peer, PeerLeaseResponse response) {
            if (response.member().equals(member)) {
                responseHandler.accept(response);
            } else {
                LOG.warn(
                        "ignoring a response from the agent of {} at {} on behalf of {}",
                        member,
                        peer,
                        response.member());
            }
        }

        @Override
        public void onDisconnected(HostPort remote, String reason) {
            LOG.warn("disconnected from the agent at {}: {}", remote, reason);
        }
    }
}
