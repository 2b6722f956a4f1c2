package org.haarbiter.common.model.report;

/**
 * Whether a server holds application data. Its position does not show that: data may have been loaded without a log.
 */
public enum DataContents {
    /** The engine cannot tell. */
    UNKNOWN,
    /** The server has no databases or keys other than its own, so that it may be overwritten. */
    NONE,
    /** The server has application data, or its agent cannot rule that out. */
    SOME
}
