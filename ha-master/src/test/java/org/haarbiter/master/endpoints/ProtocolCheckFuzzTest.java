package org.haarbiter.master.endpoints;

import java.util.List;
import org.haarbiter.common.fuzz.Fuzz;
import org.haarbiter.master.core.state.EndpointCheck.Kind;
import org.junit.jupiter.api.Test;

/** Fuzzes the responses to protocol checks, which any checked endpoint controls. */
class ProtocolCheckFuzzTest {
    @Test
    void zooKeeper() {
        fuzz(Kind.ZOOKEEPER);
    }

    @Test
    void kafka() {
        fuzz(Kind.KAFKA);
        fuzz(Kind.KAFKA_CONTROLLER);
    }

    /** A name server's check reads only the header, as these do. */
    @Test
    void rocketMq() {
        fuzz(Kind.ROCKETMQ_BROKER);
        fuzz(Kind.ROCKETMQ_CONTROLLER);
    }

    @Test
    void grpc() {
        fuzz(Kind.GRPC);
    }

    private static void fuzz(Kind kind) {
        Fuzz.run(kind.label(), List.of(ProtocolResponses.healthy(kind)), 1 << 20, input -> {
            EndpointProbe.Outcome outcome = ProtocolResponses.read(kind, input, 1 + input.length / 2);
            return outcome.result() == EndpointProbe.Result.SUCCESS ? "accepted" : outcome.detail();
        });
    }
}
