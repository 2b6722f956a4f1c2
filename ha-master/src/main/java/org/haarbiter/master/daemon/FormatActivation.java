package org.haarbiter.master.daemon;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.protocol.FormatVersion;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the leader may activate its build's format version, which ends an upgrade. Every voter must be known
 * to support it, because an older one would stop at the entry. So must the connected agents, or the next upgrade of the
 * masters would reject them. Immutable.
 *
 * @param build the leader's {@link FormatVersion#CURRENT}
 * @param active the version in the log; {@link FormatVersion#NONE} before its first entry
 * @param masters the format version of the build of every other voter and joining master, by name;
 *     {@link FormatVersion#NONE} if it is not connected
 * @param olderAgents the members whose connected agents have an older version than the leader, as {@code GROUP/MEMBER}
 */
record FormatActivation(int build, int active, SortedMap<String, Integer> masters, List<String> olderAgents) {
    private static final int MAX_LISTED_AGENTS = 5;

    /**
     * The version with which the first leader starts a log. It is the previous one unless every voter is known to
     * support the leader's.
     */
    int initialVersion() {
        return obstacles().isEmpty() ? build : Math.max(1, build - 1);
    }

    /** Why this version, which is not the active one, cannot be activated; null if it can. */
    @Nullable
    String rejection(long version) {
        if (active == FormatVersion.NONE) {
            return "the leader has not logged its initial settings yet (retry in a second)";
        }
        if (version < active) {
            return "format version " + active + " is active, and cannot be rolled back to " + version;
        }
        if (version != build) {
            return "the leader does not support format version " + version + " (its release has " + build
                    + "); upgrade all masters and agents first";
        }
        String obstacles = obstacles();
        return obstacles.isEmpty()
                ? null
                : "format version " + version + " is not activated: " + obstacles
                        + ". Upgrade and start all of them, or remove a master that is lost";
    }

    /** The problem of an unfinished upgrade; null if there is none. */
    @Nullable
    Problem problem() {
        if (active == FormatVersion.NONE || (active == build && olderAgents.isEmpty())) {
            return null;
        }
        if (active == build) {
            return Problem.warning(
                    ProblemCode.UPGRADE_UNFINISHED,
                    "Format version " + active + " is active, but " + describeAgents() + ".",
                    "Upgrade these agents. Masters of the next format version would reject them.");
        }
        String obstacles = obstacles();
        String command = "'hactl master activate-format " + build + " --reason ...', which rules out a rollback.";
        return Problem.warning(
                ProblemCode.UPGRADE_UNFINISHED,
                "Format version " + build + " is not active yet" + (obstacles.isEmpty() ? "." : ": " + obstacles + "."),
                (obstacles.isEmpty() ? "Run " : "Upgrade all masters and agents. Then run ") + command);
    }

    private String obstacles() {
        List<String> obstacles = new ArrayList<>();
        masters.forEach((name, peerBuild) -> {
            if (peerBuild == FormatVersion.NONE) {
                obstacles.add("master " + name + " is unreachable");
            } else if (!FormatVersion.supports(/* build= */ peerBuild, /* version= */ build)) {
                obstacles.add("master " + name + " has format version " + peerBuild);
            }
        });
        if (!olderAgents.isEmpty()) {
            obstacles.add(describeAgents());
        }
        return String.join("; ", obstacles);
    }

    private String describeAgents() {
        int listed = Math.min(olderAgents.size(), MAX_LISTED_AGENTS);
        return olderAgents.size() + " agent(s) have format version " + (build - 1) + " ("
                + String.join(", ", olderAgents.subList(0, listed)) + (listed < olderAgents.size() ? ", ...)" : ")");
    }
}
