package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.jspecify.annotations.Nullable;

/**
 * The checks that scripted fault scenarios and chaos episodes share. Each returns a message for each violation. Not
 * thread-safe.
 */
public final class RunVerifier {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(90);
    private static final int MAX_MESSAGES = 10;

    /** Summarizes a server's data, so that equal data gives equal text. */
    public interface DataSummary {
        String of(DatabaseServer server) throws IOException;
    }

    private final TestCluster cluster;
    private final SiteClients clients;
    private final @Nullable GroupView before;

    /** {@code before} is the group before the first fault; null if the run failed earlier. */
    public RunVerifier(TestCluster cluster, SiteClients clients, @Nullable GroupView before) {
        this.cluster = cluster;
        this.clients = clients;
        this.before = before;
    }

    /** The switches of this run that selected a primary, oldest first. */
    public List<SwitchView> switches() {
        return cluster.api().recentSwitches(TestCluster.GROUP).stream()
                .filter(s -> before != null && s.epoch() > before.epoch())
                .filter(s -> !s.to().isEmpty() && !s.outcome().equals("aborted"))
                .sorted(Comparator.comparingLong(SwitchView::epoch))
                .toList();
    }

    /** Checks the clients' history against the audit log's sequence of primaries, and the IDs on the last one. */
    public HistoryChecker.CheckResult checkHistory(List<SwitchView> switches, Set<Long> storedIds) {
        List<HostPort> primaries = new ArrayList<>();
        if (before != null) {
            primaries.add(cluster.database(before.primary()).address());
        }
        switches.forEach(s -> primaries.add(cluster.database(s.to()).address()));
        return HistoryChecker.check(
                primaries,
                clients.acks(),
                clients.writers(),
                clients.reads(),
                storedIds,
                cluster.spec().engine().isSql());
    }

    /** The first writes that a server acknowledged outside its term as primary. */
    public static List<String> twoWriters(HistoryChecker.CheckResult history) {
        return history.splitBrainWrites().stream()
                .limit(MAX_MESSAGES)
                .map(s -> String.format(
                        Locale.ROOT,
                        "%s acknowledged write %d %s",
                        s.write().server(),
                        s.write().id(),
                        s.newPrimaryAck() == null
                                ? "without being the primary"
                                : "as a second writer, " + Math.round(s.millis()) + " ms after its successor's first"))
                .toList();
    }

    /**
     * A partitioned former primary serves reads until its lease expires. Reads that are much staler mean that it was
     * not fenced.
     *
     * @param acceptedMillis a longer staleness that the caller accepts; 0 for none
     */
    public List<String> staleReads(List<HistoryChecker.StaleRead> reads, long acceptedMillis) {
        long maxStaleMillis = Math.max(acceptedMillis, 2 * leaseMillis(cluster));
        return reads.stream()
                .filter(r -> r.staleMillis() > maxStaleMillis)
                .limit(MAX_MESSAGES)
                .map(r -> String.format(
                        Locale.ROOT,
                        "stale read from %s: got write %d, expected %d; stale by %.0f ms (must be at most %d ms)",
                        r.read().server(),
                        r.found(),
                        r.expected(),
                        r.staleMillis(),
                        maxStaleMillis))
                .toList();
    }

    /** The lease of the cluster's timing profile, in ms. */
    public static long leaseMillis(TestCluster cluster) {
        return Timing.Profile.valueOf(cluster.spec().profile().toUpperCase(Locale.ROOT))
                .timing()
                .leaseMillis();
    }

    /** Waits up to 90 s for each server to have the primary's data. The clients must have stopped. */
    public List<String> differences(DatabaseServer primary, List<? extends DatabaseServer> servers, DataSummary summary)
            throws IOException {
        List<String> differences = new ArrayList<>();
        for (DatabaseServer server : servers) {
            if (!Polling.becomesTrue(
                    CATCH_UP_TIMEOUT, Duration.ofMillis(100), () -> isEqual(summary, primary, server))) {
                differences.add(server.name() + " has " + summary.of(server) + ", but the primary " + primary.name()
                        + " has " + summary.of(primary));
            }
        }
        return differences;
    }

    /**
     * The agent of a former primary closes client connections for a while, so a failed read is repeated until the
     * timeout.
     */
    private static boolean isEqual(DataSummary summary, DatabaseServer primary, DatabaseServer server) {
        try {
            return summary.of(primary).equals(summary.of(server));
        } catch (IOException e) {
            System.err.println("comparing " + server.name() + " with its primary: " + e.getMessage());
            return false;
        }
    }

    /** The switches in one line. */
    public static String describe(List<SwitchView> switches) {
        return switches.isEmpty()
                ? "no switch"
                : switches.stream()
                        .map(s -> s.kind() + " " + s.from() + " -> " + s.to() + " ("
                                + s.origin().trigger() + ", "
                                + (s.durationMillis() == null ? s.outcome() : s.durationMillis() + " ms") + ")")
                        .collect(Collectors.joining(", "));
    }
}
