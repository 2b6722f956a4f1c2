package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.testkit.Checkout;

/** Runs {@code hactl} as a user would. */
public final class HactlRunner {
    private HactlRunner() {}

    /** Runs hactl with inherited standard streams, and returns its exit code. */
    public static int run(TestCluster cluster, String... arguments) throws IOException, InterruptedException {
        return processBuilder(cluster, arguments).inheritIO().start().waitFor();
    }

    /** Runs hactl and captures its output. */
    public static CommandOutput capture(TestCluster cluster, String... arguments)
            throws IOException, InterruptedException {
        return CommandOutput.run(processBuilder(cluster, arguments));
    }

    /** Like {@link #capture}, but with {@code SUDO_USER} set to the given operator. */
    public static CommandOutput captureAs(String operator, TestCluster cluster, String... arguments)
            throws IOException, InterruptedException {
        ProcessBuilder command = processBuilder(cluster, arguments);
        command.environment().put("SUDO_USER", operator);
        return CommandOutput.run(command);
    }

    private static ProcessBuilder processBuilder(TestCluster cluster, String... arguments) {
        List<String> command = new ArrayList<>(cluster.topology().clientHost().commandPrefix());
        command.add(Checkout.launcher("hactl"));
        command.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().putAll(cluster.hactlEnvironment());
        return builder;
    }
}
