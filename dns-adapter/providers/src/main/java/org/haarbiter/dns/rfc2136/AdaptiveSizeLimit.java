package org.haarbiter.dns.rfc2136;

import org.xbill.DNS.Message;

/**
 * The size limit for a batched update. It starts at the DNS maximum, shrinks when an update times out, and grows again
 * as updates are accepted. Timeouts occur with servers that write each record to a database. Thread-safe.
 */
final class AdaptiveSizeLimit {

    /** The size of the header, zone and signature, assuming the longest possible names. */
    private static final int OVERHEAD_BYTES = 1_024;

    private static final int MAX_BYTES = Message.MAXLENGTH - OVERHEAD_BYTES;
    private static final int MIN_BYTES = 1_024;

    private int bytes = MAX_BYTES;

    /** The maximum size of the records in one message, in bytes. */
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
