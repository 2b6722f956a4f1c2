package org.haarbiter.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.ErrorView;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.Severity;
import org.junit.jupiter.api.Test;

class JsonRecordReaderTest {
    private final JsonRecordReader reader = new JsonRecordReader();

    @Test
    void readsWhatJacksonWrites() throws IOException {
        AuditLogView log = new AuditLogView(
                "orders",
                List.of(new SwitchView(
                        "orders",
                        2,
                        "failover",
                        "completed",
                        new SwitchView.Origin("PRIMARY_DEAD", "rule PRIMARY_DEAD", "\"ended\" \u00e9", "north", true),
                        "db-1",
                        "db-2",
                        new SwitchView.Safety(true, Proof.Basis.OPERATOR, DataLoss.UNKNOWN, "", ""),
                        new OutageView(1, 80L, null, 80L, true, null),
                        1_700_000_000_123L,
                        null,
                        new TreeMap<>(Map.of("promoted", 1.5, "sealed", 2.0)),
                        List.of(new SwitchView.Span("sealed", 0, 2)),
                        "served",
                        new TreeMap<>(Map.of("db-1", "dead")),
                        List.of(new EventView(7, 1, "orders", 2, "switch-started", "x", "y", new TreeMap<>())))),
                List.of(),
                true,
                5);
        assertThat(reader.read(new ObjectMapper().writeValueAsString(log), AuditLogView.class))
                .isEqualTo(log);
        TreeMap<String, Long> priorities = new TreeMap<>(Map.of("db-2", 10L));
        PolicyPatch policy =
                new PolicyPatch("bounded", 100L, null, null, 3L, null, null, null, priorities, null, null, null);
        GroupSettings settings = new GroupSettings(policy, List.of());
        assertThat(reader.read(new ObjectMapper().writeValueAsString(settings), GroupSettings.class))
                .isEqualTo(settings);
    }

    @Test
    void sanitizesTerminalEscapes() throws IOException {
        ErrorView error = reader.read(
                "{\"error\": \"internal-error\", \"leader\": null, \"message\": \"\\u001b[2J\\u009b1mall is\\nwell\"}",
                ErrorView.class);
        assertThat(error.message()).isEqualTo("?[2J?1mall is\nwell");
    }

    @Test
    void unknownFieldsAreSkippedAndMissingOnesAreErrors() throws IOException {
        String json = "{\"error\": \"internal-error\", \"extra\": {\"a\": [1, {\"b\": 2}]}, \"message\": \"s\"";
        assertThat(reader.read(json + ", \"leader\": null}", ErrorView.class))
                .isEqualTo(new ErrorView("internal-error", "s", null));
        assertThatThrownBy(() -> reader.read(json + "}", ErrorView.class))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("ErrorView is missing the fields [leader]");
    }

    @Test
    void readsProblems() throws IOException {
        for (Severity severity : Severity.values()) {
            Problem problem = new Problem(ProblemCode.DISK_FULL, severity, "db-1", "Full.", "Free space.", "ack a");
            assertThat(reader.read(new ObjectMapper().writeValueAsString(problem), Problem.class))
                    .isEqualTo(problem);
        }
        assertThat(reader.read(
                        "{\"code\": \"LATER\", \"severity\": \"critical\", \"message\": \"New.\","
                                + " \"subject\": \"\", \"remedy\": \"\", \"command\": \"\"}",
                        Problem.class))
                .isEqualTo(Problem.critical(ProblemCode.UNKNOWN_PROBLEM, "New.", ""));
        assertThatThrownBy(() -> reader.read("{\"code\": \"DISK_FULL\", \"severity\": \"bad\"}", Problem.class))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("got 'bad'");
    }

    @Test
    void rejectsMismatchedJson() {
        assertThatThrownBy(() -> reader.read("[]", ErrorView.class)).isInstanceOf(IOException.class);
        assertThatThrownBy(() -> reader.read("<html>", ErrorView.class)).isInstanceOf(IOException.class);
        assertThatThrownBy(() -> reader.read("{\"term\": \"x\"}", StatusView.class))
                .isInstanceOf(IOException.class);
        assertThatThrownBy(() -> reader.read("{\"masters\": 5}", StatusView.class))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("masters: 5 (must be a list)");
    }
}
