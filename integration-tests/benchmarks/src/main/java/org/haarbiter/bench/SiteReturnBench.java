package org.haarbiter.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.SiteReturnScenario;
import org.haarbiter.testkit.cluster.WorkDirectories;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs {@link SiteReturnScenario}. */
@Command(
        name = "site --return",
        mixinStandardHelpOptions = true,
        description = "Shows real groups that regain full redundancy without a command after a lost site returns.")
public final class SiteReturnBench implements Callable<Integer> {
    private static final int MAX_GROUPS = 10;

    /** Enough for a transfer to outlast the burst with which MySQL starts. */
    private static final int DATA_MIB = 192;

    @Option(
            names = "--groups",
            description = "one MySQL group, and MariaDB for the rest; 1 to 10 (default: ${DEFAULT-VALUE})",
            defaultValue = "3")
    private int groups = 3;

    @Option(names = "--profile", description = "timing profile (default: ${DEFAULT-VALUE})", defaultValue = "normal")
    private String profile = "normal";

    /** Exits with 0 if all checks pass. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new SiteReturnBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException {
        Optional<String> problem = groups < 1 || groups > MAX_GROUPS
                ? Optional.of("--groups: " + groups + " (must be 1 to " + MAX_GROUPS + ")")
                : VirtualNetwork.unavailableReason();
        if (problem.isPresent()) {
            System.err.println(problem.get());
            return CommandLine.ExitCode.USAGE;
        }
        Path workDir = WorkDirectories.create("ha-arbiter-bench-");
        System.out.println("conditions: profile " + profile + ", " + DATA_MIB
                + " MiB of data in each group, one rebuild at a time; logs are kept in " + workDir
                + " if a check fails");
        List<String> violations = SiteReturnScenario.run(groups, DATA_MIB, workDir, profile, System.out::println);
        violations.forEach(violation -> System.out.println("FAILED: " + violation));
        if (!violations.isEmpty()) {
            return 1;
        }
        WorkDirectories.delete(workDir);
        return 0;
    }
}
