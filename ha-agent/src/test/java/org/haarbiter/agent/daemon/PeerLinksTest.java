package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.transport.AgentConnection;
import org.haarbiter.common.transport.LinkLoop;
import org.haarbiter.common.transport.LinkServer;
import org.haarbiter.common.transport.LinkServerListener;
import org.haarbiter.common.transport.LinkSettings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class PeerLinksTest {
    private static final String HOST = "127.0.0.1";

    /** A compromised host must not be able to grant a partitioned primary its lease on behalf of all peers. */
    @Test
    @Timeout(60)
    void ignoresResponseOnBehalfOfAnotherPeer() throws Exception {
        LinkSettings settings = LinkSettings.forPeers(Timing.Profile.NORMAL.timing());
        Queue<PeerLeaseResponse> accepted = new ConcurrentLinkedQueue<>();
        HostPort attacker = FreeEndpoint.at(HOST);
        try (LinkServer server = new LinkServer(
                        attacker, null, settings, 1, Ticker.SYSTEM, new ImpersonatingPeer("db2", "db3"));
                LinkLoop loop = new LinkLoop();
                PeerLinks links = new PeerLinks(
                        "shop",
                        FreeEndpoint.at(HOST),
                        null,
                        settings,
                        loop,
                        Ticker.SYSTEM,
                        (request, isAtHost) -> response("db1", request),
                        accepted::add,
                        member -> {})) {
            server.start();
            PeerList list = new PeerList(List.of(new Peer("db2", attacker)), true);
            for (long round = 1; accepted.size() < 5; round++) {
                links.update(list);
                links.broadcast(new PeerLeaseRequest("shop", "db1", 7, round, 1, true, 3_000));
                TimeUnit.MILLISECONDS.sleep(20);
            }
            assertThat(accepted).extracting(PeerLeaseResponse::member).containsOnly("db2");
        }
    }

    @Test
    @Timeout(60)
    void hostRespondsToProbesWithAndWithoutItsAgent() throws Exception {
        LinkSettings settings = LinkSettings.forPeers(Timing.Profile.NORMAL.timing());
        Semaphore pongs = new Semaphore(0);
        Semaphore responses = new Semaphore(0);
        HostPort primary = FreeEndpoint.at(HOST);
        try (LinkLoop loop = new LinkLoop();
                PeerLinks links = new PeerLinks(
                        "shop",
                        FreeEndpoint.at(HOST),
                        null,
                        settings,
                        loop,
                        Ticker.SYSTEM,
                        (request, isAtHost) -> response("db2", request),
                        response -> {},
                        member -> pongs.release())) {
            try (LinkServer server =
                    new LinkServer(primary, null, settings, 1, Ticker.SYSTEM, new ImpersonatingPeer("db1", "db1"))) {
                server.start();
                while (!pongs.tryAcquire(3, 20, TimeUnit.MILLISECONDS)) {
                    links.update(new PeerList(List.of(new Peer("db1", primary)), false));
                    links.ping("db1");
                }
                links.probeHost("db1", null, responses::release);
                responses.acquire();
            }
            links.probeHost("db1", new HostPort("localhost", primary.port()), responses::release);
            responses.acquire();
            assertThat(links.problems(false)).isEmpty();
            Eventually.await("a primary reports the link", Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThat(links.problems(true))
                            .extracting(Problem::code)
                            .containsExactly(ProblemCode.PEER_LINK_DOWN));
        }
    }

    /** The kernel answers them, so they take no CPU time from an agent that is already late. */
    @Test
    @Timeout(60)
    void probesDoNotReachTheAgent() throws Exception {
        LinkSettings settings = LinkSettings.forPeers(Timing.Profile.NORMAL.timing());
        HostPort primary = FreeEndpoint.at(HOST);
        Semaphore blocked = new Semaphore(0);
        try (LinkLoop loop = new LinkLoop();
                PeerLinks links = new PeerLinks(
                        "shop",
                        primary,
                        null,
                        settings,
                        loop,
                        Ticker.SYSTEM,
                        (request, isAtHost) -> response("db1", request),
                        response -> {},
                        member -> {})) {
            // A blocked loop closes no connection, so each one that is accepted stays counted.
            loop.executor().execute(blocked::acquireUninterruptibly);
            try {
                for (int i = 0; i < 10; i++) {
                    try (Socket probe = new Socket(InetAddress.getLoopbackAddress(), primary.port())) {
                        probe.setSoLinger(true, 0);
                    }
                }
                try (Socket peer = new Socket(InetAddress.getLoopbackAddress(), primary.port())) {
                    peer.getOutputStream().write(0);
                    Eventually.await("the peer is accepted", Duration.ofSeconds(30))
                            .until(() -> links.limits().connections() > 0);
                    assertThat(links.limits().connections()).isEqualTo(1);
                }
            } finally {
                blocked.release();
            }
        }
    }

    private static PeerLeaseResponse response(String member, PeerLeaseRequest request) {
        return new PeerLeaseResponse(member, request.session(), request.round(), request.epoch(), true, "");
    }

    /** Responds alternately under its own name and another peer's. */
    private record ImpersonatingPeer(String ownName, String otherName) implements LinkServerListener {
        @Override
        public void onConnected(AgentConnection agent) {}

        @Override
        public void onHeartbeat(AgentConnection from, Heartbeat heartbeat, long arrivedNanos) {}

        @Override
        public void onRequest(AgentConnection from, PeerLeaseRequest request) {
            from.send(response(request.round() % 2 == 0 ? ownName : otherName, request));
        }

        @Override
        public void onDisconnected(AgentConnection agent) {}
    }
}
