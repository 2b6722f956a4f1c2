package org.haarbiter.wire;

import org.haarbiter.words.Printable;

/**
 * A message that breaks the rules of the link. The exception's text names the field, its value and what it must be. The value comes
 * from another host and goes into logs, so it is cut, and can't start a line of its own there.
 */
public final class WireException extends Exception {
    /** Creates the exception from a whole sentence. */
    public WireException(String sentence) {
        super(Printable.of(
                sentence.length() > WireLimits.SENTENCE
                        ? sentence.substring(0, WireLimits.SENTENCE) + "..."
                        : sentence));
    }

    WireException(String field, Object value, String expected) {
        this(field + ": " + value + " (must be " + expected + ")");
    }
}
