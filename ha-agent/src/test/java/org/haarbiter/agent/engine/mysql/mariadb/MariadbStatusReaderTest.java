package org.haarbiter.agent.engine.mysql.mariadb;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class MariadbStatusReaderTest {
    private static final Pattern LITERAL = Pattern.compile("'([^']+)'");

    @Test
    void patternsMatchEveryNamedCounter() {
        String anyPattern = "(?i)"
                + String.join("|", literals(MariadbStatusReader.COUNTERS_BY_PATTERN))
                        .replace("%", ".*");
        assertThat(literals(MariadbStatusReader.COUNTERS))
                .isNotEmpty()
                .allSatisfy(counter -> assertThat(counter).matches(anyPattern));
    }

    private static List<String> literals(List<String> statements) {
        return LITERAL.matcher(String.join(";", statements))
                .results()
                .map(literal -> literal.group(1))
                .toList();
    }
}
