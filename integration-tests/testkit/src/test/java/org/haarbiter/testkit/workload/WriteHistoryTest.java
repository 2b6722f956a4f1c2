package org.haarbiter.testkit.workload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;
import org.junit.jupiter.api.Test;

class WriteHistoryTest {

    private static final HostPort OLD = new HostPort("127.0.1.1", 3306);
    private static final HostPort NEW = new HostPort("127.0.1.2", 3306);

    /** An acknowledgement at a time in milliseconds, sent half a millisecond before. */
    private static Acknowledgement ack(long id, HostPort server, double connected, double acked) {
        return new Acknowledgement(id, server, nanos(connected), nanos(acked - 0.5), nanos(acked));
    }

    private static long nanos(double millis) {
        return Math.round(millis * 1e6);
    }

    @Test
    void outageLastsFromLastOldAckToFirstNewAck() {
        WriteHistory history = new WriteHistory(List.of(
                ack(1, OLD, 0, 90),
                ack(2, OLD, 0, 100.25),
                ack(3, NEW, 50, 140),
                ack(4, NEW, 130, 150),
                ack(5, NEW, 50, 151)));

        WriteHistory.Outage outage = history.outage(nanos(100), OLD).orElseThrow();

        assertThat(outage.lastOldMillis()).isEqualTo(0.25);
        assertThat(outage.firstNewMillis()).isEqualTo(40);
        assertThat(outage.firstFreshMillis()).isEqualTo(50);
        assertThat(outage.newServer()).isEqualTo(NEW);
        assertThat(outage.durationMillis()).isEqualTo(39.75);
    }

    @Test
    void outageEndsOnlyWithAckOnNewConnection() {
        WriteHistory history = new WriteHistory(List.of(ack(1, OLD, 0, 90), ack(2, NEW, 50, 140)));

        assertThat(history.outage(nanos(100), OLD)).isEmpty();
    }

    @Test
    void acksAfterOldServerReturnsAreNotPartOfOutage() {
        WriteHistory history =
                new WriteHistory(List.of(ack(1, OLD, 0, 90), ack(2, NEW, 110, 140), ack(3, OLD, 900, 1_000)));

        assertThat(history.outage(nanos(100), OLD).orElseThrow().lastOldMillis())
                .isEqualTo(-10);
    }

    @Test
    void ackOrderSurvivesClockOverflow() {
        Acknowledgement before = new Acknowledgement(1, OLD, 0, 0, Long.MAX_VALUE - 1_000_000);
        Acknowledgement after = new Acknowledgement(2, OLD, 0, 0, Long.MIN_VALUE + 999_999);

        WriteHistory history = new WriteHistory(List.of(after, before));

        assertThat(history.acks()).containsExactly(before, after);
        assertThat(history.maxGapMillis()).isCloseTo(2, within(1e-6));
    }

    @Test
    void consecutiveServersAreNotTwoWriters() {
        WriteHistory history = new WriteHistory(List.of(ack(1, OLD, 0, 10), ack(2, OLD, 0, 20), ack(3, NEW, 0, 20.1)));

        assertThat(history.twoWritersMillis()).isZero();
        assertThat(history.provenTwoWritersMillis()).isZero();
    }

    @Test
    void overlapLastsFromFirstNewAckToLastOldAck() {
        WriteHistory history = new WriteHistory(
                List.of(ack(1, OLD, 0, 10), ack(2, NEW, 0, 20), ack(3, OLD, 0, 27), ack(4, NEW, 0, 30)));

        assertThat(history.twoWritersMillis()).isEqualTo(7);
        assertThat(history.provenTwoWritersMillis()).isEqualTo(7);
    }

    @Test
    void inFlightAckProvesNoSecondWriter() {
        // Sent at 19.7, before the new server's first acknowledgement at 20, and acknowledged at 20.2.
        WriteHistory history = new WriteHistory(List.of(ack(1, OLD, 0, 10), ack(2, NEW, 0, 20), ack(3, OLD, 0, 20.2)));

        assertThat(history.twoWritersMillis()).isCloseTo(0.2, within(1e-6));
        assertThat(history.provenTwoWritersMillis()).isZero();
    }

    @Test
    void subrangeExcludesLaterSwitchBack() {
        WriteHistory history = new WriteHistory(List.of(ack(1, OLD, 0, 10), ack(2, NEW, 0, 20), ack(3, OLD, 0, 500)));

        assertThat(history.twoWritersMillis()).isEqualTo(480);
        assertThat(history.between(nanos(0), nanos(400)).twoWritersMillis()).isZero();
    }

    @Test
    void emptyHistoryHasNoOutageOrOverlap() {
        WriteHistory history = new WriteHistory(List.of());

        assertThat(history.maxGapMillis()).isZero();
        assertThat(history.twoWritersMillis()).isZero();
        assertThat(history.outage(0, OLD)).isEmpty();
        assertThat(history.ids()).isEmpty();
    }
}
