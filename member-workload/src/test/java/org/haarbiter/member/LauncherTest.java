package org.haarbiter.member;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LauncherTest {
    @TempDir
    private Path checkout = Path.of("");

    @Test
    void unbuiltCheckoutPrintsBuildCommand() throws Exception {
        assertThat(errorOfLauncher(Path.of(System.getProperty("java.home"))))
                .contains("member-workload is not built: run 'mvn");
    }

    @Test
    void olderJavaIsNamed() throws Exception {
        Path target = checkout.resolve("member-workload/target");
        Files.createDirectories(target.resolve("lib"));
        Files.createFile(target.resolve("member-workload-1.jar"));
        Path javaHome = checkout.resolve("jdk");
        Path java = Files.createFile(
                Files.createDirectories(javaHome.resolve("bin")).resolve("java"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        Files.writeString(javaHome.resolve("release"), "IMPLEMENTOR=\"Debian\"\nJAVA_VERSION=\"17.0.15\"\n");

        assertThat(errorOfLauncher(javaHome))
                .startsWith("member needs Java 25 or newer, but " + java.toRealPath() + " is Java 17.0.15.");
    }

    private String errorOfLauncher(Path javaHome) throws Exception {
        Path scripts = Files.createDirectories(checkout.resolve("scripts/bin"));
        for (String name : List.of("member", "launch.sh")) {
            Files.copy(Path.of("..", "scripts/bin", name), scripts.resolve(name));
        }
        Path errors = checkout.resolve("errors");
        ProcessBuilder launcher =
                new ProcessBuilder("bash", scripts.resolve("member").toString());
        launcher.environment().put("JAVA_HOME", javaHome.toString());
        assertThat(launcher.redirectError(errors.toFile()).start().waitFor()).isEqualTo(2);
        return Files.readString(errors);
    }
}
