package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Keeps the models' rules, their checks and the code together. */
class ModelRulesTest {
    private static final Pattern RULE = Pattern.compile("(?m)^  (\\w+): true; +--");

    @ParameterizedTest
    @ValueSource(strings = {"lossless", "leases", "restart"})
    void eachRuleHasFailingVariantAndIsNamedInTheCode(String model) throws IOException {
        List<String> rules = RULE.matcher(Files.readString(ModelCheck.MODELS.resolve(model + ".m")))
                .results()
                .map(match -> match.group(1))
                .toList();
        List<String> disabled = ModelCheck.all().stream()
                .filter(check -> !check.holds() && check.model().equals(model))
                .map(check -> check.constants().get(0).replace("=false", ""))
                .toList();
        assertThat(disabled).containsExactlyInAnyOrderElementsOf(rules);

        StringBuilder code = new StringBuilder();
        for (String module : List.of("ha-master", "ha-agent")) {
            try (Stream<Path> files = Files.walk(Path.of("..", "..", module, "src/main/java"))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    code.append(Files.readString(file));
                }
            }
        }
        assertThat(rules)
                .filteredOn(rule -> code.indexOf(rule) < 0)
                .as("rules that no code names")
                .isEmpty();
    }
}
