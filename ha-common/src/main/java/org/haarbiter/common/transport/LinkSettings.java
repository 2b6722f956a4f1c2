package org.haarbiter.common.transport;

import org.haarbiter.common.protocol.WireLimits;
import org.haarbiter.common.settings.Timing;

/**
 * The link's timeouts and limits.
 *
 * @param pingMillis an agent pings a master after this long without a frame from it, in ms
 * @param readTimeoutMillis an agent reconnects after this long without a frame from a master, in ms
 * @param connectMillis the timeout for a TCP connect, and again for a TLS handshake, in ms
 * @param idleMillis a master closes a connection after this long without a heartbeat, in ms
 * @param maxConnections the maximum number of agent connections
 * @param maxConnectionsPerAddress the maximum number of connections from one address
 * @param framesPerSecond the frame rate per certificate, or without TLS per connection. Excess frames beyond
 *     {@code frameBurst} are dropped, and reading is paused briefly. A large frame counts as several
 * @param frameBurst the maximum burst of frames; agents keep sending while this process is stalled
 * @param maxFrameBytes the maximum frame size
 */
public record LinkSettings(
        int pingMillis,
        int readTimeoutMillis,
        int connectMillis,
        int idleMillis,
        int maxConnections,
        int maxConnectionsPerAddress,
        int framesPerSecond,
        int frameBurst,
        int maxFrameBytes) {
    /**
     * The frames allowed in one heartbeat interval. Agents of up to 16 nodes of a cluster may share one certificate,
     * and each reports changes of its server at once.
     */
    private static final int FRAMES_PER_HEARTBEAT = 40;

    /** The burst allowed between agent and master: a minute's heartbeats in the fast profile. */
    private static final int FRAME_BURST = 1_000;

    /** The burst allowed between a group's agents, which send little more than pings while a master responds. */
    private static final int PEER_FRAME_BURST = 100;

    /**
     * The settings for links between a group's agents. These are mostly idle, and are pinged just enough to detect a
     * dead connection.
     */
    public static LinkSettings forPeers(Timing timing) {
        return new LinkSettings(
                4 * timing.heartbeatTimeoutMillis(),
                12 * timing.heartbeatTimeoutMillis(),
                Math.max(1500, timing.heartbeatTimeoutMillis()),
                Math.max(60_000, 40 * timing.heartbeatTimeoutMillis()),
                WireLimits.MAX_PEERS,
                WireLimits.MAX_PEERS / 2,
                framesPerSecond(timing),
                PEER_FRAME_BURST,
                WireLimits.MAX_PEER_FRAME_BYTES);
    }

    /**
     * Derives the settings from the timing. Detecting a dead master is not urgent, because all masters receive every
     * heartbeat.
     */
    public static LinkSettings of(Timing timing) {
        // A few ticks suffice to detect a dead master, and each wakes the agent.
        int pingMillis = Math.max(timing.heartbeatIntervalMillis(), 2 * timing.heartbeatTimeoutMillis() / 3);
        return new LinkSettings(
                pingMillis,
                // The ping is sent on the second tick, which leaves a busy master two more for its pong.
                4 * pingMillis,
                // Allows for one SYN retransmission, which takes a second.
                Math.max(1500, timing.heartbeatTimeoutMillis()),
                // This only frees unused connections; the leader's rules detect unreachable members.
                Math.max(10_000, 3 * timing.heartbeatTimeoutMillis()),
                // 10,000 agents, and the lost connections of many of them.
                16_000,
                2_000,
                framesPerSecond(timing),
                FRAME_BURST,
                WireLimits.MAX_FRAME_BYTES);
    }

    private static int framesPerSecond(Timing timing) {
        return Math.max(50, FRAMES_PER_HEARTBEAT * 1_000 / timing.heartbeatIntervalMillis());
    }
}
