package org.haarbiter.agent.scenario;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.haarbiter.agent.core.Step;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.scenario.ScenarioFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Every scenario file matches the agent core's output. {@code -Dscenarios.rewrite=true} regenerates the files. */
class AgentScenariosTest {
    static List<Path> scenarioFiles() throws IOException {
        return ScenarioFile.files();
    }

    @ParameterizedTest
    @MethodSource("scenarioFiles")
    void outputMatchesScenarioFile(Path file) throws IOException {
        ScenarioFile.check(file, AgentScenario::run);
    }

    @Test
    void scenariosCoverEveryRoleStateAndStep() throws IOException {
        String all = ScenarioFile.readAll();
        List<String> missing = new ArrayList<>();
        for (TargetRole role : TargetRole.values()) {
            String token = "\nresponse " + role.name().toLowerCase(Locale.ROOT);
            if (!all.contains(token)) {
                missing.add(token.strip());
            }
        }
        for (ServerState state : ServerState.values()) {
            String token = " " + state.name().toLowerCase(Locale.ROOT);
            if (!all.contains(token)) {
                missing.add(token.strip());
            }
        }
        for (Class<?> step : Step.class.getPermittedSubclasses()) {
            String token = "engine: " + ScenarioFile.kind(step);
            if (!all.contains(token)) {
                missing.add(token);
            }
        }
        assertThat(missing).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "jump 5",
                "wait soon",
                "probe state=bogus",
                "probe colour=red",
                "probe writable",
                "response king",
                "response primary crown=1",
                "done",
                "done fence",
                "failed fence",
                "exited",
                "agent colour=red",
            })
    void reportsInvalidLine(String line) {
        assertThatThrownBy(() -> AgentScenario.run("file.txt", "# shows an error\n\n" + line + "\n"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageStartingWith("file.txt:3: " + line + ": ");
    }
}
