package org.haarbiter.cli;

import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.EventView;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.MemberView;
import org.haarbiter.admin.OutageView;
import org.haarbiter.admin.SwitchView;
import picocli.CommandLine.Option;

/** A manual act that begins a switch of some group, and may wait for its end. */
abstract class SwitchingCommand extends ActCommand {
    private static final long LOOK_MILLIS = 100;

    @Option(
            names = "--wait",
            negatable = true,
            defaultValue = "true",
            fallbackValue = "true",
            description = "Wait until the switch is complete and DNS shows it (the default).")
    private boolean wait;

    @Option(
            names = "--wait-limit",
            paramLabel = "SECONDS",
            defaultValue = "30",
            description = "The longest to wait for that (default: ${DEFAULT-VALUE}).")
    private int waitLimitSeconds;

    /**
     * Begins the switch and follows it.
     *
     * @param member the member that is meant; empty where the arbiter shall choose
     * @param act the act to send
     * @param wanted tests whether the new primary is the right one; it gets the old primary and the new one
     */
    final int perform(AdminClient client, String group, String member, Act act, BiPredicate<String, String> wanted)
            throws CliException {
        if (waitLimitSeconds < 1 || waitLimitSeconds > 3_600) {
            throw new CliException(
                    ExitCode.USAGE, "--wait-limit: " + waitLimitSeconds + " (must be 1 to 3600 seconds)");
        }
        GroupView before = groupNow(client, group);
        Optional<MemberView> known =
                before.members().stream().filter(m -> m.name().equals(member)).findFirst();
        if (known.isEmpty() && !member.isEmpty()) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "no member '" + member + "' in group '" + group + "' (known: "
                            + String.join(
                                    ", ",
                                    before.members().stream()
                                            .map(MemberView::name)
                                            .toList()) + ")");
        }
        CommandResult result = send(client, act);
        return wait
                ? follow(client, group, result.epoch(), primary -> wanted.test(before.primary(), primary))
                : ExitCode.OK;
    }

    final boolean waits() {
        return wait;
    }

    final int waitLimitSeconds() {
        return waitLimitSeconds;
    }

    static final GroupView groupNow(AdminClient client, String group) throws CliException {
        return client.read(client.get("/v1/groups/" + segment(group)), GroupView.class);
    }

    private int follow(AdminClient client, String group, long epoch, Predicate<String> wanted) throws CliException {
        long deadline = System.nanoTime() + waitLimitSeconds * 1_000_000_000L;
        GroupView now = groupNow(client, group);
        while (!done(now, epoch)) {
            if (System.nanoTime() - deadline >= 0) {
                boolean promoted = now.epoch() >= epoch && now.phase().equals("steady");
                throw new CliException(
                        ExitCode.INCOMPLETE,
                        promoted
                                ? now.primary() + " takes writes, but DNS doesn't show it everywhere yet: "
                                        + now.names().detail() + " (hactl group show " + group + ")"
                                : "accepted, but not complete after " + waitLimitSeconds + " s: "
                                        + (now.stage().phaseDetail().isEmpty()
                                                ? now.phase()
                                                : now.stage().phaseDetail())
                                        + " (hactl why "
                                        + group + ")");
            }
            pause(LOOK_MILLIS, "the switch goes on (hactl why " + group + ")");
            now = groupNow(client, group);
        }
        if (now.epoch() < epoch) {
            throw new CliException(ExitCode.REFUSED, givenUp(client, group));
        }
        SwitchView record = recordOf(client, group, now.epoch());
        OutageView outage = record == null ? null : record.times().outage();
        String withoutWrites = outage == null || outage.totalMillis() == null ? "" : OutageFormat.summary(outage);
        if (!wanted.test(now.primary())) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "the switch ended otherwise: " + now.primary() + " is the primary"
                            + (withoutWrites.isEmpty() ? "" : " after " + withoutWrites)
                            + (record == null || record.events().isEmpty() ? "" : ": " + lastText(record))
                            + " (hactl log " + group
                            + " --switch " + now.epoch() + ")");
        }
        if (!hactl().forMachines()) {
            if (!withoutWrites.isEmpty()) {
                out().println(withoutWrites);
            }
            out().println(now.primary() + " takes writes under epoch " + now.epoch()
                    + (now.names().state().equals("served") ? "; every DNS server shows it" : ""));
            if (record != null && !record.safety().proof().isEmpty()) {
                out().println(record.safety().proof());
            }
        }
        return ExitCode.OK;
    }

    private static String lastText(SwitchView record) {
        return record.events().stream()
                .filter(e -> e.kind().equals("switch-abandoned"))
                .map(EventView::text)
                .reduce((earlier, last) -> last)
                .orElse(record.outcome());
    }

    private static String givenUp(AdminClient client, String group) throws CliException {
        return client.read(client.get("/v1/log?limit=20&group=" + segment(group)), LogView.class).events().stream()
                .filter(e -> e.kind().equals("preparation-ended") || e.kind().equals("drill-ended"))
                .map(EventView::text)
                .findFirst()
                .orElse("given up before it began (hactl log " + group + ")");
    }

    private static boolean done(GroupView now, long epoch) {
        // One that was given up while it was prepared has left the epoch as it was.
        return now.epoch() >= epoch - 1
                && now.phase().equals("steady")
                && !now.names().state().equals("pending");
    }

    private static @org.jspecify.annotations.Nullable SwitchView recordOf(AdminClient client, String group, long epoch)
            throws CliException {
        LogView log =
                client.read(client.get("/v1/log?limit=1&group=" + segment(group) + "&epoch=" + epoch), LogView.class);
        return log.switches().isEmpty() ? null : log.switches().get(0);
    }
}
