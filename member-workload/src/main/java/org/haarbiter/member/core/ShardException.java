package org.haarbiter.member.core;

import org.jspecify.annotations.Nullable;

/** A shard did not respond. */
public final class ShardException extends Exception {
    private static final long serialVersionUID = 1;

    private final String group;
    private final boolean outcomeUnknown;

    /**
     * Creates the exception for one group.
     *
     * @param outcomeUnknown whether the request may have been executed anyway
     */
    public ShardException(String group, boolean outcomeUnknown, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.group = group;
        this.outcomeUnknown = outcomeUnknown;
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
