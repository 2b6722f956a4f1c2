package org.haarbiter.dns.rfc2136;

import org.xbill.DNS.Message;

/**
 * The size limit for an update of several groups. At first it is as large as DNS allows. If an update isn't answered in time, the
 * next updates are smaller, until some are accepted again. That happens with a server that writes each record into a database.
 * Thread-safe.
 */
final class AdaptiveSizeLimit {

    /** The size of header, zone and signature, with the longest names that they can have. */
    private static final int OVERHEAD_BYTES = 1_024;

    private static final int MAX_BYTES = Message.MAXLENGTH - OVERHEAD_BYTES;
    private static final int MIN_BYTES = 1_024;

    private int bytes = MAX_BYTES;

    /** The most bytes that the records of one message may take. */
    synchronized int bytes() {
        return bytes;
    }

    synchronized void onAccepted() {
        bytes = Math.min(MAX_BYTES, 2 * bytes);
    }

    synchronized void onTimeout() {
        bytes = Math.max(MIN_BYTES, bytes / 4);
    }
}
