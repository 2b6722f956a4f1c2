package org.haarbiter.dns.server;

import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TSIGRecord;
import org.xbill.DNS.TextParseException;

/**
 * Handles signed queries and zone transfers on dedicated threads, so that they never delay ordinary queries.
 * Thread-safe.
 */
final class TransferHandler implements AutoCloseable {

    private static final int MAX_QUEUED = 1_000;
    private static final int MAX_TRANSFERS = 8;

    /** The client that sent the query. */
    interface Client {
        /** Whether the query arrived over TCP. */
        boolean tcp();

        /**
         * Sends a complete response; the array may be reused afterwards. Never blocks, so that an unauthenticated
         * client cannot tie up a thread.
         */
        void send(byte[] message, int bytes);

        /**
         * Sends one message of an authorized transfer; the array may be reused afterwards. May block until the client
         * reads.
         *
         * @throws IOException if the client has disconnected or does not read
         */
        default void sendPart(byte[] message, int bytes) throws IOException {
            send(message, bytes);
        }

        /** Signals that no more messages follow for this query. */
        void done();
    }

    /** The source of the data for zone transfers. */
    interface ZoneSource {
        Catalog catalog();

        ZoneJournal journal(String zone);

        /** Records that a client, possibly a secondary, has the zone at this serial. */
        void recordTransfer(String zone, InetSocketAddress client, long serial);
    }

    private record Key(String name, Name algorithm, TSIG tsig) {}

    private final DnsServerSettings settings;
    private final DnsServerMetrics metrics;
    private final DnsWarningLog warnings;
    private final ZoneSource zones;
    private final Map<Name, Key> keys = new HashMap<>();
    private final Supplier<QueryResponder> responders;
    private final ThreadPoolExecutor signedPool;
    private final ThreadPoolExecutor transferPool;

    /** Used only by the single thread that answers signed queries. */
    private @Nullable QueryResponder responder;

    private final byte[] response = new byte[QueryResponder.MAX_BYTES];

    TransferHandler(
            DnsServerSettings settings,
            DnsServerMetrics metrics,
            DnsWarningLog warnings,
            ZoneSource zones,
            Supplier<QueryResponder> responders) {
        this.settings = settings;
        this.metrics = metrics;
        this.warnings = warnings;
        this.zones = zones;
        this.responders = responders;
        settings.keys().forEach((name, key) -> keys.put(name(name), new Key(name, algorithm(key), tsig(key))));
        signedPool = new ThreadPoolExecutor(
                1,
                1,
                0,
                TimeUnit.SECONDS,
                new ArrayBlockingQueue<>(MAX_QUEUED),
                new DefaultThreadFactory("dns-signed", true));
        transferPool = new ThreadPoolExecutor(
                0,
                MAX_TRANSFERS,
                10,
                TimeUnit.SECONDS,
                new SynchronousQueue<>(),
                new DefaultThreadFactory("dns-transfer", true));
    }

    static TSIG tsig(TsigKey key) {
        return new TSIG(
                algorithm(key),
                name(key.name()),
                Base64.getDecoder().decode(key.secret().strip()));
    }

    private static Name algorithm(TsigKey key) {
        return TSIG.algorithmToName(key.algorithm());
    }

    static Name name(String absolute) {
        try {
            return Name.fromString(absolute);
        } catch (TextParseException e) {
            throw new IllegalArgumentException(absolute + " (must be a domain name)", e);
        }
    }

    /** Queues a query, or drops it if the queue is full. Takes ownership of the array. */
    void submit(byte[] query, InetSocketAddress client, Client connection) {
        run(signedPool, connection, client, () -> handle(query, client, connection));
    }

    /**
     * Runs the work in the pool.
     *
     * @param work returns true if it handed off to another thread, which then calls {@code done()}
     */
    private void run(ThreadPoolExecutor pool, Client connection, InetSocketAddress client, BooleanSupplier work) {
        try {
            pool.execute(() -> {
                boolean handedOff = false;
                try {
                    handedOff = work.getAsBoolean();
                } catch (RuntimeException e) {
                    metrics.internalErrors.increment();
                    warnings.internalError("query from " + client, e);
                } finally {
                    if (!handedOff) {
                        connection.done();
                    }
                }
            });
        } catch (RejectedExecutionException e) {
            metrics.overloadDropped.increment();
            warnings.warn(
                    DnsWarningLog.Kind.OVERLOAD,
                    () -> "query from " + client + " dropped: " + MAX_QUEUED + " signed queries are queued, or "
                            + MAX_TRANSFERS + " transfers are in progress");
            connection.done();
        }
    }

