package org.haarbiter.dns.server;

import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Limits UDP responses per client network, so that spoofed queries cannot use this server for a reflection attack.
 * Networks are /24 for IPv4 and /56 for IPv6. The table has a fixed size, so colliding networks share a limit.
 * Thread-safe.
 */
final class ResponseRateLimiter {

    /** What to do with a response. */
    enum Verdict {
        /** The response is sent. */
        SEND,
        /**
         * An empty, truncated response tells the client to retry over TCP. It is no larger than the query, so it
         * amplifies nothing.
         */
        SLIP,
        /** Nothing is sent. */
        DROP
    }

    private static final int SLOTS = 1 << 16;
    /**
     * The resolution of a slot's timestamp. A slot packs 24 bits of time in 1/16 s, 24 bits of credit and a 16-bit
     * count of suppressed responses.
     */
    private static final int TICKS_PER_SECOND = 16;

    private static final int MAX_SKEW_TICKS = 2 * TICKS_PER_SECOND;

    private static final int FIELD_MASK = 0xff_ffff;

    private final int perSecond;
    private final int slip;
    private final AtomicLongArray slots = new AtomicLongArray(SLOTS);
    /** The maximum credit of a slot. One credit is 1/16 of a response, so that each tick adds an integral amount. */
    private final int maxCredit;

    /**
     * Creates the limiter.
     *
     * @param perSecond responses per second and network, 1 to 1,000,000; also the burst size
     * @param slip every n-th response over the limit is slipped, 1 to 100; 0 for none
     */
    ResponseRateLimiter(int perSecond, int slip) {
        this.perSecond = perSecond;
        this.slip = slip;
        this.maxCredit = perSecond * TICKS_PER_SECOND;
    }

    /** Counts one response to this address and returns the verdict. */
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
                // Another thread may have stored a slightly later time; never move it backwards.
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
            // Never store 0, which marks an unused slot.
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
