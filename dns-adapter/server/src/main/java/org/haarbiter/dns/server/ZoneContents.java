package org.haarbiter.dns.server;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.jspecify.annotations.Nullable;
import org.pcollections.PMap;
import org.pcollections.TreePMap;

/**
 * The complete contents of a zone at one serial. Immutable. {@link #next} derives the next version and validates only
 * the changes. Versions share their unchanged record sets, so only the differences are re-encoded.
 */
public final class ZoneContents {

    /** The name of a TXT record, generated for each query, that reports how stale the server's data is. */
    public static final String STATE_NAME = "_ha-state";

    /** The largest serial number. */
    public static final long MAX_SERIAL = 0xffff_ffffL;

    /** The maximum weight of a record, which is the relative frequency with which it is listed first. */
    public static final int MAX_WEIGHT = 1_000_000;

    private static final int MAX_RECORDS = 1_000;
    private static final int MAX_SET_BYTES = 48 * 1024;
    private static final int MAX_TTL_SECONDS = 86_400;

    private final String origin;
    private final long serial;
    private final StartOfAuthority authority;
    private final List<String> nameServers;
    /** A persistent map, structurally shared with earlier and later versions. */
    private final PMap<String, List<RecordSet>> names;
    /** Identifies this version to derived versions, without keeping it reachable. */
    private final Object identity = new Object();

    private final @Nullable Object parentIdentity;
    /** The names that were put or removed since the parent version. */
    private final Set<String> modifiedNames;

    private ZoneContents(
            String origin,
            long serial,
            StartOfAuthority authority,
            List<String> nameServers,
            PMap<String, List<RecordSet>> names,
            @Nullable Object parentIdentity,
            Set<String> modifiedNames) {
        this.parentIdentity = parentIdentity;
        this.modifiedNames = modifiedNames;
        this.origin = origin;
        this.serial = serial;
        this.authority = authority;
        this.nameServers = nameServers;
        this.names = names;
    }

    /**
     * Returns a builder for an empty zone.
     *
     * @param origin such as {@code db.example.}; converted to lower case, and a missing trailing dot is added
     * @param serial 0 to {@link #MAX_SERIAL}
     * @param nameServers the zone's name servers, one or more; names without a trailing dot are relative to the zone
     */
    public static Builder of(String origin, long serial, StartOfAuthority authority, List<String> nameServers) {
        return new Builder(
                DnsNameSyntax.absolute(origin), serial, authority, List.copyOf(nameServers), TreePMap.empty(), null);
    }

    /** Returns a builder that starts with the same names and a new serial. */
    public Builder next(long nextSerial) {
        return new Builder(origin, nextSerial, authority, nameServers, names, identity);
    }

    /** The zone name in lower case, with a trailing dot. */
    public String origin() {
        return origin;
    }

    /** The serial number, 0 to {@link #MAX_SERIAL}. */
    public long serial() {
        return serial;
    }

    /** The fields of the SOA record, except the serial number. */
    public StartOfAuthority authority() {
        return authority;
    }

    /** The names of the zone's servers. */
    public List<String> nameServers() {
        return nameServers;
    }

    /** The record sets by relative lower-case name, with {@code @} for the apex. The order is unspecified. */
    public Map<String, List<RecordSet>> names() {
        return names;
    }

    /** Whether the SOA record, ignoring its serial, and the NS records are equal. */
    boolean hasSameApex(ZoneContents other) {
        return origin.equals(other.origin)
                && authority.equals(other.authority)
                && nameServers.equals(other.nameServers);
    }

    /** The names whose record sets differ from those in the other contents, in lower case. */
    Set<String> changedFrom(ZoneContents other) {
        Set<String> changed = new TreeSet<>();
        if (other.identity.equals(parentIdentity)) {
            changed.addAll(modifiedNames);
        } else {
            changed.addAll(names.keySet());
            changed.addAll(other.names.keySet());
        }
        changed.removeIf(name -> sets(name).equals(other.sets(name)));
        return changed;
    }

    /** The record sets of a name; empty if it has none. */
    List<RecordSet> sets(String name) {
        return names.getOrDefault(name, List.of());
    }

    /** Whether {@code serial} is after {@code other} in serial number arithmetic, modulo 2^32 (RFC 1982). */
    static boolean isNewer(long serial, long other) {
        int distance = (int) (serial - other);
        return distance > 0;
    }

    /** Builds zone contents. Not thread-safe. */
    public static final class Builder {
        private final String origin;
        private final long serial;
        private final StartOfAuthority authority;
        private final List<String> nameServers;
        private PMap<String, List<RecordSet>> names;
        private final @Nullable Object parentIdentity;
        private final Set<String> modifiedNames = new TreeSet<>();
        private final List<String> errors = new ArrayList<>();
        private boolean built;

        private Builder(
                String origin,
                long serial,
                StartOfAuthority authority,
                List<String> nameServers,
                PMap<String, List<RecordSet>> names,
                @Nullable Object parentIdentity) {
            this.origin = origin;
            this.serial = serial;
            this.authority = authority;
            this.nameServers = nameServers;
            this.names = names;
            this.parentIdentity = parentIdentity;
            if (serial < 0 || serial > MAX_SERIAL) {
                errors.add("serial: " + serial + " (must be 0 to " + MAX_SERIAL + ")");
            }
            if (parentIdentity == null) {
                checkApex();
            }
        }

        /**
         * Replaces the record sets of a name. Errors are reported by {@link #build}.
         *
         * @param name relative to the zone, {@code @} for the apex; the wildcard {@code *.x} covers all nonexistent
         *     names below x
         * @param sets one or more, each of a different type
         */
        public Builder put(String name, List<RecordSet> sets) {
            String key = name.toLowerCase(Locale.ROOT);
            int before = errors.size();
            check(key, sets);
            if (errors.size() == before) {
                names = names.plus(key, List.copyOf(sets));
                modifiedNames.add(key);
            }
            return this;
        }

