package org.haarbiter.master.daemon;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.os.DirectoryOwner;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.raft.OfflineLog;
import org.haarbiter.master.raft.RaftStartException;
import org.jspecify.annotations.Nullable;

/**
 * The {@code restore}, {@code recover} and {@code reset} commands for a stopped master. Each prints what it did and the
 * next step, or throws an exception with a message for the operator. Not thread-safe.
 */
final class DisasterRecovery {
    private final MasterSettings settings;
    private final String operator;
    private final PrintStream out;
    private final StateCodec codec = new StateCodec();

    /**
     * Creates the commands without accessing the data directory.
     *
     * @param operator the user's name for the audit log
     */
    DisasterRecovery(MasterSettings settings, String operator, PrintStream out) {
        this.settings = settings;
        this.operator = operator;
        this.out = out;
    }

    /**
     * Starts a new generation from a backup file. Its voters are all masters of the settings.
     *
     * @param dryRun true to only verify the file, which also works while the master runs
     */
    void restore(Path file, boolean dryRun) throws RaftStartException, IOException {
        Backup backup = BackupCodec.read(file);
        if (!backup.cluster().equals(settings.clusterId())) {
            throw new IOException("The backup " + file + " is of cluster " + backup.cluster() + ", but cluster-id is "
                    + settings.clusterId() + ".");
        }
        ClusterState state;
        try {
            state = codec.state(backup.verifiedState());
        } catch (IOException e) {
            throw new IOException(
                    "The backup " + file
                            + " holds a state that this build cannot read. Restore it with the build that wrote it.",
                    e);
        }
        out.println("The backup " + file + " is intact: " + backup.summary() + ".");
        if (!state.config().users().isEmpty()) {
            out.println("A restore makes its users valid, even those that were removed since: "
                    + String.join(", ", state.config().users().keySet()) + ".");
        }
        if (dryRun) {
            return;
        }
        try (OfflineLog log = open()) {
            requireOthersStopped(log);
            startGeneration(
                    log,
                    state,
                    backup.index(),
                    masters(),
                    "masters-restored",
                    "is restored from a backup (" + backup.summary() + ")",
                    null);
        }
        out.println(
                masters().size() == 1
                        ? "Next: start this master."
                        : "Next: run 'ha-master reset' on every other master, then start all masters.");
    }

    /**
     * Starts a new generation from this master's own log, with this master as the only voter.
     *
     * @param dryRun true to only read the log and print its end
     */
    void recover(boolean dryRun) throws RaftStartException, IOException {
        try (OfflineLog log = open()) {
            Replay replay = new Replay();
            OfflineLog.LastEntry end = log.read(replay);
            String position = "term " + end.term() + ", index " + end.index();
            out.println("The log of " + settings.name() + " ends at " + position + ".");
            String loss = log.describeLoss(end);
            if (loss != null) {
                out.println(loss);
            }
            if (dryRun) {
                return;
            }
            requireOthersStopped(log);
            startGeneration(
                    log,
                    replay.state,
                    Math.max(end.term(), end.index()),
                    List.of(settings.self().raft()),
                    "masters-recovered",
                    "is recovered from its own log (" + position + ") as the only voter",
                    loss);
        }
        out.println(
                "Next: start this master. Then add the others, each after 'ha-master reset', with 'hactl master add'.");
    }

    /** Empties this master's log, so that it can join the others. */
    void reset() throws RaftStartException, IOException {
        try (OfflineLog log = open()) {
            printMoved(log.reset());
        }
        out.println("The log of " + settings.name() + " is empty.");
    }

    /** A backup is read before this, so it may be readable only by root. */
    private OfflineLog open() throws RaftStartException, IOException {
        Path directory = settings.storage().dataDirectory();
        DirectoryOwner.become(directory)
                .ifPresent(uid -> out.println("Continuing as user " + uid
                        + ", the first user other than root who owns a part of " + directory + "."));
        TlsSettings tls = settings.security().tls();
        return new OfflineLog(MasterNode.raftSettings(settings, tls == null ? null : TlsContext.load(tls)));
    }

    private List<HostPort> masters() {
        return settings.masters().values().stream().map(MasterAddresses::raft).toList();
    }

    private void requireOthersStopped(OfflineLog log) throws IOException {
        SortedMap<HostPort, Long> running = log.runningWithLog(masters());
        if (!running.isEmpty()) {
            throw new IOException("Other masters are running with a log: "
                    + running.entrySet().stream()
                            .map(master -> settings.nameOf(master.getKey()) + " (last index " + master.getValue() + ")")
                            .collect(Collectors.joining(", "))
                    + ". If a majority of the masters can run, start them and replace the lost ones instead."
                    + " Otherwise stop every master first. Nothing was changed.");
        }
    }

    private void startGeneration(
            OfflineLog log,
            ClusterState state,
            long highestKnown,
            List<HostPort> voters,
            String kind,
            String description,
            @Nullable String loss)
            throws RaftStartException, IOException {
        long now = System.currentTimeMillis();
        long generation = log.nextGeneration(highestKnown, masters(), now);
        String text = "master " + settings.name() + " " + description + ", and starts generation " + generation;
        TreeMap<String, String> details = new TreeMap<>(Map.of(
                "master", settings.name(), "generation", String.valueOf(generation), "voters", voters.toString()));
        if (loss != null) {
            details.put("loss", loss);
        }
        AuditEvent event = new AuditEvent(generation, now, "", 0, kind, operator, text, details);
        printMoved(log.startGeneration(generation, codec.state(state.withNewGeneration(event)), voters));
        out.println("The " + text + ".");
    }

    private void printMoved(@Nullable Path archivePath) {
        if (archivePath != null) {
            out.println("The previous log was moved to " + archivePath + ".");
        }
    }

    private final class Replay implements OfflineLog.Reader {
        private ClusterState state = ClusterState.empty();

        @Override
        public void onSnapshot(byte[] snapshot) throws IOException {
            state = codec.state(snapshot);
        }

        @Override
        public void onEntry(long index, byte[] entry) throws IOException {
            state = StateCodec.applyChecked(codec.entry(entry), state, index);
        }
    }
}
