package org.haarbiter.master.endpoints;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.haarbiter.master.core.endpoints.EndpointReport.ClusterView;
import org.haarbiter.master.endpoints.EndpointProbe.Outcome;
import org.jspecify.annotations.Nullable;

/** The checks of Kafka's brokers and controllers. The messages follow https://kafka.apache.org/protocol. */
final class KafkaCheck extends ProtocolCheck {
    private static final int METADATA = 3;
    private static final int DESCRIBE_QUORUM = 55;
    private static final int NOT_LEADER_OR_FOLLOWER = 6;
    private static final int CORRELATION_ID = 1;
    private static final String CLIENT_ID = "ha-arbiter-check";
    private static final String METADATA_TOPIC = "__cluster_metadata";
    private static final int MAX_MEMBERS_LENGTH = 100;

    private final ByteBuf request;
    private final Function<ByteBuf, Outcome> bodyReader;

    private KafkaCheck(ByteBuf request, Function<ByteBuf, Outcome> bodyReader) {
        this.request = request.setInt(0, request.readableBytes() - Integer.BYTES);
        this.bodyReader = bodyReader;
    }

    /** Sends Metadata v4, which Kafka 1.0 to 4 accept. It names no topic, so the response stays small. */
    static KafkaCheck broker() {
        ByteBuf request = header(METADATA, 4);
        request.writeInt(0); // topics
        request.writeBoolean(false); // allow_auto_topic_creation
        return new KafkaCheck(request, KafkaCheck::readMetadata);
    }

    /** Sends DescribeQuorum v0, because a controller closes the connection when it receives Metadata. */
    static KafkaCheck controller() {
        // This version has compact strings and arrays, whose length is stored plus one, and lists of tagged fields.
        ByteBuf request = header(DESCRIBE_QUORUM, 0);
        request.writeByte(0); // the header's tagged fields
        request.writeByte(2); // one topic
        request.writeByte(METADATA_TOPIC.length() + 1).writeCharSequence(METADATA_TOPIC, StandardCharsets.US_ASCII);
        request.writeByte(2).writeInt(0); // one partition, number 0
        request.writeZero(3); // the tagged fields of the partition, the topic and the request
        return new KafkaCheck(request, KafkaCheck::readQuorum);
    }

    /** Leaves room for the frame's length. */
    private static ByteBuf header(int apiKey, int version) {
        ByteBuf header = Unpooled.buffer()
                .writeInt(0)
                .writeShort(apiKey)
                .writeShort(version)
                .writeInt(CORRELATION_ID);
        header.writeShort(CLIENT_ID.length()).writeCharSequence(CLIENT_ID, StandardCharsets.US_ASCII);
        return header;
    }

    @Override
    ByteBuf request() {
        return request;
    }

    @Override
    @Nullable
    Outcome evaluate(ByteBuf received) {
        if (received.readableBytes() < 2 * Integer.BYTES) {
            return null;
        }
        int length = received.readInt();
        if (length < Integer.BYTES || received.getInt(Integer.BYTES) != CORRELATION_ID) {
            return Outcome.failure("not a Kafka response; check the port and the setting tls");
        }
        return received.readableBytes() < length
                ? null
                : bodyReader.apply(received.readSlice(length).skipBytes(Integer.BYTES));
    }

    private static Outcome readMetadata(ByteBuf body) {
        body.skipBytes(Integer.BYTES); // throttle_time_ms
        TreeSet<Integer> brokers = new TreeSet<>();
        for (int count = body.readInt(); count > 0; count--) {
            brokers.add(body.readInt());
            body.skipBytes(stringLength(body)); // host
            body.skipBytes(Integer.BYTES); // port
            body.skipBytes(stringLength(body)); // rack
        }
        String cluster = body.readSlice(stringLength(body)).toString(StandardCharsets.US_ASCII);
        if (brokers.isEmpty()) {
            return Outcome.failure("lists no brokers");
        }
        String members = brokers.stream().map(String::valueOf).collect(Collectors.joining(", ", "brokers ", ""))
                + " of cluster " + cluster.replaceAll("[^!-~]", "?");
        if (members.length() > MAX_MEMBERS_LENGTH) {
            members = brokers.size() + " brokers with checksum " + Integer.toHexString(members.hashCode());
        }
        return Outcome.success("lists " + members, new ClusterView(false, members));
    }

    /** A null string has the length -1. */
    private static int stringLength(ByteBuf body) {
        return Math.max(0, body.readShort());
    }

    private static Outcome readQuorum(ByteBuf body) {
        if (body.readByte() != 0) {
            return Outcome.failure("malformed response: its header has tagged fields");
        }
        int error = body.readShort();
        if (error == 0) {
            if (body.readByte() != 2 || body.readByte() != METADATA_TOPIC.length() + 1) {
                return Outcome.failure("malformed response: it does not describe " + METADATA_TOPIC);
            }
            body.skipBytes(METADATA_TOPIC.length() + 1 + Integer.BYTES); // the name, one partition, its number
            error = body.readShort();
        }
        return switch (error) {
            case 0 ->
                Outcome.success(
                        "is the active controller, node " + body.readInt() + " in epoch " + body.readInt(),
                        ClusterView.LEADER);
            // The response is the same with and without a quorum.
            case NOT_LEADER_OR_FOLLOWER -> Outcome.success("is not the active controller", ClusterView.NONE);
            default -> Outcome.failure("DescribeQuorum returned error " + error);
        };
    }
}
