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
 * @param clusterId the cluster's ID, the same on all members: 1 to 64 letters, digits, {@code -} or {@code _}. Nodes
 *     and data directories of another cluster are rejected
 * @param self the address that this node binds and the others connect to
 * @param initialMembers the initial members, including this node; empty for a node that waits to be added
 *     ({@code addMember}). Read only while the data directory is empty
 * @param dataDirectory the directory for log, votes and snapshots; created if it is missing
 * @param electionTimeoutMillis the time without leader contact after which a member starts an election, 300 to 60,000;
 *     below 300 a loaded host causes needless leader changes
 * @param maxElectionDelayMillis jitter added to each election timeout, 100 to 60,000; too little causes split votes
 * @param connectTimeoutMillis the timeout of one connection attempt, 10 to 10,000. Nothing waits for it: peers are
 *     connected in the background
 * @param snapshotIntervalSeconds the interval between snapshots if there are new entries, 1 to 86,400
 * @param snapshotEveryEntries a snapshot is also saved after this many entries, 1 to 1,000,000
 * @param tls the mutual TLS; null for plain text, which is only for loopback and tests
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

    /** Validates all values; throws {@link IllegalArgumentException} listing every error, one per line. */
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
            errors.add("initial members: " + initialMembers + " (must not contain duplicates)");
        }
        checkRange(errors, "election-timeout-millis", electionTimeoutMillis, 300, 60_000);
        checkRange(errors, "max-election-delay-millis", maxElectionDelayMillis, 100, 60_000);
        checkRange(errors, "connect-timeout-millis", connectTimeoutMillis, 10, 10_000);
        checkRange(errors, "snapshot-interval-seconds", snapshotIntervalSeconds, 1, 86_400);
        checkRange(errors, "entries between snapshots", snapshotEveryEntries, 1, 1_000_000);
        if (!errors.isEmpty()) {
            throw new IllegalArgumentException(String.join("\n", errors));
        }
    }

    /**
     * The default profile without TLS: election timeout 500 ms, delay 300 ms, a snapshot every 10 minutes or 1,000
     * entries.
     */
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

    /** The cluster ID in the form that the Raft library requires: it must begin with a letter. */
    String groupId() {
        return "ha-" + clusterId;
    }

    private static void checkRange(List<String> errors, String name, int value, int min, int max) {
        if (value < min || value > max) {
            errors.add(name + ": " + value + " (must be " + min + " to " + max + ")");
        }
    }
}
