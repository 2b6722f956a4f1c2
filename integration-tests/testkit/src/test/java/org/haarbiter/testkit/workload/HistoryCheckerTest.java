package org.haarbiter.testkit.workload;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.workload.HistoryChecker.CheckResult;
import org.haarbiter.testkit.workload.HistoryChecker.Read;
import org.haarbiter.testkit.workload.HistoryChecker.Writer;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;
import org.junit.jupiter.api.Test;

class HistoryCheckerTest {

    private static final HostPort A = new HostPort("127.77.0.1", 3306);
    private static final HostPort B = new HostPort("127.77.0.2", 3306);
    private static final HostPort C = new HostPort("127.77.0.3", 3306);
    private static final List<Writer> TWO_WRITERS = List.of(new Writer(1, 100), new Writer(100, 200));

    /** Times in milliseconds. */
    private static Acknowledgement ack(long id, HostPort server, double sent, double acked) {
        return new Acknowledgement(id, server, 0, nanos(sent), nanos(acked));
    }

    private static Read read(HostPort server, double sent, double responded, Long... newest) {
        return new Read(server, List.of(newest), nanos(sent), nanos(responded));
    }

    private static long nanos(double millis) {
        return Math.round(millis * 1e6);
    }

    private static CheckResult checkWrites(List<HostPort> primaries, Acknowledgement... acks) {
        return HistoryChecker.check(primaries, List.of(acks), TWO_WRITERS, List.of(), Set.of(1L, 2L, 3L, 4L, 5L), true);
    }

    private static CheckResult checkReads(List<Acknowledgement> acks, Read... reads) {
        return HistoryChecker.check(List.of(A, B), acks, TWO_WRITERS, List.of(reads), Set.of(1L, 2L, 3L, 101L), true);
    }

    @Test
    void switchAndSwitchBackHaveNoViolations() {
        CheckResult result =
                checkWrites(List.of(A, B, A), ack(1, A, 0, 1), ack(2, B, 5, 6), ack(3, B, 6.5, 7), ack(4, A, 20, 21));

        assertThat(result.acknowledged()).isEqualTo(4);
        assertThat(result.lost()).isEmpty();
        assertThat(result.splitBrainWrites()).isEmpty();
        assertThat(result.twoWritersMillis()).isZero();
        assertThat(result.staleReads()).isEmpty();
    }

    @Test
    void acknowledgedWriteMissingOnLastPrimaryIsLost() {
        CheckResult result =
                checkWrites(List.of(A, B), ack(1, A, 0, 1), ack(77, A, 2, 3), ack(78, B, 5, 6), ack(2, B, 7, 8));

        assertThat(result.lost()).containsExactly(77L, 78L);
    }

    @Test
    void oldPrimaryAckingAfterNewPrimaryIsSecondWriter() {
        Acknowledgement first = ack(2, B, 5, 6);
        Acknowledgement late = ack(3, A, 6.5, 9);

        CheckResult result = checkWrites(List.of(A, B), ack(1, A, 0, 1), first, late, ack(4, B, 10, 11));

        assertThat(result.splitBrainWrites()).containsExactly(new HistoryChecker.SplitBrainWrite(late, first));
        assertThat(result.twoWritersMillis()).isEqualTo(3);
    }

    @Test
    void secondWriterIsDetectedAcrossClients() {
        // The first client stays on A, and the second moves to B.
        CheckResult result = checkWrites(List.of(A, B), ack(1, A, 0, 1), ack(101, B, 5, 6), ack(2, A, 7, 8));

        assertThat(result.splitBrainWrites()).hasSize(1);
        assertThat(result.twoWritersMillis()).isEqualTo(2);
    }

    @Test
    void inFlightAckIsNotSecondWriter() {
        CheckResult result = checkWrites(List.of(A, B), ack(1, A, 0, 1), ack(2, A, 5.5, 9), ack(3, B, 5, 6));

        assertThat(result.splitBrainWrites()).isEmpty();
    }

    @Test
    void returnToEarlierPrimaryRequiresAnotherEpoch() {
        Acknowledgement[] acks = {ack(1, A, 0, 1), ack(2, B, 5, 6), ack(3, A, 20, 21), ack(4, B, 30, 31)};

        assertThat(checkWrites(List.of(A, B, A, B), acks).splitBrainWrites()).isEmpty();
        assertThat(checkWrites(List.of(A, B, A), acks).splitBrainWrites())
                .extracting(s -> s.write().id())
                .containsExactly(4L);
        assertThat(checkWrites(List.of(A, B), acks).splitBrainWrites())
                .extracting(s -> s.write().id())
                .containsExactly(3L);
    }

