package org.haarbiter.cli.command.switching;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.report.OutageFormat;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A command that starts a switch and can wait for it to complete. */
public abstract class AwaitSwitchCommand extends MutatingCommand {
    private static final long POLL_MILLIS = 100;
    private static final int DEFAULT_WAIT_SECONDS = 30;

    @Option(
            names = "--wait",
            negatable = true,
            defaultValue = "true",
            fallbackValue = "true",
            description = "Wait until the switch is complete and DNS is updated (the default).")
    private boolean wait;

    @Option(
            names = "--wait-timeout",
            paramLabel = "SECONDS",
            description = "The maximum time to wait (default: " + DEFAULT_WAIT_SECONDS
                    + ", after a switchover's candidate has caught up).")
    private @Nullable Integer waitTimeoutSeconds;

    /**
     * Starts the switch and, unless disabled, waits for it.
     *
     * @param member the member given on the command line; empty to let the arbiter choose
     * @param command the command to send
     * @param isExpectedPrimary given the old and the new primary, tests whether the new one is as expected
     */
    protected final int runSwitch(
            AdminClient client,
            String group,
            String member,
            AdminCommand command,
            BiPredicate<String, String> isExpectedPrimary)
            throws CliException {
        checkWaitTimeout(waitTimeoutSeconds(), 3_600);
        GroupView before = fetchGroup(client, group);
        Optional<MemberView> target =
                before.members().stream().filter(m -> m.name().equals(member)).findFirst();
        if (target.isEmpty() && !member.isEmpty()) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "no member '" + member + "' in group '" + group + "' (known: "
                            + String.join(
                                    ", ",
                                    before.members().stream()
                                            .map(MemberView::name)
                                            .toList()) + ")");
        }
        CommandResult result = send(client, command);
        return wait
                ? awaitCompletion(
                        client, group, result.epoch(), primary -> isExpectedPrimary.test(before.primary(), primary))
                : ExitCode.OK;
    }

    final boolean shouldWait() {
        return wait;
    }

    final int waitTimeoutSeconds() {
        return waitTimeoutSeconds == null ? DEFAULT_WAIT_SECONDS : waitTimeoutSeconds;
    }

    private int awaitCompletion(AdminClient client, String group, long epoch, Predicate<String> isExpectedPrimary)
            throws CliException {
        long deadline = System.nanoTime() + waitTimeoutSeconds() * 1_000_000_000L;
        GroupView view = fetchGroup(client, group);
        while (!isComplete(view, epoch)) {
            if (waitTimeoutSeconds == null && view.phase().equals("preparing")) {
                // Writes continue in this phase, and the leader limits its duration.
                deadline = System.nanoTime() + DEFAULT_WAIT_SECONDS * 1_000_000_000L;
            }
            if (System.nanoTime() - deadline >= 0) {
                boolean promoted = view.epoch() >= epoch && view.phase().equals("steady");
                throw new CliException(
                        ExitCode.INCOMPLETE,
                        promoted
                                ? view.primary() + " is writable, but not all DNS servers are updated yet: "
                                        + view.dns().detail() + " (hactl group show " + group + ")"
                                : "accepted, but not complete after " + waitTimeoutSeconds() + " s: "
                                        + (view.phaseDetail().isEmpty() ? view.phase() : view.phaseDetail())
                                        + " (hactl why "
                                        + group + ")");
            }
            sleep(POLL_MILLIS, "the switch continues (hactl why " + group + ")");
            view = fetchGroup(client, group);
        }
        if (view.epoch() < epoch) {
            throw new CliException(ExitCode.REJECTED, fetchAbortReason(client, group));
        }
        SwitchView switchView = fetchSwitch(client, group, view.epoch());
        OutageView outage = switchView == null ? null : switchView.outage();
        String outageSummary = outage == null || outage.totalMillis() == null ? "" : OutageFormat.summary(outage);
        if (!isExpectedPrimary.test(view.primary())) {
            throw new CliException(
                    ExitCode.REJECTED,
                    "the switch did not end as requested: " + view.primary() + " is the primary"
                            + (outageSummary.isEmpty() ? "" : " after " + outageSummary)
                            + (switchView == null || switchView.events().isEmpty()
                                    ? ""
                                    : ": " + abortMessage(switchView))
                            + " (hactl log " + group
                            + " --switch " + view.epoch() + ")");
        }
        if (!hactl().isMachineOutput()) {
            if (!outageSummary.isEmpty()) {
                out().println(outageSummary);
            }
            out().println(view.primary() + " is writable at epoch " + view.epoch() + dnsSummary(view.dns()));
            if (switchView != null && !switchView.safety().proof().isEmpty()) {
                out().println(switchView.safety().proof());
            }
        }
        return ExitCode.OK;
    }

    private static String dnsSummary(DnsNamesView dns) {
        if (!dns.state().equals("current")) {
            return "";
        }
        List<String> unreachable = dns.servers().stream()
                .filter(server -> server.state().equals("unreachable"))
                .map(DnsNamesView.Server::server)
                .toList();
        return "; all DNS servers are updated"
                + (unreachable.isEmpty() ? "" : ", apart from the unreachable " + String.join(", ", unreachable));
    }

    private static String abortMessage(SwitchView switchView) {
        return switchView.events().stream()
                .filter(e -> e.kind().equals("switch-aborted"))
                .map(EventView::message)
                .reduce((earlier, last) -> last)
                .orElse(switchView.outcome());
    }

    private static String fetchAbortReason(AdminClient client, String group) throws CliException {
        return client
                .read(client.get("/v1/log?limit=20&group=" + urlEncode(group)), AuditLogView.class)
                .events()
                .stream()
                .filter(e -> e.kind().equals("preparation-aborted") || e.kind().equals("drill-aborted"))
                .map(EventView::message)
                .findFirst()
                .orElse("aborted before it started (hactl log " + group + ")");
    }

    private static boolean isComplete(GroupView view, long epoch) {
        // A switch that was aborted during preparation leaves the epoch unchanged.
        return view.epoch() >= epoch - 1
                && view.phase().equals("steady")
                && !view.dns().state().equals("pending");
    }

    private static @Nullable SwitchView fetchSwitch(AdminClient client, String group, long epoch) throws CliException {
        AuditLogView log = client.read(
                client.get("/v1/log?limit=1&group=" + urlEncode(group) + "&epoch=" + epoch), AuditLogView.class);
        return log.switches().isEmpty() ? null : log.switches().get(0);
    }
}
