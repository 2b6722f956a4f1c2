package org.haarbiter.agent.engine;

import org.haarbiter.common.model.report.DataContents;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PriorPosition;

/**
 * What an engine knows about its server's data. Fields have the same meaning as in {@link MemberReport.DataStatus}.
 *
 * @param validity from the start of a {@link Engine#rebuild} until it succeeds, the positions do not describe the data
 */
public record ObservedData(
        DataValidity validity,
        boolean empty,
        String purged,
        long lostMillis,
        PriorPosition prior,
        DataContents contents) {
    /** Valid data about which nothing else is known. */
    public static final ObservedData VALID = new ObservedData(DataValidity.VALID, false, "", -1, PriorPosition.NONE);

    /** For an engine that cannot tell whether its server holds application data. */
    public ObservedData(DataValidity validity, boolean empty, String purged, long lostMillis, PriorPosition prior) {
        this(validity, empty, purged, lostMillis, prior, DataContents.UNKNOWN);
    }

    public ObservedData withValidity(DataValidity newValidity) {
        return new ObservedData(newValidity, empty, purged, lostMillis, prior, contents);
    }
}
