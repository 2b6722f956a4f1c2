package org.haarbiter.dns.server;

import java.math.BigInteger;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Maps an address to its region by longest prefix match. The table holds adjacent ranges that cover the entire address
 * space, so a lookup is one binary search. Immutable.
 */
final class RegionTable {

    private static final BigInteger END = BigInteger.ONE.shiftLeft(128);

    static final RegionTable EMPTY = new RegionTable(Map.of());

    /** The first address of each range, in order; the first range begins at 0. */
    private final long[] high;

    private final long[] low;
    private final int[] region;

    private record OpenRange(BigInteger end, int region) {}

    /** Builds the table from networks, each with the number of its region. */
    RegionTable(Map<Cidr, Integer> networks) {
        List<Cidr> sorted = new ArrayList<>(networks.keySet());
        sorted.sort(Comparator.<Cidr, BigInteger>comparing(RegionTable::firstAddress)
                .thenComparingInt(Cidr::prefixBits));
        TreeMap<BigInteger, Integer> regionByStart = new TreeMap<>();
        regionByStart.put(BigInteger.ZERO, RegionNames.NONE);
        Deque<OpenRange> openRanges = new ArrayDeque<>();
        for (Cidr network : sorted) {
            BigInteger firstAddress = firstAddress(network);
            closeUntil(firstAddress, openRanges, regionByStart);
            int regionNumber = networks.getOrDefault(network, RegionNames.NONE);
            regionByStart.put(firstAddress, regionNumber);
            openRanges.push(new OpenRange(
                    firstAddress.add(BigInteger.ONE.shiftLeft(128 - network.prefixBits())), regionNumber));
        }
        closeUntil(END, openRanges, regionByStart);
        regionByStart.remove(END);
        List<BigInteger> starts = new ArrayList<>();
        List<Integer> regions = new ArrayList<>();
        regionByStart.forEach((firstAddress, regionNumber) -> {
            if (regions.isEmpty() || !regions.getLast().equals(regionNumber)) {
                starts.add(firstAddress);
                regions.add(regionNumber);
            }
        });
        high = starts.stream()
                .mapToLong(start -> start.shiftRight(64).longValue())
                .toArray();
        low = starts.stream().mapToLong(BigInteger::longValue).toArray();
        region = regions.stream().mapToInt(Integer::intValue).toArray();
    }

    private static void closeUntil(
            BigInteger firstAddress, Deque<OpenRange> openRanges, Map<BigInteger, Integer> regionByStart) {
        while (!openRanges.isEmpty() && openRanges.peek().end().compareTo(firstAddress) <= 0) {
            BigInteger end = openRanges.pop().end();
            regionByStart.put(
                    end,
                    openRanges.isEmpty() ? RegionNames.NONE : openRanges.peek().region());
        }
    }

    private static BigInteger firstAddress(Cidr network) {
        return unsigned(network.high()).shiftLeft(64).or(unsigned(network.low()));
    }

    private static BigInteger unsigned(long bits) {
        return new BigInteger(Long.toUnsignedString(bits));
    }

    /** The region number, or {@link RegionNames#NONE} if no network contains the address. */
    int regionOf(long addressHigh, long addressLow) {
        return region[rangeIndex(addressHigh, addressLow)];
    }

    /**
     * The length, out of 128 bits, of the shortest prefix whose addresses are all in the same region as this address. A
     * resolver may reuse the answer within that prefix.
     */
    int scopeBits(long addressHigh, long addressLow) {
        int range = rangeIndex(addressHigh, addressLow);
        int bits = 0;
        // Only the adjacent ranges matter: the prefix must exclude the addresses just before and just after this range.
        if (range > 0) {
            long beforeLow = low[range] - 1;
            long beforeHigh = low[range] == 0 ? high[range] - 1 : high[range];
            bits = 1 + commonBits(addressHigh, addressLow, beforeHigh, beforeLow);
        }
        if (range + 1 < region.length) {
            bits = Math.max(bits, 1 + commonBits(addressHigh, addressLow, high[range + 1], low[range + 1]));
        }
        return bits;
    }

    private static int commonBits(long high, long low, long otherHigh, long otherLow) {
        long differingBits = high ^ otherHigh;
        return differingBits != 0
                ? Long.numberOfLeadingZeros(differingBits)
                : 64 + Long.numberOfLeadingZeros(low ^ otherLow);
    }

    private int rangeIndex(long addressHigh, long addressLow) {
        int from = 0;
        int to = region.length - 1;
        while (from < to) {
            int middle = (from + to + 1) >>> 1;
            int comparison = Long.compareUnsigned(high[middle], addressHigh);
            if (comparison < 0 || (comparison == 0 && Long.compareUnsigned(low[middle], addressLow) <= 0)) {
                from = middle;
            } else {
                to = middle - 1;
            }
        }
        return from;
    }

    /** The number of ranges. The original networks are not retained. */
    int rangeCount() {
        return region.length;
    }

    /**
     * Parses lines of {@code NETWORK REGION}; {@code #} starts a comment.
     *
     * @throws IllegalArgumentException with one line per error, each with its line number
     */
    static RegionTable parse(List<String> lines, RegionNames regions) {
        Map<Cidr, Integer> networks = new HashMap<>();
        Map<Cidr, Integer> lineOf = new HashMap<>();
        List<String> errors = new ArrayList<>();
        for (int i = 0; i < lines.size(); i++) {
            String line = lines.get(i);
            int comment = line.indexOf('#');
            String text = (comment < 0 ? line : line.substring(0, comment)).strip();
            if (text.isEmpty()) {
                continue;
            }
            String[] tokens = text.split("\\s+", -1);
            String prefix = "line " + (i + 1) + ": ";
            if (!tokens[0].matches("[0-9A-Fa-f]*[.:][0-9A-Fa-f.:/]*")) {
                // Not quoted: a setting may name a file of passwords by mistake.
                errors.add(
                        prefix + "does not begin with a network (must be NETWORK REGION, such as 10.1.0.0/16 north)");
                continue;
            }
            if (tokens.length != 2) {
                errors.add(prefix + "'" + text + "' (must be NETWORK REGION, such as 10.1.0.0/16 north)");
                continue;
            }
            if (!regions.contains(tokens[1])) {
                errors.add(prefix + "region '" + tokens[1] + "' (must be one of " + regions + ")");
                continue;
            }
            try {
                Cidr network = Cidr.parse(tokens[0]);
                Integer earlierLine = lineOf.putIfAbsent(network, i + 1);
                if (earlierLine != null) {
                    errors.add(prefix + tokens[0] + " (duplicates line " + earlierLine + "; must be listed once)");
                }
                networks.put(network, regions.number(tokens[1]));
            } catch (IllegalArgumentException e) {
                errors.add(prefix + e.getMessage());
            }
        }
        if (!errors.isEmpty()) {
            throw new IllegalArgumentException(String.join("\n", errors));
        }
        return new RegionTable(networks);
    }
}
