package org.haarbiter.agent.engine.mysql.client;

/** Formats values for use in SQL statements. */
public final class SqlLiterals {
    private SqlLiterals() {}

    /** Returns the text as a quoted and escaped string literal. */
    public static String quote(String text) {
        return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'";
    }
}
