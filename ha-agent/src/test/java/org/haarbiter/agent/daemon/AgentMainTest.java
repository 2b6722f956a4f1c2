package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the agent as a process, without a server or a master. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class AgentMainTest {
    /** Declares the pipe on standard error to be the journal, as systemd does for its socket. */
    private static final String AS_JOURNAL = "export JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/2); exec \"$@\"";

    private final List<Process> processes = new ArrayList<>();

    @AfterEach
    void killProcesses() throws InterruptedException {
        for (Process process : processes) {
            process.destroyForcibly().waitFor();
        }
    }

    @Test
    void checkSettingsOnlyNeedsNoServer(@TempDir Path directory) throws Exception {
        Path file = writeSettings(directory, "{}");
        Process valid = start("check", "--settings-only", "--config", file.toString());
        assertThat(output(valid).lines()).contains(file + ": no errors");
        assertThat(valid.waitFor()).isZero();
    }

    @Test
    void invalidSettingsReachJournalAsError(@TempDir Path directory) throws Exception {
        Process agent =
                start("--config", writeSettings(directory, "{level: loud}").toString());
        assertThat(readUntil(output(agent), "log.level: loud")).startsWith("<3>ERROR org.haarbiter: ");
        assertThat(agent.waitFor()).isEqualTo(2);
    }

    @Test
    void reloadChangesLogLevelAndFormat(@TempDir Path directory) throws Exception {
        Process agent =
                start("--config", writeSettings(directory, "{level: warning}").toString());
        BufferedReader output = output(agent);
        // The agent warns that it cannot reach the master or the server.
        assertThat(readUntil(output, " org.haarbiter.")).startsWith("<4>WARNING ");

        writeSettings(directory, "{level: info, format: json}");
        assertThat(new ProcessBuilder("sh", "-c", "kill -HUP " + agent.pid())
                        .start()
                        .waitFor())
                .isZero();
        assertThat(readUntil(output, "has changed")).startsWith("<6>{\"time\":").contains("\"level\":\"info\"");
    }

    private static Path writeSettings(Path directory, String log) throws IOException {
        Path credentials = Files.writeString(directory.resolve("credentials.yaml"), "user: agent\npassword: none\n");
        Files.setPosixFilePermissions(credentials, PosixFilePermissions.fromString("rw-------"));
        int port;
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = socket.getLocalPort();
        }
        return Files.writeString(directory.resolve("ha-agent.yaml"), """
                {group: g, member: a, site: here, address: "127.0.0.1:2", agent-address: "127.0.0.1:%d",
                 masters: ["127.0.0.1:1"], state-directory: state, log: %s, engine: mariadb,
                 server: {socket: none.sock, data-directory: data, credentials-file: credentials.yaml,
                          replication-credentials-file: credentials.yaml}}
                """.formatted(port, log));
    }

    private Process start(String... arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                "sh",
                "-c",
                AS_JOURNAL,
                "sh",
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                AgentMain.class.getName()));
        command.addAll(List.of(arguments));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        processes.add(process);
        return process;
    }

    private static BufferedReader output(Process process) {
        return process.inputReader(StandardCharsets.UTF_8);
    }

    private static String readUntil(BufferedReader output, String text) throws IOException {
        List<String> skipped = new ArrayList<>();
        for (String line = output.readLine(); line != null; line = output.readLine()) {
            if (line.contains(text)) {
                return line;
            }
            skipped.add(line);
        }
        throw new AssertionError("the agent exited without printing '" + text + "': " + skipped);
    }
}
