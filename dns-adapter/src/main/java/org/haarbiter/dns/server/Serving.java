package org.haarbiter.dns.server;

import java.util.concurrent.atomic.AtomicLong;

/** The objects that the handlers of all channels share. Any thread. */
interface Serving {

    /** A responder for one thread. */
    Responder responder();

    /** Gives the responder the current catalog and the time. */
    void refresh(Responder responder);

    DnsServerMetrics metrics();

    Warnings warnings();

    LongWay longWay();

    /** The bytes of answers that wait for clients which don't read, on all TCP connections. */
    AtomicLong unreadBytes();

    DnsServerSettings settings();
}
