package org.haarbiter.cli.command.groups;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.EnrollmentsView;
import org.haarbiter.common.api.EnrollmentsView.PasswordInfo;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.ProblemCode;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "rotate-password",
        description = "Replaces a group's replication password while writes continue. Waits until no running server"
                + " accepts the old one.")
final class RotatePasswordCommand extends MutatingCommand {
    private static final long POLL_MILLIS = 300;
    private static final String CONTINUES = "the rotation continues in the background";

    @Parameters(index = "0", paramLabel = "GROUP", description = "The group.")
    private String group = "";

    @Option(
            names = "--wait-timeout",
            paramLabel = "SECONDS",
            defaultValue = "120",
            description = "The maximum time to wait (default: ${DEFAULT-VALUE}).")
    private int waitSeconds;

    @Override
    protected int run(AdminClient client) throws CliException {
        if (waitSeconds < 1) {
            throw new CliException(ExitCode.USAGE, "--wait-timeout: " + waitSeconds + " (must be at least 1)");
        }
        send(client, new AdminCommand.RotatePassword(group, user(), reason()));
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(waitSeconds);
        String shownStep = "";
        while (true) {
            PasswordInfo password =
                    client.read(client.get(ENROLLMENTS_PATH), EnrollmentsView.class).passwords().stream()
                            .filter(each -> each.group().equals(group))
                            .findFirst()
                            .orElseThrow(() ->
                                    new CliException(ExitCode.INCOMPLETE, "the masters have no password for " + group));
            if (!password.step().equals(shownStep)) {
                shownStep = password.step();
                print(describe(password.step()));
            }
            List<MemberView> waiting = fetchGroup(client, group).members().stream()
                    .filter(member -> password.waitingFor().contains(member.name()))
                    .toList();
            if (password.step().equals("drop") && waiting.stream().allMatch(RotatePasswordCommand::isDown)) {
                printResult(password);
                return ExitCode.OK;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw new CliException(ExitCode.INCOMPLETE, timeoutMessage(password, waiting));
            }
            sleep(POLL_MILLIS, CONTINUES);
        }
    }

    private static boolean isDown(MemberView member) {
        return !List.of("running", "blocked", "inaccessible").contains(member.state());
    }

    private static String describe(String step) {
        return switch (step) {
            case "create" -> "creating the new account on each server";
            case "switch" -> "reconnecting the replicas, one at a time";
            default -> "disabling the old account, and closing its sessions";
        };
    }

    private void printResult(PasswordInfo password) {
        print("the replication password of " + group + " is replaced");
        for (String member : password.waitingFor()) {
            hactl().context()
                    .err()
                    .println("hactl: " + member
                            + " is down; its server accepts the old password until both it and its agent run again");
        }
    }

    private static String timeoutMessage(PasswordInfo password, List<MemberView> waiting) {
        StringBuilder message = new StringBuilder("the old password may still work: " + CONTINUES + ", and waits for "
                + String.join(", ", password.waitingFor()));
        for (MemberView member : waiting) {
            message.append("\n")
                    .append(member.name())
                    .append(" is ")
                    .append(member.state())
                    .append('.');
            member.problems().stream()
                    .filter(problem -> problem.code() == ProblemCode.REPLICATION_PASSWORD_FAILED)
                    .forEach(problem -> message.append(' ').append(problem.text()));
        }
        return message.toString();
    }

    private void print(String line) {
        if (!hactl().isMachineOutput()) {
            out().println(line);
            out().flush();
        }
    }
}
