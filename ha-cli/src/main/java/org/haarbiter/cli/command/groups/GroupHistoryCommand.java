package org.haarbiter.cli.command.groups;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.SwitchView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "history",
        description = "Lists a group's primaries, newest first. Shows the time, epoch and reason of each, as far back"
                + " as the leader's audit log reaches.")
final class GroupHistoryCommand extends ArbiterCommand {

    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Override
    protected int run(AdminClient client) throws CliException {
        return show(client, "/v1/log?limit=1000&since=1&group=" + urlEncode(group), AuditLogView.class, this::print);
    }

    private void print(AuditLogView log) {
        List<List<String>> rows = new ArrayList<>();
        long end = System.currentTimeMillis();
        boolean isCurrent = true;
        for (SwitchView switchView : log.switches()) {
            // An unfinished switch produced no primary; after an aborted one, the old primary continued at its epoch.
            boolean finished = switchView.outcome().equals("completed")
                    || switchView.outcome().equals("aborted");
            if (!finished || switchView.to().isEmpty()) {
                continue;
            }
            long start = switchView.startedAtMillis() + Objects.requireNonNullElse(switchView.durationMillis(), 0L);
            rows.add(List.of(
                    TablePrinter.dateTime(start),
                    switchView.to(),
                    Long.toString(switchView.epoch()),
                    TablePrinter.duration(Math.max(0, end - start)) + (isCurrent ? " so far" : ""),
                    switchView.outcome().equals("aborted") ? "aborted" : switchView.kind(),
                    switchView.origin().actor(),
                    switchView.origin().cause()));
            end = switchView.startedAtMillis();
            isCurrent = false;
        }
        if (rows.isEmpty()) {
            out().println("The audit log records no primary of group '" + log.group() + "'.");
            return;
        }
        out().print(hactl().printer()
                .table(List.of("SINCE", "PRIMARY", "EPOCH", "DURATION", "TYPE", "ACTOR", "REASON"), rows));
        if (log.hasMore()) {
            out().println("(for older entries: hactl log " + log.group() + " --until DURATION)");
        }
    }
}
