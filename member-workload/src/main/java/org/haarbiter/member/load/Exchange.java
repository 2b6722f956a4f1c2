package org.haarbiter.member.load;

/**
 * One HTTP request and its response in the {@link Ledger}. Each retry is an exchange of its own. Times are in ms since
 * the epoch.
 *
 * @param dueMillis when the request was scheduled; it was not sent earlier
 * @param respondedMillis when the response arrived, or the request failed
 * @param status the HTTP status code, or the reason why there was no response
 * @param account {@code PLATFORM/ACCOUNT}; empty for a read by ID
 * @param member the member in the request; for a lookup, the member in the response, or 0
 * @param stalenessMillis the staleness that the response declared; 0 if it declared none
 * @param degraded true if the response declared that the higher staleness bound of an outage applies
 */
public record Exchange(
        Kind request,
        long dueMillis,
        long respondedMillis,
        String status,
        String account,
        long member,
        long stalenessMillis,
        boolean degraded) {
    /** The kind of request. */
    public enum Kind {
        /** Binds an account. */
        BIND,
        /** Unbinds an account. */
        UNBIND,
        /** Reads a member by its ID. */
        READ,
        /** Looks up the member of an account, from any source. */
        LOOKUP,
        /** Looks up the member of an account, and demands the primary. */
        PRIMARY_LOOKUP
    }

    /** Whether the client got no definite result. 404 and 409 are definite. */
    public boolean failed() {
        return !status.equals("200") && !status.equals("404") && !status.equals("409");
    }

    Exchange completed(long atMillis, String newStatus, long newMember, long newStaleness, boolean newDegraded) {
        return new Exchange(request, dueMillis, atMillis, newStatus, account, newMember, newStaleness, newDegraded);
    }

    long latencyMillis() {
        return respondedMillis - dueMillis;
    }
}
