package org.haarbiter.cli.command.changes;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.io.PrintWriter;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.switching.AwaitSwitchCommand;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.ChangeView;
import org.haarbiter.common.api.ChangesView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.PlanView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "undo",
        description = "Reverses a change. Shows the plan and asks for confirmation. Works for a change of policy, DNS"
                + " records, endpoints, traffic classes or shared settings, and for a switchover, unless it has been superseded."
                + " Requires the same role as the change.")
public final class UndoCommand extends AwaitSwitchCommand {
    @Parameters(paramLabel = "ID", description = "The change, as listed by hactl changes.")
    private long id;

    @Option(names = "--dry-run", description = "Only show the plan.")
    private boolean dryRun;

    @Mixin
    private Confirmation confirmation = new Confirmation();

    @Override
    protected int run(AdminClient client) throws CliException {
        if (id < 1) {
            throw new CliException(ExitCode.USAGE, "ID: " + id + " (must be 1 or more)");
        }
        checkReason();
        AdminCommand undo = new AdminCommand.Undo(id, user(), reason());
        String body = client.post("/v1/plans", AdminCommandBinder.write(undo)).body();
        CommandResult plan = client.read(body, CommandResult.class);
        if (!plan.accepted()) {
            throw new CliException(ExitCode.REJECTED, "rejected: " + plan.message(), body);
        }
        ChangeView change = client.read(client.get("/v1/changes?id=" + id), ChangesView.class)
                .changes()
                .get(0);
        String oldPrimary = change.values().stream()
                .filter(value -> value.name().equals("primary"))
                .map(ChangeView.ChangedValue::before)
                .findFirst()
                .orElse("");
        printPlan(client, change, oldPrimary);
        if (dryRun) {
            if (hactl().isMachineOutput()) {
                hactl().print(body);
            }
            return ExitCode.OK;
        }
        confirmation.require(hactl(), "This reverses change " + id + ".", Long.toString(id));
        if (!oldPrimary.isEmpty()) {
            return runSwitch(client, change.group(), oldPrimary, undo, (before, after) -> after.equals(oldPrimary));
        }
        send(client, undo);
        return ExitCode.OK;
    }

    private void printPlan(AdminClient client, ChangeView change, String oldPrimary) throws CliException {
        PrintWriter out = hactl().isMachineOutput() ? hactl().context().err() : out();
        out.println("Plan to undo change " + ChangesCommand.heading(change));
        ChangesCommand.printValues(out, change, true);
        if (!oldPrimary.isEmpty()) {
            PlanView plan = client.read(
                    client.get("/v1/groups/" + urlEncode(change.group()) + "/plan?kind=switchover&to="
                            + urlEncode(oldPrimary)),
                    PlanView.class);
            // During a change freeze an ordinary switchover has no plan, but its undo is allowed.
            if (plan.accepted()) {
                out.println("    Data loss: " + plan.loss());
                out.println("    Outage:    " + plan.outage().description());
                plan.warnings().forEach(warning -> out.println("    Warning:   " + warning));
            }
        }
        out.flush();
    }
}
