package org.haarbiter.cli;

import org.haarbiter.admin.Act;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.MemberView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "drill",
        description = {
            "Proves that a group can switch, where its setting 'drills' allows it and nothing is the matter with it: switches it over,"
                    + " or kills its primary's server, and waits until the group is whole again. Exit code 0: passed."
        })
final class DrillCommand extends SwitchCommand {
    private static final long LOOK_MILLIS = 200;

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
        long began = System.nanoTime();
        Act act = kill ? new Act.DrillKill(group(), 0, user(), why()) : new Act.Drill(group(), user(), why());
        int code = perform(client, "", act, (before, primary) -> !primary.equals(before));
        if (!waits()) {
            return code;
        }
        awaitWhole(client, began);
        if (!hactl().forMachines()) {
            out().println("drill passed: the group was whole again after "
                    + Paint.duration((System.nanoTime() - began) / 1_000_000));
        }
        return code;
    }

    private void awaitWhole(AdminClient client, long began) throws CliException {
        while (true) {
            GroupView now = groupNow(client, group());
            if (now.phase().equals("steady")
                    && now.members().stream()
                            .allMatch(member -> member.healthy()
                                    && (member.name().equals(now.primary())
                                            || member.role().equals("replica")))) {
                return;
            }
            if (System.nanoTime() - began >= waitLimitSeconds() * 1_000_000_000L) {
                throw new CliException(
                        ExitCode.INCOMPLETE,
                        "drill failed: " + now.primary() + " took over, but the group isn't whole again after "
                                + waitLimitSeconds() + " s: " + missing(now) + " (hactl why " + group() + ")");
            }
            pause(LOOK_MILLIS, "the drill goes on (hactl group show " + group() + ")");
        }
    }

    private static String missing(GroupView now) {
        return now.members().stream()
                .filter(member -> !member.healthy() || !member.role().equals("replica"))
                .filter(member -> !member.name().equals(now.primary()))
                .map(MemberView::name)
                .findFirst()
                .map(name -> name + " doesn't follow yet")
                .orElse(now.phase());
    }
}
