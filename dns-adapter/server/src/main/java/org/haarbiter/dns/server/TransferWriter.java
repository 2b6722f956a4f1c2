package org.haarbiter.dns.server;

import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Message;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TSIGRecord;

/**
 * Packs a zone's records into messages of about 16 KB, each signed if the query was (RFC 5936, RFC 8945 5.3.1). Not
 * thread-safe.
 */
final class TransferWriter {

    /** The target message size. Larger messages compress no better, and the receiver buffers each one in full. */
    private static final int TARGET_BYTES = 16 * 1024;

    private final byte[] query;
    private final int questionEnd;
    private final byte[] origin;
    private final @Nullable TSIG key;
    private @Nullable TSIGRecord lastSignature;
    private final TransferHandler.Client client;
    private final byte[] buffer = new byte[QueryResponder.MAX_BYTES];
    private int position;
    private int recordCount;
    private boolean first = true;
    private long sentBytes;

    /**
     * Creates the writer for one transfer.
     *
     * @param query the query, whose question names the zone and is repeated in each message
     * @param origin the zone name in lower case
     * @param key the key that signed the query; null if it is unsigned
     * @param signature the query's signature
     */
    TransferWriter(
            byte[] query,
            byte[] origin,
            @Nullable TSIG key,
            @Nullable TSIGRecord signature,
            TransferHandler.Client client) {
        this.query = query;
        this.questionEnd = WireFormat.HEADER_BYTES + origin.length + 4;
        this.origin = origin;
        this.key = key;
        this.lastSignature = signature;
        this.client = client;
        startMessage();
    }

    private void startMessage() {
        System.arraycopy(query, 0, buffer, 0, questionEnd);
        buffer[2] = (byte) (0x84 | (query[2] & 0x01)); // QR and AA
        buffer[3] = 0;
        WireFormat.putShort(buffer, 4, 1);
        Arrays.fill(buffer, 6, WireFormat.HEADER_BYTES, (byte) 0);
        position = questionEnd;
        recordCount = 0;
    }

    /** Writes one record. The owner is in the zone, absolute and in lower case. */
    void writeRecord(byte[] owner, int type, int ttlSeconds, byte[] data) throws IOException {
        int prefixBytes = owner.length - origin.length;
        int bytes = prefixBytes + EncodedAnswer.DATA_OFFSET + data.length;
        if (recordCount > 0 && position + bytes > TARGET_BYTES) {
            flush();
        }
        System.arraycopy(owner, 0, buffer, position, prefixBytes);
        position = WireFormat.putShort(buffer, position + prefixBytes, EncodedAnswer.QUESTION_POINTER);
        position = WireFormat.putShort(buffer, position, type);
        position = WireFormat.putShort(buffer, position, WireFormat.CLASS_IN);
        position = WireFormat.putInt(buffer, position, ttlSeconds);
        position = WireFormat.putShort(buffer, position, data.length);
        System.arraycopy(data, 0, buffer, position, data.length);
        position += data.length;
        recordCount++;
    }

    /** Sends the buffered records. */
    void flush() throws IOException {
        WireFormat.putShort(buffer, 6, recordCount);
        if (key != null) {
            Message id = new Message(WireFormat.getShort(query, 0));
            TSIGRecord signature =
                    key.generate(id, Arrays.copyOf(buffer, position), Rcode.NOERROR, lastSignature, first);
            lastSignature = signature;
            position = TransferHandler.append(buffer, position, signature.toWire(Section.ADDITIONAL));
        }
        client.sendPart(buffer, position);
        sentBytes += position;
        first = false;
        startMessage();
    }

    /** The number of bytes sent. */
    long sentBytes() {
        return sentBytes;
    }
}
