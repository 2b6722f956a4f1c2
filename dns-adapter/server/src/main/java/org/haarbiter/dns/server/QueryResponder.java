package org.haarbiter.dns.server;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;
import org.haarbiter.dns.client.ZoneReader;
import org.jspecify.annotations.Nullable;

/**
 * Builds the response to a query directly in wire format, without allocating for an ordinary answer. Performs no I/O.
 * Not thread-safe; each thread has its own responder.
 *
 * <p>Implements RFC 1034, 1035 and 2181 (answers), 2308 (negative answers), 4592 (wildcards), 6891 (EDNS), 7871 (client
 * subnet), 7873 and 9018 (cookies), 8482 (ANY), 8914 (extended errors) and 5001 (server identity).
 */
final class QueryResponder {

    /** The maximum UDP response size, which avoids fragmentation on any path (DNS flag day 2020). */
    static final int MAX_UDP_BYTES = 1_232;

    static final int MAX_BYTES = 65_535;

    /** A result of {@link #respond}: the query gets no response. */
    static final int NO_RESPONSE = 0;

    private static final int EDNS_FIXED_BYTES = 11;
    private static final int OPTION_NSID = 3;
    private static final int OPTION_SUBNET = 8;
    private static final int OPTION_COOKIE = 10;
    private static final int OPTION_ERROR = 15;
    private static final int OPTION_DEFAULT_ANSWER = ZoneReader.OPTION_DEFAULT_ANSWER;
    private static final int ERROR_NOT_READY = 14;
    private static final int ERROR_NOT_AUTHORITATIVE = 20;
    private static final int ERROR_NOT_SUPPORTED = 21;
    private static final int NO_ERROR_INFO = -1;

    private static final int MAX_LABELS = 128;
    private static final int MAX_ALIASES = 8;
    private static final byte[] NO_TEXT = new byte[0];
    private static final byte[] NO_CONTENTS =
            "this server has not loaded the zone yet".getBytes(StandardCharsets.UTF_8);

