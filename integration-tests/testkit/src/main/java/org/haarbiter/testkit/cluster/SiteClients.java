package org.haarbiter.testkit.cluster;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.testkit.DataClient;
import org.haarbiter.testkit.HistoryChecker;
import org.haarbiter.testkit.HistoryChecker.Writer;
import org.haarbiter.testkit.ReadWorkload;
import org.haarbiter.testkit.WriteHistory;
import org.haarbiter.testkit.WriteHistory.Acknowledgement;
import org.haarbiter.testkit.WriteWorkload;

/**
 * The clients of a fault scenario. Each client site has a writer that writes to any writable member, and a reader that
 * resolves the write name in DNS. For Redis, whose replication is asynchronous, a second writer uses {@code WAIT}.
 */
public final class SiteClients implements AutoCloseable {
    /** The number of write IDs reserved for the clients of one run. */
    public static final long IDS_PER_RUN = 20_000_000;

    private static final int CONNECTIONS = 4;
    private static final int WRITES_PER_SECOND = 150;
    private static final int READS_PER_SECOND = 50;
    private static final int PRE_FAULT_SECONDS = 2;
    private static final int WAIT_REPLICAS = 1;
    private static final int WAIT_MILLIS = 500;
    private static final String WAIT_SUFFIX = ", waiting for a replica";
    private static final int POST_FAULT_WRITES = 50;

    /** A writing client. Its name is its site, with a suffix if it waits for a replica. */
    private record WriteClient(String name, Writer writer, WriteWorkload workload) {}

    private final List<WriteClient> writeClients = new ArrayList<>();
    private final TreeMap<String, ReadWorkload> readClients = new TreeMap<>();

    private SiteClients() {}

    /** Starts the clients, which use write IDs from {@code firstId} upwards. */
    static SiteClients start(TestCluster cluster, long firstId) {
        SiteClients clients = new SiteClients();
        List<DataClient> dataClients = new ArrayList<>();
        dataClients.add(cluster.servers().dataClient());
        if (cluster.spec().engine() == TestClusterSpec.Engine.REDIS) {
            dataClients.add(DataClient.redisWithWait(WAIT_REPLICAS, WAIT_MILLIS));
        }
        long idsPerWriter = IDS_PER_RUN / TestTopology.CLIENT_SITES.size() / dataClients.size();
        long nextId = firstId;
        for (String site : TestTopology.CLIENT_SITES) {
            for (int i = 0; i < dataClients.size(); i++) {
                clients.writeClients.add(new WriteClient(
                        i == 0 ? site : site + WAIT_SUFFIX,
                        new Writer(nextId, nextId + idsPerWriter),
                        WriteWorkload.start(
                                cluster.servers().anyMemberTarget(),
                                WriteWorkload.Config.of(
                                                CONNECTIONS / dataClients.size(),
                                                WRITES_PER_SECOND / dataClients.size())
                                        .withWarmServers(
                                                i == 0 ? cluster.servers().addresses() : List.of())
                                        .withFirstId(nextId)
                                        .withHost(cluster.topology().clientHost(site))
                                        .withClient(dataClients.get(i)))));
                nextId += idsPerWriter;
            }
        }
        for (String site : TestTopology.CLIENT_SITES) {
            clients.readClients.put(
                    site,
                    ReadWorkload.start(
                            cluster.dns().writeTarget(),
                            dataClients.get(0),
                            clients.writers(),
                            READS_PER_SECOND,
                            cluster.topology().clientHost(site)));
        }
        return clients;
    }

    List<Writer> writers() {
        return writeClients.stream().map(WriteClient::writer).toList();
    }

    /** Whether the write with this ID came from a client that waits for a replica's acknowledgement. */
    boolean waitedForReplica(long id) {
        return writeClients.stream()
                .anyMatch(w -> w.name().endsWith(WAIT_SUFFIX) && w.writer().owns(id));
    }

    /** Waits until each writer has had its initial writes acknowledged. */
    void awaitStarted(Duration timeout) {
        int writes = PRE_FAULT_SECONDS * WRITES_PER_SECOND * TestTopology.CLIENT_SITES.size() / writeClients.size();
        workloads().forEach(workload -> workload.awaitAcknowledged(writes, timeout));
    }

    /** Waits until each writer has had some more writes acknowledged. */
    void awaitMoreWrites(Duration timeout) {
        for (WriteWorkload workload : workloads()) {
            workload.awaitAcknowledged(workload.history().ids().size() + POST_FAULT_WRITES, timeout);
        }
    }

    /** True if each writer has had a write acknowledged that it sent after the given time. */
    boolean allWroteSince(long nanos) {
        return workloads().stream()
                .allMatch(workload -> workload.history().acks().stream().anyMatch(a -> a.sentNanos() - nanos > 0));
    }

    /** The acknowledgements that all writers saw. */
    List<Acknowledgement> acks() {
        return workloads().stream()
                .flatMap(workload -> workload.history().acks().stream())
                .toList();
    }

    List<HistoryChecker.Read> reads() {
        return readClients.values().stream()
                .flatMap(workload -> workload.reads().stream())
                .toList();
    }

    /** The longest interval after the fault in which no client had a write acknowledged. */
    double outageMillis(long faultNanos) {
        return maxGapMillis(new WriteHistory(acks()), faultNanos);
    }

    /** The longest outage of any single client after the fault. */
    double maxClientOutageMillis(long faultNanos) {
        return workloads().stream()
                .mapToDouble(workload -> maxGapMillis(workload.history(), faultNanos))
                .max()
                .orElse(0);
    }

    private static double maxGapMillis(WriteHistory history, long faultNanos) {
        WriteHistory after = history.between(faultNanos, System.nanoTime());
        if (after.acks().isEmpty()) {
            return (System.nanoTime() - faultNanos) / 1e6;
        }
        double firstAckMillis = (after.acks().get(0).ackedNanos() - faultNanos) / 1e6;
        return Math.max(firstAckMillis, after.maxGapMillis());
    }

    private List<WriteWorkload> workloads() {
        return writeClients.stream().map(WriteClient::workload).toList();
    }

    /** The errors that the clients encountered, for diagnostics. */
    List<String> failures() {
        List<String> failures = new ArrayList<>();
        writeClients.forEach(w -> w.workload()
                .failures()
                .forEach((failure, count) -> failures.add(w.name() + ": " + count + " x " + failure)));
        readClients.forEach((site, workload) -> failures.add(site + ": last failed read: " + workload.lastFailure()));
        return failures;
    }

    /** Stops the clients. Their histories remain available. */
    @Override
    public void close() {
        Collection<ReadWorkload> readers = readClients.values();
        workloads().forEach(WriteWorkload::close);
        readers.forEach(ReadWorkload::close);
    }
}
