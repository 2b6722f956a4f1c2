package org.haarbiter.common.model;

import org.haarbiter.common.model.text.TextSanitizer;

/**
 * Why a replica beside an agent couldn't follow another server of the group.
 *
 * @param reason a sentence with what to do, without any password
 * @param rejected the server is there and refuses the account that replicas log in with. Waiting doesn't mend that; an operator must
 */
public record ConnectivityFailure(String reason, boolean rejected) {
    /** Makes the reason printable, since parts of it come from other hosts. */
    public ConnectivityFailure {
        reason = TextSanitizer.sanitize(reason);
    }

    /** The case of a server that is absent, or isn't at the address where others look for it. */
    public static ConnectivityFailure unreachable(String reason) {
        return new ConnectivityFailure(reason, false);
    }

    /** The case of a server that refuses the account. */
    public static ConnectivityFailure rejected(String reason) {
        return new ConnectivityFailure(reason, true);
    }
}
