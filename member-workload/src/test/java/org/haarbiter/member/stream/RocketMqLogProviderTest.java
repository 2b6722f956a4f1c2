package org.haarbiter.member.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.apache.rocketmq.logging.org.slf4j.LoggerFactory;
import org.junit.jupiter.api.Test;

class RocketMqLogProviderTest {
    @Test
    void clientWarningsBecomeDebugMessages() {
        Logger target = Logger.getLogger("rocketmq-log-provider-test");
        List<LogRecord> records = new ArrayList<>();
        target.setLevel(Level.FINE);
        target.setFilter(record -> !records.add(record));
        IOException cause = new IOException("connection reset");
        var client = LoggerFactory.getLogger(target.getName());

        client.info("connected");
        client.warn("cannot send to {}", "broker-a", cause);

        assertThat(records)
                .extracting(LogRecord::getLevel, LogRecord::getMessage, LogRecord::getThrown)
                .containsExactly(tuple(Level.FINE, "cannot send to broker-a", cause));
    }
}
