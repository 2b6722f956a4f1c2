package org.haarbiter.agent.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.agent.process.ServerProcess;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeaseHandoverFileTest {
    private static final long LEASE_MILLIS = 3_000;
    private static final long LEASE = LEASE_MILLIS * 1_000_000;

    @TempDir
    private Path directory = Path.of("");

    @Test
    void leaseIsConsumedOnceMinusElapsedTime() throws Exception {
        LeaseHandoverFile lease = new LeaseHandoverFile(directory, () -> 7_000_000_000L);
        assertThat(lease.consume(LEASE_MILLIS).remainingNanos()).isEqualTo(Long.MIN_VALUE);
        lease.write(LEASE, 5, 0);
        LeaseHandoverFile next = new LeaseHandoverFile(directory, () -> 8_000_000_000L);
        assertThat(next.consume(LEASE_MILLIS))
                .isEqualTo(new LeaseHandoverFile.Handover(LEASE - 1_000_000_000 - 10_000_000, 5, 0));
        assertThat(next.consume(LEASE_MILLIS).remainingNanos()).isEqualTo(Long.MIN_VALUE);
    }

    @Test
    void usesSystemUptimeByDefault() throws Exception {
        LeaseHandoverFile lease = new LeaseHandoverFile(directory);
        lease.write(LEASE, 5, 0);
        assertThat(lease.consume(LEASE_MILLIS).remainingNanos()).isPositive().isLessThan(LEASE);
    }

    @Test
    void expiredStaleOrCorruptFileGivesNoLease() throws Exception {
        LeaseHandoverFile lease = new LeaseHandoverFile(directory);
        lease.write(-1, 5, 0);
        assertThat(lease.consume(LEASE_MILLIS).remainingNanos()).isNegative();
        new LeaseHandoverFile(directory, () -> Long.MAX_VALUE / 2).write(LEASE, 5, 0);
        assertThat(lease.consume(LEASE_MILLIS).remainingNanos()).isZero();
        Files.writeString(directory.resolve("lease-handover"), "12");
        assertThat(lease.consume(LEASE_MILLIS).remainingNanos()).isZero();
        Files.writeString(directory.resolve("lease-handover"), "");
        assertThat(lease.consume(LEASE_MILLIS).remainingNanos()).isZero();
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void agentWithShorterLeaseInheritsAWholeOne() throws Exception {
        LeaseHandoverFile lease = new LeaseHandoverFile(directory, () -> 7_000_000_000L);
        lease.write(LEASE, 5, 0);
        assertThat(lease.consume(LEASE_MILLIS / 3)).isEqualTo(new LeaseHandoverFile.Handover(LEASE / 3, 5, 0));
    }

    @Test
    void leaseFromAnotherBootIsIgnored() throws Exception {
        LeaseHandoverFile lease = new LeaseHandoverFile(directory);
        lease.write(LEASE, 5, 0);
        Path file = directory.resolve("lease-handover");
        Files.writeString(file, Files.readString(file).replace(ServerProcess.BOOT_ID, "another-boot"));
        assertThat(lease.consume(LEASE_MILLIS)).isEqualTo(new LeaseHandoverFile.Handover(Long.MIN_VALUE, 0, 0));
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void restartLeaseIsLongerThanAnOrdinaryOne() throws Exception {
        LeaseHandoverFile lease = new LeaseHandoverFile(directory, () -> 7_000_000_000L);
        lease.write(5 * LEASE, 0, -9);
        assertThat(lease.read(LEASE_MILLIS)).isEqualTo(new LeaseHandoverFile.Handover(5 * LEASE - 10_000_000, 0, -9));
        assertThat(lease.consume(LEASE_MILLIS).restartId()).isEqualTo(-9);
    }
}
