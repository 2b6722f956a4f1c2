package org.haarbiter.cli.command.groups;

import static org.haarbiter.common.model.text.EnumLabels.kebab;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the files that define group settings, with per-file defaults. See docs/reference/configuration.md
 * for all keys and their ranges.
 */
public final class GroupFile {
    private static final int LOWEST_PRIORITY = 9;
    private static final String MEMBER = "a member's name";

    /** The keys of a group's section. */
    public static final Set<String> GROUP_KEYS = Set.of(
            "catch-up-timeout-millis",
            "drills",
            "durability",
            "max-lag-millis",
            "max-lag-transactions",
            "max-pause-millis",
            "members",
            "on-no-sync-replica",
            "priority",
            "rebuild",
            "site-policy",
            "survive",
            "traffic-classes");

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
     * What several files define.
     *
     * @param valid the settings of each group without an error, by name
     * @param invalid the errors of each other group, by name
     * @param fileErrors the errors outside any group
     */
    public record Contents(
            SortedMap<String, GroupSettings> valid, SortedMap<String, List<String>> invalid, List<String> fileErrors) {
        public List<String> allErrors() {
            return Stream.concat(fileErrors.stream(), invalid.values().stream().flatMap(List::stream))
                    .toList();
        }

        private void reject(String group, String error) {
            invalid.computeIfAbsent(group, name -> new ArrayList<>()).add(error);
        }
    }

    /** Reads several files as one set of groups. A group that appears in two files is invalid. */
    public static Contents read(List<Path> files) {
        Contents contents = new Contents(new TreeMap<>(), new TreeMap<>(), new ArrayList<>());
        TreeMap<String, Path> origins = new TreeMap<>();
        for (Path file : files) {
            try {
                readFile(file, origins, contents);
            } catch (SettingsException e) {
                contents.fileErrors().addAll(e.errors());
            }
        }
        contents.valid().keySet().removeAll(contents.invalid().keySet());
        return contents;
    }

    private static void readFile(Path file, Map<String, Path> origins, Contents contents) {
        List<Map.Entry<String, String>> errors = new ArrayList<>();
        SortedMap<String, GroupSettings> groups = SettingsReader.literalFile(file)
                .readDespiteErrors(GroupFile::from, (key, message) -> errors.add(Map.entry(key, message)));
        int fileErrorsBefore = contents.fileErrors().size();
        for (Map.Entry<String, String> error : errors) {
            groups.keySet().stream()
                    .filter(name -> (error.getKey() + ".").startsWith("groups." + name + "."))
                    .max(Comparator.comparingInt(String::length))
                    .ifPresentOrElse(
                            name -> contents.reject(name, error.getValue()),
                            () -> contents.fileErrors().add(error.getValue()));
        }
        for (String name : groups.keySet()) {
            // 'members' is also a common group name. A misplaced list of members is not a valid group.
            boolean misplaced = name.equals("members")
                    ? errors.stream().anyMatch(error -> (error.getKey() + ".").startsWith("groups.members."))
                    : name.equals("defaults") || GROUP_KEYS.contains(name);
            if (misplaced) {
                contents.fileErrors()
                        .add(file + ": groups." + name + ": a key in the place of a group (check its indentation)");
            }
        }
        // Groups would lose the settings that are misspelled or misplaced outside them.
        boolean unusable = contents.fileErrors().size() > fileErrorsBefore;
        groups.forEach((name, settings) -> {
            Path other = origins.putIfAbsent(name, file);
            if (other != null) {
                contents.reject(
                        name,
                        file + ": groups." + name + ": also defined in " + other + " (must be defined only once)");
            } else if (unusable) {
                contents.reject(
                        name,
                        file + ": groups." + name + ": skipped, because the file has an error outside its groups");
            }
            contents.valid().put(name, settings);
        });
    }

    public static SortedMap<String, GroupSettings> from(SettingsSection root) {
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

    /** Whether the group may have a lag limit. An omitted limit has the masters' default, which may be one. */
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
                section.has("survive") ? kebab(section.oneOf("survive", Survive.class)) : defaults.survive(),
                number(section, "max-pause-millis", defaults.maxPauseMillis()));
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
