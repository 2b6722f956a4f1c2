package org.haarbiter.dns.client;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.haarbiter.dns.DesiredRecords;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.Address;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;
import org.xbill.DNS.Update;

/** The desired records of one group, validated once and used for both the update and the comparison. */
public final class GroupRecords {

    /** The record types managed at an address name. Other types are left untouched. */
    private static final List<Integer> ADDRESS_TYPES = List.of(Type.A, Type.AAAA);

    /** The records of one address name. Addresses are in DNS presentation format, as read from servers. */
    public record AddressRecords(Name name, TreeSet<String> v4, TreeSet<String> v6, int ttlSeconds) {
        /** The addresses of one record type. */
        public TreeSet<String> addresses(int type) {
            return type == Type.A ? v4 : v6;
        }
    }

    /** Identifies an RRset: all records of one type at one name. */
    public record RecordKey(Name name, int type) {}

    /**
     * The published state of a group in a zone.
     *
     * @param text the text of the epoch record; null if there is none
     * @param absent the address RRsets known not to exist. Deleting them anyway costs BIND a third of the time of a
     *     large update. If another writer adds one, either its epoch differs and the update's prerequisite fails, or it
     *     is a manual edit and the read-back detects it
     */
    public record PublishedState(@Nullable String text, long epoch, Set<RecordKey> absent) {
        public PublishedState {
            absent = Set.copyOf(absent);
        }

        /** Parses the text of the epoch record; returns null if it is not a decimal number. */
        public static @Nullable PublishedState parse(String text, Set<RecordKey> absent) {
            // An epoch is a long, so it has at most 19 digits.
            if (!text.matches("[0-9]{1,19}")) {
                return null;
            }
            try {
                return new PublishedState(text, Long.parseLong(text), absent);
            } catch (NumberFormatException e) {
                return null; // overflows a long; the caller reports the text
            }
        }

        /** Whether an epoch is published and is newer than {@code other}. */
        public boolean isNewerThan(long other) {
            return text != null && epoch > other;
        }
    }

    private final Name zone;
    private final Name epochName;
    private final long epoch;
    private final int epochTtlSeconds;
    private final List<AddressRecords> names;

    /**
     * Validates names and addresses.
     *
     * @param zone the zone's absolute name
     * @param epochTtlSeconds the TTL of the epoch record
     * @throws IllegalArgumentException if a value is invalid for the zone; the message includes the value
     */
    public GroupRecords(Name zone, DesiredRecords desired, int epochTtlSeconds) {
        this.zone = zone;
        this.epoch = desired.epoch();
        this.epochTtlSeconds = epochTtlSeconds;
        if (epoch < 0) {
            throw new IllegalArgumentException("epoch of " + desired.group() + ": " + epoch + " (must be 0 or more)");
        }
        this.epochName = qualify(desired.epochName(), zone);
        Set<Name> seen = new HashSet<>();
        seen.add(epochName);
        List<AddressRecords> records = new ArrayList<>();
        for (DesiredRecords.AddressName desiredName : desired.names()) {
            Name name = qualify(desiredName.name(), zone);
            if (!seen.add(name)) {
                // Within one update, the second entry would delete what the first added.
                throw new IllegalArgumentException(
                        "name: " + name + " (is listed twice for group " + desired.group() + "; must be listed once)");
            }
            if (desiredName.ttlSeconds() < 0) {
                throw new IllegalArgumentException(
                        "TTL of " + name + ": " + desiredName.ttlSeconds() + " (must be 0 or more seconds)");
            }
            TreeSet<String> v4 = new TreeSet<>();
            TreeSet<String> v6 = new TreeSet<>();
            for (String address : desiredName.addresses()) {
                Record record = addressRecord(name, desiredName.ttlSeconds(), address);
                (record.getType() == Type.A ? v4 : v6).add(record.rdataToString());
            }
            records.add(new AddressRecords(name, v4, v6, desiredName.ttlSeconds()));
        }
        this.names = List.copyOf(records);
    }

