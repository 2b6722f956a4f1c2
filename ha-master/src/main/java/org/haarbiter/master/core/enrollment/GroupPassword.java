package org.haarbiter.master.core.enrollment;

import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PasswordTask.Step;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state of a group's replication password, which is derived from the generation and the cluster's
 * secret. Immutable.
 *
 * <p>Invariant: each member that the group relies on accepts the account that any other such member logs in with. So a
 * step begins only when all of them have taken the one before.
 *
 * @param generation see {@link PasswordTask#generation}
 * @param turn in the step {@code SWITCH}, the last member in name order that may take it, so that replicas reconnect
 *     one at a time; empty if all may
 * @param progress the last confirmation of each agent, also from earlier generations
 */
public record GroupPassword(long generation, Step step, String turn, SortedMap<String, Progress> progress) {
    /** The last step that an agent has taken. */
    public record Progress(long generation, Step step) {}

    public GroupPassword {
        progress = Collections.unmodifiableSortedMap(new TreeMap<>(progress));
    }

    /** The task of this member's agent. */
    public PasswordTask taskOf(String member) {
        Step allowed = step == Step.SWITCH && !turn.isEmpty() && member.compareTo(turn) > 0 ? Step.CREATE : step;
        return new PasswordTask(generation, allowed, hasTaken(member, allowed));
    }

    /** Whether the member's agent has confirmed this step or a later one for the current generation. */
    public boolean hasTaken(String member, Step taken) {
        Progress last = progress.get(member);
        return last != null && last.generation() == generation && last.step().compareTo(taken) >= 0;
    }

    /** Those of the members that have not confirmed their task. */
    public List<String> unconfirmed(Collection<String> members) {
        return members.stream().filter(member -> !taskOf(member).confirmed()).toList();
    }

    /**
     * The state with the next step or turn; null if it is not due.
     *
     * @param required the members that the group relies on, in name order
     */
    public @Nullable GroupPassword advance(List<String> required) {
        if (step == Step.DROP || required.isEmpty() || !unconfirmed(required).isEmpty()) {
            return null;
        }
        return required.stream()
                .filter(member -> !hasTaken(member, Step.SWITCH))
                .findFirst()
                .map(member -> new GroupPassword(generation, Step.SWITCH, member, progress))
                .orElseGet(() -> new GroupPassword(generation, Step.DROP, "", progress));
    }

    /**
     * The state after a confirmation; this one if it is outdated or known. An agent cannot confirm more than its task.
     */
    public GroupPassword withProgress(String member, Progress reported) {
        if (reported.generation() != generation
                || reported.step().compareTo(taskOf(member).step()) > 0
                || hasTaken(member, reported.step())) {
            return this;
        }
        TreeMap<String, Progress> all = new TreeMap<>(progress);
        all.put(member, reported);
        return new GroupPassword(generation, step, turn, all);
    }
}
