package org.haarbiter.cli.command.groups;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.TransitionView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Shows the plans of an adoption or a release, starts it for a few groups at a time, and shows the progress. The
 * masters carry out the steps, so a group that has started continues without this process.
 */
abstract class TransitionCommand extends ArbiterCommand {

    private static final long POLL_MILLIS = 200;
    /** How long the masters may be without a leader, and the agents may take to plan. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(30);
    /** Obstacles that last less than this are part of normal progress, such as a replica that is reconnecting. */
    private static final long REPORT_BLOCKED_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long GIVE_UP_BLOCKED_NANOS = TimeUnit.SECONDS.toNanos(60);

    @Parameters(paramLabel = "GROUP", arity = "0..*", description = "The groups.")
    private List<String> groups = new ArrayList<>();

    @Option(names = "--all", description = "All groups of the arbiter cluster.")
    private boolean all;

    @Option(names = "--dry-run", description = "Only show the plan.")
    private boolean dryRun;

    @Option(
            names = "--no-switchover",
            description = "Keep the current primary, for clients that use its address. Its restart is left for later.")
    private boolean noSwitchover;

    @Option(
            names = "--concurrency",
            paramLabel = "N",
            defaultValue = "4",
            description = "The maximum number of groups in progress, 1 to 100 (default: ${DEFAULT-VALUE}).")
    private int concurrency;

    @Option(names = "--reason", paramLabel = "TEXT", description = "The reason, recorded in the audit log.")
    private @Nullable String reason;

    @Option(
            names = "--wait-timeout",
            paramLabel = "SECONDS",
            defaultValue = "3600",
            description = "The maximum time to wait for each group (default: ${DEFAULT-VALUE}).")
    private int waitTimeoutSeconds;

    @Mixin
    private Confirmation confirmation = new Confirmation();

    /** A view, and the API response that it was read from. */
    private record Fetched(TransitionView view, String body) {}

    /** A group that is in progress. */
    private static final class Progress {
        final String group;
        final long startNanos = System.nanoTime();
        long unblockedNanos = startNanos;
        String printed = "";

        Progress(String group) {
            this.group = group;
        }
    }

    abstract AdminCommand command(String group, boolean noSwitchover, String actor, String reason);

    /** Further query parameters of the plan, each beginning with an ampersand. */
    String planParameters() {
        return "";
    }

    /** Prints what the operator should do before confirming the group's plan. */
    void printAdvice(AdminClient client, String group) throws CliException {}

    @Override
    protected final int run(AdminClient client) throws CliException {
        checkWaitTimeout(waitTimeoutSeconds, 604_800);
        if (all != groups.isEmpty()) {
            throw new CliException(ExitCode.USAGE, "name one or more groups, or use --all, but not both");
        }
        if (concurrency < 1 || concurrency > 100) {
            throw new CliException(ExitCode.USAGE, "--concurrency: " + concurrency + " (must be 1 to 100)");
        }
        String auditReason = reason == null ? "hactl " + spec().name() : requireReason(reason);
        List<String> ready = showPlans(
                client,
                all
                        ? client.read(client.get("/v1/status"), StatusView.class).groups().stream()
                                .map(GroupSummary::name)
                                .toList()
                        : groups.stream().distinct().toList());
        if (!dryRun && !ready.isEmpty()) {
            confirmation.require(
                    hactl(),
                    "This will " + spec().name() + " " + String.join(", ", ready) + ".",
                    ready.size() == 1 ? ready.get(0) : "yes");
            execute(client, new ArrayDeque<>(ready), auditReason);
        }
        return ExitCode.OK;
    }

    /** Prints the plans, and returns the groups that have work to do. Throws if any group is rejected. */
    private List<String> showPlans(AdminClient client, List<String> names) throws CliException {
        for (String group : names) {
            // Lets all agents plan at the same time.
            client.get(planPath(group));
        }
        List<String> ready = new ArrayList<>();
        List<String> rejections = new ArrayList<>();
        for (String group : names) {
            Fetched plan = awaitPlan(client, group);
            switch (plan.view().state()) {
                case "ready" -> {
                    ready.add(group);
                    printPlan(plan);
                    printAdvice(client, group);
                }
                case "done" -> printMessage(plan, plan.view().message());
                default -> rejections.add(group + ": " + plan.view().message());
            }
        }
        if (!rejections.isEmpty()) {
            throw new CliException(
                    ExitCode.REJECTED, "rejected, and nothing was changed: " + String.join("; ", rejections));
        }
        return ready;
    }

    private Fetched awaitPlan(AdminClient client, String group) throws CliException {
        long start = System.nanoTime();
        Fetched plan = get(client, planPath(group));
        while (plan.view().state().equals("planning") && System.nanoTime() - start < RETRY_NANOS) {
            pause();
            plan = get(client, planPath(group));
        }
        return plan;
    }

