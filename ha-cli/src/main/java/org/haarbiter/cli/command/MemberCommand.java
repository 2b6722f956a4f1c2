package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "member",
        description = "Removes a member from its group, or confirms members' new addresses.",
        subcommands = {MemberCommand.Remove.class, ConfirmAddressCommand.class})
final class MemberCommand extends ParentCommand {

    MemberCommand() {
        super(
                "missing subcommand: hactl member remove GROUP MEMBER --reason TEXT, or hactl member confirm-address GROUP --reason TEXT");
    }

    @Command(
            name = "remove",
            description = {
                "Removes a decommissioned replica from hactl status, alerts and DNS, so that no switch waits for it. Stop its"
                        + " server and its agent first: while the agent reports, the member would rejoin. Prompts for confirmation."
            })
    static final class Remove extends MutatingCommand {
        @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
        private String group = "";

        @Parameters(index = "1", paramLabel = "MEMBER", description = "The member's name.")
        private String member = "";

        @Option(
                names = {"-y", "--yes"},
                description = "Do not prompt for confirmation.")
        private boolean yes;

        @Override
        int run(AdminClient client) throws CliException {
            checkReason();
            if (!yes) {
                confirm("This removes " + member + " from group " + group + ".", member);
            }
            send(client, new AdminCommand.RemoveMember(group, member, user(), reason()));
            return ExitCode.OK;
        }
    }
}
