package org.haarbiter.cli.command.diagnosis;

import static org.haarbiter.cli.client.AdminClient.urlEncode;
import static org.haarbiter.cli.output.TablePrinter.padRight;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.DurationParser;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.report.OutageFormat;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "log",
        description = {
            "Shows the audit log of switches and other events. For a switch, shows the write outage, the"
                    + " operator or rule that started it, the state of each member, the timed steps, and whether"
                    + " data was lost.",
            "By default, lists one switch per line, newest first; --switch, --full or --limit 1 show"
                    + " switches in full."
        })
public final class LogCommand extends ArbiterCommand {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss.SSS", Locale.ROOT);
    private static final int MAX_EVIDENCE_CHARS = 200;
    private static final int MAX_LIMIT = 1_000;
    private static final long POLL_MILLIS = 500;

    @Parameters(paramLabel = "GROUP", arity = "0..1", description = "Only this group's switches.")
    private @Nullable String group;

    @Option(
            names = "--limit",
            paramLabel = "N",
            defaultValue = "20",
            description = "The maximum number of switches to show (default: ${DEFAULT-VALUE}).")
    private int limit;

    @Option(
            names = "--switch",
            paramLabel = "EPOCH",
            description = "Only the switch of this epoch, in full. Needs GROUP.")
    private long epoch;

    @Option(names = "--full", description = "Show every switch in full.")
    private boolean full;

    @Option(
            names = "--since",
            paramLabel = "DURATION",
            description =
                    "Only entries that started within this duration: 90s, 15m, 12h, 7d. Limited to what the leader's audit log retains.")
    private @Nullable String since;

    @Option(
            names = "--until",
            paramLabel = "DURATION",
            description = "Only entries that started at least this long ago.")
    private @Nullable String until;

    @Option(
            names = "--kind",
            paramLabel = "KIND",
            description =
                    "Only these switches (failover, switchover, manual, adoption), or only events of this kind, such as"
                            + " member-out-of-sync.")
    private @Nullable String kind;

    @Option(
            names = "--actor",
            paramLabel = "NAME",
            description = "Only entries by a rule or operator whose name contains this text: PRIMARY_DEAD, alice.")
    private @Nullable String actor;

    @Option(
            names = "--member",
            paramLabel = "MEMBER",
            description = "Only switches from or to this member, and events about it.")
    private @Nullable String member;

    @Option(
            names = {"-f", "--follow"},
            description = {
                "Print new entries as they are logged, one per line, until interrupted. With --since, earlier entries"
                        + " are printed first."
            })
    private boolean follow;

    @Override
    protected int run(AdminClient client) throws CliException {
        if (limit < 1 || limit > MAX_LIMIT) {
            throw new CliException(ExitCode.USAGE, "--limit: " + limit + " (must be 1 to 1000)");
        }
        if (epoch < 0) {
            throw new CliException(ExitCode.USAGE, "--switch: " + epoch + " (must be an epoch, 1 or more)");
        }
        String groupName = group;
        if (follow && (full || epoch > 0)) {
            throw new CliException(ExitCode.USAGE, "--follow cannot be combined with --full or --switch");
        }
        if (follow && (until != null || kind != null || actor != null || member != null)) {
            throw new CliException(
                    ExitCode.USAGE, "--follow cannot be combined with --until, --kind, --actor or --member");
        }
        String duration = since;
        long sinceMillis =
                duration == null ? 0 : System.currentTimeMillis() - DurationParser.parseMillis("--since", duration);
        if (follow) {
            return follow(client, sinceMillis);
        }
        if (epoch > 0 && groupName == null) {
            throw new CliException(ExitCode.USAGE, "--switch needs a GROUP: every group counts its own epochs");
        }
        String path = "/v1/log?limit=" + limit + (groupName == null ? "" : "&group=" + urlEncode(groupName))
                + (epoch > 0 ? "&epoch=" + epoch : "")
                + (sinceMillis > 0 ? "&since=" + sinceMillis : "")
                + (until == null
                        ? ""
                        : "&until=" + (System.currentTimeMillis() - DurationParser.parseMillis("--until", until)))
                + parameter("kind", kind)
                + parameter("actor", actor)
                + parameter("member", member);
        return show(client, path, AuditLogView.class, this::print);
    }

    private static String parameter(String name, @Nullable String value) {
        return value == null ? "" : "&" + name + "=" + urlEncode(value);
    }

