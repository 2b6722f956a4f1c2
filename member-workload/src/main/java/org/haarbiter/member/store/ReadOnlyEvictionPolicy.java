package org.haarbiter.member.store;

import com.zaxxer.hikari.SQLExceptionOverride;
import java.sql.SQLException;

/**
 * Evicts connections to a read-only server. A server that was manually made read-only keeps its connections, which are
 * then useless. Instantiated by HikariCP.
 */
public final class ReadOnlyEvictionPolicy implements SQLExceptionOverride {
    private static final int READ_ONLY = 1290;
    private static final int READ_ONLY_MODE = 1836;

    @java.lang.Override
    public SQLExceptionOverride.Override adjudicate(SQLException e) {
        return e.getErrorCode() == READ_ONLY || e.getErrorCode() == READ_ONLY_MODE
                ? SQLExceptionOverride.Override.MUST_EVICT
                : SQLExceptionOverride.Override.CONTINUE_EVICT;
    }
}
