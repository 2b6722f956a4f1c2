package org.haarbiter.dns.server;

import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Writes a zone, or its changes, as transfer records. Secondaries get only the default answer of each name. Not
 * thread-safe.
 */
final class TransferRecords {

    private record FlatRecord(RecordType type, int ttlSeconds, RecordData data) {}

    private final TransferWriter writer;
    private final ZoneContents contents;
    private final byte[] origin;

    TransferRecords(TransferWriter writer, ZoneContents contents) {
        this.writer = writer;
        this.contents = contents;
        this.origin = WireName.of(contents.origin());
    }

    /** Writes the SOA record with the given serial. */
    void writeSoa(long serial) throws IOException {
        byte[] data = ZoneSnapshot.encodeSoa(contents);
        WireFormat.putInt(data, data.length - 20, (int) serial);
        writer.writeRecord(origin, WireFormat.TYPE_SOA, contents.authority().ttlSeconds(), data);
    }

    /** Writes all records except the SOA record. */
    void writeAll() throws IOException {
        for (String server : contents.nameServers()) {
            writer.writeRecord(
                    origin,
                    WireFormat.TYPE_NS,
                    contents.authority().ttlSeconds(),
                    WireName.of(WireName.absolute(server, contents.origin())));
        }
        for (Map.Entry<String, List<RecordSet>> name : contents.names().entrySet()) {
            writeRecords(name.getKey(), records(name.getValue()));
        }
    }

    /** Writes one step (RFC 1995 4): the old SOA record and the deleted records, then the new SOA record and the added records. */
    void writeStep(ZoneJournal.Step step) throws IOException {
        writeSoa(step.from());
        for (ZoneJournal.NameChange change : step.names()) {
            Set<FlatRecord> deleted = records(change.before());
            deleted.removeAll(records(change.after()));
            writeRecords(change.name(), deleted);
        }
        writeSoa(step.to());
        for (ZoneJournal.NameChange change : step.names()) {
            Set<FlatRecord> added = records(change.after());
            added.removeAll(records(change.before()));
            writeRecords(change.name(), added);
        }
    }

    private void writeRecords(String name, Set<FlatRecord> records) throws IOException {
        byte[] owner = WireName.of(WireName.absolute(name, contents.origin()));
        for (FlatRecord entry : records) {
            writer.writeRecord(
                    owner, entry.type().code(), entry.ttlSeconds(), EncodedSet.encode(entry.data(), contents.origin()));
        }
    }

    private Set<FlatRecord> records(List<RecordSet> sets) {
        Set<FlatRecord> records = new LinkedHashSet<>();
        for (RecordSet set : sets) {
            for (RecordData data : set.defaultRecords()) {
                records.add(new FlatRecord(set.type(), set.ttlSeconds(), data));
            }
        }
        return records;
    }
}
