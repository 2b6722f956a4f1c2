package org.haarbiter.master.endpoints;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.haarbiter.master.core.endpoints.EndpointReport.ClusterView;
import org.haarbiter.master.endpoints.EndpointProbe.Outcome;
import org.jspecify.annotations.Nullable;

/** Sends {@code srvr}. Unlike {@code ruok}, this command is enabled by default, and fails without a quorum. */
final class ZooKeeperCheck extends ProtocolCheck {
    /** A real response has about 250 bytes. */
    private static final int MAX_RESPONSE_BYTES = 2048;

    private static final String MODE = "\nMode: ";
    private static final List<String> SERVING_MODES = List.of("leader", "follower", "observer", "standalone");

    @Override
    ByteBuf request() {
        return Unpooled.copiedBuffer("srvr", StandardCharsets.US_ASCII);
    }

    @Override
    @Nullable
    Outcome evaluate(ByteBuf received) {
        int length = Math.min(received.readableBytes(), MAX_RESPONSE_BYTES);
        String text = received.toString(0, length, StandardCharsets.US_ASCII);
        int firstLineEnd = text.indexOf('\n');
        if (firstLineEnd >= 0 && !text.startsWith("Zookeeper version: ")) {
            return Outcome.failure("srvr returned '" + text.substring(0, firstLineEnd) + "'");
        }
        int start = text.indexOf(MODE);
        int end = start < 0 ? -1 : text.indexOf('\n', start + 1);
        if (end < 0) {
            return length < MAX_RESPONSE_BYTES
                    ? null
                    : Outcome.failure("srvr returned no mode within " + MAX_RESPONSE_BYTES + " bytes");
        }
        String mode = text.substring(start + MODE.length(), end);
        return SERVING_MODES.contains(mode)
                ? Outcome.success("mode " + mode, ClusterView.NONE)
                : Outcome.failure("mode '" + mode + "' (expected one of " + String.join(", ", SERVING_MODES) + ")");
    }
}
