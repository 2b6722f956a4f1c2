package org.haarbiter.cli.command.maintenance;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.MemberView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

@Command(
        name = "accept-errant",
        description = "Shows a MySQL member's errant transactions, and accepts them. The other members record their"
                + " GTIDs without executing anything, so that they can replicate from that member. It works while"
                + " writes are blocked. Prompts for confirmation.")
public final class AcceptErrantCommand extends MutatingCommand {
    private static final long POLL_MILLIS = 500;

    /** A little more than an agent takes to read its binary logs, or to give up. */
    private static final long READ_TIMEOUT_NANOS = 70_000_000_000L;

    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member that has the errant transactions.")
    private String member = "";

    @Mixin
    private Confirmation confirmation = new Confirmation();

    @Override
    protected int run(AdminClient client) throws CliException {
        checkReason();
        MemberView.Errant errant = awaitInspection(client);
        if (errant == null) {
            // No set is this one, so the masters reject the command, and say why there is nothing to accept.
            send(client, new AdminCommand.AcceptErrant(group, member, "none", user(), reason()));
            return ExitCode.OK;
        }
        if (!hactl().isMachineOutput()) {
            out().println(member + " has the errant transactions " + errant.gtids());
            errant.statements().forEach(statement -> out().println("  " + statement));
            out().flush();
        }
        confirmation.require(
                hactl(),
                (errant.warning() + " The other members will record them without executing them.").strip(),
                member);
        submitAndPrint(
                client,
                new AdminCommand.AcceptErrant(group, member, errant.gtids(), user(), reason()),
                confirmation.isGiven() ? "" : errant.warning());
        return ExitCode.OK;
    }

    private MemberView.@Nullable Errant awaitInspection(AdminClient client) throws CliException {
        long deadline = System.nanoTime() + READ_TIMEOUT_NANOS;
        while (true) {
            MemberView view = fetchGroup(client, group).members().stream()
                    .filter(m -> m.name().equals(member))
                    .findFirst()
                    .orElse(null);
            MemberView.Errant errant = view == null ? null : view.replication().errant();
            if (view == null
                    || errant == null
                    || !errant.reading()
                    || !view.state().equals("running")
                    || System.nanoTime() - deadline >= 0) {
                return errant;
            }
            sleep(POLL_MILLIS, "nothing was done");
        }
    }
}
