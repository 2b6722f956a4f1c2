package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class ManPagesTest {
    private final Map<String, String> pages = ManPages.generate("1.2.3", "2026-12-18");

    @Test
    void eachCommandHasPageWithArgumentsAndOptions() {
        assertThat(pages)
                .containsKeys(
                        "hactl",
                        "hactl-status",
                        "hactl-explain",
                        "hactl-group",
                        "hactl-group-show",
                        "hactl-master-list");
        assertThat(pages.get("hactl-group-show"))
                .startsWith(".TH \"HACTL\\-GROUP\\-SHOW\" 1 \"2026-12-18\" \"HA Arbiter 1.2.3\"")
                .contains("hactl\\-group\\-show \\- Shows one group in detail: members, positions, lease and DNS\n")
                .contains(".TP\n.B GROUP\nThe group's name.\n")
                .contains(".TP\n.B \\-\\-positions\n");
        assertThat(pages.get("hactl")).contains(".B hactl status\n").contains(".SH EXIT STATUS\n.TP\n.B 0\nsuccess\n");
    }

    @Test
    void textLinesAreNotParsedAsRoffRequests() {
        pages.forEach((name, page) -> assertThat(
                        page.lines().filter(line -> line.startsWith(".") || line.startsWith("'")))
                .as(name)
                .allMatch(line -> line.matches("\\.(TH|SH|TP|B|BR)( .*)?")));
    }
}
