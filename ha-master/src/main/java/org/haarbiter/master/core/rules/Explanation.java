package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.hearing.View;

/**
 * One rule's current verdict on a group.
 *
 * @param rule the rule
 * @param outcome {@code acts}, {@code holds}, {@code passes} or {@code not asked}
 * @param reason the evidence, or the reason that stopped the rule
 * @param advice what an operator can do about a rule that blocks
 */
public record Explanation(Rule rule, String outcome, String reason, Advice advice) {

    /** The reason, followed by the remedy. */
    public String sentence() {
        return advice.appendTo(reason);
    }

    /** Each rule's verdict, in order. */
    public static List<Explanation> all(View view) {
        List<Explanation> explanations = new ArrayList<>();
        boolean ended = false;
        for (Rule rule : Rule.values()) {
            if (ended || (view.group() == null && rule != Rule.ADOPT)) {
                explanations.add(new Explanation(rule, "not asked", "", Advice.NONE));
                continue;
            }
            Verdict verdict = rule.check(view);
            ended = !(verdict instanceof Verdict.Pass);
            String outcome = verdict instanceof Verdict.Act ? "acts" : "passes";
            explanations.add(
                    verdict instanceof Verdict.Hold hold
                            ? new Explanation(rule, "holds", hold.reason(), hold.advice())
                            : new Explanation(rule, outcome, verdict.sentence(), Advice.NONE));
        }
        return explanations;
    }
}
