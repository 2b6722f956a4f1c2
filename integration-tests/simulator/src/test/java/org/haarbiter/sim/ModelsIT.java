package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the models exhaustively; see docs/contributing/models.md. */
@Tag("models")
class ModelsIT {
    private static final long TIMEOUT_MINUTES = 20;

    @ParameterizedTest
    @MethodSource("org.haarbiter.sim.ModelCheck#all")
    void modelHoldsOnlyWithAllItsRules(ModelCheck check, @TempDir Path directory)
            throws IOException, InterruptedException {
        Files.writeString(directory.resolve("model.m"), check.source());
        List<String> messages = new ArrayList<>(run(
                directory,
                "rumur --threads 1 --deadlock-detection off --colour off --pack-state off --output model.c model.m"));
        messages.addAll(run(directory, "cc -std=c11 -O1 -o model model.c -lpthread -latomic"));
        assertThat(directory.resolve("model"))
                .as("the checker; its build said %s", messages)
                .isExecutable();

        List<String> outcome = run(directory, "./model").stream()
                .filter(line -> line.startsWith("Rule ") || line.contains("invariant") || line.contains("No error"))
                .toList();
        assertThat(outcome).anyMatch(line -> line.contains(check.holds() ? "No error found" : "invariant"));
    }

    private static List<String> run(Path directory, String command) throws IOException, InterruptedException {
        Path output = directory.resolve("output");
        Process process = new ProcessBuilder(command.split(" "))
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(TIMEOUT_MINUTES, TimeUnit.MINUTES))
                    .as("%s has finished", command)
                    .isTrue();
        } finally {
            process.destroyForcibly();
        }
        return Files.readAllLines(output);
    }
}
