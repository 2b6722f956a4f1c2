package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.common.protocol.FormatVersion;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MasterMainTest {
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void exitsWithoutWritingOnFormatVersionMismatch(boolean check, @TempDir Path directory) throws Exception {
        int version = FormatVersion.CURRENT + 1;
        Path state = directory.resolve("state");
        Path data = Files.createDirectories(state.resolve("raft"));
        Path identity = Files.writeString(data.resolve("identity"), "format " + version + "\n");
        Path settings = Files.writeString(
                directory.resolve("ha-master.yaml"), """
                cluster-id: test
                name: m1
                masters:
                  m1: {raft: "127.0.0.1:7101", agents: "127.0.0.1:7201", admin: "127.0.0.1:7301"}
                data-directory: %s
                audit-file: %s
                """.formatted(data, state.resolve("audit.jsonl")));
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-cp",
                System.getProperty("java.class.path"),
                MasterMain.class.getName(),
                "--config",
                settings.toString()));
        if (check) {
            command.add("check");
        }
        Path output = directory.resolve("output");
        Process master = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(master.waitFor(1, TimeUnit.MINUTES)).isTrue();
        } finally {
            master.destroyForcibly();
        }

        assertThat(Files.readString(output))
                .contains(FormatVersion.dataMismatch("the data directory " + data, version));
        assertThat(master.exitValue()).isEqualTo(1);
        try (Stream<Path> files = Files.walk(state)) {
            assertThat(files).containsExactly(state, data, identity);
        }
    }
}
