package org.haarbiter.member.core;

import org.jspecify.annotations.Nullable;

/** A shard did not respond, or could not execute a request. */
public final class ShardException extends Exception {
    private static final long serialVersionUID = 1;

    private final String group;
    private final boolean outcomeUnknown;
    private final boolean lockConflict;

    /**
     * Creates the exception for one group.
     *
     * @param outcomeUnknown whether the request may have been executed anyway
     */
    public ShardException(String group, boolean outcomeUnknown, String message, @Nullable Throwable cause) {
        this(group, outcomeUnknown, false, message, cause);
    }

    private ShardException(
            String group, boolean outcomeUnknown, boolean lockConflict, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.group = group;
        this.outcomeUnknown = outcomeUnknown;
        this.lockConflict = lockConflict;
    }

    /** Creates the exception for a row that another transaction or request holds. */
    public static ShardException lockConflict(
            String group, boolean outcomeUnknown, String message, @Nullable Throwable cause) {
        return new ShardException(group, outcomeUnknown, true, message, cause);
    }

    /** Whether a row was locked, which does not mean that the group is unhealthy. */
    public boolean isLockConflict() {
        return lockConflict;
    }

    /** The group that did not respond. */
    public String group() {
        return group;
    }

    /** Whether the request may have been executed anyway. Only a retry with the same token reveals the outcome. */
    public boolean outcomeUnknown() {
        return outcomeUnknown;
    }
}
