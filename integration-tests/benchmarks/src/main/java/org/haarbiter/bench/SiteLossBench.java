package org.haarbiter.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.SiteLossScenario;
import org.haarbiter.testkit.cluster.WorkDirectories;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures the time until all groups are writable again after losing the site that hosts their primaries and the
 * leader.
 */
@Command(
        name = "site",
        mixinStandardHelpOptions = true,
        description =
                "Measures recovery from the loss of a site with the leader and many primaries (in-memory servers).")
public final class SiteLossBench implements Callable<Integer> {
    private static final int MAX_GROUPS = 250;

    @Option(
            names = "--groups",
            description = "groups with their primary in the lost site, 1 to 250 (default: ${DEFAULT-VALUE})",
            defaultValue = "50")
    private int groups = 50;

    @Option(names = "--profile", description = "timing profile (default: ${DEFAULT-VALUE})", defaultValue = "normal")
    private String profile = "normal";

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    /** Exits with 0 if every group becomes writable again. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new SiteLossBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException, InterruptedException, ExecutionException {
        if (groups < 1 || groups > MAX_GROUPS) {
            System.err.println("--groups: " + groups + " (must be 1 to " + MAX_GROUPS + ")");
            return CommandLine.ExitCode.USAGE;
        }
        // The agents run in this process, and would print thousands of lines about their lost connections.
        Logger.getLogger("").setLevel(Level.SEVERE);
        SiteLossScenario.Outcome outcome =
                SiteLossScenario.run(groups, WorkDirectories.createTemporary("ha-arbiter-bench-"), profile, "");
        System.out.println("conditions: profile " + profile
                + ", TLS, probes on, first failover of new processes, servers in memory");
        outcome.messages().forEach(message -> System.out.println("the leader reported: " + message));
        Distribution writeRecovery = Distribution.of(
                outcome.writeMillis().stream().mapToDouble(Double::doubleValue).toArray());
        writeRecovery.print(groups + " groups acknowledge writes again, measured from the site loss");
        System.out.printf("%d DNS names resolve to the new primaries after %.1f ms%n", groups, outcome.dnsMillis());
        if (json) {
            Map<String, Object> values = new LinkedHashMap<>();
            values.put("groups", groups);
            values.put("profile", profile);
            values.put("written_ms", writeRecovery);
            values.put("names_served_ms", outcome.dnsMillis());
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        return 0;
    }
}
