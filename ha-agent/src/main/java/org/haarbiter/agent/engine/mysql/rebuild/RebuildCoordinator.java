package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.replication.UnmanagedChannels;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks whether the local server's data is complete, and admits one rebuild at a time. Data is incomplete during a
 * rebuild, after a failed one, and after a reset of the binary log. Thread-safe.
 */
public final class RebuildCoordinator {
    private static final Logger LOG = LoggerFactory.getLogger(RebuildCoordinator.class);

    private static final Duration GRANTS_TIMEOUT = Duration.ofSeconds(2);
    private static final Pattern READS_LOGS = Pattern.compile("REPLICATION SLAVE(,| ON)|ALL PRIVILEGES ON \\*");

    private final LocalServer local;
    private final CommandRunner commands;
    private final UnmanagedChannels unmanagedChannels;
    private final RebuildMarker marker;
    private final ExternalTools tools;
    private final BinlogResetDetector resetDetector = new BinlogResetDetector();

    /** True while this process runs a rebuild. */
    private final AtomicBoolean rebuilding = new AtomicBoolean();

    /**
     * An engine's way to replace the data. It writes the marker before it destroys anything, and removes the marker
     * last.
     */
    @FunctionalInterface
    public interface Procedure {
        void replaceData(Deadline deadline) throws EngineException;
    }

    public RebuildCoordinator(LocalServer local, CommandRunner commands, UnmanagedChannels unmanagedChannels) {
        this.local = local;
        this.commands = commands;
        this.unmanagedChannels = unmanagedChannels;
        this.marker = new RebuildMarker(local.settings().rebuild().stateDirectory());
        this.tools = new ExternalTools(local.settings().rebuild().toolsDirectory(), local.dialect());
    }

    public LocalServer local() {
        return local;
    }

    public CommandRunner commands() {
        return commands;
    }

    public UnmanagedChannels unmanagedChannels() {
        return unmanagedChannels;
    }

    public RebuildMarker marker() {
        return marker;
    }

    public ExternalTools tools() {
        return tools;
    }

    /**
     * Runs the procedure on the calling thread.
     *
     * @throws EngineException if it fails, if the donor is this server, or if another rebuild is running
     */
    public void rebuild(Procedure procedure, HostPort donor, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        if (donor.equals(local.settings().address())) {
            throw new EngineException("rebuilding from " + donor + ": the donor is this server itself");
        }
        if (!rebuilding.compareAndSet(false, true)) {
            throw new EngineException("rebuilding from " + donor + ": a rebuild of this server is already running");
        }
        try {
            procedure.replaceData(deadline);
        } finally {
            rebuilding.set(false);
        }
    }

    /**
     * Throws if the server's data is incomplete. For commands that rely on the server's history, or would change the
     * data of a running rebuild.
     */
    public void requireCompleteData(String operation) throws EngineException {
        Problem problem = rebuildProblem();
        if (problem != null) {
            throw new EngineException(operation + ": rejected: " + problem.message()
                    + (problem.remedy().isEmpty() ? "" : " " + problem.remedy()));
        }
    }

    /**
     * Throws if the server's data is incomplete, but accepts a server whose binary log was reset. For commands that are
     * safe on such a server, where waiting commits would otherwise block the rebuild.
     */
    public void requireDataAllowingLogReset(String operation) throws EngineException {
        if (isRebuilding() || !marker.hasOwnData()) {
            requireCompleteData(operation);
        }
    }

    /** True if an earlier attempt has begun to replace the data, so that the server may have the donor's. */
    boolean wasInterrupted() {
        RebuildMarker.Content content = marker.content();
        return content != null && content.validity() == DataValidity.REBUILD_INTERRUPTED;
    }

    /** True while this process runs a rebuild. */
    public boolean isRebuilding() {
        return rebuilding.get();
    }

    private @Nullable Problem rebuildProblem() {
        return marker.problem(isRebuilding());
    }

    public Observation withRebuildProblem(Observation observation) {
        return marker.applyTo(observation, isRebuilding());
    }

    /**
     * Detects a binary log reset on a writable server. The server then reuses GTIDs for new transactions, which
     * replicas skip. Only the probe thread calls this, with every observation.
     */
    public void detectLogReset(Observation observation) {
        marker.retryWrite();
        if (!observation.writable()) {
            resetDetector.onReadOnly();
            return;
        }
        if (!observation.fullResponse()) {
            return;
        }
        ReplicationProtocol kind = local.dialect().capabilities().protocol();
        Position lost = resetDetector.onWritable(observation.instance(), kind.parse(observation.applied()));
        if (lost != null && marker.content() == null) {
            LOG.error(
                    "the binary log was reset while the server was writable: {} is missing from its GTID position",
                    lost.abbreviated());
            try {
                marker.writeLogReset();
            } catch (IOException e) {
                LOG.error("cannot record the binary log reset: {}", ErrorText.of(e));
            }
        }
    }

    /** Records that a server that may have been writable no longer writes its binary log. */
    public synchronized void onLogClosed() {
        if (marker.content() == null) {
            LOG.error(
                    "the server has turned its binary log off, so its commits neither reach a replica nor wait for one");
            try {
                marker.writeLogClosed();
            } catch (IOException e) {
                LOG.error("cannot record that the binary log is off: {}", ErrorText.of(e));
            }
        }
    }

    /** An exporter of these transactions from the local server's logs. */
    public ErrantTransactionExporter exporter(ErrantTransactionExporter.Selection selection) {
        return new ErrantTransactionExporter(tools, selection, this::exportLogin);
    }

    /**
     * Prefers the agent's account. From the server's own host, an anonymous account often intercepts the replication
     * account.
     */
    private ErrantTransactionExporter.Login exportLogin() {
        MysqlSettings settings = local.settings();
        if (agentCanReadLogs()) {
            return new ErrantTransactionExporter.Login(
                    settings.agent(), List.of("--protocol=SOCKET", "--socket=" + settings.socket()));
        }
        LOG.info("reading the binary logs as the replication account, because the agent's lacks REPLICATION SLAVE");
        List<String> options = new ArrayList<>(List.of(
                "--protocol=TCP",
                "--host=" + settings.address().host(),
                "--port=" + settings.address().port()));
        options.addAll(tools.localLoginOptions());
        return new ErrantTransactionExporter.Login(settings.replication(), options);
    }

    private boolean agentCanReadLogs() {
        Deadline deadline = Deadline.after(GRANTS_TIMEOUT);
        try (MysqlConnection session = local.openSession(deadline)) {
            QueryResult grants = session.run("SHOW GRANTS", deadline).get(0);
            return IntStream.range(0, grants.size())
                    .anyMatch(row -> READS_LOGS.matcher(grants.text(row, 0)).find());
        } catch (MysqlException e) {
            LOG.warn("cannot read the agent's privileges: {}", e.getMessage());
            return false;
        }
    }

    /** Exports everything that the server has logged since its binary log was reset; null if there is nothing. */
    public @Nullable ErrantTransactions exportResetLogs(
            String serverId, List<Path> logs, Path directory, Deadline deadline) throws EngineException {
        Path newest = logs.getLast();
        String lastWrite;
        try {
            lastWrite = Files.getLastModifiedTime(newest).toString();
        } catch (IOException e) {
            throw new EngineException(
                    "exporting the transactions since the log reset: reading " + newest + ": " + ErrorText.of(e), e);
        }
        ErrantTransactions exported = exporter(
                        ResetLogTransactions.of(local.dialect().capabilities().protocol(), lastWrite))
                .export(serverId, logs, directory, deadline);
        return exported.transactions() == 0 ? null : exported;
    }
}
