package org.haarbiter.cli;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.SwitchView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "history",
        description =
                "Who was primary when, under which epoch, and why; the newest first, as far back as the leader's switch"
                        + " log reaches.")
final class GroupHistoryCommand extends ArbiterCommand {
    private static final DateTimeFormatter MOMENT = DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss", Locale.ROOT);

    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Override
    int run(AdminClient client) throws CliException {
        return show(client, "/v1/log?limit=1000&since=1&group=" + segment(group), LogView.class, this::print);
    }

    private void print(LogView log) {
        List<List<String>> rows = new ArrayList<>();
        long end = System.currentTimeMillis();
        boolean now = true;
        for (SwitchView one : log.switches()) {
            // One that never came to its end made nobody primary; where it was given up the old one went on under its
            // epoch.
            boolean took = one.outcome().equals("completed") || one.outcome().equals("abandoned");
            if (!took || one.to().isEmpty()) {
                continue;
            }
            long start =
                    one.times().startedWallMillis() + Math.max(0, one.times().durationMillis());
            rows.add(List.of(
                    Instant.ofEpochMilli(start).atZone(ZoneId.systemDefault()).format(MOMENT),
                    one.to(),
                    Long.toString(one.epoch()),
                    Paint.duration(Math.max(0, end - start)) + (now ? " till now" : ""),
                    one.outcome().equals("abandoned") ? "stayed" : one.kind(),
                    one.origin().by(),
                    one.origin().cause()));
            end = one.times().startedWallMillis();
            now = false;
        }
        if (rows.isEmpty()) {
            out().println("The switch log names no primary of group '" + log.group() + "'.");
            return;
        }
        out().print(hactl().paint().table(List.of("SINCE", "PRIMARY", "EPOCH", "FOR", "HOW", "BY", "WHY"), rows));
        if (log.more()) {
            out().println("(there are older ones: hactl log " + log.group() + " --until DURATION)");
        }
    }
}
