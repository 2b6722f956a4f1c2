package org.haarbiter.agent.engine.redis;

import java.io.IOException;

/**
 * Refuses answers by which a server on another host could harm this agent. Jedis reserves memory for as many bytes or elements as an
 * answer announces, takes any byte for a digit, and recurses into nested lists. An agent that runs out of memory ends, and its
 * server is fenced. So this class follows the answers (RESP 2) as Jedis does. One thread.
 */
final class ShortAnswers {
    /** The size limit of the answers. The largest answer that the agent asks for there has some 500 bytes. */
    private static final int MOST_BYTES = 256 << 10;

    private static final int MOST_LISTS = 16;
    private static final int MOST_ELEMENTS = 1_000;
    private static final String KINDS = "+-:$*";

    private long bytes;
    private int lists;

    /** How much of a text is still to come, its end of line included. */
    private long text;

    /** The first character of the line; -1 before it. */
    private int kind = -1;

    private int before;
    private long announced;
    private boolean none;

    /**
     * Checks the received bytes before Jedis reads them.
     *
     * @throws IOException if they are, or announce, more than any correct answer has
     */
    void pass(byte[] some, int from, int count) throws IOException {
        bytes += count;
        boolean fits = bytes <= MOST_BYTES;
        for (int i = from; i < from + count && fits; i++) {
            if (text > 0) {
                text--;
            } else {
                fits = follow(some[i]);
            }
        }
        if (!fits) {
            throw new IOException("it answers with more than was asked (is it a Redis server?)");
        }
    }

    private boolean follow(int next) {
        boolean fits = true;
        if (kind < 0) {
            kind = next;
            announced = 0;
            none = false;
            lists += next == '*' ? 1 : 0;
            fits = KINDS.indexOf(next) >= 0 && lists <= MOST_LISTS;
        } else if (before == '\r' && next == '\n') {
            fits = !none || announced == 1;
            text = kind == '$' && !none ? announced + 2 : 0;
            kind = -1;
        } else if (kind == '$' || kind == '*') {
            boolean digit = next >= '0' && next <= '9';
            announced = digit ? announced * 10 + next - '0' : announced;
            none |= next == '-';
            fits = (digit || next == '\r' || (next == '-' && before == kind))
                    && before != '\r'
                    && announced <= (none ? 1 : kind == '*' ? MOST_ELEMENTS : MOST_BYTES);
        }
        // Of two that aren't a line's end both belong to the text, so the second begins none.
        before = before == '\r' ? 0 : next;
        return fits;
    }
}