    /** Answers the query or starts the requested transfer; returns true if a transfer was started. */
    private boolean handle(byte[] query, InetSocketAddress client, Client connection) {
        Message message;
        try {
            message = new Message(query);
        } catch (IOException e) {
            metrics.malformed.increment();
            send(connection, emptyResponse(query, WireFormat.FORMERR));
            return false;
        }
        TSIGRecord signature = message.getTSIG();
        Key key = null;
        if (signature != null) {
            key = keys.get(signature.getName());
            int tsigError = key == null || !key.algorithm().equals(signature.getAlgorithm())
                    ? Rcode.BADKEY
                    : key.tsig().verify(message, query, null);
            if (tsigError != Rcode.NOERROR) {
                rejectSignature(query, client, connection, key, signature, tsigError);
                return false;
            }
        }
        Record question = message.getQuestion();
        if (question != null
                && question.getDClass() == DClass.IN
                && (question.getType() == WireFormat.TYPE_AXFR || question.getType() == WireFormat.TYPE_IXFR)) {
            return startTransfer(query, message, question, client, connection, key, signature);
        }
        if (key == null || signature == null) {
            throw new IllegalStateException("neither signed nor a transfer: " + message);
        }
        respondSigned(query, client, connection, key, signature);
        return false;
    }

    private void respondSigned(
            byte[] query, InetSocketAddress client, Client connection, Key key, TSIGRecord signature) {
        QueryResponder current = responder;
        if (current == null) {
            current = responders.get();
            responder = current;
        }
        current.refresh(zones.catalog(), System.nanoTime(), System.currentTimeMillis() / 1_000);
        byte[] address = client.getAddress().getAddress();
        int bytes = current.respondVerified(
                query,
                query.length,
                Cidr.high(address),
                Cidr.low(address),
                connection.tcp(),
                key.tsig().recordLength(),
                response);
        send(connection, sign(Arrays.copyOf(response, bytes), key.tsig(), Rcode.NOERROR, signature));
    }

    /**
     * Rejects a bad signature (RFC 8945 5.2). The rejection is signed only for BADTIME, where the key itself was
     * verified.
     */
    private void rejectSignature(
            byte[] query,
            InetSocketAddress client,
            Client connection,
            @Nullable Key key,
            TSIGRecord signature,
            int tsigError) {
        metrics.badSignatures.increment();
        warnings.warn(
                DnsWarningLog.Kind.BAD_SIGNATURE,
                () -> "query from " + client + " signed with key " + signature.getName() + " ("
                        + signature.getAlgorithm() + "): " + Rcode.TSIGstring(tsigError)
                        + " (BADKEY: unknown key; BADSIG: different secret; BADTIME: the clocks differ"
                        + " by more than 300 s)");
        byte[] rejection = emptyResponse(query, WireFormat.NOTAUTH);
        if (tsigError == Rcode.BADTIME && key != null) {
            send(connection, sign(rejection, key.tsig(), Rcode.BADTIME, signature));
            return;
        }
        TSIGRecord unsigned = new TSIGRecord(
                signature.getName(),
                DClass.ANY,
                0,
                signature.getAlgorithm(),
                Instant.now(),
                signature.getFudge(),
                new byte[0],
                WireFormat.getShort(query, 0),
                tsigError,
                new byte[0]);
        byte[] buffer = Arrays.copyOf(rejection, QueryResponder.MAX_BYTES);
        int bytes = append(buffer, rejection.length, unsigned.toWire(Section.ADDITIONAL));
        send(connection, Arrays.copyOf(buffer, bytes));
    }

    /** Builds a response with only the header and question. */
    private byte[] emptyResponse(byte[] query, int rcode) {
        int end = WireFormat.HEADER_BYTES;
        if (WireFormat.getShort(query, 4) == 1) {
            while (end < query.length && query[end] != 0) {
                end += 1 + (query[end] & 0x3f);
            }
            end += 5;
        }
        boolean hasQuestion = end > WireFormat.HEADER_BYTES && end <= query.length;
        byte[] empty = Arrays.copyOf(query, hasQuestion ? end : WireFormat.HEADER_BYTES);
        empty[2] = (byte) (0x80 | (query[2] & 0x79));
        empty[3] = (byte) rcode;
        Arrays.fill(empty, 4, WireFormat.HEADER_BYTES, (byte) 0);
        WireFormat.putShort(empty, 4, hasQuestion ? 1 : 0);
        metrics.countResponse(rcode);
        return empty;
    }

    private static byte[] sign(byte[] message, TSIG key, int error, TSIGRecord querySignature) {
        TSIGRecord signature =
                key.generate(new Message(WireFormat.getShort(message, 0)), message, error, querySignature);
        byte[] record = signature.toWire(Section.ADDITIONAL);
        byte[] result = Arrays.copyOf(message, message.length + record.length);
        append(result, message.length, record);
        return result;
    }

