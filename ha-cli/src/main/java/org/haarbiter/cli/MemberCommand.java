package org.haarbiter.cli;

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
                "which one? hactl member remove GROUP MEMBER --reason TEXT, or hactl member confirm-address GROUP --reason TEXT");
    }

    @Command(
            name = "remove",
            description = {
                "Removes a replica that is gone for good: it leaves hactl status, alerts and the DNS, and no switch waits for it. Stop its"
                        + " server and its agent first: as long as the agent reports, it would join again. Asks first."
            })
    static final class Remove extends MutatingCommand {
        @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
        private String group = "";

        @Parameters(index = "1", paramLabel = "MEMBER", description = "The member's name.")
        private String member = "";

        @Option(
                names = {"-y", "--yes"},
                description = "Don't ask.")
        private boolean yes;

        @Override
        int run(AdminClient client) throws CliException {
            checkReason();
            if (!yes) {
                confirm("This forgets " + member + " as a member of " + group + ".", member);
            }
            send(client, new AdminCommand.RemoveMember(group, member, user(), reason()));
            return ExitCode.OK;
        }
    }
}
