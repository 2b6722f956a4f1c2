package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * What the arbiter does about a group, and what keeps it from doing more. {@code GET /v1/groups/NAME/why}.
 *
 * @param group the group
 * @param state the word of a {@link GroupState}
 * @param summary the answer in one sentence
 * @param guarantees what the group could bear now, and what not, as sentences
 * @param stats how far each member is in its message stream, and what it holds, as sentences; only of groups that have one
 * @param problems as in {@link GroupView}
 * @param lastSuccessfulSwitch the newest switch of the last year by which another member took over; null where there was none
 * @param rules every rule in the order in which they are asked
 */
public record WhyView(
        String group,
        String state,
        String summary,
        List<String> guarantees,
        List<String> stats,
        List<Problem> problems,
        @Nullable CompletedSwitch lastSuccessfulSwitch,
        List<RuleView> rules) {
    /** Copies the lists. */
    public WhyView {
        guarantees = List.copyOf(guarantees);
        stats = List.copyOf(stats);
        problems = List.copyOf(problems);
        rules = List.copyOf(rules);
    }

    /** A copy with the proof that the switch log gives. */
    public WhyView withLastSwitch(@Nullable CompletedSwitch lastSwitch) {
        return new WhyView(group, state, summary, guarantees, stats, problems, lastSwitch, rules);
    }

    /**
     * A completed switch.
     *
     * @param kind as in {@link SwitchView}
     * @param timestampMillis when the switch began
     * @param outage the time without writes
     * @param drill true if a drill set the switch off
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
     * @param rule the rule's name
     * @param description what the rule is for
     * @param outcome {@code fires}, {@code blocks}, {@code skipped} or {@code not-evaluated}
     * @param message the evidence, or what stopped the rule
     */
    public record RuleView(String rule, String description, String outcome, String message) {}
}
