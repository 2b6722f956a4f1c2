package org.haarbiter.cli.sentinel;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.haarbiter.common.api.GroupRegistration;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.common.settings.Timing;
import org.jspecify.annotations.Nullable;

/**
 * One of a Sentinel's groups, translated for the arbiter.
 *
 * @param name the group name, the same as in Sentinel so that clients need no change
 * @param primary the primary's address
 * @param members the servers, the primary first
 * @param settings Sentinel's settings for the group, each with its replacement
 * @param profile the timing profile whose heartbeat timeout is nearest to Sentinel's {@code down-after-milliseconds}
 * @param importable whether the group can be registered; if not, the first problem gives the reason
 * @param registration the registration to send to the masters
 * @param policy the group's policy; a null field takes its value from the masters' section {@code redis}
 * @param problems worst first
 * @param removals the commands that remove the group from each Sentinel
 */
public record ImportedGroup(
        String name,
        String primary,
        List<SentinelMember> members,
        List<SettingMapping> settings,
        String profile,
        boolean importable,
        GroupRegistration registration,
        PolicyPatch policy,
        List<Problem> problems,
        List<String> removals) {

    private static final String ENGINE = "redis";

    /**
     * One server.
     *
     * @param address the server's address
     * @param role {@code primary} or {@code replica}
     * @param state {@code up}, or Sentinel's flags if the server is unhealthy
     * @param priority its {@code replica-priority}; 0 means never promoted; null if unknown, as for a primary
     */
    public record SentinelMember(
            String address,
            String role,
            String state,
            @Nullable Long priority) {}

    /**
     * A Sentinel setting and its equivalent in the arbiter.
     *
     * @param setting the name in Sentinel
     * @param value the value in Sentinel
     * @param replacement describes what replaces the setting in the arbiter
     */
    public record SettingMapping(String setting, String value, String replacement) {}

    /** Copies the lists. */
    public ImportedGroup {
        members = List.copyOf(members);
        settings = List.copyOf(settings);
        problems = List.copyOf(problems);
        removals = List.copyOf(removals);
    }

    /**
     * Translates a group that a Sentinel monitors.
     *
     * @param allGroups all groups of the Sentinel, including this group
     * @param queriedSentinel the Sentinel that reported the group
     */
    public static ImportedGroup of(
            SentinelMasterInfo group,
            List<SentinelMasterInfo> allGroups,
            HostPort queriedSentinel,
            PolicyPatch policy) {
        Timing.Profile profile = nearestProfile(group.downAfterMillis());
        List<SentinelMember> members = new ArrayList<>();
        members.add(new SentinelMember(group.primary().toString(), "primary", state(group.flags(), true), null));
        for (SentinelMasterInfo.Replica replica : group.replicas()) {
            members.add(new SentinelMember(
                    replica.address().toString(),
                    "replica",
                    state(replica.flags(), replica.linkUp()),
                    replica.priority() < 0 ? null : replica.priority()));
        }
        List<Problem> blockers = blockers(group, allGroups);
        List<Problem> problems = new ArrayList<>(blockers);
        problems.addAll(problems(group, queriedSentinel));
        List<String> removals = new ArrayList<>();
        sentinels(group, queriedSentinel)
                .forEach(sentinel -> removals.add("redis-cli -h " + sentinel.host() + " -p " + sentinel.port()
                        + " SENTINEL REMOVE " + group.name()));
        return new ImportedGroup(
                group.name(),
                group.primary().toString(),
                members,
                mapSettings(group, profile),
                profileName(profile),
                blockers.isEmpty(),
                new GroupRegistration(
                        ENGINE,
                        PositionKind.REPLICATION_OFFSET.name().toLowerCase(Locale.ROOT),
                        group.members().stream().map(HostPort::toString).toList()),
                policy,
                problems,
                removals);
    }

    private static List<HostPort> sentinels(SentinelMasterInfo group, HostPort queriedSentinel) {
        List<HostPort> sentinels = new ArrayList<>(List.of(queriedSentinel));
        group.peers().forEach(other -> sentinels.add(other.sentinel()));
        return sentinels;
    }

    private static String state(List<String> flags, boolean linkUp) {
        if (!flags.isEmpty()) {
            return String.join(",", flags);
        }
        return linkUp ? "up" : "up, without its source";
    }

    /** The profile whose heartbeat timeout is nearest to the given time, by ratio. Ties go to the slower profile. */
    public static Timing.Profile nearestProfile(long downAfterMillis) {
        Timing.Profile nearest = Timing.Profile.WAN;
        for (Timing.Profile profile : List.of(Timing.Profile.NORMAL, Timing.Profile.FAST)) {
            if (distance(profile, downAfterMillis) < distance(nearest, downAfterMillis)) {
                nearest = profile;
            }
        }
        return nearest;
    }

    private static double distance(Timing.Profile profile, long millis) {
        return Math.abs(Math.log((double) profile.timing().heartbeatTimeoutMillis() / Math.max(1, millis)));
    }

    public static String profileName(Timing.Profile profile) {
        return profile.name().toLowerCase(Locale.ROOT);
    }

    private static List<SettingMapping> mapSettings(SentinelMasterInfo group, Timing.Profile profile) {
        Timing timing = profile.timing();
        long failoverMillis = Math.max(timing.heartbeatTimeoutMillis(), timing.leaseWithDriftMillis());
        List<SettingMapping> settings = new ArrayList<>();
        settings.add(new SettingMapping(
                "down-after-milliseconds",
                Long.toString(group.downAfterMillis()),
                "timing profile " + profileName(profile) + " (heartbeat-timeout-millis "
                        + timing.heartbeatTimeoutMillis()
                        + "), on the masters and all agents: an unreachable primary is replaced "
                        + failoverMillis
                        + " ms after its last heartbeat, when its lease is certain to have expired; a primary whose process"
                        + " exits is replaced immediately"));
        settings.add(new SettingMapping(
                "quorum",
                Long.toString(group.quorum()),
                "no equivalent: a majority of the masters decides (3 or 5 masters; agents do not vote)"));
        settings.add(new SettingMapping(
                "parallel-syncs",
                Long.toString(group.parallelSyncs()),
                "no equivalent: all replicas are repointed to the new primary at once, because they need only a partial resync"
                        + " (repl-backlog-size must be large enough)"));
        settings.add(new SettingMapping(
                "failover-timeout",
                Long.toString(group.failoverTimeoutMillis()),
                "no equivalent: a failover is never aborted. In the masters' settings, 'failover-cooldown:' sets the delay before a group's next"
                        + " failover, and 'drain-timeout-millis' limits a switchover"));
        if (!group.notificationScript().isEmpty()) {
            settings.add(new SettingMapping(
                    "notification-script",
                    group.notificationScript(),
                    "the script is not run: the masters' audit-file, hactl log and the metrics report events"));
        }
        if (!group.clientReconfigScript().isEmpty()) {
            settings.add(new SettingMapping(
                    "client-reconfig-script",
                    group.clientReconfigScript(),
                    "the script is not run: clients receive +switch-master from the masters' 'sentinel' addresses, and 'dns:' in"
                            + " the masters' settings manages DNS records"));
        }
        return settings;
    }

    // Problems

    /** The problems that prevent the group from being registered. */
    private static List<Problem> blockers(SentinelMasterInfo group, List<SentinelMasterInfo> allGroups) {
        List<Problem> blockers = new ArrayList<>();
        String nameError = NameSyntax.groupNameError(group.name());
        if (nameError != null) {
            blockers.add(Problem.critical(
                    ProblemCode.IMPORT_REJECTED,
                    "The name is not a valid group name: " + nameError + ".",
                    "Have the Sentinels monitor the group under another name, and use that name in its clients."));
        }
        int memberCount = group.members().size();
        if (memberCount > GroupRegistration.MAX_MEMBERS) {
            blockers.add(Problem.critical(
                    ProblemCode.IMPORT_REJECTED,
                    "A group can have at most " + GroupRegistration.MAX_MEMBERS + " servers, got " + memberCount + ".",
                    "Run SENTINEL RESET " + group.name() + " to drop the servers that no longer exist."));
        }
        for (HostPort member : group.members()) {
            allGroups.stream()
                    .filter(other -> !other.name().equals(group.name())
                            && other.members().contains(member))
                    .forEach(
                            other -> blockers.add(
                                    Problem.critical(
                                            ProblemCode.IMPORT_REJECTED,
                                            member + " belongs to the group " + other.name()
                                                    + " as well. A server can be in only one group.",
                                            "Run SENTINEL RESET for the group that it has left, or import only one of them with --group.")));
        }
        return blockers.stream()
                .map(problem -> problem.withSubject(group.name()))
                .toList();
    }

    private static List<Problem> problems(SentinelMasterInfo group, HostPort queriedSentinel) {
        List<Problem> problems = new ArrayList<>();
        if (!group.flags().isEmpty()) {
            problems.add(Problem.warning(
                            ProblemCode.IMPORT_SERVER_UNHEALTHY,
                            "The primary is " + String.join(",", group.flags()) + ".",
                            "Wait until the Sentinels have a healthy primary, and import again.")
                    .withSubject(group.primary().toString()));
        }
        if (group.members().size() < 2) {
            problems.add(Problem.warning(
                            ProblemCode.IMPORT_NO_CANDIDATE,
                            "The Sentinel knows no replica, so the group cannot fail over and is not adopted automatically.",
                            "Add a replica, or adopt the group with 'hactl promote " + group.name()
                                    + " MEMBER --reason ...'.")
                    .withSubject(group.name()));
        }
        for (SentinelMasterInfo.Replica replica : group.replicas()) {
            Problem problem = replicaProblem(group, replica);
            if (problem != null) {
                problems.add(problem.withSubject(replica.address().toString()));
            }
        }
        if (!group.replicas().isEmpty() && group.replicas().stream().allMatch(replica -> replica.priority() == 0)) {
            problems.add(Problem.warning(
                            ProblemCode.IMPORT_NO_CANDIDATE,
                            "Every replica has replica-priority 0, so none can be promoted.",
                            "Set a positive replica-priority on at least one replica.")
                    .withSubject(group.name()));
        }
        for (HostPort member : group.members()) {
            Problem problem = addressProblem(member, queriedSentinel);
            if (problem != null) {
                problems.add(problem.withSubject(member.toString()));
            }
        }
        for (SentinelMasterInfo.PeerReport other : group.peers()) {
            if (other.primary() == null) {
                problems.add(Problem.warning(
                                ProblemCode.IMPORT_SENTINELS_DISAGREE,
                                "This Sentinel " + other.problem()
                                        + ". It may know another primary, and it must remove the group too.",
                                "Start it, or run SENTINEL RESET " + group.name() + " on the other Sentinels.")
                        .withSubject(other.sentinel().toString()));
            } else if (!other.primary().equals(group.primary())) {
                problems.add(Problem.warning(
                                ProblemCode.IMPORT_SENTINELS_DISAGREE,
                                "This Sentinel reports " + other.primary() + " as the primary, but " + queriedSentinel
                                        + " reports " + group.primary() + ".",
                                "Wait until the Sentinels agree, and import again.")
                        .withSubject(other.sentinel().toString()));
            }
        }
        return problems;
    }

    private static @Nullable Problem replicaProblem(SentinelMasterInfo group, SentinelMasterInfo.Replica replica) {
        if (!replica.flags().isEmpty()) {
            return Problem.warning(
                    ProblemCode.IMPORT_SERVER_UNHEALTHY,
                    "The replica is " + String.join(",", replica.flags()) + ". Adoption waits until it runs.",
                    "Start it. If it no longer exists, run SENTINEL RESET " + group.name() + " and import again.");
        }
        HostPort primary = group.primary();
        HostPort source = replica.source();
        if (source != null && !source.equals(primary)) {
            return Problem.warning(
                    ProblemCode.IMPORT_SERVER_UNHEALTHY,
                    "The replica replicates from " + source + ", not from the primary " + primary
                            + ". This prevents adoption.",
                    "Run REPLICAOF " + primary.host() + " " + primary.port() + " on it.");
        }
        return replica.linkUp()
                ? null
                : Problem.warning(
                        ProblemCode.IMPORT_SERVER_UNHEALTHY,
                        "The replica is not connected to " + primary + ".",
                        "Check its log for network or authentication errors (masterauth).");
    }

    private static @Nullable Problem addressProblem(HostPort member, HostPort queriedSentinel) {
        String host = member.host();
        if (isLoopback(host) && !isLoopback(queriedSentinel.host())) {
            return Problem.warning(
                    ProblemCode.IMPORT_ADDRESS_UNSUITABLE,
                    "This is a loopback address, which reaches the server only from the host of the Sentinel "
                            + queriedSentinel + ".",
                    "Have the server listen on and announce an address that all hosts can reach.");
        }
        if (host.indexOf(':') < 0 && !host.matches("[0-9.]+")) {
            return Problem.warning(
                    ProblemCode.IMPORT_ADDRESS_UNSUITABLE,
                    "This is a host name. The arbiter compares addresses as text and does not resolve them.",
                    "Set 'address' in the agent's settings to what the replicas show as master_host, or use IP addresses"
                            + " throughout (sentinel resolve-hostnames no).");
        }
        return host.equals("0.0.0.0") || host.equals("::")
                ? Problem.warning(
                        ProblemCode.IMPORT_ADDRESS_UNSUITABLE,
                        "This is a wildcard address, which no other host can connect to.",
                        "Set replica-announce-ip to the server's address.")
                : null;
    }

    private static boolean isLoopback(String host) {
        return host.startsWith("127.") || host.equals("::1") || host.equals("localhost");
    }

    /** The group's settings as sent to the masters, in YAML. */
    public String yaml() {
        StringBuilder text = new StringBuilder();
        text.append("group: ").append(quoted(name)).append('\n');
        text.append("engine: ").append(registration.engine()).append('\n');
        text.append("members: [");
        text.append(String.join(
                ", ", registration.members().stream().map(ImportedGroup::quoted).toList()));
        text.append("]\n");
        appendSetting(text, "durability", policy.durability());
        appendSetting(text, "max-lag-millis", policy.maxLagMillis());
        appendSetting(text, "max-lag-transactions", policy.maxLagTransactions());
        appendSetting(text, "on-no-sync-replica", policy.onNoSyncReplica());
        appendSetting(text, "priority", policy.priority());
        appendSetting(text, "drills", policy.drills());
        appendSetting(text, "site-policy", policy.sitePolicy());
        appendSetting(text, "catch-up-timeout-millis", policy.catchUpTimeoutMillis());
        if (policy.promotionPriorities() != null) {
            text.append("promotion-priorities:\n");
            policy.promotionPriorities().forEach((member, priority) -> appendSetting(text, "  " + quoted(member), priority));
        }
        text.append("# omitted settings default to the section 'redis:' of the masters' settings\n");
        return text.toString();
    }

    private static void appendSetting(StringBuilder text, String key, @Nullable Object value) {
        if (value != null) {
            text.append(key).append(": ").append(value).append('\n');
        }
    }

    /** Quotes a string for YAML. */
    static String quoted(String text) {
        return "\"" + text.replace("\\", "\\\\").replace("\"", "\\\"") + "\"";
    }
}
