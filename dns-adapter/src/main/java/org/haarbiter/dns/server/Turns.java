package org.haarbiter.dns.server;

import java.math.BigInteger;
import java.util.List;
import java.util.stream.IntStream;

/** Orders turns by weight. Each participant gets its share of any long run of turns, and none has many in a row. */
final class Turns {

    /** The approximate limit on the turns of a round; a share is accurate to about a hundredth. */
    private static final int MOST = 100;

    private Turns() {}

    /**
     * The order of turns in one round.
     *
     * @param shares each participant's share, relative to the others, 1 or more
     * @return the participants' numbers, each at least once; some {@value #MOST} turns if the shares can't be met with fewer
     */
    static IntStream of(List<Integer> shares) {
        long sum = shares.stream().mapToLong(Integer::longValue).sum();
        int[] turns = shares.stream()
                .mapToInt(share -> sum <= MOST ? share : (int) Math.max(1, Math.round((double) share * MOST / sum)))
                .toArray();
        int divisor = IntStream.of(turns).reduce(0, Turns::greatestCommonDivisor);
        int all = IntStream.of(turns).sum();
        int round = divisor == 0 ? 0 : all / divisor;
        // Whoever has waited for the most of its due is next: the smooth weighted round robin of load balancers.
        int[] due = new int[turns.length];
        int[] order = new int[round];
        for (int turn = 0; turn < round; turn++) {
            int next = 0;
            for (int each = 0; each < turns.length; each++) {
                due[each] += turns[each];
                if (due[each] > due[next]) {
                    next = each;
                }
            }
            due[next] -= all;
            order[turn] = next;
        }
        return IntStream.of(order);
    }

    private static int greatestCommonDivisor(int one, int other) {
        return BigInteger.valueOf(one).gcd(BigInteger.valueOf(other)).intValueExact();
    }
}
