package org.haarbiter.common.transport;

import org.haarbiter.common.protocol.WireLimits;
import org.haarbiter.common.settings.Timing;

/**
 * Limits of the link.
 *
 * @param pingMillis an agent that has heard nothing of a master for so long pings it, in ms
 * @param deadMillis a master unheard for so long is given up and connected anew, in ms
 * @param connectMillis limit for a TCP connect and, again, for a TLS handshake, in ms
 * @param idleMillis a master closes a connection without a heartbeat for so long, in ms
 * @param maxConnections a master accepts at most so many agents
 * @param maxConnectionsPerAddress the most connections of one address
 * @param framesPerSecond the frame rate allowed for one certificate, or without TLS for one connection. Further frames beyond
 *     {@code frameBurst} are dropped, and the connection isn't read for a moment. A long frame counts as several
 * @param frameBurst the most frames that may come without a pause: an agent goes on sending while this process stands still
 * @param maxFrameBytes the longest frame that is read
 */
public record LinkSettings(
        int pingMillis,
        int deadMillis,
        int connectMillis,
        int idleMillis,
        int maxConnections,
        int maxConnectionsPerAddress,
        int framesPerSecond,
        int frameBurst,
        int maxFrameBytes) {
    /**
     * The frames allowed in one heartbeat interval. Agents of up to 16 nodes of a cluster may share one certificate, and each reports
     * changes of its server at once.
     */
    private static final int FRAMES_PER_HEARTBEAT = 40;

    /** The burst allowed between agent and master: a minute's heartbeats in the fast profile. */
    private static final int FRAME_BURST = 1_000;

    /** The burst allowed between the agents of a group. They are silent while a master answers. */
    private static final int PEER_FRAME_BURST = 100;

    /** The settings for links between the agents of a group. These are mostly silent, and probed just enough to detect a dead connection. */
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

    /** The settings that fit the timing. Nothing waits for a dead master to be noticed: the other masters hear every heartbeat, too. */
    public static LinkSettings of(Timing timing) {
        // A few looks tell a dead master; each wakes the agent up.
        int pingMillis = Math.max(timing.heartbeatIntervalMillis(), 2 * timing.heartbeatTimeoutMillis() / 3);
        return new LinkSettings(
                pingMillis,
                // The ping goes out at the second look, and a busy master has two more for its pong.
                4 * pingMillis,
                // One lost SYN is sent again after a second.
                Math.max(1500, timing.heartbeatTimeoutMillis()),
                // Long: the silence is judged by the leader's rules. This only frees what nobody uses any more.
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
