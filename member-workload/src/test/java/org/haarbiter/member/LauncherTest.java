package org.haarbiter.member;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LauncherTest {
    private static final Path JAVA_HOME = Path.of(System.getProperty("java.home"));

    @TempDir
    private Path checkout = Path.of("");

    @Test
    void unbuiltCheckoutPrintsBuildCommand() throws Exception {
        assertThat(errorOfLauncher(JAVA_HOME, 2)).contains("member-workload is not built: run 'mvn");
    }

    @Test
    void olderJavaIsNamed() throws Exception {
        createEmptyJar();
        Path javaHome = checkout.resolve("jdk");
        Path java = Files.createFile(
                Files.createDirectories(javaHome.resolve("bin")).resolve("java"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        Files.writeString(javaHome.resolve("release"), "IMPLEMENTOR=\"Debian\"\nJAVA_VERSION=\"17.0.15\"\n");

        assertThat(errorOfLauncher(javaHome, 2))
                .startsWith("member needs Java 25 or newer, but " + java.toRealPath() + " is Java 17.0.15.");
    }

    /** An update of Java makes every archive unusable, and scripts parse the output of the programs. */
    @Test
    void unusableArchiveIsIgnoredSilently() throws Exception {
        Path jar = createEmptyJar();
        Files.setLastModifiedTime(jar, FileTime.fromMillis(0));
        Files.writeString(jar.resolveSibling("member-workload.jsa"), "of another Java");

        assertThat(errorOfLauncher(JAVA_HOME, 1)).startsWith("Error: Could not find or load main class");
    }

    private Path createEmptyJar() throws IOException {
        Path libraries = Files.createDirectories(checkout.resolve("member-workload/target/lib"));
        return Files.createFile(libraries.resolveSibling("member-workload-1.jar"));
    }

    private String errorOfLauncher(Path javaHome, int exitCode) throws Exception {
        Path scripts = Files.createDirectories(checkout.resolve("scripts/bin"));
        for (String name : List.of("member", "launch.sh")) {
            Files.copy(Path.of("..", "scripts/bin", name), scripts.resolve(name));
        }
        Path errors = checkout.resolve("errors");
        ProcessBuilder launcher =
                new ProcessBuilder("bash", scripts.resolve("member").toString());
        launcher.environment().put("JAVA_HOME", javaHome.toString());
        Process process = launcher.redirectError(errors.toFile()).start();
        assertThat(process.getInputStream()).isEmpty();
        assertThat(process.waitFor()).isEqualTo(exitCode);
        return Files.readString(errors);
    }
}
