package org.haarbiter.testkit.cluster;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.haarbiter.testkit.workload.ClientBehavior;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.haarbiter.testkit.workload.HistoryChecker.Writer;
import org.haarbiter.testkit.workload.ReadWorkload;
import org.haarbiter.testkit.workload.SharedCounter;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;
import org.haarbiter.testkit.workload.WriteWorkload;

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

    private static final String REQUESTS = "requests";
    private static final int APPLICATION_CONNECTIONS = 3;
    private static final int APPLICATION_WRITES_PER_SECOND = 15;

    private record WriteClient(String name, Writer writer, WriteWorkload.Target target, WriteWorkload workload) {}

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
                clients.addWriter(
                        i == 0 ? site : site + WAIT_SUFFIX,
                        idsPerWriter,
                        cluster.servers().anyMemberTarget(),
                        WriteWorkload.Config.of(
                                        CONNECTIONS / dataClients.size(), WRITES_PER_SECOND / dataClients.size())
                                .withWarmServers(i == 0 ? cluster.servers().addresses() : List.of())
                                .withFirstId(nextId)
                                .withHost(cluster.topology().clientHost(site))
                                .withClient(dataClients.get(i)));
                nextId += idsPerWriter;
            }
        }
        clients.startReaders(cluster, READS_PER_SECOND);
        return clients;
    }

    /**
     * Starts clients that behave like applications, and wait 10 s for a response. In each site, one inserts on any
     * writable member (on Redis with {@code WAIT}), one increments the counter in transactions through the DNS name,
     * and one reads.
     *
     * @param queryTimeoutSeconds as in {@link ClientBehavior}
     * @param requestsPerSecond the rate of a further application in the north, as in
     *     {@link WriteWorkload#startOpenLoop}; 0 for none
     */
    public static SiteClients startApplications(
            TestCluster cluster, long firstId, SharedCounter counter, int queryTimeoutSeconds, int requestsPerSecond) {
        SiteClients clients = new SiteClients();
        boolean redis = cluster.spec().engine() == TestClusterSpec.Engine.REDIS;
        DataClient plain = cluster.servers().dataClient();
        DataClient inserts = (redis ? DataClient.redisWithWait(WAIT_REPLICAS, WAIT_MILLIS) : plain)
                .with(ClientBehavior.application(queryTimeoutSeconds, null));
        DataClient transactions = plain.with(ClientBehavior.application(queryTimeoutSeconds, counter));
        long idsPerWriter = IDS_PER_RUN / (2L * TestTopology.CLIENT_SITES.size() + 1);
        long nextId = firstId;
        for (String site : TestTopology.CLIENT_SITES) {
            WriteWorkload.Config config = new WriteWorkload.Config(
                    APPLICATION_CONNECTIONS,
                    APPLICATION_WRITES_PER_SECOND,
                    1_000,
                    10_000,
                    nextId,
                    List.of(),
                    cluster.topology().clientHost(site),
                    inserts);
            clients.addWriter(
                    redis ? site + WAIT_SUFFIX : site,
                    idsPerWriter,
                    cluster.servers().anyMemberTarget(),
                    config);
            clients.addWriter(
                    site + ", counter",
                    idsPerWriter,
                    cluster.dns().writeTarget(),
                    config.withFirstId(nextId + idsPerWriter).withClient(transactions));
            nextId += 2 * idsPerWriter;
        }
        if (requestsPerSecond > 0) {
            WriteWorkload.DnsName target = cluster.dns().writeTarget();
            WriteWorkload.Config config = WriteWorkload.Config.of(1, requestsPerSecond)
                    .withLongTimeouts()
                    .withFirstId(nextId)
                    .withHost(cluster.topology().clientHost("north"))
                    .withClient(plain);
            clients.writeClients.add(new WriteClient(
                    REQUESTS,
                    new Writer(nextId, nextId + idsPerWriter),
                    target,
                    WriteWorkload.startOpenLoop(target, config)));
        }
        clients.startReaders(cluster, APPLICATION_WRITES_PER_SECOND);
        return clients;
    }

    private void addWriter(String name, long ids, WriteWorkload.Target target, WriteWorkload.Config config) {
        writeClients.add(new WriteClient(
                name,
                new Writer(config.firstId(), config.firstId() + ids),
                target,
                WriteWorkload.start(target, config)));
    }

    private void startReaders(TestCluster cluster, int readsPerSecond) {
        for (String site : TestTopology.CLIENT_SITES) {
            readClients.put(
                    site,
                    ReadWorkload.start(
                            cluster.dns().writeTarget(),
                            cluster.servers().dataClient(),
                            writers(),
                            readsPerSecond,
                            cluster.topology().clientHost(site)));
        }
    }

    /**
     * True if a client of the DNS name has had a write acknowledged that it sent after the given
     * {@link System#nanoTime()}.
     */
    public boolean wroteThroughDnsSince(long nanos) {
        return writeClients.stream()
                .filter(client -> client.target() instanceof WriteWorkload.DnsName)
                .flatMap(client -> client.workload().history().acks().stream())
                .anyMatch(ack -> ack.sentNanos() - nanos > 0);
    }

    List<Writer> writers() {
        return writeClients.stream().map(WriteClient::writer).toList();
    }

    /** Whether the write with this ID came from a client that waits for a replica's acknowledgement. */
    public boolean waitedForReplica(long id) {
        return writeClients.stream()
                .anyMatch(w -> w.name().endsWith(WAIT_SUFFIX) && w.writer().owns(id));
    }

    /** Waits until each writer has had its initial writes acknowledged. */
    void awaitStarted(Duration timeout) {
        int writes = PRE_FAULT_SECONDS * WRITES_PER_SECOND * TestTopology.CLIENT_SITES.size() / writeClients.size();
        workloads().forEach(workload -> workload.awaitAcknowledged(writes, timeout));
    }

    /** Waits until each writer has had this many more writes acknowledged. */
    public void awaitMoreWrites(int writes, Duration timeout) {
        for (WriteWorkload workload : workloads()) {
            workload.awaitAcknowledged(workload.history().ids().size() + writes, timeout);
        }
    }

    /** True if each writer has had a write acknowledged that it sent after the given time. */
    boolean allWroteSince(long nanos) {
        return workloads().stream()
                .allMatch(workload -> workload.history().acks().stream().anyMatch(a -> a.sentNanos() - nanos > 0));
    }

    /** True if each writer and each reader has succeeded with a request that it sent after the given time. */
    public boolean allServedSince(long nanos) {
        return allWroteSince(nanos)
                && readClients.values().stream()
                        .allMatch(reader -> reader.reads().stream().anyMatch(read -> read.sentNanos() - nanos > 0));
    }

    /** The acknowledgements that all writers saw. */
    public List<Acknowledgement> acks() {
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

    /** What the application without a pool has seen, in one line; empty if there is none. */
    public Optional<String> describeRequests() {
        return writeClients.stream()
                .filter(client -> client.name().equals(REQUESTS))
                .map(WriteClient::workload)
                .map(workload -> REQUESTS + ": " + workload.history().acks().size() + " succeeded; errors: "
                        + workload.failures())
                .findFirst();
    }

    /** The errors that the clients encountered, for diagnostics. */
    public List<String> failures() {
        return failures(writeClients);
    }

    /** The same for the clients of the DNS name. The others also try the replicas, which reject them. */
    public List<String> failuresThroughDns() {
        return failures(writeClients.stream()
                .filter(client -> client.target() instanceof WriteWorkload.DnsName)
                .toList());
    }

    private List<String> failures(List<WriteClient> writers) {
        List<String> failures = new ArrayList<>();
        writers.forEach(w -> w.workload()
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
