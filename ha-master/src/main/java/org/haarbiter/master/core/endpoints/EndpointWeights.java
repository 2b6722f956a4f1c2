package org.haarbiter.master.core.endpoints;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/**
 * Each endpoint's share of the client traffic of an {@link EndpointGroup}. A region's clients are sent to the first of
 * its sites that has a served endpoint. Traffic beyond that site's capacity overflows to the next sites. Immutable.
 *
 * @param perMille each endpoint's share of a region's traffic, by region (empty name: clients outside any region) and
 *     endpoint; never 0
 * @param capacityProblems the capacity limits that divert traffic from its preferred endpoints; empty if there are none
 */
public record EndpointWeights(SortedMap<String, SortedMap<String, Integer>> perMille, List<Problem> capacityProblems) {

    /**
     * Fixed-point scale of a load: enough to divide the smallest load among the maximum number of endpoints with any
     * weights.
     */
    private static final long PARTS_PER_UNIT = 1_000_000;

    public EndpointWeights {
        TreeMap<String, SortedMap<String, Integer>> copies = new TreeMap<>();
        perMille.forEach(
                (region, shares) -> copies.put(region, Collections.unmodifiableSortedMap(new TreeMap<>(shares))));
        perMille = Collections.unmodifiableSortedMap(copies);
        capacityProblems = List.copyOf(capacityProblems);
    }

    /** The demand of a region's clients, split into the assigned and the remaining part. */
    private static final class RegionDemand {
        /** The served endpoints, by site distance and then by order. */
        final TreeMap<Integer, TreeMap<Integer, List<String>>> tiers;

        final boolean loadKnown;
        final TreeMap<String, Long> assigned = new TreeMap<>();
        long remaining;

        RegionDemand(TreeMap<Integer, TreeMap<Integer, List<String>>> tiers, long load) {
            this.tiers = tiers;
            this.loadKnown = load > 0;
            this.remaining = loadKnown ? load * PARTS_PER_UNIT : PARTS_PER_UNIT;
        }

        List<String> preferred() {
            return tiers.firstEntry().getValue().firstEntry().getValue();
        }

        List<String> allEndpoints() {
            return tiers.values().stream()
                    .flatMap(site -> site.values().stream())
                    .flatMap(List::stream)
                    .toList();
        }
    }

    /**
     * Computes the current shares.
     *
     * @param sitesByRegion each region's sites, nearest first
     */
    public static EndpointWeights of(EndpointGroup group, SortedMap<String, List<String>> sitesByRegion) {
        TreeMap<String, List<String>> regions = new TreeMap<>(sitesByRegion);
        regions.putIfAbsent("", List.of());
        TreeMap<String, Long> freeCapacity = new TreeMap<>();
        for (String endpoint : group.served()) {
            long capacity = endpointOf(group, endpoint).capacity();
            freeCapacity.put(endpoint, capacity == 0 ? Long.MAX_VALUE : capacity * PARTS_PER_UNIT);
        }
        TreeMap<String, RegionDemand> demands = new TreeMap<>();
        regions.forEach((region, sites) -> demands.put(
                region, new RegionDemand(tiers(group, sites), group.loads().getOrDefault(region, 0L))));
        int farthest = demands.values().stream()
                .mapToInt(demand -> demand.tiers.lastKey())
                .max()
                .orElse(0);
        // Every region gets its nearby capacity before a more distant region overflows into it.
        for (int site = 0; site <= farthest; site++) {
            for (RegionDemand demand : demands.values()) {
                TreeMap<Integer, List<String>> siteTiers = demand.tiers.get(site);
                if (demand.loadKnown && siteTiers != null) {
                    siteTiers.values().forEach(tier -> assign(group, tier, demand, freeCapacity));
                }
            }
        }
        List<Problem> capacityProblems = new ArrayList<>();
        TreeMap<String, SortedMap<String, Integer>> shares = new TreeMap<>();
        demands.forEach((region, demand) -> {
            long excessLoad = demand.loadKnown ? demand.remaining / PARTS_PER_UNIT : 0;
            if (demand.remaining > 0) {
                List<String> targets = demand.loadKnown ? demand.allEndpoints() : demand.preferred();
                TreeMap<String, Long> unlimited = new TreeMap<>();
                targets.forEach(endpoint -> unlimited.put(endpoint, Long.MAX_VALUE));
                assign(group, targets, demand, unlimited);
            }
            String message = capacityMessage(group, region, demand, excessLoad);
            if (!message.isEmpty()) {
                capacityProblems.add(Problem.warning(
                        ProblemCode.ENDPOINT_CAPACITY_EXCEEDED,
                        message + ".",
                        "Restore or add endpoints, or raise their capacity."));
            }
            long total =
                    demand.assigned.values().stream().mapToLong(Long::longValue).sum();
            TreeMap<String, Integer> parts = new TreeMap<>();
            demand.assigned.forEach((endpoint, part) ->
                    parts.put(endpoint, (int) Math.max(1, part / Math.max(1, total / 1_000))));
            shares.put(region, parts);
        });
        return new EndpointWeights(shares, capacityProblems);
    }

