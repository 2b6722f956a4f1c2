package org.haarbiter.common.protocol;

import org.haarbiter.common.model.text.TextSanitizer;

/**
 * A message that breaks the rules of the link. The exception's text names the field, its value and what it must be. The value comes
 * from another host and goes into logs, so it is cut, and can't start a line of its own there.
 */
public final class WireException extends Exception {
    /** Creates the exception from a whole sentence. */
    public WireException(String message) {
        super(TextSanitizer.sanitize(
                message.length() > WireLimits.MAX_TEXT ? message.substring(0, WireLimits.MAX_TEXT) + "..." : message));
    }

    WireException(String field, Object value, String expected) {
        this(field + ": " + value + " (must be " + expected + ")");
    }
}
