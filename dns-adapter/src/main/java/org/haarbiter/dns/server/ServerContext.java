package org.haarbiter.dns.server;

import java.util.concurrent.atomic.AtomicLong;

/** The objects that the handlers of all channels share. Any thread. */
interface ServerContext {

    /** A responder for one thread. */
    QueryResponder newResponder();

    /** Gives the responder the current catalog and the time. */
    void refresh(QueryResponder responder);

    DnsServerMetrics metrics();

    DnsWarningLog warnings();

    TransferHandler transferHandler();

    /** The bytes of answers that wait for clients which don't read, on all TCP connections. */
    AtomicLong unreadBytes();

    DnsServerSettings settings();
}