    private static TreeMap<Integer, TreeMap<Integer, List<String>>> tiers(EndpointGroup group, List<String> sites) {
        TreeMap<Integer, TreeMap<Integer, List<String>>> tiers = new TreeMap<>();
        for (String endpoint : group.served()) {
            CheckedEndpoint checked = endpointOf(group, endpoint);
            int site = sites.indexOf(checked.site());
            tiers.computeIfAbsent(site < 0 ? sites.size() : site, report -> new TreeMap<>())
                    .computeIfAbsent(
                            group.mode() == EndpointGroup.Mode.FIRST ? checked.order() : 0, o -> new ArrayList<>())
                    .add(endpoint);
        }
        return tiers;
    }

    /**
     * Assigns traffic to a tier's endpoints by weight, up to their capacity. The excess goes to the other endpoints of
     * the tier.
     */
    private static void assign(
            EndpointGroup group, List<String> tier, RegionDemand demand, TreeMap<String, Long> freeCapacity) {
        List<String> available = new ArrayList<>(tier);
        available.removeIf(endpoint -> freeCapacity.getOrDefault(endpoint, 0L) == 0);
        while (demand.remaining > 0 && !available.isEmpty()) {
            long unassigned = demand.remaining;
            long weights = available.stream()
                    .mapToLong(endpoint -> endpointOf(group, endpoint).weight())
                    .sum();
            for (String endpoint : List.copyOf(available)) {
                long weight = endpointOf(group, endpoint).weight();
                long part = unassigned * weight / weights;
                unassigned -= part;
                weights -= weight;
                long free = freeCapacity.getOrDefault(endpoint, 0L);
                long taken = Math.min(part, free);
                if (taken > 0) {
                    demand.assigned.merge(endpoint, taken, Long::sum);
                }
                demand.remaining -= taken;
                freeCapacity.put(endpoint, free == Long.MAX_VALUE ? free : free - taken);
                if (taken == free) {
                    available.remove(endpoint);
                }
            }
        }
    }

    private static String capacityMessage(EndpointGroup group, String region, RegionDemand demand, long excessLoad) {
        List<String> overflowTargets = new ArrayList<>(demand.assigned.keySet());
        overflowTargets.removeAll(demand.preferred());
        if (!demand.loadKnown || (excessLoad == 0 && overflowTargets.isEmpty())) {
            return "";
        }
        String prefix = "The clients " + (region.isEmpty() ? "outside any region" : "of region " + region)
                + " have a load of " + group.loads().get(region);
        return prefix
                + (overflowTargets.isEmpty()
                        ? ""
                        : ", more than " + String.join(", ", demand.preferred()) + " can handle: the excess goes to "
                                + String.join(", ", overflowTargets))
                + (excessLoad == 0
                        ? ""
                        : (overflowTargets.isEmpty() ? "," : ", and") + " " + excessLoad
                                + " more than all served endpoints can handle");
    }

    private static CheckedEndpoint endpointOf(EndpointGroup group, String endpoint) {
        CheckedEndpoint checked = group.endpoints().get(endpoint);
        if (checked == null) {
            throw new IllegalArgumentException("no endpoint '" + endpoint + "' in '" + group.name() + "'");
        }
        return checked;
    }

    /**
     * Each endpoint's share of all traffic with a known load, in thousandths. If no load is known, the share refers to
     * clients outside any region.
     */
    public SortedMap<String, Integer> overallShares(SortedMap<String, Long> loads) {
        TreeMap<String, Long> sums = new TreeMap<>();
        long total = 0;
        for (Map.Entry<String, SortedMap<String, Integer>> region : perMille.entrySet()) {
            long load = loads.isEmpty() && region.getKey().isEmpty() ? 1 : loads.getOrDefault(region.getKey(), 0L);
            total += load;
            region.getValue().forEach((endpoint, part) -> sums.merge(endpoint, part * load, Long::sum));
        }
        TreeMap<String, Integer> parts = new TreeMap<>();
        for (Map.Entry<String, Long> sum : sums.entrySet()) {
            parts.put(sum.getKey(), (int) (sum.getValue() / Math.max(1, total)));
        }
        return parts;
    }
}
