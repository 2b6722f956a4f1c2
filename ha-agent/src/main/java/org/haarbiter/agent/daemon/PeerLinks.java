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
import org.haarbiter.link.AgentConnection;
import org.haarbiter.link.LinkClient;
import org.haarbiter.link.LinkClientListener;
import org.haarbiter.link.LinkLoop;
import org.haarbiter.link.LinkServer;
import org.haarbiter.link.LinkServerListener;
import org.haarbiter.link.LinkSettings;
import org.haarbiter.link.PeerCheck;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.Tls;
import org.haarbiter.time.Ticker;
import org.haarbiter.wire.WireException;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Peer;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerList;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The links among the agents of one group. Every agent accepts links, and the primary's agent keeps a link open to each peer. So
 * nothing must be set up once the masters are gone. Confined to the thread of the agent's links.
 */
final class PeerLinks implements AgentLoop.Peers, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerLinks.class);

    /**
     * How long the list of peers must stay the same before the links follow it. The list changes with each switch, and nobody needs the
     * links before a lease has run out. Opening and closing them must not take time from the switch.
     */
    private static final long SETTLE_NANOS = 250_000_000L;

    private final String group;
    private final @Nullable Tls tls;
    private final LinkSettings settings;
    private final LinkLoop links;
    private final Ticker ticker;
    private final LinkServer server;
    private final Consumer<PeerAnswer> answered;
    private final TreeMap<String, LinkClient> peers = new TreeMap<>();
    private List<Peer> linked = List.of();
    private List<Peer> wanted = List.of();
    private long wantedSinceNanos;

    /**
     * Listens at once.
     *
     * @param group the group that these agents belong to
     * @param asked answers another agent's request; its second argument tests whether that agent is known to be at a given host
     * @param answered takes another agent's answer
     * @throws IOException if the address can't be bound; the message names the address
     */
    PeerLinks(
            String group,
            Endpoint listen,
            @Nullable Tls tls,
            LinkSettings settings,
            LinkLoop links,
            Ticker ticker,
            BiFunction<PeerRequest, Predicate<String>, PeerAnswer> asked,
            Consumer<PeerAnswer> answered)
            throws IOException {
        this.group = group;
        this.tls = tls;
        this.settings = settings;
        this.links = links;
        this.ticker = ticker;
        this.answered = answered;
        this.server = new LinkServer(listen, tls, settings, links, ticker, new Requests(asked));
        server.start();
    }

    /** Keeps a link to exactly these peers, once the list has been the same for a moment. */
    @Override
    public void keep(PeerList list) {
        long now = ticker.nanos();
        if (!list.peers().equals(wanted)) {
            wanted = list.peers();
            wantedSinceNanos = now;
        }
        if (wanted.equals(linked) || now - wantedSinceNanos < SETTLE_NANOS) {
            return;
        }
        linked = wanted;
        peers.entrySet().removeIf(known -> {
            boolean stays = wanted.stream()
                    .anyMatch(peer -> peer.member().equals(known.getKey())
                            && peer.agent().equals(known.getValue().remote()));
            if (!stays) {
                known.getValue().close();
            }
            return !stays;
        });
        for (Peer peer : wanted) {
            peers.computeIfAbsent(peer.member(), member -> {
                LinkClient link = new LinkClient(
                        peer.agent(),
                        "the agent of " + member,
                        tls,
                        tls == null ? PeerCheck.ANYBODY : tls.agentOf(group, member),
                        settings,
                        links,
                        ticker,
                        new Answers(member, answered));
                link.start();
                return link;
            });
        }
    }

    /**
     * Marks this host as that of another member's agent, so that strangers elsewhere can't keep that agent from asking. Any thread;
     * blocks if the host is a name.
     */
    void expect(String host) {
        try {
            server.expect(InetAddress.getByName(host));
        } catch (UnknownHostException e) {
            LOG.debug("{} can't be expected yet", host, e);
        }
    }

    @Override
    public void ask(PeerRequest request) {
        LinkClient.sendToAll(peers.values(), request);
    }

    /** The link failures that would fence this primary if the masters were lost now. */
    List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        peers.forEach((member, link) -> {
            String failure = link.failure();
            if (!link.connected() && failure != null) {
                problems.add(Problem.warning(
                        ProblemCode.PEER_LINK_DOWN,
                        "The agent cannot reach a peer: " + failure
                                + ". If all masters were lost now, this primary would be fenced.",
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

    /** The limits of the port for peers, with its refusals. */
    PortLimits limits() {
        return server.limits();
    }

    private record Requests(BiFunction<PeerRequest, Predicate<String>, PeerAnswer> asked)
            implements LinkServerListener {
        @Override
        public void connected(AgentConnection agent) {
            LOG.debug("{} is there", agent);
        }

        @Override
        public void heartbeat(AgentConnection from, Heartbeat heartbeat, long arrivedNanos) throws WireException {
            throw new WireException("frame: a heartbeat (must be a request: this is an agent, not a master)");
        }

        @Override
        public void request(AgentConnection from, PeerRequest request) {
            from.send(asked.apply(request, from::at));
        }

        @Override
        public void disconnected(AgentConnection agent) {
            LOG.debug("{} is gone", agent);
        }
    }

    /** The listener for the answers of one peer, which may answer only for itself. */
    private record Answers(String member, Consumer<PeerAnswer> answered) implements LinkClientListener {
        @Override
        public void connected(Endpoint remote) {
            LOG.info("agent at {} is there", remote);
        }

        @Override
        public void answer(Endpoint master, Answer answer) {
            LOG.warn("{} is an agent of the group and answers as a master; ignored", master);
        }

        @Override
        public void answer(Endpoint peer, PeerAnswer answer) {
            if (answer.member().equals(member)) {
                answered.accept(answer);
            } else {
                LOG.warn("the agent of {} at {} answers for {}; ignored", member, peer, answer.member());
            }
        }

        @Override
        public void disconnected(Endpoint remote, String reason) {
            LOG.warn("agent at {} is gone: {}", remote, reason);
        }
    }
}
