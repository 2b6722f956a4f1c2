package org.haarbiter.cli.command.diagnosis;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "ack-warning", description = "Acknowledges a standing warning.")
public final class AckWarningCommand extends MutatingCommand {
    @Parameters(index = "0", paramLabel = "CODE", description = "The warning's problem code.")
    private String code = "";

    @Parameters(index = "1", paramLabel = "GROUP", arity = "0..1", description = "The group's name.")
    private @Nullable String group;

    @Option(names = "--fleet", description = "In every group, and on the masters.")
    private boolean fleet;

    @Option(names = "--clear", description = "Withdraw the acknowledgement.")
    private boolean clear;

    @Override
    protected int run(AdminClient client) throws CliException {
        if (fleet != (group == null) || (group != null && group.isBlank())) {
            throw new CliException(ExitCode.USAGE, "give either a GROUP or --fleet");
        }
        send(client, new AdminCommand.AckWarning(group, code, clear, user(), reason()));
        return ExitCode.OK;
    }
}