    private static Name qualify(String name, Name zone) {
        Name qualified;
        try {
            qualified = Name.fromString(name, zone);
        } catch (TextParseException e) {
            throw new IllegalArgumentException(
                    "name: '" + name + "' (must be a domain name relative to " + zone + ": " + e.getMessage() + ")", e);
        }
        if (name.isEmpty() || name.endsWith(".") || qualified.equals(zone) || !qualified.subdomain(zone)) {
            throw new IllegalArgumentException("name: '" + name + "' (must be a name below " + zone
                    + ", written without the zone, e.g. orders-rw)");
        }
        return qualified;
    }

    private static Record addressRecord(Name name, int ttlSeconds, String address) {
        try {
            InetAddress parsed = Address.getByAddress(address);
            return parsed.getAddress().length == 4
                    ? new ARecord(name, DClass.IN, ttlSeconds, parsed)
                    : new AAAARecord(name, DClass.IN, ttlSeconds, parsed);
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException(
                    "address of " + name + ": '" + address + "' (must be an IPv4 or IPv6 address, not a host name)", e);
        }
    }

    /** The record types managed at an address name. Other types are left untouched. */
    public static List<Integer> addressTypes() {
        return ADDRESS_TYPES;
    }

    /** The name of the epoch record. */
    public Name epochName() {
        return epochName;
    }

    /** The desired epoch. */
    public long epoch() {
        return epoch;
    }

    /** The TTL of the epoch record. */
    public int epochTtlSeconds() {
        return epochTtlSeconds;
    }

    /** All address names, in the order of the desired records. */
    public List<AddressRecords> names() {
        return names;
    }

    /**
     * Adds the changes that replace all records atomically, with the prerequisite that the zone still holds the given
     * epoch. Deletions and additions share one message, so that no resolver can receive and cache NXDOMAIN in between.
     */
    public void addTo(Update update, PublishedState current) {
        if (current.text() == null) {
            update.absent(epochName, Type.TXT);
        } else {
            // RFC 2136 2.4.2 requires TTL 0; servers return FORMERR otherwise.
            update.present(new TXTRecord(epochName, DClass.IN, 0, current.text()));
        }
        for (AddressRecords name : names) {
            for (int type : ADDRESS_TYPES) {
                if (!current.absent().contains(new RecordKey(name.name(), type))) {
                    update.delete(name.name(), type);
                }
                for (String address : name.addresses(type)) {
                    update.add(addressRecord(name.name(), name.ttlSeconds(), address));
                }
            }
        }
        update.delete(epochName, Type.TXT);
        update.add(new TXTRecord(epochName, DClass.IN, epochTtlSeconds, Long.toString(epoch)));
    }

    /** The published state after the update is applied. */
    public PublishedState stateAfterUpdate() {
        Set<RecordKey> absent = new HashSet<>();
        for (AddressRecords name : names) {
            for (int type : ADDRESS_TYPES) {
                if (name.addresses(type).isEmpty()) {
                    absent.add(new RecordKey(name.name(), type));
                }
            }
        }
        return new PublishedState(Long.toString(epoch), epoch, absent);
    }

    /**
     * An upper bound on the bytes that {@link #addTo} adds. Only the zone suffix of each name is sure to be compressed.
     */
    public int updateBytes(PublishedState current) {
        int headerBytes = recordHeaderBytes(epochName);
        int bytes = 3 * headerBytes
                + (current.text() == null ? 0 : 1 + current.text().length())
                + 1
                + Long.toString(epoch).length();
        for (AddressRecords name : names) {
            int records = name.v4().size() + name.v6().size();
            for (int type : ADDRESS_TYPES) {
                records += current.absent().contains(new RecordKey(name.name(), type)) ? 0 : 1;
            }
            bytes += records * recordHeaderBytes(name.name())
                    + 4 * name.v4().size()
                    + 16 * name.v6().size();
        }
        return bytes;
    }

    /** The size of a record without its data: labels, pointer, type, class, TTL and length. */
    private int recordHeaderBytes(Name name) {
        return name.length() - zone.length() + 2 + 10;
    }

    /**
     * Whether this group uses any of the given names. Two such groups cannot share an update: the second would delete
     * the records that the first adds.
     */
    public boolean sharesNames(Set<Name> others) {
        return others.contains(epochName) || names.stream().anyMatch(name -> others.contains(name.name()));
    }

    /** All names, including the epoch name. */
    public Set<Name> allNames() {
        Set<Name> all = new HashSet<>();
        all.add(epochName);
        names.forEach(name -> all.add(name.name()));
        return all;
    }
}
