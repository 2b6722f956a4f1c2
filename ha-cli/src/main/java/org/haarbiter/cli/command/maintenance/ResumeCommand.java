package org.haarbiter.cli.command.maintenance;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;

@Command(name = "resume", description = "Resumes automatic failover after a pause.")
public final class ResumeCommand extends MutatingCommand {
    @ArgGroup(multiplicity = "1")
    private @Nullable PauseScope scope;

    @Override
    protected int run(AdminClient client) throws CliException {
        PauseScope.Target target = PauseScope.resolve(scope, client);
        send(client, new AdminCommand.Resume(target.group(), target.site(), user(), reason()));
        return ExitCode.OK;
    }
}