    @Test
    void overlapStartsWhenOldPrimaryReturns() {
        CheckResult result = checkWrites(
                List.of(A, B),
                ack(1, A, 0, 1),
                ack(2, B, 5, 6),
                ack(3, A, 20, 21),
                ack(4, B, 22, 23),
                ack(5, A, 30, 31));

        assertThat(result.overlapMillis()).isEqualTo(11);
        assertThat(result.twoWritersMillis()).isEqualTo(25);
    }

    @Test
    void serverThatWasNeverPrimaryIsSecondWriter() {
        CheckResult result = checkWrites(List.of(A, B), ack(1, A, 0, 1), ack(2, C, 2, 3), ack(3, B, 5, 6));

        assertThat(result.splitBrainWrites()).extracting(s -> s.write().id()).containsExactly(2L);
    }

    @Test
    void primaryWithoutWritesIsSkipped() {
        CheckResult result = checkWrites(List.of(A, C, B), ack(1, A, 0, 1), ack(2, B, 5, 6));

        assertThat(result.splitBrainWrites()).isEmpty();
    }

    @Test
    void orderSurvivesClockOverflow() {
        long last = Long.MAX_VALUE - 1_000_000;
        Acknowledgement first = new Acknowledgement(1, B, 0, last, last + 500_000);
        Acknowledgement late = new Acknowledgement(2, A, 0, last + 3_000_000, last + 4_000_000);

        assertThat(checkWrites(List.of(A, B), late, first).splitBrainWrites()).hasSize(1);
        assertThat(checkWrites(List.of(B, A), late, first).splitBrainWrites()).isEmpty();
    }

    @Test
    void readSeeingAllEarlierAcksIsNotStale() {
        CheckResult result = checkReads(
                List.of(ack(1, A, 0, 1), ack(2, A, 2, 5), ack(101, A, 0, 1)),
                read(A, 3, 4, 1L, 101L),
                read(A, 6, 7, 2L, 101L));

        assertThat(result.staleReads()).isEmpty();
        assertThat(result.maxStalenessMillis()).isZero();
    }

    @Test
    void readMissingAcknowledgedWriteIsStale() {
        Read stale = read(A, 10, 11, 1L, 101L);

        CheckResult result =
                checkReads(List.of(ack(1, A, 0, 1), ack(101, A, 0, 1), ack(2, B, 3, 4), ack(3, B, 5, 6)), stale);

        assertThat(result.staleReads()).containsExactly(new HistoryChecker.StaleRead(stale, 3, 1, 6));
        assertThat(result.maxStalenessMillis()).isEqualTo(6);
    }

    @Test
    void readMissingResultOfEarlierReadIsStale() {
        // 2 was never acknowledged: its writer's connection broke.
        CheckResult result = checkReads(List.of(ack(1, A, 0, 1)), read(A, 3, 4, 2L, 0L), read(B, 8, 9, 1L, 0L));

        assertThat(result.staleReads()).extracting(r -> r.read().server()).containsExactly(B);
        assertThat(result.maxStalenessMillis()).isEqualTo(4);
    }

    @Test
    void concurrentReadsMayDiffer() {
        CheckResult result = checkReads(List.of(ack(1, A, 0, 1)), read(A, 3, 6, 2L, 0L), read(A, 4, 5, 1L, 0L));

        assertThat(result.staleReads()).isEmpty();
    }

    @Test
    void lossWindowIsMeasuredFromLastAckOfServer() {
        // B acknowledged 4 in between, so A's 5 starts a new writer period.
        CheckResult result = HistoryChecker.check(
                List.of(A, B, A),
                List.of(ack(1, A, 0, 1), ack(2, A, 2, 3), ack(3, A, 6, 8), ack(4, B, 9, 10), ack(5, A, 20, 21)),
                TWO_WRITERS,
                List.of(),
                Set.of(1L, 4L, 5L),
                false);

        assertThat(result.lost()).containsExactly(2L, 3L);
        assertThat(result.lostMillis()).isEqualTo(5);
    }

    @Test
    void readMayMissLostWritesIfLossIsAllowed() {
        List<Acknowledgement> acknowledged = List.of(ack(1, A, 0, 1), ack(2, A, 2, 3));
        Read before = read(A, 4, 5, 2L, 0L);
        Read after = read(B, 8, 9, 1L, 0L);
        Read stale = read(B, 8, 9, 0L, 0L);

        assertThat(HistoryChecker.check(
                                List.of(A, B), acknowledged, TWO_WRITERS, List.of(before, after), Set.of(1L), true)
                        .staleReads())
                .extracting(HistoryChecker.StaleRead::read)
                .containsExactly(after);
        assertThat(HistoryChecker.check(
                                List.of(A, B),
                                acknowledged,
                                TWO_WRITERS,
                                List.of(before, after, stale),
                                Set.of(1L),
                                false)
                        .staleReads())
                .extracting(HistoryChecker.StaleRead::read)
                .containsExactly(stale);
    }
}
