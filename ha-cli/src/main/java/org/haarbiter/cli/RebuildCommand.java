package org.haarbiter.cli;

import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "rebuild",
        description = {
            "Replaces all data of a member that is away by a copy of another's, and lets it follow. What only it holds is saved"
                    + " to a file beside its agent first. Asks first."
        })
final class RebuildCommand extends MutatingCommand {
    private static final long POLL_MILLIS = 500;

    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member whose data is replaced.")
    private String member = "";

    @Option(
            names = "--from",
            paramLabel = "MEMBER",
            description = "Whose copy (default: a replica at work, or the primary where there is none).")
    private String donor = "";

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask.")
    private boolean yes;

    @Option(
            names = "--wait",
            negatable = true,
            defaultValue = "true",
            fallbackValue = "true",
            description = "Wait until it follows again, and tell how far it has come (the default).")
    private boolean wait;

    @Option(
            names = "--wait-limit",
            paramLabel = "SECONDS",
            defaultValue = "86400",
            description = "The longest to wait for that (default: ${DEFAULT-VALUE}).")
    private int waitTimeoutSeconds;

    @Override
    int run(AdminClient client) throws CliException {
        checkReason();
        if (waitTimeoutSeconds < 1 || waitTimeoutSeconds > 604_800) {
            throw new CliException(
                    ExitCode.USAGE, "--wait-limit: " + waitTimeoutSeconds + " (must be 1 to 604800 seconds)");
        }
        if (!yes) {
            confirm("All data of " + member + " is replaced by a copy.", member);
        }
        send(client, new AdminCommand.Rebuild(group, member, donor, 0, user(), reason()));
        return wait ? awaitCompletion(client) : ExitCode.OK;
    }

    private int awaitCompletion(AdminClient client) throws CliException {
        long deadline = System.nanoTime() + waitTimeoutSeconds * 1_000_000_000L;
        String lastProgress = "";
        while (true) {
            GroupView view = client.read(client.get("/v1/groups/" + urlEncode(group)), GroupView.class);
            MemberView memberView = view.members().stream()
                    .filter(m -> m.name().equals(member))
                    .findFirst()
                    .orElseThrow(() -> new CliException(
                            ExitCode.NOT_FOUND, "no member '" + member + "' in group '" + group + "' any more"));
            if (memberView.role().equals("replica")) {
                if (!hactl().isMachineOutput()) {
                    out().println(member + " follows " + view.primary());
                }
                return ExitCode.OK;
            }
            String progress = ProblemPrinter.inline(memberView.problems());
            if (!hactl().isMachineOutput() && !progress.equals(lastProgress)) {
                out().println("  " + progress);
                lastProgress = progress;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw new CliException(
                        ExitCode.INCOMPLETE,
                        member + " doesn't follow yet after " + waitTimeoutSeconds + " s: " + progress + " (hactl why "
                                + group + ")");
            }
            sleep(POLL_MILLIS, "the rebuild goes on (hactl group show " + group + ")");
        }
    }
}
