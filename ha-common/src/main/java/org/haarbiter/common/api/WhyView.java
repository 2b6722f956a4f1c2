package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * Explains what the arbiter is doing for a group and what blocks it.
 *
 * @param group the group
 * @param state the label of a {@link GroupState}
 * @param summary a one-sentence explanation
 * @param guarantees what each kind of failure would do to the group now; empty until the group is adopted
 * @param stats messages on each member's stream position and data; only for groups that consume a message stream
 * @param problems as in {@link GroupView}
 * @param lastSuccessfulSwitch the latest switch within the past year that changed the primary; null if there was none
 * @param rules all rules in evaluation order
 */
public record WhyView(
        String group,
        String state,
        String summary,
        List<Guarantee> guarantees,
        List<String> stats,
        List<Problem> problems,
        @Nullable CompletedSwitch lastSuccessfulSwitch,
        List<RuleView> rules) {
    public WhyView {
        guarantees = List.copyOf(guarantees);
        stats = List.copyOf(stats);
        problems = List.copyOf(problems);
        rules = List.copyOf(rules);
    }

    /** Returns a copy with the last successful switch from the audit log. */
    public WhyView withLastSwitch(@Nullable CompletedSwitch lastSwitch) {
        return new WhyView(group, state, summary, guarantees, stats, problems, lastSwitch, rules);
    }

    /**
     * What one kind of failure would do to the group now. Only {@code survived} and {@code warning} are meant for
     * programs.
     *
     * @param failure what fails, such as {@code Primary fails}
     * @param survived true if the group would have exactly one writable primary afterwards, without an operator
     * @param loss what would be lost, such as {@code nothing}
     * @param warning true if the group is less protected against this failure than its policy intends
     * @param detail the reasons, in sentences
     */
    public record Guarantee(String failure, boolean survived, String loss, boolean warning, String detail) {}

    /**
     * A completed switch.
     *
     * @param kind as in {@link SwitchView}
     * @param timestampMillis when the switch began
     * @param outage the write outage
     * @param drill true if a drill triggered the switch
     */
    public record CompletedSwitch(
            long epoch,
            String kind,
            String from,
            String to,
            String actor,
            long timestampMillis,
            OutageView outage,
            boolean drill) {}

    /**
     * One rule's verdict.
     *
     * @param rule the rule name
     * @param description the purpose of the rule
     * @param outcome {@code fires}, {@code blocks}, {@code skipped} or {@code not-evaluated}
     * @param message the evidence, or why the rule did not fire
     */
    public record RuleView(String rule, String description, String outcome, String message) {}
}
