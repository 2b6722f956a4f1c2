package org.haarbiter.system.scripts;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.haarbiter.testkit.cluster.CommandOutput;

/** Runs a script of a checkout on its existing build. */
final class ScriptRunner {
    private ScriptRunner() {}

    /**
     * Runs {@code scripts/COMMAND}, whose words are separated by spaces, for at most 20 minutes. Returns its output.
     */
    static String run(Path checkout, String command, int expectedExitCode) throws IOException, InterruptedException {
        ProcessBuilder script = new ProcessBuilder(("timeout --kill-after=30 1200 scripts/" + command).split(" ", -1));
        script.environment().put("HA_PREBUILT", "1");
        CommandOutput output = CommandOutput.run(script.directory(checkout.toFile()));
        System.out.println("$ " + command + "\n" + output.combined());
        assertThat(output.exitCode()).as("the exit code of %s", command).isEqualTo(expectedExitCode);
        return output.combined();
    }
}
