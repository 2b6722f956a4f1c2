package org.haarbiter.bench.member;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.concurrent.Callable;
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.cluster.WorkDirectories;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The program behind {@code scripts/demo.sh --workload migration} and {@code scripts/bench.sh migration}. */
@Command(
        name = "migration",
        mixinStandardHelpOptions = true,
        description = "Migrates members from PostgreSQL under load and faults, and verifies both databases.")
public final class MigrationDemo implements Callable<Integer> {
    private static final int MIN_MEMBERS = 1_000;

    /** The final check keeps all account names in memory. */
    private static final int MAX_MEMBERS = 2_000_000;

    @Option(names = "--members", description = "the number of legacy members")
    private int members = 20_000;

    @Option(names = "--json", description = "print a JSON object as the last line")
    private boolean json;

    /** Exits with 0 if both databases match every response that the clients received. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new MigrationDemo())
                .setOverwrittenOptionsAllowed(true)
                .execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (members < MIN_MEMBERS || members > MAX_MEMBERS) {
            System.err.println("--members must be " + MIN_MEMBERS + " to " + MAX_MEMBERS + ", got " + members + ".");
            return CommandLine.ExitCode.USAGE;
        }
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-migration-");
        Demo.log("work directory: " + workDir);
        MigrationScenario.Report report;
        try {
            report = MigrationScenario.run(workDir, members, Demo::log);
        } catch (IOException | SQLException | RuntimeException e) {
            return Demo.finish(Demo.reportFailure(e), workDir);
        }
        report.violations().forEach(violation -> Demo.log("violation: " + violation));
        Demo.log(String.format(
                "the copy took %,d s, the comparison %,d s", report.copySeconds(), report.compareSeconds()));
        Demo.log("the longest time without a binding:");
        report.gapsMs().forEach((stage, millis) -> System.out.printf("      %-22s%,7d ms%n", stage, millis));
        Demo.log(String.format(
                "%,d members migrated: %,d bindings acknowledged, %,d lost, %,d unexpected, %,d with two members; %,d violations",
                members,
                report.acked(),
                report.lost(),
                report.unexpected(),
                report.twoMembers(),
                report.violations().size()));
        int exitCode = Demo.finish(report.passed() ? 0 : 1, workDir);
        if (json) {
            System.out.println(new ObjectMapper()
                    .setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
                    .writeValueAsString(report));
        }
        return exitCode;
    }
}
