package org.haarbiter.member.migration;

/** The migration does not allow writes at the moment. The client should retry with the same key. */
public final class WritesHeldException extends RuntimeException {
    private static final long serialVersionUID = 1;

    WritesHeldException(String message) {
        super(message);
    }
}
