package org.haarbiter.common.transport;

import java.nio.ByteBuffer;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MessageDecoder;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.WireException;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes one agent's messages as a link does, but without a connection. The warm-ups use it, because an
 * idle link carries only deltas, whereas a switch sends full messages. Not thread-safe.
 */
public final class InMemoryLink {
    private final MessageDecoder decoder = new MessageDecoder();
    private final boolean master;
    private ByteBuffer buffer = ByteBuffer.allocate(0);
    private @Nullable Heartbeat base;

    private InMemoryLink(boolean master) {
        this.master = master;
    }

    /** A link that runs the code of a master's end. */
    public static InMemoryLink ofMaster() {
        return new InMemoryLink(true);
    }

    /**
     * A link that runs the code of an agent's end. It only encodes heartbeats, because compiled code costs an agent
     * memory.
     */
    public static InMemoryLink ofAgent() {
        return new InMemoryLink(false);
    }

    /**
     * Returns the heartbeat as the master receives it.
     *
     * @throws WireException if the master would reject it
     */
    public Heartbeat transfer(Heartbeat heartbeat) throws WireException {
        LinkFrame frame = base == null ? null : MessageEncoder.delta(heartbeat, base);
        if (frame != null) {
            return heartbeat;
        }
        base = heartbeat;
        ByteBuffer bytes = encode(MessageEncoder.frame(heartbeat));
        return master ? decoder.heartbeat(FrameDecoder.parse(bytes).getHeartbeat()) : heartbeat;
    }

    /**
     * Returns the response as the agent receives it.
     *
     * @throws WireException if the agent would reject it
     */
    public HeartbeatResponse transfer(HeartbeatResponse response) throws WireException {
        ByteBuffer bytes = encode(MessageEncoder.frame(response));
        return master
                ? response
                : MessageDecoder.response(FrameDecoder.parse(bytes).getResponse());
    }

    private ByteBuffer encode(LinkFrame frame) {
        byte[] bytes = frame.toByteArray();
        if (!master) {
            return ByteBuffer.wrap(bytes);
        }
        // A master receives into direct buffers, for which Protocol Buffers has a separate parser.
        if (buffer.capacity() < bytes.length) {
            buffer = ByteBuffer.allocateDirect(2 * bytes.length);
        }
        return buffer.clear().put(bytes).flip();
    }
}
