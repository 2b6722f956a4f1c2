package org.haarbiter.master.core.hearing;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Compares the stamps that a group's agents report with the log. A restored log carries no marker, so every master process starts by
 * assuming that its log may be outdated. Agents that have not reached their server count too, as does every node of an Elasticsearch
 * cluster. Confined to the arbiter's thread.
 */
public final class EpochReports {
    /** No log issues a higher epoch. Higher reports are ignored, so that a faulty agent cannot make the epoch overflow. */
    public static final long MAX_EPOCH = 1L << 53;

    private static final class Report {
        private final String member;
        private final Endpoint address;
        private EpochStamp stamp = EpochStamp.NONE;
        private long lookAnswered = -1;

        /** When the agent last appeared, or showed a new stamp or a new answer from any leader. */
        private long changedNanos;

        private long arrivedNanos;

        Report(String member, Endpoint address) {
            this.address = address;
            this.member = member;
        }
    }

    private final PerAgent<Report> reports = new PerAgent<>(report -> {});
    private boolean confirmed;

    /** Records a heartbeat, and returns true if it has a newer stamp than the agent reported before. */
    public boolean record(Heartbeat heartbeat, long arrivedNanos, long timeoutNanos) {
        Sighting sighting = heartbeat.sighting();
        Report report = reports.heard(
                sighting.member(), sighting.agentName(), () -> new Report(sighting.member(), sighting.address()));
        EpochStamp stamp = sighting.peering().stamp();
        boolean newer = stamp.isAfter(report.stamp) && stamp.epoch() <= MAX_EPOCH;
        if (newer) {
            report.stamp = stamp;
        }
        if (newer
                || report.lookAnswered != heartbeat.lookAnswered()
                || arrivedNanos - report.arrivedNanos >= timeoutNanos) {
            report.lookAnswered = heartbeat.lookAnswered();
            report.changedNanos = arrivedNanos;
        }
        report.arrivedNanos = arrivedNanos;
        return newer;
    }

    /** True if an agent of another group with the same name has reported, which it can only do before this master knows the group. */
    public boolean hasForeign(Group group) {
        return reports.values().stream()
                .anyMatch(report -> group.isForeign(report.member, report.address, report.stamp));
    }

    /** Records that the log's primary was seen writable, or that a rule or an operator has decided on the primary. */
    public void confirm() {
        confirmed = true;
    }

    /** True if the log may be acted on, provided that no agent {@linkplain #unknownTo knows more}. */
    public boolean confirms(Group group) {
        return confirmed || enoughReported(group);
    }

    /**
     * True if a failover that the log lacks would have been reported by now. That takes stamps from half of the primary and its replicas,
     * including a replica. An agent without a stamp may have lost it, and counts only once there is no member left to wait for.
     */
    public boolean enoughReported(Group group) {
        SortedMap<String, EpochStamp> stamps = stamps();
        List<Member> replicas = group.followers();
        long witnesses = replicas.stream()
                .filter(replica -> hasStamp(stamps, replica.name()))
                .count();
        long all = witnesses + (hasStamp(stamps, group.primary()) ? 1 : 0);
        return stamps.keySet().containsAll(group.members().keySet())
                || (2 * all >= replicas.size() + 1 && (witnesses > 0 || replicas.isEmpty()));
    }

    private static boolean hasStamp(SortedMap<String, EpochStamp> stamps, String member) {
        return stamps.getOrDefault(member, EpochStamp.NONE).epoch() > 0;
    }

    /** The newest stamp of each member that has reported since this master started; {@link EpochStamp#NONE} if it has none. */
    public SortedMap<String, EpochStamp> stamps() {
        return byMember(reports.values());
    }

    /** The newest stamp that the log lacks, for each member that has reported one. Empty unless the log is outdated. */
    public SortedMap<String, EpochStamp> unknownTo(Group group) {
        return byMember(unknown(group));
    }

    /** The last time at which an agent that knows more than the log appeared or got an answer, which only other masters give it. */
    public long lastChangeNanos(Group group) {
        return unknown(group).stream()
                .mapToLong(report -> report.changedNanos)
                .max()
                .orElse(Long.MIN_VALUE);
    }

    private List<Report> unknown(Group group) {
        List<Report> unknown = new ArrayList<>();
        reports.forEach(report -> {
            if (!group.knows(report.stamp)) {
                unknown.add(report);
            }
        });
        return unknown;
    }

    private static SortedMap<String, EpochStamp> byMember(List<Report> some) {
        TreeMap<String, EpochStamp> stamps = new TreeMap<>();
        some.forEach(report -> stamps.merge(report.member, report.stamp, (a, b) -> b.isAfter(a) ? b : a));
        return stamps;
    }

    /** True if the masters must decide nothing for the group: its log is outdated, or not known to be current. */
    public boolean blocks(@Nullable Group group) {
        return group != null && (!confirms(group) || !unknown(group).isEmpty());
    }

    /** The newest of some stamps; {@link EpochStamp#NONE} if there are none. */
    public static EpochStamp newest(SortedMap<String, EpochStamp> stamps) {
        return stamps.values().stream().reduce(EpochStamp.NONE, (a, b) -> b.isAfter(a) ? b : a);
    }
}
