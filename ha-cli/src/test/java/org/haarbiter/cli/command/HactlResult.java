package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringReader;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.cli.CliEnvironment;

/** The output and exit code of one {@code hactl} run. */
record HactlResult(int code, String out, String err) {

    /**
     * Runs hactl as {@code alice@desk}.
     *
     * @param directory the directory of the settings file
     * @param input standard input
     * @param terminal whether the session is interactive
     */
    static HactlResult run(
            Path directory, Map<String, String> environment, String input, boolean terminal, String... arguments) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        int code = Hactl.run(
                new CliEnvironment(
                        environment,
                        List.of(directory.resolve("hactl.yaml")),
                        "alice@desk",
                        terminal,
                        new BufferedReader(new StringReader(input)),
                        new PrintWriter(out),
                        new PrintWriter(err)),
                arguments);
        return new HactlResult(code, out.toString(), err.toString());
    }

    JsonNode json() throws IOException {
        assertThat(out.lines()).hasSize(1);
        return new ObjectMapper().readTree(out);
    }
}
