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
 * @param protections what the group could bear now, and what not, as sentences
 * @param figures how far each member is in its message stream, and what it holds, as sentences; only of groups that have one
 * @param problems as in {@link GroupView}
 * @param proved the newest switch of the last year by which another member took over; null where there was none
 * @param rules every rule in the order in which they are asked
 */
public record WhyView(
        String group,
        String state,
        String summary,
        List<String> protections,
        List<String> figures,
        List<Problem> problems,
        @Nullable CompletedSwitch proved,
        List<RuleView> rules) {
    /** Copies the lists. */
    public WhyView {
        protections = List.copyOf(protections);
        figures = List.copyOf(figures);
        problems = List.copyOf(problems);
        rules = List.copyOf(rules);
    }

    /** A copy with the proof that the switch log gives. */
    public WhyView withLastSwitch(@Nullable CompletedSwitch lastSwitch) {
        return new WhyView(group, state, summary, protections, figures, problems, lastSwitch, rules);
    }

    /**
     * A completed switch.
     *
     * @param kind as in {@link SwitchView}
     * @param wallMillis when the switch began
     * @param outage the time without writes
     * @param drill true if a drill set the switch off
     */
    public record CompletedSwitch(
            long epoch,
            String kind,
            String from,
            String to,
            String by,
            long wallMillis,
            OutageView outage,
            boolean drill) {}

    /**
     * One rule's verdict.
     *
     * @param rule the rule's name
     * @param does what the rule is for
     * @param outcome {@code acts}, {@code holds}, {@code passes} or {@code not asked}
     * @param sentence the evidence, or what stopped the rule
     */
    public record RuleView(String rule, String does, String outcome, String sentence) {}
}
