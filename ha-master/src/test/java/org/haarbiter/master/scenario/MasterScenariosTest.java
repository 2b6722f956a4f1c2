package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.common.scenario.ScenarioFile;
import org.haarbiter.master.core.rules.Rule;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Every scenario file matches the core's output. {@code -Dscenarios.rewrite=true} regenerates the files. */
class MasterScenariosTest {
    static List<Path> scenarioFiles() throws IOException {
        return ScenarioFile.files();
    }

    @ParameterizedTest
    @MethodSource("scenarioFiles")
    void outputMatchesScenarioFile(Path file) throws IOException {
        ScenarioFile.check(file, MasterScenario::run);
    }

    @Test
    void everyRuleFiresAndBlocksOrSkipsInSomeScenario() throws IOException {
        String all = ScenarioFile.readAll();
        List<String> missing = new ArrayList<>();
        for (Rule rule : Rule.values()) {
            // The pause rule only blocks; it never fires.
            if (rule != Rule.PAUSED && !all.contains(" " + rule + " fires: ")) {
                missing.add(rule + " fires");
            }
            if (!Pattern.compile(" " + rule + " (blocks|skipped): ")
                    .matcher(all)
                    .find()) {
                missing.add(rule + " blocks or is skipped");
            }
        }
        assertThat(missing).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "jump 5",
                "wait soon",
                "wait 250",
                "leader m9 1",
                "leader m1 -1",
                "commit",
                "heartbeat db1 state=bogus",
                "heartbeat db1 colour=red",
                "heartbeat db1 writable",
                "converge db9",
                "leader m1 1 now",
            })
    void errorIdentifiesInvalidLine(String line) {
        assertThatThrownBy(() -> MasterScenario.run("file.txt", "# shows an error\n\n" + line + "\n"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageStartingWith("file.txt:3: " + line + ": ");
    }
}