    private static final byte[] VERSION = "HA Arbiter".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] VERSION_BIND = WireName.of("version.bind.");
    private static final byte[] VERSION_SERVER = WireName.of("version.server.");
    private static final byte[] HOSTNAME_BIND = WireName.of("hostname.bind.");
    private static final byte[] ID_SERVER = WireName.of("id.server.");

    private final DnsServerMetrics metrics;
    private final @Nullable ResponseRateLimiter rateLimiter;
    private final List<Cidr> rateExempt;
    private final List<Cidr> subnetFrom;
    private final Cookies cookies;
    private final byte[] serverId;
    private final Supplier<Staleness> staleness;

    private Catalog catalog;
    private long seconds;
    private long nanos;
    private int rotation;

    // The query.
    private byte[] in = NO_TEXT;
    private int length;
    private long clientHigh;
    private long clientLow;
    private int questionEnd;
    private int type;
    private int queryClass;
    private boolean edns;
    private int ednsVersion;
    private boolean dnssecOk;
    private int udpPayloadBytes;
    private boolean wantsServerId;
    private boolean wantsDefaultAnswer;
    private int cookieOffset;
    private int cookieBytes;
    private boolean cookieValid;
    private int subnetOffset;
    private int subnetBytes;
    private int subnetSourceBits;
    private boolean signed;

    // The current name in lower case, with the offset and hash of each suffix.
    private final byte[] name = new byte[WireName.MAX_BYTES];
    private int nameBytes;
    private final int[] labelOffsets = new int[MAX_LABELS];
    private final int[] hashes = new int[MAX_LABELS];
    private int labels;

    // The response.
    private byte[] out = NO_TEXT;
    private int position;
    private int limit;
    private boolean authoritative;
    private boolean truncated;
    private int questions;
    private int answers;
    private int authorities;
    private int errorInfo;
    private byte[] errorText = NO_TEXT;
    private int scopeBits;
    private int region;

    QueryResponder(
            DnsServerMetrics metrics,
            @Nullable ResponseRateLimiter rateLimiter,
            List<Cidr> rateExempt,
            List<Cidr> subnetFrom,
            Cookies cookies,
            String serverId,
            Supplier<Staleness> staleness,
            Catalog catalog) {
        this.metrics = metrics;
        this.rateLimiter = rateLimiter;
        this.rateExempt = rateExempt;
        this.subnetFrom = subnetFrom;
        this.cookies = cookies;
        this.serverId = serverId.getBytes(StandardCharsets.UTF_8);
        this.staleness = staleness;
        this.catalog = catalog;
    }

    /**
     * Sets the catalog and the time for subsequent queries.
     *
     * @param nowNanos monotonic time, for the rate limit
     * @param nowSeconds Unix time, for cookies
     */
    void refresh(Catalog newCatalog, long nowNanos, long nowSeconds) {
        catalog = newCatalog;
        nanos = nowNanos;
        seconds = nowSeconds;
    }

    /**
     * Responds to one message.
     *
     * @param query the message, starting at offset 0
     * @param queryBytes its length, 0 or more
     * @param high the first 64 bits of the client's address, as in {@link Cidr}
     * @param low the last 64 bits of the address
     * @param response the output buffer: {@link #MAX_BYTES} bytes, or {@link #MAX_UDP_BYTES} for UDP
     * @param tcp whether the query arrived over TCP, where the UDP size limit does not apply and the source cannot be
     *     spoofed
     * @return the length of the response, or {@link #NO_RESPONSE}
     */
    int respond(byte[] query, int queryBytes, long high, long low, boolean tcp, byte[] response) {
        if (queryBytes < WireFormat.HEADER_BYTES || query[2] < 0) {
            metrics.unanswerable.increment(); // responding to a response could loop forever
            return NO_RESPONSE;
        }
        reset(query, queryBytes, high, low, response);
        int opcode = (in[2] >>> 3) & 0x0f;
        boolean wellFormed = opcode == 0 && parse();
        limit = tcp ? MAX_BYTES : udpPayloadBytes;
        if (!tcp && !mayRespond()) {
            return slipOrDrop();
        }
        if (opcode != 0) {
            return finish(WireFormat.NOTIMP);
        }
        if (!wellFormed) {
            metrics.malformed.increment();
            return finish(WireFormat.FORMERR);
        }
        copyQuestion();
        return finish(edns && ednsVersion > 0 ? WireFormat.BADVERS : writeSections());
    }

    private void reset(byte[] query, int queryBytes, long high, long low, byte[] response) {
        in = query;
        length = queryBytes;
        clientHigh = high;
        clientLow = low;
        out = response;
        questionEnd = WireFormat.HEADER_BYTES;
        position = WireFormat.HEADER_BYTES;
        type = 0;
        queryClass = 0;
        edns = false;
        ednsVersion = 0;
        dnssecOk = false;
        udpPayloadBytes = 512;
        wantsServerId = false;
        wantsDefaultAnswer = false;
        cookieBytes = 0;
        cookieValid = false;
        subnetBytes = 0;
        signed = false;
        authoritative = false;
        truncated = false;
        questions = 0;
        answers = 0;
        authorities = 0;
        errorInfo = NO_ERROR_INFO;
        errorText = NO_TEXT;
        scopeBits = 0;
    }

    // ---------------------------------------------------------------- reading

    /** Parses the message. Returns false if it is malformed; the response then reflects the part that was parsed. */
    private boolean parse() {
        int questions = WireFormat.getShort(in, 4);
        if (questions > 1) {
            return false;
        }
        int end = WireFormat.HEADER_BYTES;
        if (questions == 1) {
            end = readQuestion();
            if (end < 0) {
                return false;
            }
        }
        int answerAndAuthority = WireFormat.getShort(in, 6) + WireFormat.getShort(in, 8);
        for (int i = 0; i < answerAndAuthority; i++) {
            end = skipRecord(end);
            if (end < 0) {
                return false;
            }
        }
        int additional = WireFormat.getShort(in, 10);
        for (int i = 0; i < additional; i++) {
            end = readAdditional(end, i == additional - 1);
            if (end < 0) {
                return false;
            }
        }
        // RFC 7873 5.4: a query with a cookie and no question requests a server cookie.
        return end == length && (questions == 1 || cookieBytes > 0);
    }

    private int readQuestion() {
        int end = readName(in, WireFormat.HEADER_BYTES, length);
        if (end < 0 || end + 4 > length) {
            return -1;
        }
        type = WireFormat.getShort(in, end);
        queryClass = WireFormat.getShort(in, end + 2);
        if (type == WireFormat.TYPE_OPT || type == WireFormat.TYPE_TSIG || type == WireFormat.TYPE_TKEY) {
            return -1;
        }
        questionEnd = end + 4;
        return questionEnd;
    }

    /** Reads an uncompressed name into {@code name}, in lower case. Returns its end offset, or -1 if it is invalid. */
    private int readName(byte[] source, int start, int end) {
        int count = 0;
        int offset = start;
        while (true) {
            if (offset >= end || count >= MAX_LABELS) {
                return -1;
            }
            int label = source[offset] & 0xff;
            int size = offset - start;
            if (label > 63 || size + label + 1 > WireName.MAX_BYTES - (label == 0 ? 0 : 1)) {
                return -1; // the first name cannot contain a compression pointer
            }
            labelOffsets[count++] = size;
            name[size] = (byte) label;
            if (label == 0) {
                break;
            }
            if (offset + label >= end) {
                return -1;
            }
            int hash = label;
            for (int i = 1; i <= label; i++) {
                byte lower = WireName.toLower(source[offset + i]);
                name[size + i] = lower;
                hash = WireName.hashByte(hash, lower);
            }
            hashes[count - 1] = hash;
            offset += 1 + label;
        }
        labels = count - 1;
        nameBytes = offset + 1 - start;
        int hash = WireName.ROOT_HASH;
        hashes[labels] = hash;
        for (int i = labels - 1; i >= 0; i--) {
            hash = WireName.combineHashes(hashes[i], hash);
            hashes[i] = hash;
        }
        return offset + 1;
    }

    /** Returns the end offset of a possibly compressed name, or -1 if it is invalid. */
    private int skipName(int start) {
        int offset = start;
        while (offset < length) {
            int label = in[offset] & 0xff;
            if (label == 0) {
                return offset + 1;
            }
            if (label >= 0xc0) {
                return offset + 2 <= length ? offset + 2 : -1;
            }
            if (label > 63) {
                return -1;
            }
            offset += 1 + label;
        }
        return -1;
    }

    private int skipRecord(int start) {
        int fieldsOffset = skipName(start);
        if (fieldsOffset < 0 || fieldsOffset + 10 > length) {
            return -1;
        }
        int recordType = WireFormat.getShort(in, fieldsOffset);
        int end = fieldsOffset + 10 + WireFormat.getShort(in, fieldsOffset + 8);
        return end > length || recordType == WireFormat.TYPE_OPT || recordType == WireFormat.TYPE_TSIG ? -1 : end;
    }

    private int readAdditional(int start, boolean last) {
        int fieldsOffset = skipName(start);
        if (fieldsOffset < 0 || fieldsOffset + 10 > length) {
            return -1;
        }
        int recordType = WireFormat.getShort(in, fieldsOffset);
        int end = fieldsOffset + 10 + WireFormat.getShort(in, fieldsOffset + 8);
        if (end > length) {
            return -1;
        }
        if (recordType == WireFormat.TYPE_TSIG) {
            signed = true;
            return last ? end : -1; // RFC 8945 5.1: TSIG must be the last record
        }
        if (recordType == WireFormat.TYPE_OPT) {
            // RFC 6891 6.1.1: at most one OPT record, owned by the root.
            if (edns || fieldsOffset != start + 1) {
                return -1;
            }
            edns = true;
            udpPayloadBytes = Math.max(512, Math.min(MAX_UDP_BYTES, WireFormat.getShort(in, fieldsOffset + 2)));
            ednsVersion = in[fieldsOffset + 5] & 0xff;
            dnssecOk = in[fieldsOffset + 6] < 0;
            // Do not parse the options of an unknown EDNS version.
            return ednsVersion > 0 || readOptions(fieldsOffset + 10, end) ? end : -1;
        }
        return end;
    }

    private boolean readOptions(int start, int end) {
        int offset = start;
        while (offset < end) {
            if (offset + 4 > end) {
                return false;
            }
            int option = WireFormat.getShort(in, offset);
            int bytes = WireFormat.getShort(in, offset + 2);
            offset += 4;
            if (offset + bytes > end) {
                return false;
            }
            if (option == OPTION_NSID) {
                wantsServerId = true;
            } else if (option == OPTION_COOKIE) {
                if (!readCookie(offset, bytes)) {
                    return false;
                }
            } else if (option == OPTION_DEFAULT_ANSWER) {
                wantsDefaultAnswer = true;
            } else if (option == OPTION_SUBNET && !readSubnet(offset, bytes)) {
                return false;
            }
            offset += bytes;
        }
        return true;
    }

    private boolean readCookie(int start, int bytes) {
        if (bytes != Cookies.CLIENT_BYTES && (bytes < 16 || bytes > 40)) {
            return false; // RFC 7873 5.2.2
        }
        if (cookieBytes == 0) { // only the first cookie is used
            cookieOffset = start;
            cookieBytes = bytes;
            cookieValid = bytes == Cookies.CLIENT_BYTES + Cookies.SERVER_BYTES
                    && cookies.isValid(in, start, clientHigh, clientLow, seconds);
        }
        return true;
    }

    /** Reads the client subnet option (RFC 7871 6 and 7.1.2). */
    private boolean readSubnet(int start, int bytes) {
        if (bytes < 4) {
            return false;
        }
        int family = WireFormat.getShort(in, start);
        int sourceBits = in[start + 2] & 0xff;
        int maxBits = family == 1 ? 32 : family == 2 ? 128 : 0;
        int addressBytes = (sourceBits + 7) / 8;
        if (family > 2 || sourceBits > maxBits || in[start + 3] != 0 || bytes != 4 + addressBytes) {
            return false;
        }
        if (sourceBits % 8 != 0 && (in[start + bytes - 1] & (0xff >>> (sourceBits % 8))) != 0) {
            return false;
        }
        if (subnetBytes == 0 && Cidr.anyContains(subnetFrom, clientHigh, clientLow)) {
            subnetOffset = start;
            subnetBytes = bytes;
            subnetSourceBits = sourceBits;
        }
        return true;
    }

    // ---------------------------------------------------------------- answering

    private boolean mayRespond() {
        if (rateLimiter == null || cookieValid || Cidr.anyContains(rateExempt, clientHigh, clientLow)) {
            return true;
        }
        ResponseRateLimiter.Verdict verdict = rateLimiter.acquire(clientHigh, clientLow, nanos);
        truncated = verdict == ResponseRateLimiter.Verdict.SLIP;
        return verdict == ResponseRateLimiter.Verdict.SEND;
    }

    private int slipOrDrop() {
        if (!truncated || questionEnd == WireFormat.HEADER_BYTES) {
            metrics.rateDropped.increment();
            return NO_RESPONSE;
        }
        metrics.rateSlipped.increment();
        copyQuestion();
        return finish(WireFormat.NOERROR);
    }

    private void copyQuestion() {
        // Copy verbatim: resolvers randomize the case of the name and check that it is preserved.
        System.arraycopy(
                in, WireFormat.HEADER_BYTES, out, WireFormat.HEADER_BYTES, questionEnd - WireFormat.HEADER_BYTES);
        position = questionEnd;
        questions = questionEnd > WireFormat.HEADER_BYTES ? 1 : 0;
    }

    /** Writes the sections between the question and the OPT record, and returns the RCODE. */
    private int writeSections() {
        if (signed || type == WireFormat.TYPE_AXFR || type == WireFormat.TYPE_IXFR) {
            return setError(WireFormat.REFUSED, ERROR_NOT_SUPPORTED, NO_TEXT);
        }
        if (questionEnd == WireFormat.HEADER_BYTES) {
            return WireFormat.NOERROR; // cookie-only query
        }
        if (queryClass == WireFormat.CLASS_CH) {
            return answerChaosQuery();
        }
        Catalog.Zone zone = queryClass == WireFormat.CLASS_IN ? findZone() : null;
        if (zone == null) {
            return setError(WireFormat.REFUSED, ERROR_NOT_AUTHORITATIVE, NO_TEXT);
        }
        ZoneSnapshot snapshot = zone.snapshot;
        if (!catalog.notReadyReason().isEmpty()) {
            return setError(
                    WireFormat.SERVFAIL,
                    ERROR_NOT_READY,
                    catalog.notReadyReason().getBytes(StandardCharsets.UTF_8));
        }
        if (snapshot == null) {
            return setError(WireFormat.SERVFAIL, ERROR_NOT_READY, NO_CONTENTS);
        }
        authoritative = true;
        return answerFromZone(snapshot);
    }

    private int setError(int code, int info, byte[] text) {
        errorInfo = info;
        errorText = text;
        return code;
    }

    private Catalog.@Nullable Zone findZone() {
        List<Catalog.Zone> zones = catalog.zones();
        for (int i = 0; i < zones.size(); i++) {
            Catalog.Zone zone = zones.get(i);
            int start = nameBytes - zone.origin.length;
            if (start < 0) {
                continue;
            }
            for (int label = 0; label <= labels && labelOffsets[label] <= start; label++) {
                if (labelOffsets[label] == start
                        && hashes[label] == zone.hash
                        && Arrays.equals(name, start, nameBytes, zone.origin, 0, zone.origin.length)) {
                    return zone;
                }
            }
        }
        return null;
    }

    private int answerFromZone(ZoneSnapshot snapshot) {
        int apexPointer = 0xc000 | (WireFormat.HEADER_BYTES + nameBytes - snapshot.origin.length);
        int owner = EncodedAnswer.QUESTION_POINTER;
        region = RegionNames.NONE;
        boolean regionKnown = false;
        for (int aliases = 0; ; aliases++) {
            ZoneNode node = findNode(snapshot);
            if (node == null) {
                scopeBits = 0;
                writeNegativeSoa(snapshot, apexPointer);
                return WireFormat.NXDOMAIN;
            }
            if (node.stateName) {
                return answerStateQuery(snapshot, apexPointer, owner);
            }
            EncodedSet set = selectSet(node);
            if (set == null) {
                scopeBits = 0;
                writeNegativeSoa(snapshot, apexPointer);
                return WireFormat.NOERROR;
            }
            if (set.isRegional() && !regionKnown) {
                regionKnown = true;
                findRegion();
            }
            EncodedAnswer answer = set.of(region);
            int answerOffset = position;
            if (!write(answer, owner)) {
                return WireFormat.NOERROR;
            }
            answers += answer.count;
            byte[] target = answer.target;
            if (target == null || type == set.type || type == WireFormat.TYPE_ANY || aliases == MAX_ALIASES) {
                return WireFormat.NOERROR;
            }
            // RFC 1034 4.3.2: follow the CNAME if its target is in this zone.
            readName(target, 0, target.length);
            int start = nameBytes - snapshot.origin.length;
            if (start < 0 || !Arrays.equals(name, start, nameBytes, snapshot.origin, 0, snapshot.origin.length)) {
                return WireFormat.NOERROR;
            }
            owner = 0xc000 | (answerOffset + EncodedAnswer.DATA_OFFSET);
        }
    }

    /** The node for the name: an exact match, or the wildcard that covers it (RFC 4592 3.3.1). */
    private @Nullable ZoneNode findNode(ZoneSnapshot snapshot) {
        for (int label = 0; label <= labels; label++) {
            int start = labelOffsets[label];
            if (nameBytes - start < snapshot.origin.length) {
                break;
            }
            ZoneNode node = snapshot.find(name, start, nameBytes, hashes[label]);
            if (node != null) {
                return label == 0 ? node : snapshot.wildcard(name, start, nameBytes, hashes[label]);
            }
        }
        return null;
    }

    private @Nullable EncodedSet selectSet(ZoneNode node) {
        EncodedSet first = node.firstSet;
        if (first == null || first.type == type || first.type == RecordType.CNAME.code()) {
            return first;
        }
        for (EncodedSet other : node.otherSets) {
            if (other.type == type) {
                return other;
            }
        }
        // RFC 8482 4.1: answer ANY with one arbitrary RRset.
        return type == WireFormat.TYPE_ANY ? first : null;
    }

    private void findRegion() {
        if (wantsDefaultAnswer) {
            return;
        }
        RegionTable table = catalog.regions();
        long high = clientHigh;
        long low = clientLow;
        if (subnetBytes > 0 && subnetSourceBits > 0) {
            boolean ipv4 = WireFormat.getShort(in, subnetOffset) == 1;
            high = 0;
            low = 0;
            for (int i = 0; i < subnetBytes - 4; i++) {
                long octet = in[subnetOffset + 4 + i] & 0xff;
                if (ipv4) {
                    low |= octet << (24 - 8 * i);
                } else if (i < 8) {
                    high |= octet << (56 - 8 * i);
                } else {
                    low |= octet << (120 - 8 * i);
                }
            }
            if (ipv4) {
                low |= Cidr.IPV4_LOW;
            }
            int bits = table.scopeBits(high, low);
            scopeBits = ipv4 ? Math.max(0, bits - Cidr.IPV4_BITS) : bits;
        }
        region = table.regionOf(high, low);
    }

    private int answerChaosQuery() {
        authoritative = true;
        boolean id = nameIs(HOSTNAME_BIND) || nameIs(ID_SERVER);
        boolean version = nameIs(VERSION_BIND) || nameIs(VERSION_SERVER);
        byte[] text = id ? serverId : version ? VERSION : NO_TEXT;
        if (text.length == 0) {
            authoritative = false;
            return setError(WireFormat.REFUSED, ERROR_NOT_AUTHORITATIVE, NO_TEXT);
        }
        if (type == WireFormat.TYPE_TXT || type == WireFormat.TYPE_ANY) {
            writeText(EncodedAnswer.QUESTION_POINTER, WireFormat.CLASS_CH, text);
        }
        return WireFormat.NOERROR;
    }

    private boolean nameIs(byte[] other) {
        return Arrays.equals(name, 0, nameBytes, other, 0, other.length);
    }

    private int answerStateQuery(ZoneSnapshot snapshot, int apexPointer, int owner) {
        if (type != WireFormat.TYPE_TXT && type != WireFormat.TYPE_ANY) {
            writeNegativeSoa(snapshot, apexPointer);
            return WireFormat.NOERROR;
        }
        Staleness current = staleness.get();
        String text = "applied-index=" + current.appliedIndex() + " leader-last-seen-millis="
                + current.leaderLastSeenMillisAgo();
        writeText(owner, WireFormat.CLASS_IN, text.getBytes(StandardCharsets.US_ASCII));
        return WireFormat.NOERROR;
    }

    // ---------------------------------------------------------------- writing

    private boolean fits(int bytes) {
        if (position + bytes + ednsBytes() <= limit) {
            return true;
        }
        // RFC 2181 9 allows a partial answer, but no client can misinterpret an empty one.
        truncated = true;
        metrics.truncated.increment();
        position = questionEnd;
        answers = 0;
        authorities = 0;
        return false;
    }

    /** Writes the records in rotating order, to balance clients that use the first record. */
    private boolean write(EncodedAnswer answer, int owner) {
        byte[] bytes = answer.bytes;
        if (!fits(bytes.length)) {
            return false;
        }
        int start = position;
        int count = answer.count;
        if (count == 1) {
            System.arraycopy(bytes, 0, out, position, bytes.length);
        } else {
            int split = answer.rotationOffsets[(rotation++ & Integer.MAX_VALUE) % answer.rotationOffsets.length];
            System.arraycopy(bytes, split, out, position, bytes.length - split);
            System.arraycopy(bytes, 0, out, position + bytes.length - split, split);
        }
        position += bytes.length;
        if (owner != EncodedAnswer.QUESTION_POINTER) {
            for (int record = start; record < position; ) {
                WireFormat.putShort(out, record, owner);
                record += EncodedAnswer.DATA_OFFSET + WireFormat.getShort(out, record + EncodedAnswer.DATA_OFFSET - 2);
            }
        }
        return true;
    }

    private void writeText(int owner, int recordClass, byte[] text) {
        if (!fits(EncodedAnswer.DATA_OFFSET + 1 + text.length)) {
            return;
        }
        position = WireFormat.putShort(out, position, owner);
        position = WireFormat.putShort(out, position, WireFormat.TYPE_TXT);
        position = WireFormat.putShort(out, position, recordClass);
        position = WireFormat.putInt(out, position, 0);
        position = WireFormat.putShort(out, position, 1 + text.length);
        out[position++] = (byte) text.length;
        System.arraycopy(text, 0, out, position, text.length);
        position += text.length;
        answers++;
    }

    /** Writes the zone's SOA record to the authority section. It determines the negative caching TTL (RFC 2308 2). */
    private void writeNegativeSoa(ZoneSnapshot snapshot, int apexPointer) {
        byte[] bytes = snapshot.negativeSoa.bytes;
        if (!fits(bytes.length)) {
            return;
        }
        System.arraycopy(bytes, 0, out, position, bytes.length);
        WireFormat.putShort(out, position, apexPointer);
        position += bytes.length;
        authorities++;
    }

    private int ednsBytes() {
        if (!edns) {
            return 0;
        }
        int bytes = EDNS_FIXED_BYTES;
        if (ednsVersion > 0) {
            return bytes;
        }
        if (wantsServerId && serverId.length > 0) {
            bytes += 4 + serverId.length;
        }
        if (cookieBytes > 0) {
            bytes += 4 + Cookies.CLIENT_BYTES + Cookies.SERVER_BYTES;
        }
        if (subnetBytes > 0) {
            bytes += 4 + subnetBytes;
        }
        if (errorInfo != NO_ERROR_INFO) {
            bytes += 6 + errorText.length;
        }
        return bytes;
    }

    private void writeEdns(int rcode) {
        int bytes = ednsBytes();
        out[position++] = 0;
        position = WireFormat.putShort(out, position, WireFormat.TYPE_OPT);
        position = WireFormat.putShort(out, position, MAX_UDP_BYTES);
        out[position++] = (byte) (rcode >>> 4);
        out[position++] = 0; // the supported EDNS version
        position = WireFormat.putShort(out, position, dnssecOk ? 0x8000 : 0);
        position = WireFormat.putShort(out, position, bytes - EDNS_FIXED_BYTES);
        if (ednsVersion > 0) {
            return;
        }
        if (wantsServerId && serverId.length > 0) {
            putOption(OPTION_NSID, serverId, 0, serverId.length);
        }
        if (cookieBytes > 0) {
            int cookieLength = Cookies.CLIENT_BYTES + Cookies.SERVER_BYTES;
            if (cookieValid && cookies.isFresh(in, cookieOffset, seconds)) {
                putOption(OPTION_COOKIE, in, cookieOffset, cookieLength);
            } else {
                position = WireFormat.putShort(out, position, OPTION_COOKIE);
                position = WireFormat.putShort(out, position, cookieLength);
                System.arraycopy(in, cookieOffset, out, position, Cookies.CLIENT_BYTES);
                cookies.write(out, position, clientHigh, clientLow, seconds);
                position += cookieLength;
            }
        }
        if (subnetBytes > 0) {
            putOption(OPTION_SUBNET, in, subnetOffset, subnetBytes);
            out[position - subnetBytes + 3] = (byte) scopeBits;
        }
        if (errorInfo != NO_ERROR_INFO) {
            position = WireFormat.putShort(out, position, OPTION_ERROR);
            position = WireFormat.putShort(out, position, 2 + errorText.length);
            position = WireFormat.putShort(out, position, errorInfo);
            System.arraycopy(errorText, 0, out, position, errorText.length);
            position += errorText.length;
        }
    }

    private void putOption(int option, byte[] source, int start, int bytes) {
        position = WireFormat.putShort(out, position, option);
        position = WireFormat.putShort(out, position, bytes);
        System.arraycopy(source, start, out, position, bytes);
        position += bytes;
    }

    private int finish(int rcode) {
        if (position + ednsBytes() > limit) {
            errorText = NO_TEXT; // no space for the text; send only the error code
        }
        if (edns) {
            writeEdns(rcode);
        }
        out[0] = in[0];
        out[1] = in[1];
        // Echo the query's opcode and RD, but never its TC, AA or AD.
        out[2] = (byte) (0x80 | (in[2] & 0x79) | (authoritative ? 0x04 : 0) | (truncated ? 0x02 : 0));
        out[3] = (byte) (rcode & 0x0f);
        WireFormat.putShort(out, 4, questions);
        WireFormat.putShort(out, 6, answers);
        WireFormat.putShort(out, 8, authorities);
        WireFormat.putShort(out, 10, edns ? 1 : 0);
        metrics.countResponse(rcode);
        return position;
    }
}
