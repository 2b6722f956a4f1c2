package org.haarbiter.master.core.rules;

import java.io.IOException;
import org.haarbiter.common.docs.GeneratedPage;
import org.junit.jupiter.api.Test;

/** The reference of failover rules is generated from the rule table. */
class RulesPageTest {
    @Test
    void rulesPageMatchesRuleTable() throws IOException {
        StringBuilder page = new StringBuilder("""
                # Failover rules

                The leader evaluates these rules for every group, in this order, and stops at the first rule that fires or blocks.
                `hactl why GROUP --rules` shows each rule's current result for a group.

                | rule | description |
                | --- | --- |
                """);
        for (Rule rule : Rule.values()) {
            page.append("| `")
                    .append(rule)
                    .append("` | ")
                    .append(rule.description())
                    .append(" |\n");
        }
        new GeneratedPage("reference/failover-rules.md").check(page.toString());
    }
}
