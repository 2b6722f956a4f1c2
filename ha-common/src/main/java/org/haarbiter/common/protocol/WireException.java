package org.haarbiter.common.protocol;

import org.haarbiter.common.model.text.TextSanitizer;

/**
 * A link protocol violation. The message gives the field, its value and the constraint. The value comes from another
 * host and is logged, so it is truncated and sanitized.
 */
public final class WireException extends Exception {
    /** Creates the exception from a complete message. */
    public WireException(String message) {
        super(TextSanitizer.sanitize(
                message.length() > WireLimits.MAX_TEXT ? message.substring(0, WireLimits.MAX_TEXT) + "..." : message));
    }

    WireException(String field, Object value, String expected) {
        this(field + ": " + value + " (must be " + expected + ")");
    }
}
