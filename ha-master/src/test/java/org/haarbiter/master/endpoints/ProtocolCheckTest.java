package org.haarbiter.master.endpoints;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.master.endpoints.ProtocolResponses.ascii;
import static org.haarbiter.master.endpoints.ProtocolResponses.grpc;
import static org.haarbiter.master.endpoints.ProtocolResponses.healthy;
import static org.haarbiter.master.endpoints.ProtocolResponses.kafka;
import static org.haarbiter.master.endpoints.ProtocolResponses.kafkaMetadata;
import static org.haarbiter.master.endpoints.ProtocolResponses.kafkaQuorum;
import static org.haarbiter.master.endpoints.ProtocolResponses.read;
import static org.haarbiter.master.endpoints.ProtocolResponses.rocketMq;
import static org.haarbiter.master.endpoints.ProtocolResponses.zooKeeper;

import io.netty.buffer.Unpooled;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.master.endpoints.EndpointProbe.Outcome;
import org.haarbiter.master.endpoints.EndpointProbe.Result;
import org.junit.jupiter.api.Test;

/** Responses that real servers rarely or never send. {@code ProtocolChecksIT} covers the others. */
class ProtocolCheckTest {
    private static final List<CheckKind> KINDS =
            Arrays.stream(CheckKind.values()).filter(CheckKind::isProtocol).toList();

    private static String failure(CheckKind kind, byte[] response) {
        Outcome outcome = read(kind, response, 1_000);
        assertThat(outcome.result()).as(outcome.detail()).isEqualTo(Result.FAILURE);
        return outcome.detail();
    }

    @Test
    void responseMayArriveByteByByte() {
        for (CheckKind kind : KINDS) {
            assertThat(read(kind, healthy(kind), 1)).as(kind.label()).returns(Result.SUCCESS, Outcome::result);
        }
    }

    @Test
    void anotherProtocolFails() {
        for (CheckKind kind : KINDS) {
            assertThat(failure(kind, ascii("HTTP/1.1 400 Bad Request\r\n\r\n")))
                    .as(kind.label())
                    .isNotEqualTo(ProtocolResponses.INCOMPLETE.detail());
        }
    }

    @Test
    void responsesAreBounded() {
        String tooLong = "the response is longer than 65536 bytes";
        assertThat(failure(CheckKind.KAFKA, kafka(Unpooled.buffer().writeZero(70_000))))
                .isEqualTo(tooLong);
        assertThat(failure(CheckKind.KAFKA, kafka(Unpooled.buffer().writeInt(0).writeInt(Integer.MAX_VALUE))))
                .startsWith("malformed");
        assertThat(failure(CheckKind.ZOOKEEPER, new byte[3_000])).contains("no mode within 2048 bytes");
        assertThat(failure(CheckKind.GRPC, grpc("00".repeat(300), "0"))).contains("longer than 256 bytes");
        assertThat(failure(CheckKind.ROCKETMQ_BROKER, rocketMq("\"code\":0", "[".repeat(60_000))))
                .startsWith("malformed");
        byte[] large = rocketMq("\"code\":0", " ".repeat(70_000));
        assertThat(failure(CheckKind.ROCKETMQ_BROKER, large)).isEqualTo(tooLong);
        assertThat(read(CheckKind.ROCKETMQ_NAMESERVER, large, large.length).result())
                .isEqualTo(Result.SUCCESS);
    }

    @Test
    void errorsFail() {
        assertThat(failure(CheckKind.ZOOKEEPER, zooKeeper("read-only"))).startsWith("mode 'read-only'");
        assertThat(failure(CheckKind.KAFKA, kafkaMetadata())).isEqualTo("lists no brokers");
        assertThat(failure(CheckKind.KAFKA_CONTROLLER, kafkaQuorum(31))).endsWith("error 31");
        assertThat(failure(CheckKind.ROCKETMQ_BROKER, rocketMq("\"code\":16,\"remark\":\"denied\"", "")))
                .endsWith("code 16: denied");
        assertThat(failure(CheckKind.ROCKETMQ_NAMESERVER, rocketMq("\"other\":0", "")))
                .startsWith("malformed");
        assertThat(failure(CheckKind.GRPC, grpc("0000000000", "0"))).isEqualTo("reports UNKNOWN");
        assertThat(failure(CheckKind.GRPC, grpc("00000000020801", "14"))).startsWith("returned gRPC status 14");
        assertThat(failure(CheckKind.GRPC, grpc("", "12"))).startsWith("does not implement");
    }

    @Test
    void kafkaMembersAreShortAndIndependentOfTheirOrder() {
        assertThat(members(2, 1)).isEqualTo(members(1, 2)).isEqualTo("brokers 1, 2 of cluster c");
        assertThat(members(IntStream.range(0, 500).toArray()))
                .startsWith("500 brokers with checksum")
                .isNotEqualTo(members(IntStream.range(1, 501).toArray()));
    }

    private static String members(int... brokers) {
        return read(CheckKind.KAFKA, kafkaMetadata(brokers), 1_000).cluster().members();
    }
}
