package org.haarbiter.agent.engine.mysql.client;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.common.model.text.TextSanitizer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the statements of one {@link MysqlConnection} that change the server, without passwords. Every statement that is
 * not known to be read-only counts as a change. One thread at a time.
 */
final class SqlChangeLog {
    private static final Logger LOG = LoggerFactory.getLogger(SqlChangeLog.class);

    /** Matches the beginning of a query, or of a statement that sets only variables of its own session. */
    private static final Pattern READ_ONLY = Pattern.compile("\\s*(SELECT |SHOW |DO |CALL "
            + Pattern.quote(SqlAccounts.EVENTS_PROCEDURE) + "|SET (?!.*GLOBAL )(SESSION |@\\w)|$)");

    /**
     * A request that the server keeps rejecting is logged once per interval; a failed step is retried ten times a
     * second.
     */
    private static final long REPEAT_INTERVAL_NANOS = 10_000_000_000L;

    private String lastChanges = "";
    private long loggedNanos;
    private boolean lastWasChange;
    private boolean rejected;

    /** Logs the changes in a request that was just sent. */
    void onSent(String sql) {
        String changes = changes(sql);
        lastWasChange = !changes.isEmpty();
        if (!lastWasChange) {
            return;
        }
        long now = System.nanoTime();
        if (!rejected || !changes.equals(lastChanges) || now - loggedNanos >= REPEAT_INTERVAL_NANOS) {
            LOG.info("changing the server: {}", changes);
            loggedNanos = now;
        }
        lastChanges = changes;
        rejected = false;
    }

    /** Records that the server has rejected the last request. */
    void onRejected() {
        rejected |= lastWasChange;
    }

    /** The statements of a request that change the server, as one line without passwords; empty if there are none. */
    static String changes(String sql) {
        List<String> changes = new ArrayList<>();
        int start = 0;
        char quote = 0;
        boolean escaped = false;
        for (int i = 0; i <= sql.length(); i++) {
            char c = i < sql.length() ? sql.charAt(i) : ';';
            if (i == sql.length() || (quote == 0 && c == ';')) {
                if (!READ_ONLY.matcher(sql).region(start, i).lookingAt()) {
                    changes.add(TextSanitizer.sanitize(
                            PasswordRedactor.redactSql(sql.substring(start, i).strip())));
                }
                start = i + 1;
            } else if (escaped) {
                escaped = false;
            } else if (quote == '\'' && c == '\\') {
                escaped = true;
            } else if (c == quote) {
                quote = 0;
            } else if (quote == 0 && (c == '\'' || c == '`')) {
                quote = c;
            }
        }
        return String.join("; ", changes);
    }
}
