package org.haarbiter.dns.server;

import java.math.BigInteger;
import java.util.List;
import java.util.stream.IntStream;

/** Orders turns by weight. Each participant gets its share of any long run of turns, and none has many in a row. */
final class WeightedRoundRobin {

    /** The approximate limit on the turns of a round; a share is accurate to about a hundredth. */
    private static final int MAX_SLOTS = 100;

    private WeightedRoundRobin() {}

    /**
     * The order of turns in one round.
     *
     * @param weights each participant's share, relative to the others, 1 or more
     * @return the participants' numbers, each at least once; some {@value #MAX_SLOTS} turns if the shares can't be met with fewer
     */
    static IntStream of(List<Integer> weights) {
        long sum = weights.stream().mapToLong(Integer::longValue).sum();
        int[] slots = weights.stream()
                .mapToInt(weight ->
                        sum <= MAX_SLOTS ? weight : (int) Math.max(1, Math.round((double) weight * MAX_SLOTS / sum)))
                .toArray();
        int divisor = IntStream.of(slots).reduce(0, WeightedRoundRobin::greatestCommonDivisor);
        int totalSlots = IntStream.of(slots).sum();
        int roundLength = divisor == 0 ? 0 : totalSlots / divisor;
        // Whoever has waited for the most of its due is next: the smooth weighted round robin of load balancers.
        int[] credit = new int[slots.length];
        int[] order = new int[roundLength];
        for (int slot = 0; slot < roundLength; slot++) {
            int next = 0;
            for (int i = 0; i < slots.length; i++) {
                credit[i] += slots[i];
                if (credit[i] > credit[next]) {
                    next = i;
                }
            }
            credit[next] -= totalSlots;
            order[slot] = next;
        }
        return IntStream.of(order);
    }

    private static int greatestCommonDivisor(int a, int b) {
        return BigInteger.valueOf(a).gcd(BigInteger.valueOf(b)).intValueExact();
    }
}
