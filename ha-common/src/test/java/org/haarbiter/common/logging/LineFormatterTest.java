package org.haarbiter.common.logging;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LineFormatterTest {
    private static final Instant TIME = Instant.parse("2026-03-01T12:00:00.123Z");

    @BeforeEach
    @AfterEach
    void clearLabel() {
        Logging.labelThread("");
    }

    private static LogRecord event(Level level, String message) {
        LogRecord event = new LogRecord(level, message);
        event.setLoggerName("org.haarbiter.Some");
        event.setInstant(TIME);
        return event;
    }

    @Test
    void textHasTimeLevelLoggerLabelAndStackTrace() {
        LineFormatter formatter = new LineFormatter(LogFormat.TEXT, false);
        LogRecord event = event(Level.WARNING, "100% of {0} failed");
        String line = formatter.format(event);
        String time = line.substring(0, line.indexOf(' '));
        assertThat(OffsetDateTime.parse(time).toInstant()).isEqualTo(TIME);
        assertThat(line).isEqualTo(time + " WARNING org.haarbiter.Some: 100% of {0} failed\n");

        Logging.labelThread("db1");
        event.setThrown(new IOException("disk full"));
        assertThat(formatter.format(event))
                .startsWith(time + " WARNING org.haarbiter.Some: [db1] 100% of {0} failed\n"
                        + "java.io.IOException: disk full\n\tat ");
    }

    @Test
    void jsonIsOneLineWhateverTheMessageContains() throws IOException {
        String message = "\"quoted\" \\ tab\t line\n return\r nul\0 escape\033 é";
        LogRecord event = event(Level.SEVERE, message);
        event.setThrown(new IOException("outer", new IllegalStateException("inner")));
        Logging.labelThread("db1");

        String line = new LineFormatter(LogFormat.JSON, false).format(event);

        assertThat(line).endsWith("}\n").hasLineCount(1);
        JsonNode json = new ObjectMapper().readTree(line);
        assertThat(OffsetDateTime.parse(json.path("time").asText()).toInstant()).isEqualTo(TIME);
        assertThat(json.path("level").asText()).isEqualTo("error");
        assertThat(json.path("logger").asText()).isEqualTo("org.haarbiter.Some");
        assertThat(json.path("server").asText()).isEqualTo("db1");
        assertThat(json.path("message").asText()).isEqualTo(message);
        assertThat(json.path("exception").asText())
                .startsWith("java.io.IOException: outer\n\tat ")
                .contains("Caused by: java.lang.IllegalStateException: inner");
    }

    @Test
    void jsonInJournalHasPriorityAndOmitsAbsentFields() throws IOException {
        String line = new LineFormatter(LogFormat.JSON, true).format(event(Level.INFO, "started"));
        assertThat(line).startsWith("<6>{");
        assertThat(new ObjectMapper().readTree(line.substring(3)).fieldNames())
                .toIterable()
                .containsExactly("time", "level", "logger", "message");
    }

    @ParameterizedTest
    @CsvSource({"SEVERE, <3>ERROR", "WARNING, <4>WARNING", "INFO, <6>INFO", "FINE, <7>DEBUG", "FINEST, <7>DEBUG"})
    void textInJournalHasPriorityInsteadOfTime(String level, String prefix) {
        assertThat(new LineFormatter(LogFormat.TEXT, true).format(event(Level.parse(level), "started")))
                .isEqualTo(prefix + " org.haarbiter.Some: started\n");
    }

    @Test
    void everyJournalLineHasThePriorityOfItsMessage() {
        LogRecord event = event(Level.WARNING, "first\n<0>second\0<0>third");
        event.setThrown(new IOException("disk full"));
        assertThat(new LineFormatter(LogFormat.TEXT, true).format(event).lines())
                .startsWith(
                        "<4>WARNING org.haarbiter.Some: first",
                        "<4><0>second <0>third",
                        "<4>java.io.IOException: disk full")
                .hasSizeGreaterThan(3)
                .allMatch(line -> line.startsWith("<4>") && line.length() > 3);
    }
}