    /** Appends a record to the additional section, and returns the offset of the next byte. */
    static int append(byte[] message, int offset, byte[] record) {
        System.arraycopy(record, 0, message, offset, record.length);
        WireFormat.putShort(message, 10, WireFormat.getShort(message, 10) + 1);
        return offset + record.length;
    }

    private static void send(Client connection, byte[] message) {
        connection.send(message, message.length);
    }

    // ---------------------------------------------------------------- transfers

    /** Starts a transfer and returns true if it is authorized. A denied transfer does not use a transfer thread. */
    private boolean startTransfer(
            byte[] query,
            Message message,
            Record question,
            InetSocketAddress client,
            Client connection,
            @Nullable Key key,
            @Nullable TSIGRecord signature) {
        String name = DnsNameSyntax.absolute(question.getName().toString());
        boolean incremental = question.getType() == WireFormat.TYPE_IXFR;
        int rejection = authorizeTransfer(name, client, key, incremental, connection.tcp());
        Catalog.Zone zone = zones.catalog().zone(name);
        if (rejection != WireFormat.NOERROR || zone == null || zone.snapshot == null) {
            int code = rejection == WireFormat.NOERROR ? WireFormat.SERVFAIL : rejection;
            byte[] empty = emptyResponse(query, code);
            send(connection, key == null || signature == null ? empty : sign(empty, key.tsig(), 0, signature));
            return false;
        }
        ZoneSnapshot snapshot = zone.snapshot;
        run(transferPool, connection, client, () -> {
            TransferWriter writer =
                    new TransferWriter(query, zone.origin, key == null ? null : key.tsig(), signature, connection);
            try {
                write(writer, message, zone, snapshot, incremental, connection.tcp());
                metrics.countResponse(WireFormat.NOERROR);
                zones.recordTransfer(name, client, snapshot.contents.serial());
            } catch (IOException e) {
                metrics.failedTransfers.increment();
                warnings.warn(
                        DnsWarningLog.Kind.FAILED_TRANSFER,
                        () -> "transfer of " + name + " to " + client + " failed after " + writer.sentBytes()
                                + " bytes: " + ErrorText.of(e));
            }
            return false;
        });
        return true;
    }

    private int authorizeTransfer(
            String name, InetSocketAddress client, @Nullable Key key, boolean incremental, boolean tcp) {
        DnsServerSettings.Zone zoneSettings = settings.zones().get(name);
        if (zoneSettings == null) {
            return WireFormat.NOTAUTH;
        }
        byte[] address = client.getAddress().getAddress();
        boolean allowed = (key != null && zoneSettings.transferKeys().contains(key.name()))
                || Cidr.anyContains(zoneSettings.transferNetworks(), Cidr.high(address), Cidr.low(address));
        if (!allowed) {
            metrics.rejectedTransfers.increment();
            warnings.warn(
                    DnsWarningLog.Kind.DENIED_TRANSFER,
                    () -> "transfer of " + name + " to " + client + " denied: "
                            + (key == null ? "unsigned, and not from transfer-networks" : "signed with " + key.name())
                            + " (the keys are " + zoneSettings.transferKeys() + ")");
            return WireFormat.REFUSED;
        }
        if (!zones.catalog().notReadyReason().isEmpty()) {
            return WireFormat.SERVFAIL;
        }
        return incremental || tcp ? WireFormat.NOERROR : WireFormat.FORMERR; // RFC 5936 4.2: AXFR requires TCP
    }

    private void write(
            TransferWriter writer,
            Message message,
            Catalog.Zone zone,
            ZoneSnapshot snapshot,
            boolean incremental,
            boolean tcp)
            throws IOException {
        ZoneContents contents = snapshot.contents;
        TransferRecords records = new TransferRecords(writer, contents);
        Long clientSerial = incremental ? clientSerial(message) : null;
        records.writeSoa(contents.serial());
        if (incremental && (!tcp || (clientSerial != null && !ZoneContents.isNewer(contents.serial(), clientSerial)))) {
            writer.flush(); // RFC 1995 2: up to date, or too large for UDP
            return;
        }
        List<ZoneJournal.Step> steps =
                clientSerial == null ? null : zones.journal(zone.name).between(clientSerial, contents.serial());
        if (steps == null) {
            records.writeAll();
            metrics.fullTransfers.increment();
        } else {
            for (ZoneJournal.Step step : steps) {
                records.writeStep(step);
            }
            metrics.incrementalTransfers.increment();
        }
        records.writeSoa(contents.serial());
        writer.flush();
    }

    private static @Nullable Long clientSerial(Message message) {
        for (Record record : message.getSection(Section.AUTHORITY)) {
            if (record instanceof SOARecord soa) {
                return soa.getSerial();
            }
        }
        return null;
    }

    @Override
    public void close() {
        signedPool.shutdownNow();
        transferPool.shutdownNow();
    }
}
