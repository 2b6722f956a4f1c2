package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.stream.Collectors;
import org.haarbiter.docs.PrintedPage;
import org.junit.jupiter.api.Test;

/** The page about security says which role each action needs. */
class SecurityPageTest {
    private static final PrintedPage PAGE = new PrintedPage("security.md");
    private static final String BEGIN = "<!-- from the program: roles of actions -->\n";
    private static final String END = "<!-- by hand -->\n";

    @Test
    void thePageSaysWhatEachActionNeeds() throws IOException {
        String table = AdminServer.roles().entrySet().stream()
                .filter(act -> act.getValue() != Role.OPERATOR)
                .map(act -> "| `" + act.getKey() + "` | `" + act.getValue().word() + "` |\n")
                .collect(Collectors.joining(
                        "", "\n| action of the API | needs |\n| --- | --- |\n", "| every other | `operator` |\n\n"));
        String page = PAGE.text();
        int from = page.indexOf(BEGIN) + BEGIN.length();
        int to = page.indexOf(END, from);
        PAGE.check(page.substring(0, from) + table + page.substring(to));
    }

    @Test
    void everyRoleIsOnThePage() throws IOException {
        String page = PAGE.text();
        for (Role role : Role.values()) {
            assertThat(page).contains("| `" + role.word() + "` | ");
        }
    }
}
