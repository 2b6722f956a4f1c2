package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "ack",
        description =
                "Acknowledges a failover or a standing warning. Without --warning it ends the cooldown, which delays"
                        + " the next automatic failover of the group to prevent flapping.")
final class AckCommand extends MutatingCommand {
    @Parameters(paramLabel = "GROUP", arity = "0..1", description = "The group's name.")
    private @Nullable String group;

    @Option(names = "--warning", paramLabel = "CODE", description = "Acknowledge the warnings with this code instead.")
    private @Nullable String code;

    @Option(names = "--fleet", description = "With --warning: in every group, and on the masters.")
    private boolean fleet;

    @Option(names = "--clear", description = "With --warning: withdraw the acknowledgement.")
    private boolean clear;

    @Override
    int run(AdminClient client) throws CliException {
        if (code == null && group != null && !fleet && !clear) {
            send(client, new AdminCommand.Ack(group, user(), reason()));
        } else if (code != null && fleet == (group == null) && (group == null || !group.isBlank())) {
            send(client, new AdminCommand.AckWarning(group, code, clear, user(), reason()));
        } else {
            throw new CliException(
                    ExitCode.USAGE,
                    code == null && (fleet || clear)
                            ? "--fleet and --clear need --warning CODE"
                            : "name either a GROUP or, with --warning, --fleet");
        }
        return ExitCode.OK;
    }
}
