package org.haarbiter.agent.engine.mysql;

/** Formats values for use in SQL statements. */
final class SqlLiterals {
    private SqlLiterals() {}

    /** Returns the text as a quoted and escaped string literal. */
    static String quote(String text) {
        return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'";
    }
}
