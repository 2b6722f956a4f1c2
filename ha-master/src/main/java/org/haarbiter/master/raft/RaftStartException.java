package org.haarbiter.master.raft;

import org.jspecify.annotations.Nullable;

/** Thrown when the replicated log cannot start; the message is for the operator. */
public final class RaftStartException extends Exception {
    /** What to do about a log that this master cannot repair. */
    static final String DAMAGE_REMEDY =
            "If a majority of the masters works, run 'hactl master remove' for this one, then 'ha-master reset',"
                    + " start it, and run 'hactl master add'. Otherwise stop all masters, and run 'ha-master recover' on one whose log"
                    + " 'ha-master recover --dry-run' can read, or 'ha-master restore' with a backup.";

    private static final long serialVersionUID = 1L;

    /** Creates the exception with a message and an optional cause. */
    public RaftStartException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
