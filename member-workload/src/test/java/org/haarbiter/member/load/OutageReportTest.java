package org.haarbiter.member.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.member.load.Exchange.Kind;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OutageReportTest {
    private static final ObjectMapper JSON = new ObjectMapper();

    @Test
    void listsEachOutageBesideItsSwitch(@TempDir Path directory) throws IOException {
        Path ledger = Files.write(
                directory.resolve("ledger"),
                List.of(
                        line(Kind.BIND, 5_000, 199, "409"),
                        line(Kind.BIND, 10_100, 5, "503"),
                        line(Kind.LOOKUP, 10_200, 3, "404"),
                        line(Kind.BIND, 10_300, 7, "503"),
                        line(Kind.BIND, 10_000, 900, "200"),
                        line(Kind.PRIMARY_LOOKUP, 10_050, 600, "timeout"),
                        line(Kind.READ, 20_000, 2, "429"),
                        line(Kind.READ, 40_000, 2, "200")));
        byte[] log = JSON.writeValueAsBytes(new AuditLogView(
                "", List.of(failover(4, 30_000), failover(3, 10_000), failover(2, 1_000)), List.of(), false, 0));

        OutageReport report = OutageReport.read(ledger, 200);

        assertThat(report.toString()).contains("Arbiter: unknown").doesNotContain("no switch");
        assertThat(report.withSwitches(ArbiterSwitch.parse("log", log))).hasToString("""
                8 requests from 1970-01-01T00:00:05Z to 1970-01-01T00:00:40Z, 2 outages (slow: 200 ms or more)

                Outage at 1970-01-01T00:00:10Z for 900 ms
                  Arbiter: failover of g (epoch 3) from a to b, completed; no writes for 800 ms from 1970-01-01T00:00:10Z: a exited
                  REQUEST         STATUS             FAILED     SLOW     SLOWEST
                  bind            200                     0        1      900 ms
                  bind            503                     2        0        7 ms
                  primary-lookup  timeout                 1        0      600 ms

                Outage at 1970-01-01T00:00:20Z for 2 ms
                  Arbiter: no switch at this time
                  REQUEST         STATUS             FAILED     SLOW     SLOWEST
                  read            429                     1        0        2 ms

                Switches without failed or slow requests:
                  failover of g (epoch 4) from a to b, completed; no writes for 800 ms from 1970-01-01T00:00:30Z: a exited""");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "null", "text", "{}", "{\"request\":\"BIND\"}"})
    void rejectsOtherFiles(String text, @TempDir Path directory) throws IOException {
        Path ledger = Files.write(directory.resolve("ledger"), List.of(line(Kind.READ, 0, 1, "200"), text));

        assertThatThrownBy(() -> OutageReport.read(ledger, 200)).hasMessageContaining("ledger:2: not a ledger entry");
        assertThatThrownBy(() -> ArbiterSwitch.parse("log", text.getBytes(StandardCharsets.UTF_8)))
                .hasMessageContaining("log is not an audit log");
    }

    private static String line(Kind kind, long due, long latency, String status) throws IOException {
        return JSON.writeValueAsString(new Exchange(kind, due, due + latency, status, "app/anna", 1, 0, false));
    }

    private static SwitchView failover(long epoch, long start) {
        return new SwitchView(
                "g",
                epoch,
                "failover",
                "completed",
                new SwitchView.Origin("PRIMARY_DEAD", "rule", "a exited", "north", false),
                "a",
                "b",
                new SwitchView.Safety(false, null, null, "", ""),
                new OutageView(start, 800L, 100L, 700L, false, null),
                start + 100,
                700L,
                new TreeMap<>(),
                List.of(),
                "current",
                new TreeMap<>(),
                List.of());
    }
}
