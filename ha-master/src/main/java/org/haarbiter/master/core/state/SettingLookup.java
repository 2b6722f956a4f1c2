package org.haarbiter.master.core.state;

import java.time.Instant;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Finds the {@link Setting} that a log entry changes. Stateless. */
final class SettingLookup {
    private SettingLookup() {}

    /** The setting that the entry changes, as it is in this state; null if the entry has no such value. */
    static @Nullable Setting find(LogEntry entry, ClusterState state) {
        if (entry instanceof PolicyEntries.PolicyChanged changed) {
            return new Setting.GroupPolicy(changed.group(), changed.policy()).in(state);
        } else if (entry instanceof DnsEntries.TrafficClassSet set) {
            return new Setting.TrafficRule(set.group(), set.name(), set.trafficClass()).in(state);
        } else if (entry instanceof DnsEntries.RecordsSet set) {
            return new Setting.Records(set.records()).in(state);
        } else if (entry instanceof DnsEntries.EndpointGroupSet set) {
            return new Setting.Endpoints(set.desired().name(), null).in(state);
        } else if (entry instanceof DnsEntries.EndpointGroupRemoved removed) {
            return new Setting.Endpoints(removed.name(), null).in(state);
        } else if (entry instanceof DnsEntries.EndpointOverridden overridden) {
            return new Setting.EndpointOverride(overridden.name(), overridden.endpoint(), null).in(state);
        } else if (entry instanceof ConfigEntries.Changed) {
            return new Setting.Shared(state.config().settings());
        } else if (entry instanceof ChangeEntries.Frozen || entry instanceof ChangeEntries.Unfrozen) {
            return timed("the fleet", "freeze", state.changes().freeze());
        } else if (entry instanceof FleetEntries.SitePaused paused) {
            return timed(
                    "site " + paused.site(), "pause", state.site(paused.site()).pause());
        } else if (entry instanceof FleetEntries.SiteResumed resumed) {
            return timed(
                    "site " + resumed.site(),
                    "pause",
                    state.site(resumed.site()).pause());
        } else if (entry instanceof FleetEntries.SiteEvacuated evacuated) {
            Evacuation evacuation = state.site(evacuated.site()).evacuation();
            return new Setting.Described(
                    "site " + evacuated.site(),
                    "evacuation",
                    evacuation == null
                            ? ""
                            : evacuation.stage().name().toLowerCase(Locale.ROOT).replace('_', ' '));
        } else if (isPause(entry) && entry.group().isEmpty()) {
            return timed("the fleet", "pause", state.fleetPause());
        }
        Group group = state.group(entry.group());
        return group == null ? null : find(entry, group);
    }

    private static @Nullable Setting find(LogEntry entry, Group group) {
        String subject = "group " + group.name();
        OperatorOverrides overrides = group.maintenance().overrides();
        if (entry instanceof SwitchEntries.PreparationStarted
                || entry instanceof SwitchEntries.SwitchStarted
                || entry instanceof SwitchEntries.DrillStarted) {
            return Setting.Primary.of(group);
        } else if (isPause(entry)) {
            return timed(subject, "pause", group.maintenance().pause());
        } else if (entry instanceof FleetEntries.DowntimeStarted started) {
            return downtime(group, started.member());
        } else if (entry instanceof FleetEntries.DowntimeEnded ended) {
            return downtime(group, ended.member());
        } else if (entry instanceof MemberEntries.MemberFenced || entry instanceof MemberEntries.MemberUnfenced) {
            return new Setting.Described(
                    subject, "fenced", String.join(", ", overrides.fenced().keySet()));
        } else if (entry instanceof SwitchEntries.SwitchoverScheduled
                || entry instanceof SwitchEntries.SwitchoverUnscheduled) {
            OperatorOverrides.Scheduled scheduled = overrides.switchover();
            return new Setting.Described(subject, "schedule", scheduled == null ? "" : scheduled.describe());
        } else if (entry instanceof MemberEntries.MemberRemoved || entry instanceof MemberEntries.AddressesConfirmed) {
            return new Setting.Described(
                    subject,
                    "members",
                    group.members().values().stream()
                            .map(member -> member.name() + " " + member.address())
                            .collect(Collectors.joining(", ")));
        }
        return null;
    }

    private static boolean isPause(LogEntry entry) {
        return entry instanceof FleetEntries.Paused || entry instanceof FleetEntries.Resumed;
    }

    private static Setting downtime(Group group, String member) {
        return timed(
                "member " + group.name() + "/" + member,
                "downtime",
                group.maintenance().downtimes().get(member));
    }

    private static Setting timed(String subject, String name, @Nullable Pause pause) {
        if (pause == null) {
            return new Setting.Described(subject, name, "");
        }
        Instant until = Instant.ofEpochSecond(pause.untilMillis() / 1_000);
        return new Setting.Described(subject, name, pause.untilMillis() == 0 ? "unlimited" : "until " + until);
    }
}
