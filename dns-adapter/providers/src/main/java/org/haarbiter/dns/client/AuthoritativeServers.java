package org.haarbiter.dns.client;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.client.GroupRecords.PublishedState;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Name;

/**
 * Reads records back from every server that client resolvers may query for a zone. Queries are unsigned, like a
 * resolver's, and go to all servers in parallel. Thread-safe; calls block for at most their timeout.
 */
public final class AuthoritativeServers implements AutoCloseable {

    private static final RecordComparison CLOSED =
            RecordComparison.failedReply("not queried: this process is stopping", null);

    /** Receives the epoch that a server holds for a group. */
    @FunctionalInterface
    public interface EpochListener {
        /** Reports a server's epoch. Called on the thread that called {@code readBack}. */
        void onEpochRead(HostPort server, Name epochName, PublishedState zoneState);
    }

    private final Name zone;
    private final List<HostPort> servers;
    private final int epochTtlSeconds;
    private final ExecutorService readers;
    private volatile boolean closed;

    /**
     * Creates the reader without sending any query.
     *
     * @param zone the zone's absolute name
     * @param servers the servers; a host name is resolved at each read-back
     * @param epochTtlSeconds the required TTL of epoch records
     */
    public AuthoritativeServers(Name zone, List<HostPort> servers, int epochTtlSeconds) {
        this.zone = zone;
        this.servers = List.copyOf(servers);
        this.epochTtlSeconds = epochTtlSeconds;
        AtomicInteger threadCount = new AtomicInteger();
        this.readers = Executors.newCachedThreadPool(
                task -> DaemonThreads.create("dns-reader-" + threadCount.incrementAndGet(), task));
    }

    /**
     * Returns one result per group and server, both in input order; see {@link org.haarbiter.dns.DnsProvider#readBack}.
     */
    public List<List<VerificationResult>> readBack(
            List<DesiredRecords> desired, Duration timeout, EpochListener listener) {
        long deadline = System.nanoTime() + timeout.toNanos();
        List<@Nullable GroupRecords> records = new ArrayList<>();
        List<List<VerificationResult>> results = new ArrayList<>();
        List<String> errors = new ArrayList<>();
        for (DesiredRecords groupRecords : desired) {
            results.add(new ArrayList<>());
            try {
                records.add(new GroupRecords(zone, groupRecords, epochTtlSeconds));
                errors.add("");
            } catch (IllegalArgumentException e) {
                records.add(null);
                errors.add("invalid records: " + e.getMessage());
            }
        }
        List<GroupRecords> validGroups =
                records.stream().filter(Objects::nonNull).toList();
        List<CompletableFuture<List<RecordComparison>>> responses = new ArrayList<>();
        for (HostPort server : servers) {
            responses.add(
                    closed
                            ? CompletableFuture.completedFuture(Collections.nCopies(validGroups.size(), CLOSED))
                            : CompletableFuture.supplyAsync(() -> read(server, validGroups, deadline), readers));
        }
        for (int serverIndex = 0; serverIndex < servers.size(); serverIndex++) {
            HostPort server = servers.get(serverIndex);
            Iterator<RecordComparison> comparisons = responses
                    .get(serverIndex)
                    .join()
                    .iterator(); // completes by the deadline, or by that of the resolver
            for (int i = 0; i < desired.size(); i++) {
                GroupRecords group = records.get(i);
                if (group == null) {
                    results.get(i)
                            .add(new VerificationResult(
                                    server.toString(), VerificationResult.State.DIFFERS, errors.get(i)));
                    continue;
                }
                RecordComparison comparison = comparisons.next();
                if (comparison.published() != null) {
                    listener.onEpochRead(server, group.epochName(), comparison.published());
                }
                results.get(i)
                        .add(new VerificationResult(
                                server.toString(), comparison.state(), comparison.detail(), comparison.differences()));
            }
        }
        return results;
    }

    private static List<RecordComparison> read(HostPort server, List<GroupRecords> groups, long deadlineNanos) {
        try {
            HostPort address = server.numeric()
                    ? server
                    : new HostPort(InetAddress.getByName(server.host()).getHostAddress(), server.port());
            return ZoneReader.readAll(address, groups, null, deadlineNanos);
        } catch (UnknownHostException e) {
            return Collections.nCopies(
                    groups.size(), RecordComparison.failedReply("its name cannot be resolved", null));
        }
    }

    /** Stops sending queries; queries in flight run until their timeout. */
    @Override
    public void close() {
        closed = true;
        readers.shutdown();
    }
}
