package org.haarbiter.master.core.state;

import org.jspecify.annotations.Nullable;

/**
 * The conditions that the state must meet after every entry, whatever the entries were. Every master checks them after each apply,
 * and so does the simulator. The check is cheap: it looks at one group.
 */
public final class Invariants {
    private Invariants() {}

    /**
     * Compares the states before and after one entry.
     *
     * @return a sentence that says what is broken; null where all is well
     */
    public static @Nullable String broken(ClusterState before, ClusterState after, Entry entry) {
        if (entry.group().isEmpty()) {
            return null;
        }
        Group was = before.group(entry.group());
        Group is = after.group(entry.group());
        if (is == null) {
            return was == null || remembers(after, was) ? null : "group " + entry.group() + " has vanished";
        }
        String name = "group " + is.name();
        FormerGroup former = before.formerGroups().get(is.name());
        if (former != null && is.epoch() <= former.epoch()) {
            return name + ": its epoch is " + is.epoch() + ", and a group of its name was forgotten at "
                    + former.epoch();
        }
        if (after.expectedGroup(is.name()) != null) {
            return name + " is adopted and expected at once";
        }
        if (!is.members().containsKey(is.primary())) {
            return name + ": primary " + is.primary() + " is no member";
        }
        if (is.names().publishedEpoch() > is.epoch()) {
            return name + ": names of epoch " + is.names().publishedEpoch() + " are published at epoch " + is.epoch();
        }
        if (was == null || was.equals(is)) {
            return null;
        }
        if (entry instanceof Entry.AtEpoch based && based.epoch() != was.epoch()) {
            return name + ": an entry based on epoch " + based.epoch() + " changed it at epoch " + was.epoch();
        }
        if (is.epoch() < was.epoch()
                || is.names().publishedEpoch() < was.names().publishedEpoch()) {
            return name + ": its epoch went from " + was.epoch() + " to " + is.epoch() + ", its names from "
                    + was.names().publishedEpoch() + " to " + is.names().publishedEpoch();
        }
        boolean moved =
                !is.primary().equals(was.primary()) || !is.primaryInstance().equals(was.primaryInstance());
        boolean choosing = was.phase() instanceof Phase.Sealing || was.phase() instanceof Phase.Draining;
        boolean recovered = entry instanceof MemberEntries.GroupAdopted && is.epoch() > was.epoch();
        if (moved
                && !recovered
                && (is.epoch() != was.epoch() || !choosing || !(is.phase() instanceof Phase.Promoting))) {
            return name + ": the primary went from " + was.primary() + " to " + is.primary()
                    + " although nobody was being chosen";
        }
        return null;
    }

    private static boolean remembers(ClusterState after, Group forgotten) {
        FormerGroup former = after.formerGroups().get(forgotten.name());
        return former != null && former.epoch() > forgotten.epoch();
    }
}
