package org.haarbiter.cli.command.switching;

import java.nio.file.Path;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.UsageErrors;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** A switchover or failover, whose group and candidate come from the command line or from a saved plan. */
abstract class SwitchToCommand extends AwaitSwitchCommand {

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "GROUP",
            description = "The group's name. Required unless --plan is given.")
    private String group = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "MEMBER",
            description = "The member to promote (default: the best eligible replica).")
    private String member = "";

    @Option(names = "--to", paramLabel = "MEMBER", description = "The same as the MEMBER argument.")
    private String to = "";

    @Option(
            names = "--plan",
            paramLabel = "FILE",
            description = "Execute a plan saved with hactl plan -o yaml or json, instead of giving GROUP and MEMBER."
                    + " Rejected if the group has switched since, or if the candidate is no longer eligible.")
    private @Nullable Path planFile;

    /** The epoch in the plan; 0 without a plan, which accepts any epoch. */
    private long expectedEpoch;

    /** Determines the group and the candidate before any master is contacted, because the group selects the cluster. */
    @Override
    protected final String groupArgument() throws CliException {
        Path file = planFile;
        if (file != null) {
            if (!group.isEmpty() || !to.isEmpty()) {
                throw new CliException(ExitCode.USAGE, "--plan cannot be combined with GROUP, MEMBER or --to");
            }
            PlanFile plan = PlanFile.read(file, spec().name());
            group = plan.group();
            to = plan.to();
            expectedEpoch = plan.epoch();
        } else if (group.isEmpty()) {
            throw UsageErrors.withUsage(spec(), "missing GROUP or --plan FILE");
        } else if (!member.isEmpty() && !to.isEmpty() && !member.equals(to)) {
            throw new CliException(
                    ExitCode.USAGE, "--to: " + to + " (conflicts with the MEMBER argument, " + member + ")");
        }
        return group;
    }

    final String group() {
        return group;
    }

    /** The member to promote; empty for the best candidate. */
    final String candidate() {
        return member.isEmpty() ? to : member;
    }

    final long expectedEpoch() {
        return expectedEpoch;
    }

    /** Rejects an option that would make the switch differ from its plan. */
    final void rejectWithPlan(boolean given, String option) throws CliException {
        if (given && planFile != null) {
            throw new CliException(ExitCode.USAGE, "--plan cannot be combined with " + option);
        }
    }

    final int runSwitch(AdminClient client, AdminCommand command) throws CliException {
        String candidate = candidate();
        return runSwitch(
                client,
                group,
                candidate,
                command,
                (before, primary) -> candidate.isEmpty() ? !primary.equals(before) : primary.equals(candidate));
    }
}
