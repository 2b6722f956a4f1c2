package org.haarbiter.testkit.hosts;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.os.BuildVersion;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.CommandOutput;

/**
 * A separate root directory into which dpkg installs this build's Debian packages. The host system is not modified. Not
 * thread-safe.
 */
public final class PackageRoot {
    private final Path root;

    /** Creates an empty root. */
    public PackageRoot(Path root) throws IOException {
        this.root = root;
        Path dpkg = root.resolve("var").resolve("lib").resolve("dpkg");
        Files.createDirectories(dpkg.resolve("info"));
        Files.createDirectories(dpkg.resolve("updates"));
        Files.createFile(dpkg.resolve("status"));
        Files.createFile(dpkg.resolve("available"));
        Files.createDirectories(root.resolve("etc"));
    }

    /**
     * Finds a package or an archive of this version in a module's {@code target} directory, which may have others too.
     */
    public static Path artifact(String module, String prefix, String suffix) throws IOException {
        Path target = Checkout.root().resolve(module).resolve("target");
        String pattern = Pattern.quote(prefix) + "\\D*" + Pattern.quote(BuildVersion.VERSION) + "(_all|-1\\.noarch)?"
                + Pattern.quote(suffix);
        try (Stream<Path> files = Files.list(target)) {
            return files.filter(file -> file.getFileName().toString().matches(pattern))
                    .findFirst()
                    .orElseThrow(() -> new IllegalStateException(
                            "no " + prefix + "*" + suffix + " of version " + BuildVersion.VERSION + " in " + target
                                    + ": run 'mvn -Ppackages -DskipTests package' first"));
        }
    }

    /** The Debian packages, starting with the master's. */
    public static List<Path> debs() throws IOException {
        List<Path> debs = new ArrayList<>(arbiterDebs());
        debs.add(artifact("member-workload", "ha-arbiter-member_", ".deb"));
        return debs;
    }

    /** The packages without the sample application. */
    public static List<Path> arbiterDebs() throws IOException {
        return List.of(
                artifact("ha-master", "ha-arbiter-master_", ".deb"),
                artifact("ha-agent", "ha-arbiter-agent_", ".deb"),
                artifact("ha-cli", "ha-arbiter-cli_", ".deb"));
    }

    /** Runs a command that must succeed; returns its standard output. */
    public static String runChecked(String... command) throws IOException, InterruptedException {
        return runToSuccess(command).out();
    }

    private static CommandOutput runToSuccess(String... command) throws IOException, InterruptedException {
        CommandOutput result = CommandOutput.run(new ProcessBuilder(command));
        assertThat(result.exitCode())
                .as(String.join(" ", command) + ": " + result.combined())
                .isZero();
        return result;
    }

    /** Installs, or upgrades to, these packages. */
    public void install(List<Path> debs) throws IOException, InterruptedException {
        dpkg("--install", debs.stream().map(Path::toString).toList());
    }

    /** Removes packages together with their settings and state; returns the output, including warnings. */
    public String purge(List<String> names) throws IOException, InterruptedException {
        return dpkg("--purge", names).combined();
    }

    private CommandOutput dpkg(String action, List<String> arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                "dpkg",
                "--root=" + root,
                "--log=" + root.resolve("dpkg.log"),
                "--force-script-chrootless",
                // Java and systemd come from the host.
                "--force-depends",
                action));
        command.addAll(arguments);
        return runToSuccess(command.toArray(String[]::new));
    }

    /** Resolves a path, given without a leading slash, in this root. */
    public Path resolve(String path) {
        return root.resolve(path);
    }

    /** Repackages the package with a higher version and with all its libraries renamed. */
    public static Path nextVersion(Path deb, Path directory) throws IOException, InterruptedException {
        Path tree = directory.resolve(deb.getFileName() + ".tree");
        runChecked("dpkg-deb", "-R", deb.toString(), tree.toString());
        Path control = tree.resolve("DEBIAN").resolve("control");
        Files.writeString(control, Files.readString(control).replaceFirst("(?m)^Version: .*$", "$0+next"));
        // The file lists the old library names, and dpkg does not require it.
        Files.delete(tree.resolve("DEBIAN").resolve("md5sums"));
        try (Stream<Path> files = Files.walk(tree)) {
            for (Path library : files.filter(
                            file -> file.toString().matches(".*/lib/ha-arbiter/[a-z]+/lib/[^/]+\\.jar"))
                    .toList()) {
                Files.move(library, library.resolveSibling("next-" + library.getFileName()));
            }
        }
        Path nextVersion = directory.resolve("next-" + deb.getFileName());
        runChecked("dpkg-deb", "--root-owner-group", "-Znone", "-b", tree.toString(), nextVersion.toString());
        return nextVersion;
    }
}
