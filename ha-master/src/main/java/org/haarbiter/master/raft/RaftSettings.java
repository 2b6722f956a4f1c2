package org.haarbiter.master.raft;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * The settings of one node of the replicated log.
 *
 * @param clusterId names the cluster, the same on all its members: 1 to 64 letters, digits, {@code -} or {@code _}. The transport
 *     refuses a node of another cluster, and the start refuses a data directory of another cluster
 * @param self the address this node binds and the others reach it at
 * @param initialMembers all first members, this node among them; empty for a node that waits to be added
 *     ({@code addMember}). Read only while the data directory is empty
 * @param dataDirectory the directory for log, votes and snapshots; made if it is missing
 * @param electionTimeoutMillis silence of the leader after which a member stands for election, 300 to 60,000; under 300 a
 *     loaded machine changes leaders for nothing
 * @param maxElectionDelayMillis jitter added to each election timeout, 100 to 60,000; a narrow jitter makes split votes
 * @param connectTimeoutMillis how long one attempt to connect to a peer may take, 10 to 10,000. Nothing waits for it:
 *     peers are connected in the background
 * @param snapshotIntervalSeconds a snapshot is saved at this interval when there is something new, 1 to 86,400
 * @param snapshotEveryEntries a snapshot is also saved after this many entries, 1 to 1,000,000
 * @param tls the mutual TLS; null for plain text, which is for the loopback interface and the lab only
 */
public record RaftSettings(
        String clusterId,
        HostPort self,
        List<HostPort> initialMembers,
        Path dataDirectory,
        int electionTimeoutMillis,
        int maxElectionDelayMillis,
        int connectTimeoutMillis,
        int snapshotIntervalSeconds,
        int snapshotEveryEntries,
        @Nullable PeerTls tls) {

    private static final Pattern CLUSTER_ID = Pattern.compile("[A-Za-z0-9_-]{1,64}");

    /** Checks everything; throws {@link IllegalArgumentException} with all mistakes, one a line. */
    public RaftSettings {
        initialMembers = List.copyOf(initialMembers);
        List<String> errors = new ArrayList<>();
        if (!CLUSTER_ID.matcher(clusterId).matches()) {
            errors.add("cluster id: '" + clusterId + "' (must be 1 to 64 letters, digits, - or _)");
        }
        if (!initialMembers.isEmpty() && !initialMembers.contains(self)) {
            errors.add("initial members: " + initialMembers + " (must contain this node, " + self
                    + ", or be empty for a node that waits to be added)");
        }
        if (new HashSet<>(initialMembers).size() != initialMembers.size()) {
            errors.add("initial members: " + initialMembers + " (each may be named once)");
        }
        checkRange(errors, "election-timeout-millis", electionTimeoutMillis, 300, 60_000);
        checkRange(errors, "max-election-delay-millis", maxElectionDelayMillis, 100, 60_000);
        checkRange(errors, "connect-timeout-millis", connectTimeoutMillis, 10, 10_000);
        checkRange(errors, "snapshot-interval-seconds", snapshotIntervalSeconds, 1, 86_400);
        checkRange(errors, "snapshot-every-entries", snapshotEveryEntries, 1, 1_000_000);
        if (!errors.isEmpty()) {
            throw new IllegalArgumentException(String.join("\n", errors));
        }
    }

    /** The normal profile in plain text: election timeout 500 ms, delay 300 ms, a snapshot each 10 minutes or 1,000 entries. */
    public static RaftSettings of(String clusterId, HostPort self, List<HostPort> initialMembers, Path dataDirectory) {
        return new RaftSettings(clusterId, self, initialMembers, dataDirectory, 500, 300, 50, 600, 1000, null);
    }

    /** A copy of these settings with other election times. */
    public RaftSettings withElection(int timeoutMillis, int maxDelayMillis) {
        return new RaftSettings(
                clusterId,
                self,
                initialMembers,
                dataDirectory,
                timeoutMillis,
                maxDelayMillis,
                connectTimeoutMillis,
                snapshotIntervalSeconds,
                snapshotEveryEntries,
                tls);
    }

    /** A copy of these settings with other snapshot intervals. */
    public RaftSettings withSnapshots(int intervalSeconds, int everyEntries) {
        return new RaftSettings(
                clusterId,
                self,
                initialMembers,
                dataDirectory,
                electionTimeoutMillis,
                maxElectionDelayMillis,
                connectTimeoutMillis,
                intervalSeconds,
                everyEntries,
                tls);
    }

    RaftSettings withConnectTimeout(int millis) {
        return new RaftSettings(
                clusterId,
                self,
                initialMembers,
                dataDirectory,
                electionTimeoutMillis,
                maxElectionDelayMillis,
                millis,
                snapshotIntervalSeconds,
                snapshotEveryEntries,
                tls);
    }

    /** A copy of these settings with mutual TLS. */
    public RaftSettings withTls(PeerTls peerTls) {
        return new RaftSettings(
                clusterId,
                self,
                initialMembers,
                dataDirectory,
                electionTimeoutMillis,
                maxElectionDelayMillis,
                connectTimeoutMillis,
                snapshotIntervalSeconds,
                snapshotEveryEntries,
                peerTls);
    }

    /** The cluster id in the form the Raft library wants: it must begin with a letter. */
    String groupId() {
        return "ha-" + clusterId;
    }

    private static void checkRange(List<String> errors, String name, int value, int min, int max) {
        if (value < min || value > max) {
            errors.add(name + ": " + value + " (must be " + min + " to " + max + ")");
        }
    }
}
