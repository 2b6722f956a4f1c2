package org.haarbiter.common.logging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import org.junit.jupiter.api.Test;

class LineFormatterTest {
    @Test
    void matchesJdkFormatterOutput() {
        LogRecord event = new LogRecord(Level.WARNING, "100% of {0} are gone");
        event.setLoggerName("org.haarbiter.Some");
        String line = String.format(
                "%1$tFT%1$tT.%1$tL%1$tz WARNING org.haarbiter.Some: 100%% of {0} are gone\n",
                event.getInstant().toEpochMilli());
        assertThat(new LineFormatter().format(event)).isEqualTo(line);
        event.setThrown(new IOException("no room"));
        assertThat(new LineFormatter().format(event)).startsWith(line + "java.io.IOException: no room\n\tat ");
    }
}
