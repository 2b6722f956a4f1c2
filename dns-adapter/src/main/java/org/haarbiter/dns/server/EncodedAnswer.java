package org.haarbiter.dns.server;

import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Records encoded for a response. Each record's owner is a pointer to the question's name; to answer for another owner, the
 * responder replaces the pointer. Immutable, though arrays aren't copied; any thread.
 */
final class EncodedAnswer {

    /** A pointer to the first byte behind the header, where the question's name begins. */
    static final int QUESTION_POINTER = 0xc00c;

    /** The offset of a record's data: behind owner, type, class, TTL and length. */
    static final int DATA_OFFSET = 12;

    final byte[] bytes;
    final int count;
    /** The offset in {@link #bytes} of the record that comes first, for each response in turn, cyclically. */
    final int[] rotationOffsets;
    /** The target name, if the record is a CNAME. */
    final byte @Nullable [] target;

    /** Creates an answer whose records come first equally often. */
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
