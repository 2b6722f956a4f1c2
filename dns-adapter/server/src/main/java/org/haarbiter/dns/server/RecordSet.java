package org.haarbiter.dns.server;

import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The records of one type at one name, with optional per-region answers. Immutable.
 *
 * @param type the type of all records
 * @param ttlSeconds how long resolvers may cache the records, 0 to 86400
 * @param defaultRecords the answer for clients whose region is unknown or has no override; never empty
 * @param byRegion the per-region overrides; no list is empty
 * @param weights by region, with {@link #DEFAULT_REGION} for the default answer: the relative frequency with which each
 *     record is listed first, 1 to {@value ZoneContents#MAX_WEIGHT}. Answers without an entry use equal weights
 */
public record RecordSet(
        RecordType type,
        int ttlSeconds,
        List<RecordData> defaultRecords,
        SortedMap<String, List<RecordData>> byRegion,
        SortedMap<String, Map<RecordData, Integer>> weights) {

    /** The region key of the default answer. */
    public static final String DEFAULT_REGION = "";

    public RecordSet {
        defaultRecords = distinct(defaultRecords);
        TreeMap<String, List<RecordData>> copy = new TreeMap<>();
        for (Map.Entry<String, List<RecordData>> region : byRegion.entrySet()) {
            copy.put(region.getKey(), distinct(region.getValue()));
        }
        byRegion = Collections.unmodifiableSortedMap(copy);
        TreeMap<String, Map<RecordData, Integer>> weightsCopy = new TreeMap<>();
        weights.forEach((region, regionWeights) -> weightsCopy.put(region, Map.copyOf(regionWeights)));
        weights = Collections.unmodifiableSortedMap(weightsCopy);
    }

    /** Creates a set with equally weighted records. */
    public RecordSet(
            RecordType type,
            int ttlSeconds,
            List<RecordData> defaultRecords,
            SortedMap<String, List<RecordData>> byRegion) {
        this(type, ttlSeconds, defaultRecords, byRegion, new TreeMap<>());
    }

    /** Creates a set with the same answer for all regions. */
    public RecordSet(RecordType type, int ttlSeconds, List<RecordData> defaultRecords) {
        this(type, ttlSeconds, defaultRecords, new TreeMap<>());
    }

    /** The records for clients in a region; {@link #DEFAULT_REGION} selects the default answer. */
    List<RecordData> forRegion(String region) {
        return byRegion.getOrDefault(region, defaultRecords);
    }

    /** Removes duplicates: a set holds no record twice (RFC 2181 5). */
    private static List<RecordData> distinct(List<RecordData> data) {
        return List.copyOf(new LinkedHashSet<>(data));
    }
}
