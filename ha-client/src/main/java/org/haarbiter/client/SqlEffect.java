package org.haarbiter.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * What a statement does to its session, as far as its text shows. The drivers do not reliably expose the server's
 * transaction flag, and no server reports all session state. Whatever is not recognized counts as {@link Kind#OTHER}.
 * Immutable.
 */
final class SqlEffect {
    enum Kind {
        /** Starts no transaction, such as {@code SELECT 1}. */
        NEUTRAL,
        /** A query, or a statement on savepoints. */
        READ,
        WRITE,
        /** Commits implicitly. */
        DDL,
        BEGIN,
        COMMIT,
        ROLLBACK,
        /** Sets the default database or session variables to constants, so it can be repeated on another connection. */
        SETTING,
        /** Sets the characteristics of the next transaction. */
        NEXT_TRANSACTION,
        /** May begin or end transactions, and leave any state. */
        OTHER
    }

    private static final Pattern BEGIN = Pattern.compile("BEGIN( WORK)?|START TRANSACTION.*");
    private static final Pattern SAVEPOINT = Pattern.compile("(SAVEPOINT|RELEASE SAVEPOINT|ROLLBACK( WORK)? TO) .*");
    private static final Pattern USER_VARIABLE = Pattern.compile("(?<![@'])@(?!@)");
    private static final Pattern INSERT_ID =
            Pattern.compile("LAST_INSERT_ID ?\\( ?\\)|@@(\\w+\\.)?(LAST_INSERT_ID|IDENTITY)");

    /** Settings that affect more than the session, change how transactions end, or apply to one statement. */
    private static final Pattern SPECIAL_SETTING =
            Pattern.compile("\\b(GLOBAL|PERSIST|PERSIST_ONLY|PASSWORD|DEFAULT ROLE|STATEMENT"
                    + "|AUTOCOMMIT|COMPLETION_TYPE|GTID_\\w+|\\w*INSERT_ID|IDENTITY)\\b"
                    // A quoted name may be any of them.
                    + "|' ?:?=");

    /** A value that another session may compute differently. */
    private static final Pattern COMPUTED_VALUE = Pattern.compile("[(?]|=[^,]*@@");

    private static final Set<String> QUERIES = Set.of("SELECT", "TABLE", "VALUES", "DO");
    private static final Set<String> WRITES = Set.of("INSERT", "UPDATE", "DELETE", "REPLACE", "LOAD", "WITH");
    private static final Set<String> DESCRIPTIONS = Set.of("SHOW", "EXPLAIN", "DESCRIBE", "DESC");
    private static final Set<String> DEFINITIONS = Set.of("CREATE", "ALTER", "DROP", "TRUNCATE", "RENAME");

    final Kind kind;

    /**
     * True if it leaves state that another connection cannot be given: a user variable, a temporary table or a named
     * lock.
     */
    final boolean pins;

    final boolean changesDatabase;
    final boolean replacesInsertId;
    final boolean readsInsertId;
    final boolean readsSequence;

    /** True if it asks for a result of the statement before it, such as {@code FOUND_ROWS()}. */
    final boolean readsPrevious;

    private SqlEffect(String code) {
        kind = kindOf(code);
        pins = kind == Kind.OTHER
                || (code.indexOf('@') >= 0 && USER_VARIABLE.matcher(code).find())
                || code.contains("GET_LOCK")
                || (kind == Kind.DDL && code.contains("TEMPORARY"))
                || (kind == Kind.SETTING && COMPUTED_VALUE.matcher(code).find());
        readsInsertId = (code.contains("LAST_INSERT_ID") || code.contains("IDENTITY"))
                && INSERT_ID.matcher(code).find();
        replacesInsertId = code.startsWith("INSERT")
                || code.startsWith("REPLACE")
                || (code.contains("LAST_INSERT_ID") && !readsInsertId);
        changesDatabase = kind == Kind.SETTING && code.startsWith("USE");
        readsSequence = code.contains("LASTVAL(") || code.contains("PREVIOUS VALUE FOR");
        readsPrevious = code.contains("FOUND_ROWS(") || code.contains("ROW_COUNT(") || code.startsWith("SHOW WARNINGS");
    }

    /** The effects of the statements in this text, in their order. */
    static List<SqlEffect> of(String sql) {
        List<SqlEffect> effects = new ArrayList<>(1);
        for (String code : codeOf(sql).split(";", -1)) {
            if (!code.isBlank()) {
                effects.add(new SqlEffect(code.strip()));
            }
        }
        return effects;
    }

    private static Kind kindOf(String code) {
        int start = 0;
        while (start < code.length() && (code.charAt(start) == '(' || code.charAt(start) == ' ')) {
            start++;
        }
        int end = start;
        while (end < code.length() && Character.isLetter(code.charAt(end))) {
            end++;
        }
        String verb = code.substring(start, end);
        if (QUERIES.contains(verb)) {
            return code.equals("SELECT 1") ? Kind.NEUTRAL : Kind.READ;
        } else if (WRITES.contains(verb)) {
            return Kind.WRITE;
        } else if (DESCRIPTIONS.contains(verb) || SAVEPOINT.matcher(code).matches()) {
            return Kind.READ;
        } else if (DEFINITIONS.contains(verb)) {
            return Kind.DDL;
        } else if (BEGIN.matcher(code).matches()) {
            return Kind.BEGIN;
        } else if (code.equals("COMMIT") || code.equals("COMMIT WORK")) {
            return Kind.COMMIT;
        } else if (code.equals("ROLLBACK") || code.equals("ROLLBACK WORK")) {
            return Kind.ROLLBACK;
        } else if (code.startsWith("SET TRANSACTION ")) {
            return Kind.NEXT_TRANSACTION;
        }
        return verb.equals("USE")
                        || (verb.equals("SET") && !SPECIAL_SETTING.matcher(code).find())
                ? Kind.SETTING
                : Kind.OTHER;
    }

    /**
     * The text in upper case with single spaces, without comments, and with one apostrophe for each string or quoted
     * name.
     */
    private static String codeOf(String sql) {
        StringBuilder code = new StringBuilder();
        int i = 0;
        while (i < sql.length()) {
            char c = sql.charAt(i);
            int next = i + 1;
            if (c == '\'' || c == '"' || c == '`') {
                while (next < sql.length() && sql.charAt(next) != c) {
                    next += sql.charAt(next) == '\\' && c != '`' ? 2 : 1;
                }
                if (next >= sql.length()) {
                    // With NO_BACKSLASH_ESCAPES the server may have seen other statements.
                    return "?";
                }
                next++;
                c = '\'';
            } else if (c == '#' || (sql.startsWith("--", i) && (i + 2 == sql.length() || sql.charAt(i + 2) <= ' '))) {
                next = endOf(sql, "\n", i);
                c = ' ';
            } else if (sql.startsWith("/*!", i) || sql.startsWith("/*M!", i)) {
                // Whether the server executes this comment depends on its version.
                return "?";
            } else if (sql.startsWith("/*", i)) {
                next = endOf(sql, "*/", i + 2);
                c = ' ';
            }
            if (c > ' ') {
                code.append(Character.toUpperCase(c));
            } else if (code.length() > 0 && code.charAt(code.length() - 1) != ' ') {
                code.append(' ');
            }
            i = next;
        }
        return code.toString();
    }

    private static int endOf(String sql, String terminator, int from) {
        int index = sql.indexOf(terminator, from);
        return index < 0 ? sql.length() : index + terminator.length();
    }
}
