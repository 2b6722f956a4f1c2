package org.haarbiter.common.model.report;

import org.haarbiter.common.model.text.TextSanitizer;

/**
 * Why an agent's server could not replicate from another server of the group.
 *
 * @param reason the cause and the remedy; contains no password
 * @param rejected true if the server is reachable but rejects the replication account, which only an operator can fix
 */
public record ConnectivityFailure(String reason, boolean rejected) {
    /** Sanitizes the reason, because parts of it come from other hosts. */
    public ConnectivityFailure {
        reason = TextSanitizer.sanitize(reason);
    }

    /** The server is down, or not reachable at its advertised address. */
    public static ConnectivityFailure unreachable(String reason) {
        return new ConnectivityFailure(reason, false);
    }

    /** The server rejects the replication account. */
    public static ConnectivityFailure rejected(String reason) {
        return new ConnectivityFailure(reason, true);
    }
}
