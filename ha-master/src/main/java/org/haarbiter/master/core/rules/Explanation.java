package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.rules.verdict.Verdict;

/**
 * One rule's current verdict on a group.
 *
 * @param rule the rule
 * @param outcome {@code fires}, {@code blocks}, {@code skipped} or {@code not-evaluated}
 * @param reason the evidence, or the reason that stopped the rule
 * @param remedy what an operator can do about a rule that blocks
 */
public record Explanation(Rule rule, String outcome, String reason, Remedy remedy) {

    /** The reason, followed by the remedy. */
    public String message() {
        return remedy.appendTo(reason);
    }

    /** Each rule's verdict, in order. */
    public static List<Explanation> explainAll(GroupSnapshot snapshot) {
        List<Explanation> explanations = new ArrayList<>();
        boolean decided = false;
        for (Rule rule : Rule.values()) {
            if (decided || (snapshot.group() == null && rule != Rule.ADOPT)) {
                explanations.add(new Explanation(rule, "not-evaluated", "", Remedy.NONE));
                continue;
            }
            Verdict verdict = rule.check(snapshot);
            decided = !(verdict instanceof Verdict.Skip);
            String outcome = verdict instanceof Verdict.Fire ? "fires" : "skipped";
            explanations.add(
                    verdict instanceof Verdict.Block block
                            ? new Explanation(rule, "blocks", block.reason(), block.remedy())
                            : new Explanation(rule, outcome, verdict.message(), Remedy.NONE));
        }
        return explanations;
    }
}
