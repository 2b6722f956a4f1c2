package org.haarbiter.cli.command.groups;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.TrafficClassSpec;
import org.jspecify.annotations.Nullable;

/**
 * The changes that bring a group to its desired settings.
 *
 * @param policy the changes to the policy; a field is null if it is unchanged
 * @param upserted the classes to create or change
 * @param removed the names of the classes to remove
 * @param lines the same changes for display, one line each
 */
record GroupDiff(PolicyPatch policy, List<TrafficClassSpec> upserted, List<String> removed, List<Line> lines) {

    /**
     * One changed setting.
     *
     * @param setting such as {@code priority} or {@code class marketing}
     * @param from the current value; empty if the setting is added
     * @param to the desired value; empty if the setting is removed
     */
    record Line(String setting, String from, String to) {
        @Override
        public String toString() {
            if (from.isEmpty()) {
                return "+ " + setting + ": " + to;
            }
            return to.isEmpty() ? "- " + setting + ": " + from : "~ " + setting + ": " + from + " -> " + to;
        }
    }

    /**
     * Computes the difference between the current and the desired settings.
     *
     * @param defaults the value of each setting that the desired policy omits
     */
    static GroupDiff of(GroupSettings current, GroupSettings desired, PolicyPatch defaults) {
        List<Line> lines = new ArrayList<>();
        PolicyComparison policies = new PolicyComparison(current.policy(), desired.policy(), defaults, lines);
        PolicyPatch policy = new PolicyPatch(
                policies.diff("durability", PolicyPatch::durability),
                policies.diff("max-lag-millis", PolicyPatch::maxLagMillis),
                policies.diff("max-lag-transactions", PolicyPatch::maxLagTransactions),
                policies.diff("on-no-sync-replica", PolicyPatch::onNoSyncReplica),
                policies.diff("priority", PolicyPatch::priority),
                policies.diff("drills", PolicyPatch::drills),
                policies.diff("site-policy", PolicyPatch::sitePolicy),
                policies.diff("catch-up-timeout-millis", PolicyPatch::catchUpTimeoutMillis),
                diffPriorities(
                        lines,
                        current.policy().promotionPriorities(),
                        desired.policy().promotionPriorities()),
                policies.diff("rebuild", PolicyPatch::rebuild),
                policies.diff("survive", PolicyPatch::survive),
                policies.diff("max-pause-millis", PolicyPatch::maxPauseMillis));
        List<TrafficClassSpec> upserted = new ArrayList<>();
        List<String> removed = new ArrayList<>();
        Map<String, TrafficClassSpec> before = byName(current.trafficClasses());
        Map<String, TrafficClassSpec> after = byName(desired.trafficClasses());
        TreeSet<String> names = new TreeSet<>(before.keySet());
        names.addAll(after.keySet());
        for (String name : names) {
            TrafficClassSpec currentClass = before.get(name);
            TrafficClassSpec desiredClass = after.get(name);
            if (Objects.equals(currentClass, desiredClass)) {
                continue;
            }
            lines.add(new Line("class " + name, describe(currentClass), describe(desiredClass)));
            if (desiredClass == null) {
                removed.add(name);
            } else {
                upserted.add(desiredClass);
            }
        }
        return new GroupDiff(policy, List.copyOf(upserted), List.copyOf(removed), List.copyOf(lines));
    }

    private record PolicyComparison(PolicyPatch current, PolicyPatch desired, PolicyPatch defaults, List<Line> lines) {
        /** The new value of a setting, which is added to the lines; null if it is unchanged. */
        <T> @Nullable T diff(String setting, Function<PolicyPatch, @Nullable T> field) {
            T value = field.apply(desired);
            return diffField(lines, setting, field.apply(current), value == null ? field.apply(defaults) : value);
        }
    }

    /**
     * The changed priorities; null if there are none. A member that is missing from the desired ones gets the default.
     */
    private static @Nullable SortedMap<String, Long> diffPriorities(
            List<Line> lines, @Nullable Map<String, Long> current, @Nullable Map<String, Long> desired) {
        Map<String, Long> after = desired == null ? Map.of() : desired;
        Map<String, Long> before = current == null ? Map.of() : current;
        TreeSet<String> members = new TreeSet<>(before.keySet());
        members.addAll(after.keySet());
        TreeMap<String, Long> changes = new TreeMap<>();
        for (String member : members) {
            Long changed = diffField(
                    lines,
                    "promotion-priority of " + member,
                    before.getOrDefault(member, PolicyPatch.DEFAULT_PROMOTION_PRIORITY),
                    after.getOrDefault(member, PolicyPatch.DEFAULT_PROMOTION_PRIORITY));
            if (changed != null) {
                changes.put(member, changed);
            }
        }
        return changes.isEmpty() ? null : changes;
    }

    private static <T> @Nullable T diffField(
            List<Line> lines, String setting, @Nullable T current, @Nullable T desired) {
        if (desired == null || desired.equals(current)) {
            return null;
        }
        lines.add(new Line(setting, String.valueOf(current), desired.toString()));
        return desired;
    }

    private static Map<String, TrafficClassSpec> byName(@Nullable List<TrafficClassSpec> classes) {
        TreeMap<String, TrafficClassSpec> byName = new TreeMap<>();
        if (classes != null) {
            classes.forEach(spec -> byName.put(spec.name(), spec));
        }
        return byName;
    }

    private static String describe(@Nullable TrafficClassSpec rule) {
        if (rule == null) {
            return "";
        }
        if (rule.pins().isEmpty()) {
            return "follows " + rule.target();
        }
        return "pinned to " + String.join(", ", rule.pins())
                + (rule.fallback().equals("none") ? "" : ", falls back to " + rule.fallback());
    }
}
