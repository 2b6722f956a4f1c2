package org.haarbiter.dns.zonefile;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.dns.client.GroupRecords;
import org.haarbiter.dns.client.GroupRecords.AddressRecords;
import org.haarbiter.dns.client.GroupRecords.RecordKey;
import org.haarbiter.dns.client.RecordComparison;
import org.haarbiter.dns.zonefile.ZoneFileSettings.Format;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.Address;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Master;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;

/**
 * The records in the arbiter-managed block of a file. Hosts files have no TTLs, so their records are assumed to have
 * the desired TTL. Not thread-safe.
 */
final class ManagedBlock {

    private static final String EPOCH_PREFIX = "# epoch ";

    /** The SOA timers for secondaries and negative caching (RFC 1035 section 3.3.13). */
    private static final int REFRESH_SECONDS = 3_600;

    private static final int RETRY_SECONDS = 600;
    private static final int EXPIRE_SECONDS = 86_400;
    private static final int NEGATIVE_TTL_SECONDS = 2;
    private static final int SOA_TTL_SECONDS = 60;

    private final Format format;
    private final Name zone;
    private final TreeMap<Name, TreeMap<Integer, List<Record>>> records = new TreeMap<>();
    private long serial;

    private ManagedBlock(Format format, Name zone) {
        this.format = format;
        this.zone = zone;
    }

    /**
     * Parses a block.
     *
     * @throws IOException if a line is not in this format; the message quotes the line
     */
    static ManagedBlock parse(Format format, Name zone, List<String> lines) throws IOException {
        ManagedBlock block = new ManagedBlock(format, zone);
        for (String line : lines) {
            try {
                if (format == Format.HOSTS) {
                    block.parseHosts(line);
                } else {
                    block.parseRecord(line);
                }
            } catch (IOException | IllegalArgumentException e) {
                throw new IOException("invalid line '" + line + "' in the managed block (" + ErrorText.of(e) + ")", e);
            }
        }
        return block;
    }

    private void parseHosts(String line) throws IOException {
        if (line.startsWith(EPOCH_PREFIX)) {
            String[] tokens = line.substring(EPOCH_PREFIX.length()).split(" ", -1);
            if (tokens.length != 2) {
                throw new IOException("must be '" + EPOCH_PREFIX + "NAME NUMBER'");
            }
            add(new TXTRecord(absolute(tokens[0]), DClass.IN, 0, tokens[1]));
        } else if (!line.isBlank() && !line.startsWith("#")) {
            String[] tokens = line.split("\\s+", -1);
            if (tokens.length != 2) {
                throw new IOException("must be 'ADDRESS NAME'");
            }
            add(addressRecord(absolute(tokens[1]), 0, Address.getByAddress(tokens[0])));
        }
    }

    private void parseRecord(String line) throws IOException {
        Master parser = new Master(new ByteArrayInputStream(line.getBytes(StandardCharsets.ISO_8859_1)), zone);
        for (Record record = parser.nextRecord(); record != null; record = parser.nextRecord()) {
            if (record instanceof SOARecord soa) {
                serial = soa.getSerial();
            } else {
                add(record);
            }
        }
    }

    private static Name absolute(String name) throws TextParseException {
        return Name.fromString(name, Name.root);
    }

    private void add(Record record) {
        records.computeIfAbsent(record.getName(), name -> new TreeMap<>())
                .computeIfAbsent(record.getType(), type -> new ArrayList<>())
                .add(record);
    }

    /** Compares a group's records in this block with the desired records. */
    RecordComparison compare(GroupRecords desired) {
        return RecordComparison.of(desired, key -> lookup(key, desired));
    }

    private List<Record> lookup(RecordKey key, GroupRecords desired) {
        TreeMap<Integer, List<Record>> types = records.get(key.name());
        List<Record> stored = types == null ? List.of() : types.getOrDefault(key.type(), List.of());
        if (format == Format.ZONE) {
            return stored;
        }
        List<Record> withTtl = new ArrayList<>();
        for (Record record : stored) {
            long ttlSeconds = desired.names().stream()
                    .filter(name -> name.name().equals(key.name()))
                    .mapToLong(AddressRecords::ttlSeconds)
                    .findAny()
                    .orElse(0);
            withTtl.add(Record.newRecord(
                    record.getName(), record.getType(), DClass.IN, ttlSeconds, record.rdataToWireCanonical()));
        }
        return withTtl;
    }

    /** Replaces a group's records in this block with the desired records. */
    void put(GroupRecords desired) {
        desired.allNames().forEach(records::remove);
        add(new TXTRecord(desired.epochName(), DClass.IN, desired.epochTtlSeconds(), Long.toString(desired.epoch())));
        for (AddressRecords name : desired.names()) {
            for (int type : GroupRecords.addressTypes()) {
                for (String address : name.addresses(type)) {
                    try {
                        add(addressRecord(name.name(), name.ttlSeconds(), Address.getByAddress(address)));
                    } catch (UnknownHostException e) {
                        throw new IllegalArgumentException("address of " + name.name() + ": " + address, e);
                    }
                }
            }
        }
    }

    private static Record addressRecord(Name name, long ttlSeconds, InetAddress address) {
        return address.getAddress().length == 4
                ? new ARecord(name, DClass.IN, ttlSeconds, address)
                : new AAAARecord(name, DClass.IN, ttlSeconds, address);
    }

    /**
     * The block's lines, in the order of the names.
     *
     * @param soa primary name server and hostmaster; null for no SOA record
     */
    List<String> lines(@Nullable String soa, Clock clock) throws TextParseException {
        List<String> lines = new ArrayList<>();
        if (soa != null) {
            String[] names = soa.strip().split("\\s+", -1);
            // Using the clock keeps the serial increasing even if the file was lost; secondaries ignore a lower one
            // (RFC 1982).
            serial = Math.max(serial + 1, clock.instant().getEpochSecond()) & 0xffff_ffffL;
            lines.add(new SOARecord(
                            zone,
                            DClass.IN,
                            SOA_TTL_SECONDS,
                            absolute(names[0]),
                            absolute(names[1]),
                            serial,
                            REFRESH_SECONDS,
                            RETRY_SECONDS,
                            EXPIRE_SECONDS,
                            NEGATIVE_TTL_SECONDS)
                    .toString());
        }
        for (TreeMap<Integer, List<Record>> types : records.values()) {
            for (List<Record> ofType : types.values()) {
                ofType.forEach(record -> lines.add(line(record)));
            }
        }
        return lines;
    }

    private String line(Record record) {
        if (format == Format.ZONE) {
            return record.toString();
        }
        String name = record.getName().toString(true);
        return record.getType() == Type.TXT
                ? EPOCH_PREFIX + name + " " + ((TXTRecord) record).getStrings().get(0)
                : record.rdataToString() + "\t" + name;
    }
}
