package org.haarbiter.cli.command.switching;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
        name = "drill",
        description = "Tests that a group can switch over or fail over. Performs a switchover, or kills the primary's"
                + " server, and waits until the group has recovered. The group must be healthy, and hactl group"
                + " set --drills must allow it. Exits with 0 if the drill passed.")
public final class DrillCommand extends GroupSwitchCommand {
    private static final long POLL_MILLIS = 200;

    @Option(
            names = "--kill",
            description = {
                "Kill the primary's server to simulate a crash, and let the arbiter detect it. The server's supervisor must restart"
                        + " it. Prompts for confirmation."
            })
    private boolean kill;

    @Mixin
    private Confirmation confirmation = new Confirmation();

    @Override
    protected int run(AdminClient client) throws CliException {
        checkReason();
        if (kill) {
            confirmation.require(hactl(), "The primary server of " + group() + " will be killed.", group());
        }
        long startNanos = System.nanoTime();
        AdminCommand command = kill
                ? new AdminCommand.DrillKill(group(), 0, user(), reason())
                : new AdminCommand.Drill(group(), user(), reason());
        int code = runSwitch(client, "", command, (before, primary) -> !primary.equals(before));
        if (!shouldWait()) {
            return code;
        }
        awaitRecovered(client);
        if (!hactl().isMachineOutput()) {
            out().println("drill passed: the group recovered after "
                    + TablePrinter.duration((System.nanoTime() - startNanos) / 1_000_000));
        }
        return code;
    }

    private void awaitRecovered(AdminClient client) throws CliException {
        long startNanos = System.nanoTime();
        while (true) {
            GroupView view = fetchGroup(client, group());
            if (view.phase().equals("steady")
                    && view.members().stream()
                            .allMatch(member -> member.healthy()
                                    && (member.name().equals(view.primary())
                                            || member.role().equals("replica")))) {
                return;
            }
            if (System.nanoTime() - startNanos >= waitTimeoutSeconds() * 1_000_000_000L) {
                throw new CliException(
                        ExitCode.INCOMPLETE,
                        "drill failed: " + view.primary() + " took over, but the group has not recovered after "
                                + waitTimeoutSeconds() + " s: " + describeUnrecovered(view) + " (hactl why " + group()
                                + ")");
            }
            sleep(POLL_MILLIS, "the drill continues (hactl group show " + group() + ")");
        }
    }

    private static String describeUnrecovered(GroupView view) {
        return view.members().stream()
                .filter(member -> !member.healthy() || !member.role().equals("replica"))
                .filter(member -> !member.name().equals(view.primary()))
                .map(MemberView::name)
                .findFirst()
                .map(name -> name + " is not replicating yet")
                .orElse(view.phase());
    }
}
