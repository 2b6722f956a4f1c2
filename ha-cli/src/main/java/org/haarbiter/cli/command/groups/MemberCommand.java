package org.haarbiter.cli.command.groups;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.command.base.ParentCommand;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

@Command(
        name = "member",
        description = "Accepts and removes members, and confirms their new addresses.",
        subcommands = {AcceptMemberCommand.class, MemberCommand.Remove.class, ConfirmAddressCommand.class})
public final class MemberCommand extends ParentCommand {

    @Command(
            name = "remove",
            description = "Removes a decommissioned replica from its group. It no longer appears in hactl status,"
                    + " alerts and DNS, and no switch waits for it. Stop its server and its agent first."
                    + " Prompts for confirmation.")
    static final class Remove extends MutatingCommand {
        @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
        private String group = "";

        @Parameters(index = "1", paramLabel = "MEMBER", description = "The member's name.")
        private String member = "";

        @Mixin
        private Confirmation confirmation = new Confirmation();

        @Override
        protected int run(AdminClient client) throws CliException {
            checkReason();
            confirmation.require(hactl(), "This removes " + member + " from group " + group + ".", member);
            send(client, new AdminCommand.RemoveMember(group, member, user(), reason()));
            return ExitCode.OK;
        }
    }
}
