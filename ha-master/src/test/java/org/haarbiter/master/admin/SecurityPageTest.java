package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Map;
import java.util.stream.Collectors;
import org.haarbiter.common.docs.GeneratedPage;
import org.junit.jupiter.api.Test;

/** The security documentation lists the role that each command requires. */
class SecurityPageTest {
    private static final GeneratedPage PAGE = new GeneratedPage("how-to/security.md");

    @Test
    void pageListsRequiredRoleOfEachCommand() throws IOException {
        String table = AccessRole.byCommand().entrySet().stream()
                .filter(entry -> entry.getValue() != AccessRole.OPERATOR)
                .map(entry ->
                        "| `" + entry.getKey() + "` | `" + entry.getValue().label() + "` |\n")
                .collect(Collectors.joining(
                        "", "\n| command of the API | needs |\n| --- | --- |\n", "| every other | `operator` |\n\n"));
        PAGE.checkSections(Map.of("roles of commands", table));
    }

    @Test
    void pageListsEveryRole() throws IOException {
        String page = PAGE.text();
        for (AccessRole role : AccessRole.values()) {
            assertThat(page).contains("| `" + role.label() + "` | ");
        }
    }
}
