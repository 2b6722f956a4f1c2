package org.haarbiter.dns.server;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Address;

/** One RRset, encoded for each region. Immutable. */
final class EncodedSet {

    final int type;
    private final EncodedAnswer defaultAnswer;
    /**
     * The answers by region number. An element is null if its region uses the default answer; the array is empty if all
     * regions do.
     */
    private final @Nullable EncodedAnswer[] byRegion;

    EncodedSet(int type, EncodedAnswer defaultAnswer, @Nullable EncodedAnswer[] byRegion) {
        this.type = type;
        this.defaultAnswer = defaultAnswer;
        this.byRegion = byRegion;
    }

    static EncodedSet of(RecordSet set, String origin, RegionNames regions) {
        @Nullable
        EncodedAnswer[] byRegion = new @Nullable EncodedAnswer[set.byRegion().isEmpty() ? 0 : regions.size()];
        for (Map.Entry<String, List<RecordData>> region : set.byRegion().entrySet()) {
            byRegion[regions.number(region.getKey())] =
                    encodeAnswer(set, region.getValue(), set.weights().get(region.getKey()), origin);
        }
        return new EncodedSet(
                set.type().code(),
                encodeAnswer(set, set.defaultRecords(), set.weights().get(RecordSet.DEFAULT_REGION), origin),
                byRegion);
    }

    /** Whether the answer depends on the client's region. */
    boolean isRegional() {
        return byRegion.length > 0;
    }

    /** The answer for clients in a region; pass {@link RegionNames#NONE} for clients without one. */
    EncodedAnswer of(int region) {
        if (region < 0 || region >= byRegion.length) {
            return defaultAnswer;
        }
        EncodedAnswer regionAnswer = byRegion[region];
        return regionAnswer == null ? defaultAnswer : regionAnswer;
    }

    /** The size of the records in a response, in bytes. */
    static int encodedSize(RecordSet set, List<RecordData> data, String origin) {
        return encodeAnswer(set, data, null, origin).bytes.length;
    }

    private static EncodedAnswer encodeAnswer(
            RecordSet set, List<RecordData> records, @Nullable Map<RecordData, Integer> weightByRecord, String origin) {
        List<byte[]> encoded = new ArrayList<>(records.size());
        List<Integer> weights = new ArrayList<>(records.size());
        for (RecordData data : records) {
            encoded.add(encode(data, origin));
            weights.add(weightByRecord == null ? 1 : weightByRecord.getOrDefault(data, 1));
        }
        return new EncodedAnswer(
                set.type().code(),
                set.ttlSeconds(),
                encoded,
                weights,
                set.type() == RecordType.CNAME ? encoded.get(0) : null);
    }

    /** Encodes the record's RDATA. */
    static byte[] encode(RecordData data, String origin) {
        if (data instanceof RecordData.Host host) {
            byte[] address =
                    Address.toByteArray(host.literal(), host.type() == RecordType.A ? Address.IPv4 : Address.IPv6);
            if (address == null) {
                throw new IllegalArgumentException(host.literal() + " (must be an address)");
            }
            return address;
        }
        if (data instanceof RecordData.Service service) {
            byte[] target = WireName.of(WireName.absolute(service.target(), origin));
            return ByteBuffer.allocate(6 + target.length)
                    .putShort((short) service.priority())
                    .putShort((short) service.weight())
                    .putShort((short) service.port())
                    .put(target)
                    .array();
        }
        if (data instanceof RecordData.Alias alias) {
            return WireName.of(WireName.absolute(alias.target(), origin));
        }
        return encodeTexts(((RecordData.Text) data).strings());
    }

    static byte[] encodeTexts(List<String> strings) {
        int length = 0;
        List<byte[]> encoded = new ArrayList<>();
        for (String string : strings) {
            byte[] bytes = string.getBytes(StandardCharsets.UTF_8);
            encoded.add(bytes);
            length += 1 + bytes.length;
        }
        ByteBuffer buffer = ByteBuffer.allocate(length);
        for (byte[] bytes : encoded) {
            buffer.put((byte) bytes.length).put(bytes);
        }
        return buffer.array();
    }
}
