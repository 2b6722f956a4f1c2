package org.haarbiter.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.admin.ClassChange;
import org.haarbiter.admin.GroupSettings;
import org.haarbiter.admin.PolicyChange;
import org.jspecify.annotations.Nullable;

/**
 * The changes that bring a group to its wanted settings.
 *
 * @param policy the changes to the policy; a field is null if it stays
 * @param set the classes to create or change
 * @param removed the names of the classes to remove
 * @param lines the same changes for people, one line each
 */
record GroupDifference(PolicyChange policy, List<ClassChange> set, List<String> removed, List<Line> lines) {

    /**
     * A change.
     *
     * @param setting such as {@code priority} or {@code class marketing}
     * @param from the current value; empty if the setting is to be created
     * @param to the wanted value; empty if the setting is to be removed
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

    /** Computes the difference between the current and the wanted settings. */
    static GroupDifference of(GroupSettings now, GroupSettings wanted) {
        List<Line> lines = new ArrayList<>();
        PolicyChange is = now.policy();
        PolicyChange shall = wanted.policy();
        PolicyChange policy = new PolicyChange(
                changed(lines, "durability", is.durability(), shall.durability()),
                changed(lines, "max-lag-millis", is.maxLagMillis(), shall.maxLagMillis()),
                changed(lines, "max-lag-transactions", is.maxLagTransactions(), shall.maxLagTransactions()),
                changed(lines, "on-no-acknowledger", is.onNoAcknowledger(), shall.onNoAcknowledger()),
                changed(lines, "priority", is.priority(), shall.priority()),
                changed(lines, "drills", is.drills(), shall.drills()));
        List<ClassChange> set = new ArrayList<>();
        List<String> removed = new ArrayList<>();
        if (wanted.classes() != null) {
            Map<String, ClassChange> before = byName(now.classes());
            Map<String, ClassChange> after = byName(wanted.classes());
            TreeSet<String> names = new TreeSet<>(before.keySet());
            names.addAll(after.keySet());
            for (String name : names) {
                ClassChange old = before.get(name);
                ClassChange wantedClass = after.get(name);
                if (Objects.equals(old, wantedClass)) {
                    continue;
                }
                lines.add(new Line("class " + name, words(old), words(wantedClass)));
                if (wantedClass == null) {
                    removed.add(name);
                } else {
                    set.add(wantedClass);
                }
            }
        }
        return new GroupDifference(policy, List.copyOf(set), List.copyOf(removed), List.copyOf(lines));
    }

    private static <T> @Nullable T changed(List<Line> lines, String setting, @Nullable T is, @Nullable T shall) {
        if (shall == null || shall.equals(is)) {
            return null;
        }
        lines.add(new Line(setting, String.valueOf(is), shall.toString()));
        return shall;
    }

    private static Map<String, ClassChange> byName(@Nullable List<ClassChange> classes) {
        TreeMap<String, ClassChange> byName = new TreeMap<>();
        if (classes != null) {
            classes.forEach(each -> byName.put(each.name(), each));
        }
        return byName;
    }

    private static String words(@Nullable ClassChange rule) {
        if (rule == null) {
            return "";
        }
        if (rule.pins().isEmpty()) {
            return "follows " + rule.follows();
        }
        return "pinned to " + String.join(", ", rule.pins())
                + (rule.fallBack().equals("none") ? "" : ", falls back to " + rule.fallBack());
    }
}
