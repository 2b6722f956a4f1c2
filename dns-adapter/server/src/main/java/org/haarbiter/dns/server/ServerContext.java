package org.haarbiter.dns.server;

import java.util.concurrent.atomic.AtomicLong;

/** State shared by all channel handlers. Thread-safe. */
interface ServerContext {

    /** Creates a responder for use by one thread. */
    QueryResponder newResponder();

    /** Gives the responder the current catalog and the time. */
    void refresh(QueryResponder responder);

    DnsServerMetrics metrics();

    DnsWarningLog warnings();

    /** The response bytes buffered for slow readers, across all TCP connections. */
    AtomicLong unreadBytes();

    DnsServerSettings settings();
}
