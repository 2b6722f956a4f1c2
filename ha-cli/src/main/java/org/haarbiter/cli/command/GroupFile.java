package org.haarbiter.cli.command;

import static org.haarbiter.common.model.text.EnumLabels.kebab;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the files that define group settings, with per-file defaults. See docs/reference/configuration.md for all keys
 * and their ranges.
 */
final class GroupFile {
    private static final int LOWEST_PRIORITY = 9;
    private static final String MEMBER = "a member's name";

    private GroupFile() {}

    private enum Durability {
        LOSSLESS,
        BOUNDED,
        AVAILABLE
    }

    private enum OnNoSyncReplica {
        WAIT,
        DEGRADE,
        BLOCK
    }

    private enum Drills {
        NONE,
        SWITCHOVER,
        KILL
    }

    private enum Rebuild {
        MANUAL,
        AUTOMATIC
    }

    private enum Survive {
        AUTO,
        HOST,
        SITE
    }

    private enum SitePolicy {
        ANY,
        PREFER_SAME,
        SAME_ONLY
    }

    private enum Follow {
        PRIMARY,
        REPLICAS
    }

    private enum Fallback {
        NONE,
        REPLICAS,
        ANY
    }

    /**
     * Reads several files as one set of groups.
     *
     * @return the settings by group name
     * @throws SettingsException with all errors of all files; a group that appears in two files is an error
     */
    static SortedMap<String, GroupSettings> read(List<Path> files) {
        TreeMap<String, GroupSettings> groups = new TreeMap<>();
        TreeMap<String, Path> origins = new TreeMap<>();
        List<String> errors = new ArrayList<>();
        for (Path file : files) {
            try {
                SettingsReader.literalFile(file).read(GroupFile::from).forEach((name, settings) -> {
                    Path other = origins.putIfAbsent(name, file);
                    if (other == null) {
                        groups.put(name, settings);
                    } else {
                        errors.add(file + ": groups." + name + ": also defined in " + other
                                + " (must be defined only once)");
                    }
                });
            } catch (SettingsException e) {
                errors.addAll(e.errors());
            }
        }
        if (!errors.isEmpty()) {
            throw new SettingsException(errors, null);
        }
        return groups;
    }

    static SortedMap<String, GroupSettings> from(SettingsSection root) {
        PolicyPatch defaults = policy(root.section("defaults"), PolicyPatch.NONE, null);
        TreeMap<String, GroupSettings> groups = new TreeMap<>();
        for (Map.Entry<String, SettingsSection> entry :
                root.sectionMap("groups", NameSyntax::groupNameError).entrySet()) {
            groups.put(entry.getKey(), group(entry.getValue(), defaults));
        }
        root.check(!groups.isEmpty(), "groups", "none", "must map at least one group name to its settings");
        return groups;
    }

    private static GroupSettings group(SettingsSection section, PolicyPatch defaults) {
        PolicyPatch policy = policy(section, defaults, section.has("members") ? priorities(section) : null);
        section.check(
                !"bounded".equals(policy.durability()) || mayHaveLagLimit(policy),
                "durability",
                "bounded",
                "needs max-lag-millis, max-lag-transactions or both, greater than 0");
        return new GroupSettings(policy, section.has("traffic-classes") ? classes(section) : null);
    }

    /** Whether the group may have a lag limit. An omitted limit stays unchanged, so it may already be set. */
    private static boolean mayHaveLagLimit(PolicyPatch policy) {
        Long millis = policy.maxLagMillis();
        Long transactions = policy.maxLagTransactions();
        return millis == null || transactions == null || millis > 0 || transactions > 0;
    }

    private static PolicyPatch policy(
            SettingsSection section, PolicyPatch defaults, @Nullable SortedMap<String, Long> priorities) {
        return new PolicyPatch(
                section.has("durability")
                        ? kebab(section.oneOf("durability", Durability.class))
                        : defaults.durability(),
                number(section, "max-lag-millis", defaults.maxLagMillis()),
                number(section, "max-lag-transactions", defaults.maxLagTransactions()),
                section.has("on-no-sync-replica")
                        ? kebab(section.oneOf("on-no-sync-replica", OnNoSyncReplica.class))
                        : defaults.onNoSyncReplica(),
                section.has("priority")
                        ? Long.valueOf(section.longAt("priority", 1, LOWEST_PRIORITY))
                        : defaults.priority(),
                section.has("drills") ? kebab(section.oneOf("drills", Drills.class)) : defaults.drills(),
                section.has("site-policy")
                        ? kebab(section.oneOf("site-policy", SitePolicy.class))
                        : defaults.sitePolicy(),
                section.has("catch-up-timeout-millis")
                        ? Long.valueOf(
                                section.longAt("catch-up-timeout-millis", 0, PolicyPatch.MAX_CATCH_UP_TIMEOUT_MILLIS))
                        : defaults.catchUpTimeoutMillis(),
                priorities,
                section.has("rebuild") ? kebab(section.oneOf("rebuild", Rebuild.class)) : defaults.rebuild(),
                section.has("survive") ? kebab(section.oneOf("survive", Survive.class)) : defaults.survive());
    }

    private static SortedMap<String, Long> priorities(SettingsSection group) {
        TreeMap<String, Long> priorities = new TreeMap<>();
        group.sectionMap("members")
                .forEach((name, member) -> priorities.put(
                        name, member.longAt("promotion-priority", 0, PolicyPatch.MAX_PROMOTION_PRIORITY)));
        return priorities;
    }

    private static @Nullable Long number(SettingsSection section, String key, @Nullable Long defaultValue) {
        return section.has(key) ? Long.valueOf(section.longAt(key, 0, Long.MAX_VALUE)) : defaultValue;
    }

    private static List<TrafficClassSpec> classes(SettingsSection section) {
        TreeMap<String, TrafficClassSpec> classes = new TreeMap<>();
        for (Map.Entry<String, SettingsSection> entry :
                section.sectionMap("traffic-classes").entrySet()) {
            classes.put(entry.getKey(), trafficClass(entry.getKey(), entry.getValue()));
        }
        return List.copyOf(classes.values());
    }

    private static TrafficClassSpec trafficClass(String name, SettingsSection section) {
        boolean pinned = section.has("pin");
        if (!pinned) {
            section.check(!section.has("fallback"), "fallback", section.string("fallback", ""), "only valid with pin");
            return new TrafficClassSpec(
                    name, kebab(section.oneOf("follow", Follow.class)), List.of(), kebab(Fallback.NONE));
        }
        section.check(!section.has("follow"), "follow", section.string("follow", ""), "must not be combined with pin");
        return new TrafficClassSpec(
                name,
                "members",
                section.strings("pin", 1, 64, NameSyntax.NAME, MEMBER).stream()
                        .sorted()
                        .toList(),
                kebab(section.oneOf("fallback", Fallback.NONE)));
    }
}
