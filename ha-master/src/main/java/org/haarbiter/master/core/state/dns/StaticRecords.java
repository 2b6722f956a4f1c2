package org.haarbiter.master.core.state.dns;

import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * Records of one name and type that an operator has added to the arbiter's zone, in addition to the groups' records.
 * Immutable.
 *
 * @param name the records' name, relative to the zone
 * @param type {@code A}, {@code AAAA}, {@code CNAME}, {@code SRV} or {@code TXT}
 * @param region the region whose clients get these records; empty for every region that has no records of its own
 * @param ttlSeconds the TTL of the records, 0 or more
 * @param values the record data in zone file format; empty if the records are removed
 */
public record StaticRecords(String name, String type, String region, int ttlSeconds, List<String> values) {

    /** The maximum number of record sets in the state. */
    public static final int MAX_RECORD_SETS = 10_000;

    private static final String CNAME = "CNAME";

    public StaticRecords {
        values = List.copyOf(values);
    }

    /** The key that distinguishes these records from others: name, type and region. */
    public String key() {
        return name + " " + type + (region.isEmpty() ? "" : " " + region);
    }

    /** The reason why these records conflict with the existing ones; null if they do not. */
    @Nullable
    public String conflictWith(SortedMap<String, StaticRecords> existing) {
        if (values.isEmpty()) {
            return existing.containsKey(key()) ? null : "there are no records " + key();
        }
        if (equals(existing.get(key()))) {
            return "the records " + key() + " already have these values";
        }
        if (!existing.containsKey(key()) && existing.size() >= MAX_RECORD_SETS) {
            return "there are already " + existing.size() + " record sets (at most " + MAX_RECORD_SETS + ")";
        }
        for (StaticRecords other : existing.values()) {
            if (other.name.equals(name)
                    && !other.type.equals(type)
                    && (type.equals(CNAME) || other.type.equals(CNAME))) {
                return "'" + name + "' has " + other.type
                        + " records, and a CNAME record cannot coexist with other records (remove those first)";
            }
        }
        return null;
    }

    /** The records as text for operators. */
    public String describe() {
        return key() + " " + ttlSeconds + " s: " + String.join(", ", values);
    }
}
