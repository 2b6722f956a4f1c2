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

/** The wanted records of one group: checked once, used for the update and for the comparison. */
public final class GroupRecords {

    /** The types that belong to us at an address name; all others there are somebody else's and stay. */
    private static final List<Integer> ADDRESS_TYPES = List.of(Type.A, Type.AAAA);

    /** One address name. Each set holds addresses in the servers' own spelling. */
    public record AddressRecords(Name name, TreeSet<String> v4, TreeSet<String> v6, int ttlSeconds) {
        /** The addresses of one record type. */
        public TreeSet<String> addresses(int type) {
            return type == Type.A ? v4 : v6;
        }
    }

    /** All records of one type at one name. */
    public record RecordKey(Name name, int type) {}

    /**
     * The state that a zone holds for a group.
     *
     * @param text the text of the epoch's record; null if there is none
     * @param absent the address record sets that were seen not to exist. Deleting them anyway costs BIND a third of the time of a
     *     large update. Another writer that adds some is either at another epoch, which the update's condition excludes, or works by
     *     hand, which the read-back shows
     */
    public record PublishedState(@Nullable String text, long epoch, Set<RecordKey> absent) {
        /** Copies the set. */
        public PublishedState {
            absent = Set.copyOf(absent);
        }

        /** Reads the text of the epoch's record; null where it isn't a decimal number. */
        public static @Nullable PublishedState parse(String text, Set<RecordKey> absent) {
            // At most 19 digits, and a long: what is longer can't have come from us.
            if (!text.matches("[0-9]{1,19}")) {
                return null;
            }
            try {
                return new PublishedState(text, Long.parseLong(text), absent);
            } catch (NumberFormatException e) {
                return null; // 19 digits beyond a long; the caller names the text
            }
        }

        /** True if there is an epoch, and it is newer than the other. */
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
     * Checks names and addresses.
     *
     * @param zone the zone's absolute name
     * @param epochTtlSeconds the TTL of the record that holds the epoch
     * @throws IllegalArgumentException naming the value that the zone can't hold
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
                // The second would delete what the first added, in the same message.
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

    /** The types that belong to us at an address name; all others there are somebody else's and stay. */
    public static List<Integer> addressTypes() {
        return ADDRESS_TYPES;
    }

    /** The name of the record that holds the epoch. */
    public Name epochName() {
        return epochName;
    }

    /** The wanted epoch. */
    public long epoch() {
        return epoch;
    }

    /** The TTL of the record that holds the epoch. */
    public int epochTtlSeconds() {
        return epochTtlSeconds;
    }

    /** All address names, in the order of the wanted names. */
    public List<AddressRecords> names() {
        return names;
    }

    /**
     * Adds the changes that replace all records at once, on the condition that the zone still holds the given epoch. Deleting and
     * adding are in one message: a resolver that asks in between must never get, and keep, a "no such name".
     */
    public void addTo(Update update, PublishedState current) {
        if (current.text() == null) {
            update.absent(epochName, Type.TXT);
        } else {
            // TTL 0: RFC 2136 2.4.2; servers answer FORMERR to any other.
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

    /** The state that the zone holds once the update is applied. */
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

    /** At most how many bytes {@link #addTo} adds. Only the zone's part of each name is sure to be a pointer. */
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
     * True if this group uses one of the other names. One message can't hold both groups: the second would delete the records that the
     * first adds.
     */
    public boolean sharesNames(Set<Name> others) {
        return others.contains(epochName) || names.stream().anyMatch(name -> others.contains(name.name()));
    }

    /** All names, the epoch's too. */
    public Set<Name> allNames() {
        Set<Name> all = new HashSet<>();
        all.add(epochName);
        names.forEach(name -> all.add(name.name()));
        return all;
    }
}
