package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;

/**
 * Each endpoint's share of the client traffic of an {@link EndpointGroup}. A region's clients are sent to the first of its sites
 * that has a served endpoint. Traffic beyond that site's capacity goes to the next sites. Immutable.
 *
 * @param perMille each endpoint's part of a region's traffic, by region (empty name: clients of no region) and endpoint; never 0
 * @param limits the capacities that keep traffic from where it would go; empty if none do
 */
public record EndpointShares(SortedMap<String, SortedMap<String, Integer>> perMille, List<Problem> limits) {

    /** The parts in one unit of load: enough to divide the smallest load among the most endpoints with the most different weights. */
    private static final long PARTS = 1_000_000;

    /** Copies the collections. */
    public EndpointShares {
        TreeMap<String, SortedMap<String, Integer>> copies = new TreeMap<>();
        perMille.forEach(
                (region, shares) -> copies.put(region, Collections.unmodifiableSortedMap(new TreeMap<>(shares))));
        perMille = Collections.unmodifiableSortedMap(copies);
        limits = List.copyOf(limits);
    }

    /** The demand of a region's clients: the part that is still open, and the part that is assigned. */
    private static final class Wish {
        /** The endpoints that the clients are sent to, by the site's nearness, and within a site from the best order on. */
        final TreeMap<Integer, TreeMap<Integer, List<String>>> tiers;

        final boolean told;
        final TreeMap<String, Long> given = new TreeMap<>();
        long left;

        Wish(TreeMap<Integer, TreeMap<Integer, List<String>>> tiers, long load) {
            this.tiers = tiers;
            this.told = load > 0;
            this.left = told ? load * PARTS : PARTS;
        }

        List<String> first() {
            return tiers.firstEntry().getValue().firstEntry().getValue();
        }

        List<String> all() {
            return tiers.values().stream()
                    .flatMap(site -> site.values().stream())
                    .flatMap(List::stream)
                    .toList();
        }
    }

    /**
     * Computes the present shares.
     *
     * @param sitesByRegion each region's sites, the nearest first
     */
    public static EndpointShares of(EndpointGroup group, SortedMap<String, List<String>> sitesByRegion) {
        TreeMap<String, List<String>> regions = new TreeMap<>(sitesByRegion);
        regions.putIfAbsent("", List.of());
        TreeMap<String, Long> room = new TreeMap<>();
        for (String endpoint : group.served()) {
            long capacity = at(group, endpoint).capacity();
            room.put(endpoint, capacity == 0 ? Long.MAX_VALUE : capacity * PARTS);
        }
        TreeMap<String, Wish> wishes = new TreeMap<>();
        regions.forEach((region, sites) ->
                wishes.put(region, new Wish(tiers(group, sites), group.loads().getOrDefault(region, 0L))));
        int farthest = wishes.values().stream()
                .mapToInt(wish -> wish.tiers.lastKey())
                .max()
                .orElse(0);
        // Each region has what is near to it before one that is farther away is sent there for want of better.
        for (int site = 0; site <= farthest; site++) {
            for (Wish wish : wishes.values()) {
                TreeMap<Integer, List<String>> there = wish.tiers.get(site);
                if (wish.told && there != null) {
                    there.values().forEach(tier -> fill(group, tier, wish, room));
                }
            }
        }
        List<Problem> limits = new ArrayList<>();
        TreeMap<String, SortedMap<String, Integer>> shares = new TreeMap<>();
        wishes.forEach((region, wish) -> {
            long without = wish.told ? wish.left / PARTS : 0;
            if (wish.left > 0) {
                List<String> takers = wish.told ? wish.all() : wish.first();
                TreeMap<String, Long> boundless = new TreeMap<>();
                takers.forEach(endpoint -> boundless.put(endpoint, Long.MAX_VALUE));
                fill(group, takers, wish, boundless);
            }
            String limit = limit(group, region, wish, without);
            if (!limit.isEmpty()) {
                limits.add(Problem.warning(
                        ProblemCode.ENDPOINT_CAPACITY_EXCEEDED,
                        limit + ".",
                        "Restore or add endpoints, or raise their capacity."));
            }
            long all = wish.given.values().stream().mapToLong(Long::longValue).sum();
            TreeMap<String, Integer> parts = new TreeMap<>();
            wish.given.forEach((endpoint, part) ->
                    parts.put(endpoint, (int) Math.max(1, part / Math.max(1, all / 1_000))));
            shares.put(region, parts);
        });
        return new EndpointShares(shares, limits);
    }

