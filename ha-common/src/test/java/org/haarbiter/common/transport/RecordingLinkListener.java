package org.haarbiter.common.transport;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.protocol.WireLimits;
import org.jspecify.annotations.Nullable;

/** Records the events of both ends of a link in order, and provides fixtures for the transport tests. */
public final class RecordingLinkListener implements LinkServerListener, LinkClientListener {
    public static final String HOST = "127.0.71.1";
    /** Short, so that timeout tests finish quickly. */
    public static final LinkSettings SHORT_TIMEOUTS =
            new LinkSettings(50, 300, 1000, 60_000, 100, 100, 1_000, 1_000, WireLimits.MAX_FRAME_BYTES);
    /** Long enough that no connection times out during a test, however slow the machine is. */
    static final LinkSettings LONG_TIMEOUTS =
            new LinkSettings(1_000, 60_000, 60_000, 60_000, 100, 100, 1_000, 1_000, WireLimits.MAX_FRAME_BYTES);

    public final List<Heartbeat> heartbeats = new CopyOnWriteArrayList<>();
    final List<HeartbeatResponse> responses = new CopyOnWriteArrayList<>();
    final List<PeerLeaseRequest> requests = new CopyOnWriteArrayList<>();
    final List<PeerLeaseResponse> peerResponses = new CopyOnWriteArrayList<>();
    public final List<String> events = new CopyOnWriteArrayList<>();
    public volatile @Nullable AgentConnection agent;

    @Override
    public void onConnected(AgentConnection connection) {
        agent = connection;
        events.add("connected");
    }

    @Override
    public void onHeartbeat(AgentConnection connection, Heartbeat heartbeat, long arrivedNanos) {
        heartbeats.add(heartbeat);
    }

    @Override
    public void onRequest(AgentConnection connection, PeerLeaseRequest request) {
        requests.add(request);
        connection.send(new PeerLeaseResponse("b", request.session(), request.round(), request.epoch(), true, ""));
    }

    @Override
    public void onDisconnected(AgentConnection connection) {
        events.add("disconnected");
    }

    @Override
    public void onConnected(HostPort master) {
        events.add("connected");
    }

    @Override
    public void onResponse(HostPort master, HeartbeatResponse response) {
        responses.add(response);
    }

    @Override
    public void onResponse(HostPort peer, PeerLeaseResponse response) {
        peerResponses.add(response);
    }

    @Override
    public void onDisconnected(HostPort master, String reason) {
        events.add("disconnected: " + reason);
    }

    public long newestHeartbeat() {
        return heartbeats.isEmpty() ? -1 : heartbeats.getLast().sequence();
    }

    public long newestResponse() {
        return responses.isEmpty() ? -1 : responses.getLast().sequence();
    }

    public static Heartbeat heartbeat(long sequence, String detail) {
        return new Heartbeat(
                1,
                sequence,
                0,
                new MemberReport(
                        new MemberReport.Identity(
                                "g", "m", "north", "mysql", ReplicationProtocol.MYSQL, new HostPort("10.0.0.1", 3306)),
                        new ServerStatus(ServerState.RUNNING, detail, "", "", "8.4", true),
                        new ReplicationStatus(null, false, false, "", "", -1, -1),
                        new MemberReport.Epochs(1, 1, 0, 0, 1),
                        new AckStatus(-1, 0, -1),
                        MemberReport.DataStatus.COMPLETE,
                        100,
                        PeerLeaseStatus.NONE,
                        new AgentStatus(EpochStamp.NONE, 0, 0, "", false),
                        WatchdogStatus.NONE,
                        null,
                        List.of(),
                        List.of(),
                        CheckResults.NONE,
                        null,
                        VirtualIpStatus.NONE));
    }

    public static HeartbeatResponse response(long sequence, String reason) {
        return new HeartbeatResponse(
                1, sequence, new Goal(1, 1, new RoleGoal.Primary("", 1000, 0, PeerList.NONE), reason));
    }

    public static void await(String description, BooleanSupplier condition) {
        Eventually.await(description, Duration.ofSeconds(60))
                .pollInterval(Duration.ofMillis(1))
                .until(condition::getAsBoolean);
    }
}
