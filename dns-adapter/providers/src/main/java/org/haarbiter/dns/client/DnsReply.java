package org.haarbiter.dns.client;

import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Message;

/**
 * The reply to one message.
 *
 * @param kind the outcome of the exchange
 * @param message the received message; null unless {@link Kind#ANSWERED} or {@link Kind#UNVERIFIED}
 * @param detail the error message if there is no usable reply; otherwise empty
 */
public record DnsReply(Kind kind, @Nullable Message message, String detail) {

    /** The outcome of the exchange. */
    public enum Kind {
        /** A reply arrived, with a valid signature if the request was signed. */
        ANSWERED,
        /** A reply arrived with a missing or invalid signature. */
        UNVERIFIED,
        /** No reply arrived in time. The server may still process the message. */
        NO_RESPONSE,
        /** The message could not be delivered: the port is closed or there is no route. */
        UNDELIVERED
    }

    static DnsReply verified(Message message) {
        return new DnsReply(Kind.ANSWERED, message, "");
    }

    static DnsReply unverified(Message message) {
        return new DnsReply(Kind.UNVERIFIED, message, "");
    }
}
