package org.haarbiter.member.migration.core;

/** A database rejected a write, because it was fenced in a later epoch. No member has changed. */
public final class StaleEpochException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** Creates the exception for a write of this epoch. */
    public StaleEpochException(String database, long epoch) {
        super(database + " no longer accepts writes of migration epoch " + epoch);
    }

    /** Creates the exception for a write that bypasses the change log, and so has no epoch. */
    public StaleEpochException(String database, Exception cause) {
        super(database + " rejects writes that bypass the migration's change log", cause);
    }
}