    /** After a failure no further group is started, because its cause may be common to all. */
    private void execute(AdminClient client, Deque<String> queued, String auditReason) throws CliException {
        List<Progress> running = new ArrayList<>();
        List<String> failures = new ArrayList<>();
        boolean anyStarted = false;
        while (!running.isEmpty() || (failures.isEmpty() && !queued.isEmpty())) {
            while (failures.isEmpty() && !queued.isEmpty() && running.size() < concurrency) {
                String group = queued.remove();
                String rejection = start(client, group, auditReason);
                if (rejection == null) {
                    running.add(new Progress(group));
                    anyStarted = true;
                } else if (anyStarted) {
                    failures.add(group + " was rejected: " + rejection);
                } else {
                    throw new CliException(
                            ExitCode.REJECTED, "rejected, and nothing was changed: " + group + ": " + rejection);
                }
            }
            for (Progress progress : List.copyOf(running)) {
                if (hasEnded(client, progress, failures)) {
                    running.remove(progress);
                }
            }
            pause();
        }
        if (!failures.isEmpty()) {
            throw new CliException(
                    ExitCode.INCOMPLETE,
                    String.join("; ", failures)
                            + (queued.isEmpty() ? "" : "; " + queued.size() + " more group(s) were not started")
                            + " (fix the cause and repeat the command; groups that have started continue as soon as they can)");
        }
    }

    /** Returns the reason for a rejection; null if the group has started, or has finished since its plan was shown. */
    private @Nullable String start(AdminClient client, String group, String auditReason) throws CliException {
        long start = System.nanoTime();
        for (int attempt = 1; !awaitPlan(client, group).view().state().equals("done"); attempt++) {
            CommandResult result = submit(
                            client,
                            command(group, noSwitchover, hactl().context().user(), auditReason))
                    .result();
            if (result.accepted()) {
                break;
            }
            // On an overloaded host the plans can expire during the first attempt.
            if (attempt > 1 && System.nanoTime() - start > REPORT_BLOCKED_NANOS) {
                return result.message();
            }
            pause();
        }
        return null;
    }

    /** Prints the group's progress. Returns true if it is done, or was added to the failures. */
    private boolean hasEnded(AdminClient client, Progress progress, List<String> failures) throws CliException {
        Fetched fetched = get(client, path(progress.group));
        TransitionView view = fetched.view();
        if (!view.command().equals(spec().name())) {
            failures.add(progress.group + " was changed by another command");
            return true;
        }
        long now = System.nanoTime();
        boolean blocked = view.state().equals("blocked");
        progress.unblockedNanos = blocked ? progress.unblockedNanos : now;
        if (!view.message().equals(progress.printed)
                && (!blocked || now - progress.unblockedNanos > REPORT_BLOCKED_NANOS)) {
            progress.printed = view.message();
            printMessage(fetched, (blocked ? "waiting: " : "") + view.message());
        }
        if (view.state().equals("done")) {
            return true;
        }
        if (now - progress.unblockedNanos > GIVE_UP_BLOCKED_NANOS
                || now - progress.startNanos > TimeUnit.SECONDS.toNanos(waitTimeoutSeconds)) {
            failures.add(progress.group + " has not finished: " + view.message());
            return true;
        }
        return false;
    }

    private void printPlan(Fetched plan) throws CliException {
        printMessage(plan, "plan");
        if (hactl().isMachineOutput()) {
            return;
        }
        TransitionView view = plan.view();
        List<List<String>> rows = new ArrayList<>();
        Set<String> notices = new LinkedHashSet<>(view.notices());
        for (TransitionView.PendingChange change : view.changes()) {
            rows.add(List.of(
                    change.setting(),
                    TablePrinter.orDash(change.current()),
                    TablePrinter.orDash(change.desired()),
                    change.method(),
                    String.join(", ", change.members())));
            if (!change.reason().isEmpty()) {
                notices.add(change.setting() + ": " + change.reason());
            }
        }
        if (!rows.isEmpty()) {
            out().println(hactl().printer().table(List.of("SETTING", "CURRENT", "NEW", "METHOD", "MEMBERS"), rows));
        }
        out().println("Steps:");
        for (int i = 0; i < view.steps().size(); i++) {
            out().println("  " + (i + 1) + ". " + view.steps().get(i));
        }
        if (!notices.isEmpty()) {
            out().println("Effects:");
            notices.forEach(notice -> out().println("  - " + notice));
        }
        out().println();
        out().flush();
    }

    private void printMessage(Fetched fetched, String message) throws CliException {
        if (hactl().isMachineOutput()) {
            hactl().print(fetched.body());
        } else {
            out().println(fetched.view().group() + ": " + message);
        }
        out().flush();
    }

    /** Fetches a view, and retries during a change of the leader. */
    private static Fetched get(AdminClient client, String path) throws CliException {
        long start = System.nanoTime();
        while (true) {
            try {
                String body = client.get(path);
                return new Fetched(client.read(body, TransitionView.class), body);
            } catch (CliException e) {
                boolean retriable = e.exitCode() == ExitCode.NO_LEADER
                        || e.exitCode() == ExitCode.UNREACHABLE
                        || e.exitCode() == ExitCode.INCOMPLETE;
                if (!retriable || System.nanoTime() - start > RETRY_NANOS) {
                    throw e;
                }
                pause();
            }
        }
    }

    private String planPath(String group) {
        return path(group) + "?plan=" + spec().name() + "&noSwitchover=" + noSwitchover + planParameters();
    }

    private static String path(String group) {
        return "/v1/groups/" + AdminClient.urlEncode(group) + "/transition";
    }

    private static void pause() throws CliException {
        MutatingCommand.sleep(POLL_MILLIS, "groups that have started continue; repeat the command to resume");
    }
}
