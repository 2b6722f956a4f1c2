package org.haarbiter.member;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LauncherTest {
    @Test
    void unbuiltCheckoutPrintsBuildCommand(@TempDir Path checkout) throws Exception {
        Path scripts = Files.createDirectories(checkout.resolve("scripts/bin"));
        for (String name : List.of("member", "launch.sh")) {
            Files.copy(Path.of("..", "scripts/bin", name), scripts.resolve(name));
        }
        Path errors = checkout.resolve("errors");
        Process launcher = new ProcessBuilder("bash", scripts.resolve("member").toString())
                .redirectError(errors.toFile())
                .start();
        assertThat(launcher.waitFor()).isEqualTo(2);
        assertThat(errors).content().contains("member-workload is not built: run 'mvn");
    }
}
