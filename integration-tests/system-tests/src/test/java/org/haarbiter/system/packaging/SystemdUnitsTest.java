package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs systemd-analyze on the units, if it is installed. */
@Tag("ci")
class SystemdUnitsTest {
    private static final Pattern EXPOSURE = Pattern.compile("Overall exposure level for \\S+: ([0-9.]+)");

    @BeforeEach
    void assumeSystemdIsInstalled() {
        assumeTrue(
                Stream.of(System.getenv("PATH").split(":"))
                        .anyMatch(directory -> Files.isExecutable(Path.of(directory, "systemd-analyze"))),
                "needs systemd-analyze");
    }

    private static Path unit(String name) {
        return Checkout.root().resolve("conf").resolve("systemd").resolve(name);
    }

    @ParameterizedTest
    @CsvSource({"ha-master.service, 2.0", "ha-agent@.service, 2.5", "ha-member@.service, 2.0"})
    void exposureLevelIsLow(String name, double maxExposure) throws IOException, InterruptedException {
        CommandOutput result = CommandOutput.run(new ProcessBuilder(
                "systemd-analyze",
                "security",
                "--no-pager",
                "--offline=true",
                unit(name).toString()));
        Matcher exposure = EXPOSURE.matcher(result.out());
        assertThat(exposure.find()).as(result.combined()).isTrue();
        assertThat(Double.parseDouble(exposure.group(1))).as(result.out()).isLessThanOrEqualTo(maxExposure);
    }

    /** systemd-analyze exits with 0 even if it finds problems. */
    @ParameterizedTest
    @CsvSource({
        "ha-master.service, ha-master.service",
        "ha-agent@.service, ha-agent@a.service",
        "ha-member@.service, ha-member@serve.service"
    })
    void passesSystemdVerify(String name, String instance, @TempDir Path directory)
            throws IOException, InterruptedException {
        Path copy = Files.writeString(
                directory.resolve(instance),
                Files.readString(unit(name))
                        .replaceAll(
                                "/usr/lib/ha-arbiter/[a-z]+/bin",
                                Checkout.root().resolve("scripts/bin").toString())
                        .replaceAll("(?m)^Documentation=.*$", ""));
        CommandOutput result =
                CommandOutput.run(new ProcessBuilder("systemd-analyze", "verify", "--man=no", copy.toString()));
        // systemd-analyze also reports on other units of this machine.
        assertThat(result.combined()
                        .lines()
                        .filter(line ->
                                line.contains("ha-master") || line.contains("ha-agent") || line.contains("ha-member")))
                .isEmpty();
    }
}
