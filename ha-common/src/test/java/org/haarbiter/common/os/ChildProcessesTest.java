package org.haarbiter.common.os;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class ChildProcessesTest {
    /** Prints the ambient capabilities of this process and of a child. */
    static final class Parent {
        public static void main(String[] arguments) throws IOException, InterruptedException {
            Files.readAllLines(Path.of("/proc/self/status")).stream()
                    .filter(line -> line.startsWith("CapAmb"))
                    .forEach(System.out::println);
            ChildProcesses.start(new ProcessBuilder("grep", "CapAmb", "/proc/self/status").inheritIO())
                    .waitFor();
        }
    }

    @Test
    void childInheritsNoAmbientCapability() throws Exception {
        assumeTrue(System.getProperty("user.name").equals("root"), "needs root: it grants a capability");
        Process parent = new ProcessBuilder(
                        "setpriv",
                        "--inh-caps=+kill",
                        "--ambient-caps=+kill",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Parent.class.getName())
                .redirectErrorStream(true)
                .start();
        assertThat(new String(parent.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .containsSubsequence("CapAmb:\t0000000000000020", "CapAmb:\t0000000000000000");
    }
}
