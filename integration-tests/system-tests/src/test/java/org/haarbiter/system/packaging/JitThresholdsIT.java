package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The launchers name the classes that the JVM compiles early. After a rename, the JVM would silently ignore such a
 * name.
 */
@Tag("packages")
class JitThresholdsIT {
    private static final String OPTION = "-XX:CompileCommand=CompileThresholdScaling,";

    @ParameterizedTest
    @ValueSource(strings = {"ha-agent", "ha-master"})
    void everyPrefixMatchesAClassOfTheProgram(String program, @TempDir Path javaHome) throws Exception {
        List<String> arguments = javaArguments(program, javaHome);
        List<String> classes = classes(arguments.get(arguments.indexOf("-cp") + 1));
        List<String> prefixes = arguments.stream()
                .filter(argument -> argument.startsWith(OPTION))
                .map(argument -> argument.substring(OPTION.length(), argument.indexOf("*::*")))
                .filter(prefix -> !prefix.startsWith("java."))
                .toList();
        assertThat(prefixes)
                .isNotEmpty()
                .allMatch(prefix -> classes.stream().anyMatch(name -> name.startsWith(prefix)));
    }

    /** Runs the launcher with a stand-in for Java that prints its arguments. */
    private static List<String> javaArguments(String program, Path javaHome) throws IOException, InterruptedException {
        Path java = Files.createDirectory(javaHome.resolve("bin")).resolve("java");
        Files.writeString(java, "#!/bin/sh\nprintf '%s\\n' \"$@\"\n");
        Files.setPosixFilePermissions(java, PosixFilePermissions.fromString("rwx------"));
        ProcessBuilder builder = new ProcessBuilder(Checkout.launcher(program), "--config", "none.yaml");
        builder.environment().put("JAVA_HOME", javaHome.toString());
        Process launcher = builder.redirectErrorStream(true).start();
        String output = new String(launcher.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(launcher.waitFor()).as(output).isZero();
        return output.lines().toList();
    }

    /** The entries of a class path of the form {@code JAR:DIRECTORY/*}, with dots for slashes. */
    private static List<String> classes(String classPath) throws IOException {
        String[] parts = classPath.split(":", 2);
        List<String> names = new ArrayList<>();
        try (Stream<Path> libraries = Files.list(Path.of(parts[1].replace("/*", "")))) {
            for (Path jar : Stream.concat(Stream.of(Path.of(parts[0])), libraries.filter(Files::isRegularFile))
                    .toList()) {
                try (JarFile file = new JarFile(jar.toFile())) {
                    file.stream().forEach(entry -> names.add(entry.getName().replace('/', '.')));
                }
            }
        }
        return names;
    }
}
