package org.haarbiter.dns.rfc2136;

import org.xbill.DNS.Message;

/**
 * The size limit for an update of several groups. At first it is as large as DNS allows. If an update isn't answered in time, the
 * next updates are smaller, until some are accepted again. That happens with a server that writes each record into a database.
 * Thread-safe.
 */
final class MessageSize {

    /** The size of header, zone and signature, with the longest names that they can have. */
    private static final int WITHOUT_RECORDS_BYTES = 1_024;

    private static final int MOST_BYTES = Message.MAXLENGTH - WITHOUT_RECORDS_BYTES;
    private static final int LEAST_BYTES = 1_024;

    private int bytes = MOST_BYTES;

    /** The most bytes that the records of one message may take. */
    synchronized int bytes() {
        return bytes;
    }

    synchronized void taken() {
        bytes = Math.min(MOST_BYTES, 2 * bytes);
    }

    synchronized void unanswered() {
        bytes = Math.max(LEAST_BYTES, bytes / 4);
    }
}