    /**
     * Prints log entries as they arrive. If no master is reachable or there is no leader, reports that once and keeps
     * polling.
     */
    private int follow(AdminClient client, long sinceMillis) throws CliException {
        String path = "/v1/log?limit=" + MAX_LIMIT
                + (group == null ? "" : "&group=" + urlEncode(Objects.requireNonNull(group)));
        long lastIndex = 0;
        boolean started = false;
        String failure = "";
        while (true) {
            try {
                String query = started ? "&after=" + lastIndex : "&since=" + sinceMillis;
                List<EventView> events = events(client.read(client.get(path + query), AuditLogView.class));
                for (EventView event : events) {
                    if (started || sinceMillis > 0) {
                        printEvent(event);
                    }
                    lastIndex = Math.max(lastIndex, event.index());
                }
                started = true;
                failure = "";
            } catch (CliException e) {
                if (e.exitCode() != ExitCode.UNREACHABLE && e.exitCode() != ExitCode.NO_LEADER) {
                    throw e;
                }
                if (!failure.equals(e.getMessage())) {
                    failure = String.valueOf(e.getMessage());
                    hactl().context().err().println("hactl: " + failure + "; waiting");
                }
            }
            out().flush();
            if (out().checkError()) {
                return ExitCode.OK; // the reader closed the pipe
            }
            MutatingCommand.sleep(POLL_MILLIS, "stopped following the log");
        }
    }

    /** All events, in the order of the log. */
    private static List<EventView> events(AuditLogView log) {
        List<EventView> events = new ArrayList<>(log.events());
        log.switches().forEach(switchView -> events.addAll(switchView.events()));
        events.sort(Comparator.comparingLong(EventView::index));
        return events;
    }

