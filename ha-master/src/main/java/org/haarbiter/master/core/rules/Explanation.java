package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.hearing.View;

/**
 * One rule's current verdict on a group.
 *
 * @param rule the rule
 * @param outcome {@code acts}, {@code holds}, {@code passes} or {@code not asked}
 * @param sentence the evidence, or the reason that stopped the rule
 */
public record Explanation(Rule rule, String outcome, String sentence) {

    /** Each rule's verdict, in order. */
    public static List<Explanation> all(View view) {
        List<Explanation> explanations = new ArrayList<>();
        boolean ended = false;
        for (Rule rule : Rule.values()) {
            if (ended || (view.group() == null && rule != Rule.ADOPT)) {
                explanations.add(new Explanation(rule, "not asked", ""));
                continue;
            }
            Verdict verdict = rule.check(view);
            ended = !(verdict instanceof Verdict.Pass);
            String outcome =
                    verdict instanceof Verdict.Act ? "acts" : verdict instanceof Verdict.Hold ? "holds" : "passes";
            explanations.add(new Explanation(rule, outcome, verdict.sentence()));
        }
        return explanations;
    }
}
