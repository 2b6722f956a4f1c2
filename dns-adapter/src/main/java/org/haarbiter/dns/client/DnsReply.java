package org.haarbiter.dns.client;

import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Message;

/**
 * The reply to one message.
 *
 * @param kind how the exchange ended
 * @param message the received message; null unless {@link Kind#ANSWERED} or {@link Kind#UNVERIFIED}
 * @param detail a sentence where there is no usable answer; else empty
 */
public record DnsReply(Kind kind, @Nullable Message message, String detail) {

    /** How the exchange ended. */
    public enum Kind {
        /** An answer to this message, with a valid signature where one was asked for. */
        ANSWERED,
        /** An answer to this message whose signature is missing or wrong. */
        UNVERIFIED,
        /** Nothing came in time. The server may yet act on the message. */
        NO_RESPONSE,
        /** The message couldn't be delivered: nobody listens there, or there is no route. */
        UNDELIVERED
    }

    static DnsReply verified(Message message) {
        return new DnsReply(Kind.ANSWERED, message, "");
    }

    static DnsReply unverified(Message message) {
        return new DnsReply(Kind.UNVERIFIED, message, "");
    }
}
