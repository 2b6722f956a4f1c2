package org.haarbiter.common.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class NicenessTest {
    @Test
    void ignoresExitedProcess() throws Exception {
        Process child = new ProcessBuilder("true").start();
        child.waitFor();
        Niceness.setProcess(child.pid(), Niceness.MAX_NICE);
    }

    @Test
    void deprioritizesOnlyCompilerThreads() throws Exception {
        long pid = ProcessHandle.current().pid();
        int baseline = niceness(pid, "VM Thread").get(0);
        Niceness.deprioritizeCompilerThreads();
        assertThat(niceness(pid, "C1 CompilerThre")).isNotEmpty().containsOnly(baseline + 5);
        assertThat(niceness(pid, "VM Thread")).containsOnly(baseline);
    }

    private static List<Integer> niceness(long pid, String name) throws IOException {
        List<Integer> found = new ArrayList<>();
        try (Stream<Path> threads = Files.list(Path.of("/proc/" + pid + "/task"))) {
            for (Path thread : threads.toList()) {
                String stat;
                try {
                    stat = Files.readString(thread.resolve("stat"));
                } catch (IOException e) {
                    assertThat(thread).as("%s", e).doesNotExist(); // compiler threads can exit at any time
                    continue;
                }
                // In proc(5), field 2 is the name, which can contain spaces, and field 19 is the nice value.
                if (stat.contains("(" + name + ")")) {
                    found.add(Integer.parseInt(
                            stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[16]));
                }
            }
        }
        return found;
    }
}
