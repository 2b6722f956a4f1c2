package org.haarbiter.master.endpoints;

import java.util.List;
import org.haarbiter.common.fuzz.Fuzz;
import org.haarbiter.common.model.CheckKind;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Fuzzes the responses to protocol checks, which any checked endpoint controls. */
@Tag("full-only")
class ProtocolCheckFuzzTest {
    @Test
    void zooKeeper() {
        fuzz(CheckKind.ZOOKEEPER);
    }

    @Test
    void kafka() {
        fuzz(CheckKind.KAFKA);
        fuzz(CheckKind.KAFKA_CONTROLLER);
    }

    /** A name server's check reads only the header, as these do. */
    @Test
    void rocketMq() {
        fuzz(CheckKind.ROCKETMQ_BROKER);
        fuzz(CheckKind.ROCKETMQ_CONTROLLER);
    }

    @Test
    void grpc() {
        fuzz(CheckKind.GRPC);
    }

    private static void fuzz(CheckKind kind) {
        Fuzz.run(kind.label(), List.of(ProtocolResponses.healthy(kind)), 1 << 20, input -> {
            EndpointProbe.Outcome outcome = ProtocolResponses.read(kind, input, 1 + input.length / 2);
            return outcome.result() == EndpointProbe.Result.SUCCESS ? "accepted" : outcome.detail();
        });
    }
}
