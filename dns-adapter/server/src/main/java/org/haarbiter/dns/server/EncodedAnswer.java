package org.haarbiter.dns.server;

import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Records encoded for a response. Each owner name is a compression pointer to the question name; the responder replaces
 * the pointer to answer for another owner. Effectively immutable and thread-safe; the arrays are not copied.
 */
final class EncodedAnswer {

    /** A compression pointer to the question name, which starts right after the header. */
    static final int QUESTION_POINTER = 0xc00c;

    /** The offset of a record's data, after owner, type, class, TTL and length. */
    static final int DATA_OFFSET = 12;

    final byte[] bytes;
    final int count;
    /** The round-robin schedule: for each successive response, the offset in {@link #bytes} of the first record. */
    final int[] rotationOffsets;
    /** The target name, if the record is a CNAME. */
    final byte @Nullable [] target;

    /** Creates an answer with equally weighted records. */
    EncodedAnswer(int type, int ttlSeconds, List<byte[]> data, byte @Nullable [] target) {
        this(type, ttlSeconds, data, Collections.nCopies(data.size(), 1), target);
    }

    /**
     * Creates an answer with weighted records.
     *
     * @param weights for each record, how often it comes first, relative to the others; 1 or more
     */
    EncodedAnswer(int type, int ttlSeconds, List<byte[]> data, List<Integer> weights, byte @Nullable [] target) {
        int length = 0;
        for (byte[] rdata : data) {
            length += DATA_OFFSET + rdata.length;
        }
        bytes = new byte[length];
        count = data.size();
        int[] starts = new int[count];
        this.target = target;
        int offset = 0;
        for (int i = 0; i < data.size(); i++) {
            byte[] rdata = data.get(i);
            starts[i] = offset;
            offset = WireFormat.putShort(bytes, offset, QUESTION_POINTER);
            offset = WireFormat.putShort(bytes, offset, type);
            offset = WireFormat.putShort(bytes, offset, WireFormat.CLASS_IN);
            offset = WireFormat.putInt(bytes, offset, ttlSeconds);
            offset = WireFormat.putShort(bytes, offset, rdata.length);
            System.arraycopy(rdata, 0, bytes, offset, rdata.length);
            offset += rdata.length;
        }
        rotationOffsets =
                WeightedRoundRobin.of(weights).map(record -> starts[record]).toArray();
    }
}