    private void printEvent(EventView event) throws CliException {
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(event));
        } else {
            out().println(formatEvent(event));
        }
    }

    private static String formatEvent(EventView event) {
        return TablePrinter.dateTime(event.timestampMillis()) + "  "
                + (event.group().isEmpty() ? "the fleet" : event.group())
                + (event.epoch() > 0 ? "@" + event.epoch() : "") + "  " + event.kind() + "  " + event.message() + "  ("
                + event.actor() + ")";
    }

    private void print(AuditLogView log) throws CliException {
        if (epoch > 0 && log.switches().isEmpty()) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "no switch of epoch " + epoch + " of group '" + log.group()
                            + "' is in the leader's audit log (another master's file may have older entries)");
        }
        if (epoch > 0 || full || limit == 1) {
            boolean first = true;
            for (SwitchView switchView : log.switches()) {
                if (!first) {
                    out().println();
                }
                first = false;
                printFull(switchView);
            }
        } else {
            printLines(log);
        }
        if (log.hasMore() && limit > 1) {
            out().println("(for older entries: --limit N)");
        } else if (log.truncatedAtMillis() > 0 && !log.hasMore()) {
            out().println("(entries before " + TablePrinter.dateTime(log.truncatedAtMillis())
                    + " were not searched; use --since DURATION)");
        }
    }

    private void printLines(AuditLogView log) {
        if (log.switches().isEmpty() && log.events().isEmpty()) {
            out().println(
                            since == null && until == null && kind == null && actor == null && member == null
                                    ? "The audit log is empty."
                                    : "The audit log has no matching entries.");
            return;
        }
        List<List<String>> rows = new ArrayList<>();
        for (SwitchView switchView : log.switches()) {
            List<String> outage = OutageFormat.cells(switchView.outage());
            rows.add(List.of(
                    TablePrinter.dateTime(switchView.startedAtMillis()),
                    switchView.group(),
                    outage.get(0),
                    outage.get(1),
                    outage.get(2),
                    Long.toString(switchView.epoch()),
                    kind(switchView),
                    TablePrinter.orDash(switchView.from()),
                    TablePrinter.orDash(switchView.to()),
                    switchView.outcome(),
                    switchView.dns(),
                    switchView.origin().actor()));
        }
        if (!rows.isEmpty()) {
            out().print(hactl().printer()
                    .table(
                            List.of(
                                    "TIME",
                                    "GROUP",
                                    "OUTAGE",
                                    "DETECTION",
                                    "DURATION",
                                    "EPOCH",
                                    "KIND",
                                    "FROM",
                                    "TO",
                                    "OUTCOME",
                                    "DNS",
                                    "ACTOR"),
                            rows));
        }
        if (!log.events().isEmpty()) {
            out().println(rows.isEmpty() ? "Events:" : "\nOther events:");
            for (EventView event : log.events()) {
                out().println("  " + TablePrinter.dateTime(event.timestampMillis()) + "  "
                        + (event.group().isEmpty() ? "the fleet" : event.group()) + "  " + event.kind() + "  "
                        + event.message()
                        + "  (" + event.actor() + ")");
            }
        }
    }

    private void printFull(SwitchView switchView) {
        TablePrinter printer = hactl().printer();
        out().println(printer.bold(
                        "Group " + switchView.group() + ", epoch " + switchView.epoch() + ": " + kind(switchView)
                                + (switchView.from().isEmpty() ? "" : " from " + switchView.from())
                                + (switchView.to().isEmpty() ? "" : " to " + switchView.to()))
                + ": " + printer.state(switchView.outcome())
                + (switchView.dns().equals("none") ? "" : ", DNS " + printer.state(switchView.dns())));
        OutageView outage = switchView.outage();
        if (outage != null) {
            out().println("  Outage:   " + describe(outage, switchView.outcome()));
        }
        out().println("  Actor:    " + switchView.origin().actor());
        out().println("  Reason:   " + switchView.origin().cause()
                + (switchView.origin().trigger().isEmpty()
                        ? ""
                        : " (" + switchView.origin().trigger() + ")"));
        DataLoss loss = switchView.safety().loss();
        String accepted = switchView.safety().dataLossAccepted()
                ? "an operator accepted that acknowledged writes may be lost"
                : "";
        if (loss != null) {
            String text = loss.describe() + (accepted.isEmpty() ? "" : " (" + accepted + ")");
            out().println("  Loss:     " + (loss.mayLoseWrites() ? printer.problem(text) : text));
        } else if (!accepted.isEmpty()) {
            out().println("  Loss:     " + printer.problem(accepted));
        }
        if (!switchView.safety().proof().isEmpty()) {
            Proof.Basis basis = switchView.safety().basis();
            out().println("  Proof:    " + switchView.safety().proof()
                    + (basis == null ? "" : " (" + basis.label() + ")"));
        }
        if (!switchView.safety().targetPosition().isEmpty()) {
            out().println("  Position: " + switchView.safety().targetPosition());
        }
        if (!switchView.evidence().isEmpty()) {
            out().println("  Observed at the start:");
            switchView
                    .evidence()
                    .forEach((member, observation) -> out().println("    " + member + ": " + truncate(observation)));
        }
        out().println("  Steps:");
        for (EventView event : switchView.events()) {
            long offsetMillis = event.timestampMillis() - switchView.startedAtMillis();
            out().println("    " + formatTime(event.timestampMillis()) + "  "
                    + padLeft((offsetMillis < 0 ? "" : "+") + offsetMillis + " ms", 9) + "  "
                    + padRight(event.kind(), 16) + "  " + event.message()
                    + (event.actor().equals("arbiter")
                                    || event.actor().equals(switchView.origin().actor())
                            ? ""
                            : "  (" + event.actor() + ")"));
            // The event's message quotes a hook's output, but only the end of a long one.
            if (!Boolean.parseBoolean(event.details().get("output_quoted"))) {
                event.details().getOrDefault("output", "").lines().forEach(line -> out().println("      | " + line));
            }
            Map<String, String> observations = new TreeMap<>();
            event.details().forEach((name, value) -> {
                if (name.startsWith("reported_") && !event.kind().equals("switch-started")) {
                    observations.put(name.substring("reported_".length()), value);
                }
            });
            observations.forEach(
                    (member, observation) -> out().println("      observed " + member + ": " + truncate(observation)));
        }
        if (!switchView.phasesMillis().isEmpty()) {
            out().println("  Measured by the leader:");
            switchView
                    .phasesMillis()
                    .forEach((phase, millis) -> out().println("    " + padRight(phase, 20) + "  "
                            + padLeft(String.format(Locale.ROOT, "%.1f ms", millis), 12)));
        }
    }

    private static String kind(SwitchView switchView) {
        return switchView.kind() + (switchView.origin().drill() ? " (drill)" : "");
    }

    private static String describe(OutageView outage, String outcome) {
        if (outage.totalMillis() == null) {
            return "no writes since " + formatTime(outage.startedAtMillis())
                    + (outage.lowerBound() ? " or earlier" : "")
                    + (outcome.equals("superseded") ? "; a later switch continues this outage" : "");
        }
        Long dnsDelay = outage.dnsDelayMillis();
        return OutageFormat.summary(outage)
                + (dnsDelay == null || dnsDelay == 0
                        ? ""
                        : "; DNS was confirmed " + TablePrinter.duration(dnsDelay) + " later");
    }

    private static String truncate(String evidence) {
        return evidence.length() <= MAX_EVIDENCE_CHARS
                ? evidence
                : evidence.substring(0, MAX_EVIDENCE_CHARS) + "... (-o json shows the full text)";
    }

    private static String padLeft(String text, int width) {
        return " ".repeat(Math.max(0, width - text.length())) + text;
    }

    private static String formatTime(long timestampMillis) {
        return Instant.ofEpochMilli(timestampMillis)
                .atZone(ZoneId.systemDefault())
                .format(TIME);
    }
}
