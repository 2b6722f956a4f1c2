package org.haarbiter.cli.command.maintenance;

import java.util.List;
import java.util.Set;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "rebuild",
        description = "Replaces a member's data with a clone of another member. Use it for a member that has diverged"
                + " or cannot catch up. Errant transactions are first saved to a file on the member's host, and"
                + " replication is restarted afterwards. Prompts for confirmation.")
public final class RebuildCommand extends MutatingCommand {
    private static final long POLL_MILLIS = 500;

    private static final Set<ProblemCode> OBSTACLES = Set.of(
            ProblemCode.AGENT_COMMAND_FAILED,
            ProblemCode.AGENT_UNREACHABLE,
            ProblemCode.DISK_FULL,
            ProblemCode.REBUILD_TOOL_MISSING);

    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member whose data is replaced.")
    private String member = "";

    @Option(
            names = "--from",
            paramLabel = "MEMBER",
            description = "The donor (default: a healthy replica, or the primary if there is none).")
    private String donor = "";

    @Mixin
    private Confirmation confirmation = new Confirmation();

    @Option(
            names = "--wait",
            negatable = true,
            defaultValue = "true",
            fallbackValue = "true",
            description = "Show the progress until the member replicates again (the default).")
    private boolean wait;

    @Option(
            names = "--wait-timeout",
            paramLabel = "SECONDS",
            defaultValue = "86400",
            description = "The maximum time to wait (default: ${DEFAULT-VALUE}).")
    private int waitTimeoutSeconds;

    @Override
    protected int run(AdminClient client) throws CliException {
        checkReason();
        checkWaitTimeout(waitTimeoutSeconds, 604_800);
        if (!confirmation.isGiven()) {
            confirmation.require(
                    hactl(),
                    "All data of " + member + " will be replaced with the donor's." + describeUnsaved(client),
                    member);
        }
        send(client, new AdminCommand.Rebuild(group, member, donor, 0, user(), reason()));
        return wait ? awaitCompletion(client) : ExitCode.OK;
    }

    /**
     * The stage of the copy, and what has failed. The other problems are the reason for the rebuild or part of it, such
     * as a stopped server, so their remedies would mislead.
     */
    private static String describeProgress(List<Problem> problems) {
        List<Problem> failures = problems.stream()
                .filter(problem -> OBSTACLES.contains(problem.code()))
                .toList();
        return !failures.isEmpty()
                ? ProblemPrinter.inline(failures)
                : problems.stream()
                        .filter(problem -> problem.code() == ProblemCode.REBUILD_IN_PROGRESS)
                        .findFirst()
                        .or(() -> problems.stream().min(Problem.WORST_FIRST))
                        .map(Problem::message)
                        .orElse("Waiting for the member's agent.");
    }

    private String describeUnsaved(AdminClient client) throws CliException {
        return fetchGroup(client, group).members().stream()
                .filter(m -> m.name().equals(member))
                .map(m -> m.replication().purgedErrant())
                .filter(purged -> !purged.isEmpty())
                .map(purged -> " Its errant transactions " + purged
                        + " cannot be saved, because its binary logs no longer have them.")
                .findFirst()
                .orElse("");
    }

    private int awaitCompletion(AdminClient client) throws CliException {
        long deadline = System.nanoTime() + waitTimeoutSeconds * 1_000_000_000L;
        String lastProgress = "";
        while (true) {
            GroupView view = fetchGroup(client, group);
            MemberView memberView = view.members().stream()
                    .filter(m -> m.name().equals(member))
                    .findFirst()
                    .orElseThrow(() -> new CliException(
                            ExitCode.NOT_FOUND, "no member '" + member + "' in group '" + group + "' any more"));
            if (memberView.role().equals("replica")) {
                if (!hactl().isMachineOutput()) {
                    out().println(member + " replicates from " + view.primary());
                }
                return ExitCode.OK;
            }
            for (Problem problem : memberView.problems()) {
                if (problem.code() == ProblemCode.REBUILD_FAILED) {
                    throw new CliException(ExitCode.REJECTED, problem.text());
                }
            }
            String progress = describeProgress(memberView.problems());
            if (!hactl().isMachineOutput() && !progress.equals(lastProgress)) {
                out().println("  " + progress);
                lastProgress = progress;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw new CliException(
                        ExitCode.INCOMPLETE,
                        member + " is still not replicating after " + waitTimeoutSeconds + " s: "
                                + ProblemPrinter.inline(memberView.problems()) + " (hactl why " + group + ")");
            }
            sleep(POLL_MILLIS, "the rebuild continues (hactl group show " + group + ")");
        }
    }
}
