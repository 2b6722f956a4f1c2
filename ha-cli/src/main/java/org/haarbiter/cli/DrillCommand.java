package org.haarbiter.cli;

import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "drill",
        description = {
            "Proves that a group can switch, where its setting 'drills' allows it and nothing is the matter with it: switches it over,"
                    + " or kills its primary's server, and waits until the group is whole again. Exit code 0: passed."
        })
final class DrillCommand extends GroupSwitchCommand {
    private static final long POLL_MILLIS = 200;

    @Option(
            names = "--kill",
            description = {
                "Kill the primary's server, as a fault would, and let the arbiter find out. What supervises the server must start it"
                        + " again. Asks first."
            })
    private boolean kill;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask.")
    private boolean yes;

    @Override
    int run(AdminClient client) throws CliException {
        checkReason();
        if (kill && !yes) {
            confirm("The server of the primary of " + group() + " is killed.", group());
        }
        long startNanos = System.nanoTime();
        AdminCommand command = kill
                ? new AdminCommand.DrillKill(group(), 0, user(), reason())
                : new AdminCommand.Drill(group(), user(), reason());
        int code = runSwitch(client, "", command, (before, primary) -> !primary.equals(before));
        if (!shouldWait()) {
            return code;
        }
        awaitRecovered(client, startNanos);
        if (!hactl().isMachineOutput()) {
            out().println("drill passed: the group was whole again after "
                    + TablePrinter.duration((System.nanoTime() - startNanos) / 1_000_000));
        }
        return code;
    }

    private void awaitRecovered(AdminClient client, long startNanos) throws CliException {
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
                        "drill failed: " + view.primary() + " took over, but the group isn't whole again after "
                                + waitTimeoutSeconds() + " s: " + describeUnrecovered(view) + " (hactl why " + group()
                                + ")");
            }
            sleep(POLL_MILLIS, "the drill goes on (hactl group show " + group() + ")");
        }
    }

    private static String describeUnrecovered(GroupView view) {
        return view.members().stream()
                .filter(member -> !member.healthy() || !member.role().equals("replica"))
                .filter(member -> !member.name().equals(view.primary()))
                .map(MemberView::name)
                .findFirst()
                .map(name -> name + " doesn't follow yet")
                .orElse(view.phase());
    }
}
