package org.haarbiter.agent.engine.redis;

import java.io.IOException;

/**
 * Rejects replies with which a remote server could harm this agent. Jedis allocates memory for as many bytes or
 * elements as a reply declares, treats any byte as a digit, and recurses into nested arrays. An agent that runs out of
 * memory exits, and its server is fenced. This class therefore parses the replies (RESP2) the way Jedis does. Not
 * thread-safe.
 */
final class ReplySizeLimit {
    /**
     * The size limit for all replies. The largest reply that the agent requests from a remote server is about 500
     * bytes.
     */
    private static final int MAX_BYTES = 256 << 10;

    private static final int MAX_ARRAYS = 16;
    private static final int MAX_ELEMENTS = 1_000;
    private static final String TYPE_MARKERS = "+-:$*";

    private long bytes;
    private int arrays;

    /** The remaining bytes of the current bulk string, including its CRLF. */
    private long bulkRemaining;

    /** The first character of the line; -1 before it. */
    private int type = -1;

    private int previous;
    private long declaredLength;
    private boolean nullReply;

    /**
     * Checks the received bytes before Jedis reads them.
     *
     * @throws IOException if their actual or declared size exceeds that of any valid reply
     */
    void check(byte[] buffer, int from, int count) throws IOException {
        bytes += count;
        boolean valid = bytes <= MAX_BYTES;
        for (int i = from; i < from + count && valid; i++) {
            if (bulkRemaining > 0) {
                bulkRemaining--;
            } else {
                valid = consume(buffer[i]);
            }
        }
        if (!valid) {
            throw new IOException("the response is invalid or larger than expected (is it a Redis server?)");
        }
    }

    private boolean consume(int next) {
        boolean valid = true;
        if (type < 0) {
            type = next;
            declaredLength = 0;
            nullReply = false;
            arrays += next == '*' ? 1 : 0;
            valid = TYPE_MARKERS.indexOf(next) >= 0 && arrays <= MAX_ARRAYS;
        } else if (previous == '\r' && next == '\n') {
            valid = !nullReply || declaredLength == 1;
            bulkRemaining = type == '$' && !nullReply ? declaredLength + 2 : 0;
            type = -1;
        } else if (type == '$' || type == '*') {
            boolean digit = next >= '0' && next <= '9';
            declaredLength = digit ? declaredLength * 10 + next - '0' : declaredLength;
            nullReply |= next == '-';
            valid = (digit || next == '\r' || (next == '-' && previous == type))
                    && previous != '\r'
                    && declaredLength <= (nullReply ? 1 : type == '*' ? MAX_ELEMENTS : MAX_BYTES);
        }
        // Jedis consumes the byte after a CR as text unless it is LF, so that byte cannot start a CRLF.
        previous = previous == '\r' ? 0 : next;
        return valid;
    }
}
