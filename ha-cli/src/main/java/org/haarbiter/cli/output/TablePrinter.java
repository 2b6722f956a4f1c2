package org.haarbiter.cli.output;

import com.github.freva.asciitable.AsciiTable;
import com.github.freva.asciitable.Column;
import com.github.freva.asciitable.HorizontalAlign;
import com.github.freva.asciitable.OverflowBehaviour;
import com.github.freva.asciitable.Styler;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import org.haarbiter.common.report.OutageFormat;
import org.jspecify.annotations.Nullable;

/** Formats borderless tables and optionally coloured text. */
public record TablePrinter(boolean colored) {
    private static final String RED = "31";
    private static final String GREEN = "32";
    private static final String YELLOW = "33";
    private static final int MAX_CELL_WIDTH = 400;

    /** Colours a state by its severity. */
    public String state(String value) {
        return switch (value.strip()) {
            case "ok", "running", "leader", "current", "matches", "completed", "fires" -> colorize(GREEN, value);
            case "down", "dead", "hung", "unreachable", "critical", "stops" -> colorize(RED, value);
            case "degraded",
                    "switching",
                    "not-adopted",
                    "observed",
                    "paused",
                    "pending",
                    "unknown",
                    "blocked",
                    "inaccessible",
                    "stopping",
                    "starting",
                    "differs",
                    "aborted",
                    "superseded",
                    "in-progress",
                    "blocks",
                    "warning",
                    "out-of-sync" -> colorize(YELLOW, value);
            default -> value;
        };
    }

    /** Colours a message as a warning. */
    public String problem(String message) {
        return colorize(YELLOW, message);
    }

    /** Emphasizes a heading. */
    public String bold(String text) {
        return colorize("1", text);
    }

    private String colorize(String code, String text) {
        return colored && !text.isBlank() ? "\u001b[" + code + "m" + text + "\u001b[0m" : text;
    }

    /** Colours a table cell. The padding stays uncoloured, so that lines can be trimmed. */
    private String colorCell(String padded) {
        String value = padded.strip();
        return value.isEmpty() ? padded : padded.replace(value, state(value));
    }

    /** Formats a table. Columns are as wide as needed and never cut, so that names can be copied from them. */
    public String table(List<String> headers, List<List<String>> rows) {
        Column[] columns = headers.stream()
                .map(header -> new Column()
                        .header(header)
                        .headerAlign(HorizontalAlign.LEFT)
                        .dataAlign(HorizontalAlign.LEFT)
                        .maxWidth(MAX_CELL_WIDTH, OverflowBehaviour.NEWLINE))
                .toArray(Column[]::new);
        Object[][] data = rows.stream().map(List::toArray).toArray(Object[][]::new);
        String text = AsciiTable.builder()
                .border(AsciiTable.NO_BORDERS)
                .styler(new Styler() {
                    @Override
                    public List<String> styleCell(Column column, int row, int col, List<String> lines) {
                        return lines.stream().map(TablePrinter.this::colorCell).toList();
                    }
                })
                .data(columns, data)
                .asString();
        StringBuilder trimmed = new StringBuilder();
        text.lines()
                .filter(line -> !line.isBlank())
                .forEach(line -> trimmed.append((line.startsWith(" ") ? line.substring(1) : line).stripTrailing())
                        .append('\n'));
        return trimmed.toString();
    }

    /** Formats a duration, such as 850 ms, 4.2 s, 3 min or 5 h; a dash if it is unknown. */
    public static String duration(@Nullable Long millis) {
        return OutageFormat.duration(millis);
    }

    /** Formats a Unix timestamp to the second, in the local time zone. */
    public static String dateTime(long timestampMillis) {
        // Not a constant, because most commands print no time and would pay for loading the formatter.
        return Instant.ofEpochMilli(timestampMillis)
                .atZone(ZoneId.systemDefault())
                .format(DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss", Locale.ROOT));
    }

    /** Appends spaces until the text has at least this width. */
    public static String padRight(String text, int width) {
        return text + " ".repeat(Math.max(0, width - text.length()));
    }

    /** The text, or a dash if it is empty. */
    public static String orDash(String text) {
        return text.isEmpty() ? "-" : text;
    }
}
