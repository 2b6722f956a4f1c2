package org.haarbiter.agent.engine.mysql.client;

/**
 * Statements that one operation waits for in several intervals, escalating in between. Running the same instance again
 * after a timeout resumes the wait for the outstanding response. Sending the statements again would discard that
 * response, so statements that take longer than one interval would never be seen to succeed or fail.
 *
 * <p>Instances are compared by identity. Create one for each operation: the response to an earlier operation's
 * statements is stale, even if their text is the same.
 */
public final class ResumableQuery {
    private final String sql;
    private final int maxRowBytes;

    /** Wraps statements that are separated by semicolons. */
    public ResumableQuery(String sql) {
        this(sql, Integer.MAX_VALUE);
    }

    /**
     * Wraps statements whose last column may exceed the agent's heap, such as the text of a client's statement.
     *
     * @param maxRowBytes the rest of a longer row is discarded, and its last value ends with
     *     {@link QueryResult#TRUNCATED}. The other columns must fit
     */
    public ResumableQuery(String sql, int maxRowBytes) {
        this.sql = sql;
        this.maxRowBytes = maxRowBytes;
    }

    int maxRowBytes() {
        return maxRowBytes;
    }

    String sql() {
        return sql;
    }
}
