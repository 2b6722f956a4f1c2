package org.haarbiter.master.endpoints;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointReport.ClusterView;
import org.haarbiter.master.endpoints.EndpointProbe.Outcome;
import org.jspecify.annotations.Nullable;

/**
 * The checks of RocketMQ's servers. A frame consists of its length and its header's length (4 bytes each), a JSON
 * header, and a body.
 */
final class RocketMqCheck extends ProtocolCheck {
    private static final int GET_BROKER_RUNTIME_INFO = 28;
    private static final int GET_BROKER_CLUSTER_INFO = 106;
    private static final int CONTROLLER_GET_METADATA_INFO = 1005;
    private static final int RESPONSE_FLAG = 1;
    private static final ObjectMapper JSON = new ObjectMapper();

    private final int requestCode;

    private RocketMqCheck(int requestCode) {
        this.requestCode = requestCode;
    }

    static RocketMqCheck nameServer() {
        return new RocketMqCheck(GET_BROKER_CLUSTER_INFO);
    }

    static RocketMqCheck broker() {
        return new RocketMqCheck(GET_BROKER_RUNTIME_INFO);
    }

    static RocketMqCheck controller() {
        return new RocketMqCheck(CONTROLLER_GET_METADATA_INFO);
    }

    @Override
    ByteBuf request() {
        byte[] header = ("{\"code\":" + requestCode
                        + ",\"flag\":0,\"language\":\"JAVA\",\"opaque\":1,\"version\":0,\"extFields\":{}}")
                .getBytes(StandardCharsets.US_ASCII);
        return Unpooled.buffer()
                .writeInt(Integer.BYTES + header.length)
                .writeInt(header.length)
                .writeBytes(header);
    }

    @Override
    @Nullable
    Outcome evaluate(ByteBuf received) {
        if (received.readableBytes() < 2 * Integer.BYTES) {
            return null;
        }
        long length = received.readUnsignedInt();
        // The first byte is the header's format, which is 0 for JSON.
        long headerLength = received.readUnsignedInt();
        long bodyLength = length - Integer.BYTES - headerLength;
        if (bodyLength < 0 || headerLength > EndpointCheck.BODY_LIMIT_BYTES) {
            return Outcome.failure("not a RocketMQ response with a JSON header; check the port and the setting tls");
        }
        // A name server's body grows with the number of brokers, and is not valid JSON.
        if (received.readableBytes() < headerLength + (requestCode == GET_BROKER_RUNTIME_INFO ? bodyLength : 0)) {
            return null;
        }
        try {
            JsonNode header = readJson(received, headerLength);
            JsonNode code = header.path("code");
            if (!code.isInt() || (header.path("flag").asInt() & RESPONSE_FLAG) == 0) {
                return Outcome.failure("malformed response: its header lacks the code or the response flag");
            }
            if (code.asInt() != 0) {
                return Outcome.failure("request " + requestCode + " returned code " + code.asInt() + ": "
                        + header.path("remark").asText("no remark"));
            }
            return switch (requestCode) {
                case GET_BROKER_RUNTIME_INFO ->
                    brokerOutcome(readJson(received, bodyLength).path("table"));
                case CONTROLLER_GET_METADATA_INFO -> controllerOutcome(header.path("extFields"));
                default -> Outcome.success("returned its list of brokers", ClusterView.NONE);
            };
        } catch (JsonProcessingException e) {
            return Outcome.failure("malformed response: " + e.getOriginalMessage());
        }
    }

    private static JsonNode readJson(ByteBuf received, long length) throws JsonProcessingException {
        return JSON.readTree(received.readSlice((int) length).toString(StandardCharsets.UTF_8));
    }

    private static Outcome brokerOutcome(JsonNode table) {
        JsonNode active = table.path("brokerActive");
        if (active.isMissingNode()) {
            return Outcome.failure("the response lacks brokerActive, which brokers report from RocketMQ 5");
        }
        return active.asBoolean()
                ? Outcome.success("is the primary", ClusterView.LEADER)
                : Outcome.success("is a replica", ClusterView.NONE);
    }

    private static Outcome controllerOutcome(JsonNode fields) {
        String leader = fields.path("controllerLeaderId").asText("");
        if (leader.isEmpty()) {
            return Outcome.failure("knows no leader, so it has no quorum");
        }
        return Outcome.success(
                fields.path("isLeader").asBoolean() ? "is the leader" : "follows " + leader, ClusterView.NONE);
    }
}
