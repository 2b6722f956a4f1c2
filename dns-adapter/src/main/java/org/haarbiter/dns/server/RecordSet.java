package org.haarbiter.dns.server;

import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The records of one type at one name, perhaps with another answer for the clients of some regions. Values; any thread.
 *
 * @param type the type of all records
 * @param ttlSeconds how long resolvers may keep the records, 0 to 86400
 * @param defaultRecords the answer for secondaries, and for clients whose region is unknown or has no answer of its own; never empty
 * @param byRegion the answers that clients of a region get instead; never empty lists
 * @param weights by region, {@link #DEFAULT_REGION} for the usual answer: how often each record comes first, relative to the others, 1 to
 *     {@value ZoneContents#MAX_WEIGHT}. The records of an answer that isn't listed come first equally often
 */
public record RecordSet(
        RecordType type,
        int ttlSeconds,
        List<RecordData> defaultRecords,
        SortedMap<String, List<RecordData>> byRegion,
        SortedMap<String, Map<RecordData, Integer>> weights) {

    /** Stands for no region. */
    public static final String DEFAULT_REGION = "";

    /** Copies the collections; a record that is listed twice is kept once. */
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

    /** Creates a set whose records come first equally often. */
    public RecordSet(
            RecordType type,
            int ttlSeconds,
            List<RecordData> defaultRecords,
            SortedMap<String, List<RecordData>> byRegion) {
        this(type, ttlSeconds, defaultRecords, byRegion, new TreeMap<>());
    }

    /** Creates a set with the same answer for the clients of all regions. */
    public RecordSet(RecordType type, int ttlSeconds, List<RecordData> defaultRecords) {
        this(type, ttlSeconds, defaultRecords, new TreeMap<>());
    }

    /** The records that clients of a region get; {@link #DEFAULT_REGION} stands for all clients without an answer of their own. */
    List<RecordData> forRegion(String region) {
        return byRegion.getOrDefault(region, defaultRecords);
    }

    /** Removes duplicates: a set holds no record twice (RFC 2181 5). */
    private static List<RecordData> distinct(List<RecordData> data) {
        return List.copyOf(new LinkedHashSet<>(data));
    }
}
