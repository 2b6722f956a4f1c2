package org.haarbiter.dns.server;

import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Limits the UDP responses to the clients of one network, so that forged queries can't turn this server against somebody else.
 * Networks are /24 of IPv4 and /56 of IPv6. The table has a fixed size: two networks that collide in it share the limit meanwhile.
 * Any thread.
 */
final class ResponseRateLimiter {

    /** The decision on a response. */
    enum Verdict {
        /** The response is sent. */
        SEND,
        /** An empty response that says "ask by TCP" is sent instead. So a forged query's victim gets no more bytes than the query had. */
        SLIP,
        /** Nothing is sent. */
        DROP
    }

    private static final int SLOTS = 1 << 16;
    /**
     * The resolution of a slot's time. A slot holds 24 bits of time in 1/16 s, 24 of credit, and 16 that count the responses held
     * back.
     */
    private static final int TICKS_PER_SECOND = 16;

    private static final int MAX_SKEW_TICKS = 2 * TICKS_PER_SECOND;

    private static final int FIELD_MASK = 0xff_ffff;

    private final int perSecond;
    private final int slip;
    private final AtomicLongArray slots = new AtomicLongArray(SLOTS);
    /** The most credits of a slot. A credit is 1/16 of a response, so that a tick brings a whole number of them. */
    private final int maxCredit;

    /**
     * Creates the limit.
     *
     * @param perSecond responses a second and network, 1 to 1,000,000; as many may come at once
     * @param slip every n-th response beyond the limit is slipped, 1 to 100; 0 for none
     */
    ResponseRateLimiter(int perSecond, int slip) {
        this.perSecond = perSecond;
        this.slip = slip;
        this.maxCredit = perSecond * TICKS_PER_SECOND;
    }

    /** Counts one response to this address, and returns the decision on it. */
    Verdict acquire(long high, long low, long nowNanos) {
        int slot = slot(high, low);
        int now = (int) (nowNanos / (1_000_000_000L / TICKS_PER_SECOND)) & FIELD_MASK;
        while (true) {
            long old = slots.get(slot);
            int credit;
            int suppressed = (int) (old & 0xffff);
            if (old == 0) {
                credit = maxCredit; // never used
            } else {
                int lastTick = (int) (old >>> 40);
                int elapsed = (now - lastTick) & FIELD_MASK;
                // Another thread may have read the clock a moment later than this one; time doesn't go back for that.
                if (elapsed > FIELD_MASK - MAX_SKEW_TICKS) {
                    elapsed = 0;
                    now = lastTick;
                }
                credit = (int) Math.min(maxCredit, ((int) (old >>> 16) & FIELD_MASK) + (long) elapsed * perSecond);
            }
            Verdict verdict = Verdict.SEND;
            if (credit >= TICKS_PER_SECOND) {
                credit -= TICKS_PER_SECOND;
                suppressed = 0;
            } else {
                suppressed = (suppressed + 1) & 0xffff;
                verdict = slip > 0 && suppressed % slip == 0 ? Verdict.SLIP : Verdict.DROP;
            }
            // The time is never stored as 0 with no credit and no count: 0 stands for "never used".
            long next = ((long) now << 40) | ((long) credit << 16) | suppressed;
            if (slots.compareAndSet(slot, old, next == 0 ? 1 : next)) {
                return verdict;
            }
        }
    }

    private static int slot(long high, long low) {
        boolean ipv4 = high == 0 && low >>> 32 == Cidr.IPV4_LOW >>> 32;
        long network = ipv4 ? low >>> 8 : high >>> 8;
        long mixed = network * 0x9e37_79b9_7f4a_7c15L;
        return (int) (mixed >>> 48);
    }
}
