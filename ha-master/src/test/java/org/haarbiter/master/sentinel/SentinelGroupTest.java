package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SentinelGroupTest {
    private static final long TIMEOUT_NANOS = 10;

    private final SortedMap<String, ReceivedReport> reports = new TreeMap<>();

    /** A writable server if it has no source, and otherwise a connected replica. */
    private void report(String member, @Nullable String source, long nanos) {
        MemberReport report = new MemberReport(
                new MemberReport.Identity(
                        "g", member, "north", "redis", ReplicationProtocol.REDIS, new HostPort(member, 6379)),
                new ServerStatus(ServerState.RUNNING, "", "process", member, "7.0", source == null),
                new ReplicationStatus(
                        source == null ? null : new HostPort(source, 6379),
                        source != null,
                        source != null,
                        "",
                        "",
                        -1,
                        -1),
                new MemberReport.Epochs(0, 0, 0, 0, 0),
                new AckStatus(-1, 0, -1),
                MemberReport.DataStatus.COMPLETE,
                100,
                PeerLeaseStatus.NONE,
                new AgentStatus(EpochStamp.NONE, 0, 0, "", false),
                WatchdogStatus.NONE,
                null,
                List.of(),
                List.of(),
                CheckResults.NONE,
                null,
                VirtualIpStatus.NONE);
        reports.put(member, ReceivedReport.next(null, report, nanos, nanos));
    }

    private String primaryAt(long nanos) {
        SentinelGroup group = SentinelGroup.observed("g", reports, TIMEOUT_NANOS, nanos);
        return group == null ? "none" : group.primary().host();
    }

    @Test
    void observedPrimaryIsTheOneThatReplicasFollow() {
        report("a", null, 0);
        report("b", null, 0);
        assertThat(primaryAt(0)).isEqualTo("none");
        report("c", "b", 0);
        assertThat(primaryAt(0)).isEqualTo("b");
        report("c", "a", 0);
        assertThat(primaryAt(0)).isEqualTo("a");
    }

    @Test
    void observedPrimaryNeedsACurrentReport() {
        report("a", null, 0);
        assertThat(primaryAt(TIMEOUT_NANOS - 1)).isEqualTo("a");
        assertThat(primaryAt(TIMEOUT_NANOS)).isEqualTo("none");
        report("b", "a", TIMEOUT_NANOS);
        assertThat(primaryAt(TIMEOUT_NANOS)).isEqualTo("a");
    }
}