        /** Replaces the record sets of a name with a single set. */
        public Builder put(String name, RecordSet set) {
            return put(name, List.of(set));
        }

        /** Removes a name if it exists. */
        public Builder remove(String name) {
            String key = name.toLowerCase(Locale.ROOT);
            names = names.minus(key);
            modifiedNames.add(key);
            return this;
        }

        /**
         * Builds the contents. May be called only once.
         *
         * @throws IllegalArgumentException with one line per error
         */
        public ZoneContents build() {
            if (built) {
                throw new IllegalStateException("zone " + origin + ": build() was already called");
            }
            built = true;
            if (!errors.isEmpty()) {
                throw new IllegalArgumentException(String.join("\n", errors));
            }
            return new ZoneContents(origin, serial, authority, nameServers, names, parentIdentity, modifiedNames);
        }

        private void checkApex() {
            addError("origin", origin.equals(".") ? "'.' (must be a domain name)" : WireName.validate(origin, false));
            checkName("soa primary", authority.primary());
            checkName("soa mailbox", authority.mailbox());
            checkRange("soa refresh-seconds", authority.refreshSeconds(), 1, Integer.MAX_VALUE);
            checkRange("soa retry-seconds", authority.retrySeconds(), 1, Integer.MAX_VALUE);
            checkRange("soa expire-seconds", authority.expireSeconds(), 1, Integer.MAX_VALUE);
            checkRange("soa minimum-seconds", authority.minimumSeconds(), 0, MAX_TTL_SECONDS);
            checkRange("soa ttl-seconds", authority.ttlSeconds(), 0, MAX_TTL_SECONDS);
            if (nameServers.isEmpty()) {
                errors.add("name-servers: none (must list every server of the zone)");
            }
            nameServers.forEach(server -> checkName("name-servers", server));
        }

        private void checkName(String subject, String name) {
            addError(subject, WireName.validate(WireName.absolute(name, origin), false));
        }

        private void check(String name, List<RecordSet> sets) {
            if (name.endsWith(".")) {
                errors.add(name + ": (must be relative to " + origin + ", without a trailing dot)");
                return;
            }
            addError(name, WireName.validate(WireName.absolute(name, origin), true));
            if (name.equals(STATE_NAME)) {
                errors.add(name + ": (is reserved by the server; must be another name)");
            }
            if (sets.isEmpty()) {
                errors.add(name + ": no records (must have one or more, or be removed from the zone)");
            }
            EnumSet<RecordType> types = EnumSet.noneOf(RecordType.class);
            for (RecordSet set : sets) {
                if (!types.add(set.type())) {
                    errors.add(name + ": two sets of " + set.type() + " (must be one)");
                }
                checkSet(name, set);
            }
            if (types.contains(RecordType.CNAME) && (types.size() > 1 || name.equals("@"))) {
                errors.add(name + ": CNAME with other records (must be the only record, and not at the zone apex)");
            }
        }

        private void checkSet(String name, RecordSet set) {
            String subject = name + " " + set.type();
            checkRange(subject + " ttl-seconds", set.ttlSeconds(), 0, MAX_TTL_SECONDS);
            checkData(subject, set, set.defaultRecords());
            set.weights().forEach((region, weights) -> checkWeights(subject, set.forRegion(region), weights));
            for (Map.Entry<String, List<RecordData>> region : set.byRegion().entrySet()) {
                checkData(subject + " for region " + region.getKey(), set, region.getValue());
            }
        }

        private void checkData(String subject, RecordSet set, List<RecordData> records) {
            if (records.isEmpty() || records.size() > MAX_RECORDS) {
                errors.add(subject + ": " + records.size() + " records (must be 1 to " + MAX_RECORDS + ")");
            }
            if (set.type() == RecordType.CNAME && records.size() > 1) {
                errors.add(subject + ": " + records.size() + " records (must be 1)");
            }
            int before = errors.size();
            for (RecordData data : records) {
                if (data.type() != set.type()) {
                    errors.add(subject + ": " + data + " (must be data of type " + set.type() + ")");
                } else {
                    addError(subject, data.validate());
                    String target = target(data);
                    if (target != null) {
                        checkName(subject, target);
                    }
                }
            }
            if (errors.size() == before && EncodedSet.encodedSize(set, records, origin) > MAX_SET_BYTES) {
                errors.add(subject + ": more than " + MAX_SET_BYTES + " bytes (must fit into one message)");
            }
        }

        private void checkWeights(String subject, List<RecordData> records, Map<RecordData, Integer> weights) {
            if (!weights.keySet().equals(new HashSet<>(records))
                    || weights.values().stream().anyMatch(weight -> weight < 1 || weight > MAX_WEIGHT)) {
                errors.add(subject + ": weights " + weights + " (must be 1 to " + MAX_WEIGHT + " for each record)");
            }
        }

        private static @Nullable String target(RecordData data) {
            if (data instanceof RecordData.Alias alias) {
                return alias.target();
            }
            return data instanceof RecordData.Service service ? service.target() : null;
        }

        private void addError(String subject, @Nullable String error) {
            if (error != null) {
                String line = subject + ": " + error;
                if (!errors.contains(line)) {
                    errors.add(line);
                }
            }
        }

        private void checkRange(String subject, int value, int min, int max) {
            if (value < min || value > max) {
                errors.add(subject + ": " + value + " (must be " + min + " to " + max + ")");
            }
        }
    }
}
