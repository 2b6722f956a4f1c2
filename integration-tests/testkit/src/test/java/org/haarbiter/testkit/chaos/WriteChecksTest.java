package org.haarbiter.testkit.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Proof;
import org.haarbiter.testkit.chaos.Violation.Kind;
import org.haarbiter.testkit.workload.SharedCounter;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;
import org.junit.jupiter.api.Test;

class WriteChecksTest {
    private static final List<Acknowledgement> SEQUENTIAL = List.of(ack(7, 0, 10), ack(8, 20, 30));

    @Test
    void concurrentWritesMayHaveAnyOrderAndUnacknowledgedOnesMayBeStored() {
        assertThat(kinds(List.of(ack(7, 0, 30), ack(8, 10, 20)), Map.of(7L, 3L, 8L, 1L), 3, 8L, 9L, 7L))
                .isEmpty();
    }

    @Test
    void findsReorderedWrites() {
        assertThat(kinds(SEQUENTIAL, Map.of(7L, 2L, 8L, 1L), 2, 8L, 7L)).containsExactly(Kind.REORDERED);
        assertThat(kinds(SEQUENTIAL, Map.of(7L, 1L, 8L, 2L), 2, 8L, 7L)).containsExactly(Kind.REORDERED);
    }

    @Test
    void findsWritesThatWereAppliedTwice() {
        assertThat(kinds(SEQUENTIAL, Map.of(7L, 1L, 8L, 2L), 3, 7L, 8L)).containsExactly(Kind.DUPLICATED);
        assertThat(kinds(SEQUENTIAL, Map.of(7L, 1L, 8L, 2L), 4, 7L, 8L, 9L, 9L)).containsExactly(Kind.DUPLICATED);
    }

    @Test
    void findsValueThatWasIssuedAgainAfterLoss() {
        assertThat(kinds(SEQUENTIAL, Map.of(7L, 1L, 8L, 1L), 1, 8L)).containsExactly(Kind.LOST, Kind.DUPLICATED);
    }

    @Test
    void periodOfLossEndsAtSurvivingWrite() {
        List<Acknowledgement> acks = List.of(ack(1, 0, 10), ack(2, 20, 50), ack(3, 60, 70), ack(4, 80, 900));
        assertThat(WriteChecks.longestLossMillis(acks, Set.of(1L, 2L, 4L))).isEqualTo(40);
    }

    @Test
    void onlySwitchAtTheTimeOfLossAccountsForIt() {
        List<SwitchView> switches = List.of(switchAt(100, DataLoss.UNKNOWN), switchAt(200, DataLoss.NONE));
        assertThat(WriteChecks.checkClaims(switches, 7, 105, 300, 0)).isEmpty();
        assertThat(WriteChecks.checkClaims(switches, 7, 150, 300, 0)
                        .orElseThrow()
                        .message())
                .contains("\"none\"");
        assertThat(WriteChecks.checkClaims(switches, 7, 250, 300, 0)
                        .orElseThrow()
                        .message())
                .contains("no switch");
        assertThat(WriteChecks.checkClaims(switches, 7, 20, 50, 0)).isPresent();
    }

    @Test
    void switchThatUnderstatesItsLossIsFalseClaim() {
        List<SwitchView> switches = List.of(switchAt(100, DataLoss.bounded(300)));
        assertThat(WriteChecks.checkClaims(switches, 7, 50, 300, 300)).isEmpty();
        assertThat(WriteChecks.checkClaims(switches, 7, 50, 300, 9_000)).isPresent();
    }

    private static SwitchView switchAt(long millis, DataLoss loss) {
        return new SwitchView(
                "g",
                2,
                "failover",
                "completed",
                new SwitchView.Origin("", "", "", "", false),
                "a",
                "b",
                new SwitchView.Safety(false, Proof.Basis.MOST_ADVANCED, loss, loss.describe(), ""),
                null,
                millis,
                10L,
                new TreeMap<>(),
                List.of(),
                "current",
                new TreeMap<>(),
                List.of());
    }

    private static Stream<Kind> kinds(
            List<Acknowledgement> acks, Map<Long, Long> values, long counter, Long... ledger) {
        return WriteChecks.checkCounter(acks, values, new SharedCounter.Stored(counter, List.of(ledger))).stream()
                .map(Violation::kind);
    }

    private static Acknowledgement ack(long id, long sentMillis, long ackedMillis) {
        return new Acknowledgement(id, new HostPort("db", 1), 0, sentMillis * 1_000_000, ackedMillis * 1_000_000);
    }
}
