package org.haarbiter.dns.server;

import java.math.BigInteger;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Builds a weighted round-robin schedule. Each entry gets its share of the slots, spread evenly rather than in bursts.
 */
final class WeightedRoundRobin {

    /** The approximate maximum length of a round, which makes shares accurate to about 1%. */
    private static final int MAX_SLOTS = 100;

    private WeightedRoundRobin() {}

    /**
     * Computes the schedule for one round.
     *
     * @param weights the relative weight of each entry, 1 or more
     * @return the entry indexes, each at least once; about {@value #MAX_SLOTS} slots if the weights cannot be met with
     *     fewer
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
        // Smooth weighted round robin, as in load balancers: the entry with the most credit is next.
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
