package org.haarbiter.member.core;

import org.jspecify.annotations.Nullable;

/** A shard has given no answer. */
public final class ShardException extends Exception {
    private static final long serialVersionUID = 1;

    private final String group;
    private final boolean outcomeUnknown;

    /**
     * Creates the exception for one group.
     *
     * @param outcomeUnknown whether the request may have been carried out all the same
     */
    public ShardException(String group, boolean outcomeUnknown, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.group = group;
        this.outcomeUnknown = outcomeUnknown;
    }

    /** The group whose server gave no answer. */
    public String group() {
        return group;
    }

    /** Whether the request may have been carried out all the same. Only repeating it with the same token tells. */
    public boolean outcomeUnknown() {
        return outcomeUnknown;
    }
}
