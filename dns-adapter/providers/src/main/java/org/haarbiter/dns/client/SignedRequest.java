package org.haarbiter.dns.client;

import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Message;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TSIGRecord;

/**
 * A message in wire format, with its signature. Create a new one for each attempt: signing a message twice adds a
 * second signature, which servers reject with FORMERR.
 */
@SuppressWarnings("ArrayRecordComponent") // never compared or printed
public record SignedRequest(
        Message message,
        byte[] wire,
        @Nullable TSIG key,
        @Nullable TSIGRecord signature) {

    /** Wraps an unsigned message; replies to it are not verified. */
    public static SignedRequest unsigned(Message message) {
        return new SignedRequest(message, message.toWire(), null, null);
    }

    /** Signs the message, which must not be signed yet. */
    public static SignedRequest signed(Message message, TSIG key) {
        TSIGRecord signature = key.generate(message, message.toWire(), Rcode.NOERROR, null);
        message.addRecord(signature, Section.ADDITIONAL);
        return new SignedRequest(message, message.toWire(), key, signature);
    }

    /** Whether the reply is signed with the key for this exact request; always true for an unsigned request. */
    boolean verifies(Message reply, byte[] replyWire) {
        if (key == null) {
            return true;
        }
        // Never trust an unsigned reply: an attacker who guesses the port can send one.
        return reply.getTSIG() != null
                && key.verify(reply, replyWire, signature) == Rcode.NOERROR
                && reply.isVerified();
    }
}
