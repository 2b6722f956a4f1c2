package org.haarbiter.member.migration.core;

/** A migration command was rejected. The message tells the operator why, and what to do. */
public final class MigrationException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** Creates the exception. */
    public MigrationException(String message) {
        super(message);
    }
}
