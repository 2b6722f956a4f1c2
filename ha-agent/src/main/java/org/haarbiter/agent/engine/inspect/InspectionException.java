package org.haarbiter.agent.engine.inspect;

import java.net.UnknownHostException;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.jspecify.annotations.Nullable;

/** A server could not be inspected. The message is a sentence fragment for the operator, and contains no secret. */
public final class InspectionException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Why the inspection failed. */
    public enum Kind {
        /** No connection, or no valid response in time. */
        UNREACHABLE,
        /** The server rejected the login or an essential query. */
        DENIED,
        /** The arbiter cannot manage this server. */
        UNSUPPORTED
    }

    private final Kind kind;

    public InspectionException(Kind kind, String message, @Nullable Throwable cause) {
        super(TextSanitizer.sanitize(message), cause);
        this.kind = kind;
    }

    /** The exception for a connection that could not be opened. */
    public static InspectionException unreachable(Exception cause) {
        return new InspectionException(
                Kind.UNREACHABLE, cause instanceof UnknownHostException ? "unknown host" : ErrorText.of(cause), cause);
    }

    public Kind kind() {
        return kind;
    }
}