    private static TreeMap<Integer, TreeMap<Integer, List<String>>> tiers(EndpointGroup group, List<String> sites) {
        TreeMap<Integer, TreeMap<Integer, List<String>>> tiers = new TreeMap<>();
        for (String endpoint : group.served()) {
            CheckedEndpoint each = at(group, endpoint);
            int site = sites.indexOf(each.site());
            tiers.computeIfAbsent(site < 0 ? sites.size() : site, s -> new TreeMap<>())
                    .computeIfAbsent(
                            group.mode() == EndpointGroup.Mode.FIRST ? each.order() : 0, o -> new ArrayList<>())
                    .add(endpoint);
        }
        return tiers;
    }

    /**
     * Assigns traffic to a tier's endpoints by weight, as far as they have room. Traffic that one endpoint can't take goes to the others
     * of the tier.
     */
    private static void fill(EndpointGroup group, List<String> tier, Wish wish, TreeMap<String, Long> room) {
        List<String> open = new ArrayList<>(tier);
        open.removeIf(endpoint -> room.getOrDefault(endpoint, 0L) == 0);
        while (wish.left > 0 && !open.isEmpty()) {
            long toShare = wish.left;
            long weights = open.stream()
                    .mapToLong(endpoint -> at(group, endpoint).weight())
                    .sum();
            for (String endpoint : List.copyOf(open)) {
                long weight = at(group, endpoint).weight();
                long part = toShare * weight / weights;
                toShare -= part;
                weights -= weight;
                long free = room.getOrDefault(endpoint, 0L);
                long taken = Math.min(part, free);
                if (taken > 0) {
                    wish.given.merge(endpoint, taken, Long::sum);
                }
                wish.left -= taken;
                room.put(endpoint, free == Long.MAX_VALUE ? free : free - taken);
                if (taken == free) {
                    open.remove(endpoint);
                }
            }
        }
    }

    private static String limit(EndpointGroup group, String region, Wish wish, long without) {
        List<String> elsewhere = new ArrayList<>(wish.given.keySet());
        elsewhere.removeAll(wish.first());
        if (!wish.told || (without == 0 && elsewhere.isEmpty())) {
            return "";
        }
        String of = "The clients of " + (region.isEmpty() ? "no region" : "region " + region) + " send "
                + group.loads().get(region);
        return of
                + (elsewhere.isEmpty()
                        ? ""
                        : ", more than " + String.join(", ", wish.first()) + " can hold: the rest goes to "
                                + String.join(", ", elsewhere))
                + (without == 0
                        ? ""
                        : (elsewhere.isEmpty() ? "," : ", and") + " " + without
                                + " more than all that are served can hold");
    }

    private static CheckedEndpoint at(EndpointGroup group, String endpoint) {
        CheckedEndpoint each = group.endpoints().get(endpoint);
        if (each == null) {
            throw new IllegalArgumentException("no endpoint '" + endpoint + "' in '" + group.name() + "'");
        }
        return each;
    }

    /**
     * Each endpoint's part of all traffic with a known load, in thousandths. If no load is known, the part refers to the traffic of no
     * region.
     */
    public SortedMap<String, Integer> ofAll(SortedMap<String, Long> loads) {
        TreeMap<String, Long> sums = new TreeMap<>();
        long all = 0;
        for (Map.Entry<String, SortedMap<String, Integer>> region : perMille.entrySet()) {
            long load = loads.isEmpty() && region.getKey().isEmpty() ? 1 : loads.getOrDefault(region.getKey(), 0L);
            all += load;
            region.getValue().forEach((endpoint, part) -> sums.merge(endpoint, part * load, Long::sum));
        }
        TreeMap<String, Integer> parts = new TreeMap<>();
        for (Map.Entry<String, Long> sum : sums.entrySet()) {
            parts.put(sum.getKey(), (int) (sum.getValue() / Math.max(1, all)));
        }
        return parts;
    }
}
