package org.haarbiter.master.core.rules;

import java.io.IOException;
import org.haarbiter.common.docs.GeneratedPage;
import org.junit.jupiter.api.Test;

/** The page of rules is printed from the table. */
class RulesPageTest {
    @Test
    void rulesPageMatchesRuleTable() throws IOException {
        StringBuilder page = new StringBuilder("""
                # The rules

                The leader looks at every group with this table, in this order; the first rule that acts or holds ends the search.
                `hactl why GROUP --rules` shows what each says of a group now.

                | rule | what it does |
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
