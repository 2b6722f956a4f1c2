package org.haarbiter.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChildProcessTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @Test
    void startRequestForARunningProcessIsDropped(@TempDir Path directory) throws IOException {
        Path request = directory.resolve("request");
        try (ChildProcess process = supervised(directory, 16, "sleep", "120")) {
            process.start();
            Files.createFile(request);
            Polling.await("the request is dropped", TIMEOUT).until(() -> Files.notExists(request));
        }
    }

    /** A server is in this state while the kernel frees its memory. Here a second thread prolongs it. */
    @Test
    void startRequestDuringTheExitIsKept(@TempDir Path directory) throws Exception {
        assumeTrue(new ProcessBuilder("sh", "-c", "command -v python3").start().waitFor() == 0, "needs python3");
        try (ChildProcess process = supervised(directory, 0, "python3", "-c", """
                import ctypes, threading, time
                threading.Thread(target=time.sleep, args=(120,)).start()
                ctypes.CDLL(None).pthread_exit(None)""")) {
            process.start();
            long pid = process.pid();
            Polling.await("the main thread has exited", TIMEOUT)
                    .until(() ->
                            Files.readString(Path.of("/proc/" + pid + "/stat")).contains(") Z "));
            Files.createFile(directory.resolve("request"));
            process.supervise();

            process.kill9();
            Polling.await("the restart", TIMEOUT).until(() -> process.pid() != pid);
        }
    }

    @Test
    void suspendedSupervisionRestartsNothingUntilTheNextStart(@TempDir Path directory) throws IOException {
        try (ChildProcess process = supervised(directory, 128 + 9, "sleep", "120")) {
            process.start();
            process.suspendSupervision();
            process.kill9();
            assertStaysDown(process);

            process.start();
            long pid = process.pid();
            process.kill9();
            Polling.await("the restart", TIMEOUT).until(() -> process.pid() != pid);
        }
    }

    @Test
    void cleanExitCausesNoRestartWithoutARestartCode(@TempDir Path directory) throws IOException {
        try (ChildProcess process = supervised(directory, 0, "true")) {
            process.start();
            assertStaysDown(process);
        }
    }

    private static ChildProcess supervised(Path directory, int restartCode, String... command) {
        return new ChildProcess(
                command[0],
                Host.local(),
                List.of(command),
                directory.resolve("log"),
                new ChildProcess.Supervision(restartCode, directory.resolve("request")));
    }

    private static void assertStaysDown(ChildProcess process) throws IOException {
        long pid = process.pid();
        process.awaitExit(TIMEOUT);
        process.supervise();
        assertThat(process.pid()).isEqualTo(pid);
    }

    @Test
    void closeKillsDescendants(@TempDir Path directory) throws IOException {
        List<ProcessHandle> descendants;
        try (ChildProcess shell = new ChildProcess(
                "shell", Host.local(), List.of("sh", "-c", "(sleep 120; true) & wait"), directory.resolve("log"))) {
            shell.start();
            ProcessHandle handle = ProcessHandle.of(shell.pid()).orElseThrow();
            descendants = Polling.await("a child and a grandchild run", TIMEOUT)
                    .until(() -> handle.descendants().toList(), found -> found.size() == 2);
        }

        // An orphan that nothing reaps counts as alive, but has no command.
        Polling.await("both have exited", TIMEOUT)
                .until(() -> descendants.stream()
                        .allMatch(process -> process.info().command().isEmpty()));
    }
}
