package org.haarbiter.agent.engine.mysql.rebuild;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.common.model.text.TextSanitizer;
import org.jspecify.annotations.Nullable;

/**
 * Describes transactions from the lines that {@code mysqlbinlog} prints for them without {@code -v}. Every viewer of
 * the masters can read the descriptions, so a statement is cut before its first value. Not thread-safe.
 */
final class BinlogTextParser {
    /**
     * The script of the package mysql-server of Debian and Ubuntu runs this through {@code --init-file} at each update,
     * which {@code super_read_only} does not stop. It sets a local account to what it already is, and every host's
     * package does the same, so no member needs another's copy of it.
     */
    private static final String PACKAGE_STATEMENT =
            "ALTER USER 'debian-sys-maint'@'localhost' IDENTIFIED WITH 'auth_socket' AS 'root'";

    private static final String DELIMITER = "/*!*/;";
    private static final Pattern EVENT = Pattern.compile("#\\d{6} [^\\t]*\\t(\\w+):? ?(.*)");
    private static final Pattern OPENS_TRANSACTION = Pattern.compile("BEGIN|XA START .*");
    private static final Pattern ENDS_TRANSACTION = Pattern.compile("COMMIT|ROLLBACK");
    private static final Pattern MAINTENANCE = Pattern.compile("(?i)(FLUSH|ANALYZE|OPTIMIZE) .*");

    /** The part of a statement that has no value: up to the first literal, except for the name of an account. */
    private static final Pattern WITHOUT_VALUES = Pattern.compile(
            "(?i)((CREATE|ALTER|DROP) USER '[^']*'@'[^']*'|([^'\"=(]*?(?=\\bVALUES?\\b|\\bWHERE\\b|['\"=(]|$)))");

    private static final int MAX_STATEMENT_LENGTH = 120;

    private final MysqlErrantTransactions wanted;
    private final List<String> statements = new ArrayList<>();
    private MysqlGtidSet found = MysqlGtidSet.parse("");
    private MysqlGtidSet harmless = MysqlGtidSet.parse("");
    private boolean changedData;

    /** The current transaction; empty between two. */
    private String gtid = "";

    /** True once the current transaction is known to have more than one event. */
    private boolean opened;

    private final Map<String, String> tablesById = new HashMap<>();

    /** The statement of the current query event so far; null outside such an event. */
    private @Nullable String query;

    BinlogTextParser(MysqlGtidSet gtids) {
        this.wanted = new MysqlErrantTransactions(gtids);
    }

    /** Processes the next line. Returns false once all transactions are complete. */
    boolean onLine(String line) {
        if (query != null) {
            onQueryLine(query, line);
        } else if (!line.startsWith("# ")) {
            String next = wanted.parseGtid(line);
            Matcher event = EVENT.matcher(line);
            if (next != null) {
                gtid = next;
                opened = false;
                tablesById.clear();
                found = found.union(MysqlGtidSet.parse(next));
            } else if (!gtid.isEmpty() && event.matches()) {
                onEvent(event.group(1), event.group(2));
            }
        }
        return !gtid.isEmpty() || found.transactions() < wanted.gtids().transactions();
    }

    private void onEvent(String type, String details) {
        if (type.equals("Query")) {
            query = "";
        } else if (type.equals("Xid")) {
            gtid = "";
        } else if (type.equals("Table_map")) {
            tablesById.put(
                    details.replaceFirst(".* mapped to number (\\d+).*", "$1"),
                    details.replaceFirst(" mapped to number .*", ""));
        } else if (type.contains("_rows")) {
            String verb = type.startsWith("Write")
                    ? "inserted rows into "
                    : type.startsWith("Delete") ? "deleted rows from " : "updated rows of ";
            changedData = true;
            describe(verb + tablesById.getOrDefault(details.replaceFirst("table id (\\d+).*", "$1"), "a table"));
        }
    }

    private void onQueryLine(String text, String line) {
        if (line.equals(DELIMITER)) {
            query = null;
            onStatement(text.strip());
        } else if (text.isEmpty() ? !line.endsWith(DELIMITER) : text.length() <= MAX_STATEMENT_LENGTH) {
            // The session's settings come first, each with its delimiter on the same line.
            query = text + line + " ";
        }
    }

    private void onStatement(String statement) {
        if (OPENS_TRANSACTION.matcher(statement).matches()) {
            opened = true;
            return;
        }
        boolean ends = ENDS_TRANSACTION.matcher(statement).matches();
        if (!opened && statement.equals(PACKAGE_STATEMENT)) {
            harmless = harmless.union(MysqlGtidSet.parse(gtid));
            describe(statement);
        } else if (!ends) {
            changedData |= !MAINTENANCE.matcher(statement).matches();
            Matcher shown = WITHOUT_VALUES.matcher(statement);
            String start = shown.lookingAt() ? shown.group().strip() : "";
            describe(TextSanitizer.truncate(start, MAX_STATEMENT_LENGTH) + (start.equals(statement) ? "" : " ..."));
        }
        gtid = opened && !ends ? gtid : "";
    }

    private void describe(String change) {
        String text = gtid + " " + change;
        if (statements.size() < ErrantInspection.MAX_STATEMENTS && !statements.contains(text)) {
            statements.add(text);
        }
    }

    /** What the lines so far have shown. */
    ErrantInspection result() {
        String gtids = wanted.gtids().toString();
        MysqlGtidSet missing = wanted.gtids().minus(found);
        return missing.isEmpty()
                ? new ErrantInspection(gtids, true, "", statements, changedData, harmless.toString())
                : ErrantInspection.failed(gtids, "the binary logs do not have " + missing.abbreviated());
    }
}
