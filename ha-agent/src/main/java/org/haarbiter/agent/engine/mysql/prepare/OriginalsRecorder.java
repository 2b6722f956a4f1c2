package org.haarbiter.agent.engine.mysql.prepare;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.OriginalSettings;
import org.haarbiter.agent.engine.mysql.checks.RequiredSetting;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Records what a release restores, before the agent changes it. Thread-safe. */
public final class OriginalsRecorder {
    private static final Logger LOG = LoggerFactory.getLogger(OriginalsRecorder.class);
    private static final Duration CAPTURE_TIMEOUT = Duration.ofMillis(500);
    private static final int MASTER_INFO_PASSWORD_LINE = 5;

    private final LocalServer local;
    private final OriginalSettings store;

    /** Values that a command has read. The housekeeping thread writes them, so that no command waits for the disk. */
    private final Map<String, String> unwritten = new TreeMap<>();

    private volatile boolean captured;
    private volatile boolean captureFailed;

    private SqlOriginals initial = new SqlOriginals(Map.of());

    /** Reads the state directory, and nothing from the server. */
    public OriginalsRecorder(LocalServer local) {
        this.local = local;
        this.store = new OriginalSettings(local.settings().rebuild().stateDirectory());
        try {
            SqlOriginals originals = read();
            initial = originals;
            captured = originals.has(SqlOriginals.ROLE);
            local.setConfigInstalled(originals.get(SqlOriginals.CONFIG).contains("sync_binlog="));
        } catch (EngineException e) {
            LOG.warn("{}; 'hactl release' will fail", e.getMessage());
        }
    }

    /**
     * Call before a command changes the server. Only the first call after an automatic adoption queries the server, for
     * at most 0.5 s. A failure is logged, because it must not prevent a promotion.
     *
     * @return true if {@link #flush} should be called soon
     */
    public boolean beforeChange() {
        return !captureFailed && capture();
    }

    private boolean capture() {
        if (captured || !local.isAdopted()) {
            return false;
        }
        Deadline deadline = Deadline.after(CAPTURE_TIMEOUT);
        try (MysqlConnection session = local.openSession(deadline)) {
            enqueue(roleValues(SqlServerState.read(session, deadline), session, deadline));
            captured = true;
        } catch (MysqlException e) {
            if (!captureFailed) {
                LOG.warn(
                        "cannot read the server's original settings ({}); 'hactl release' may not restore all of them",
                        e.getMessage());
            }
            captureFailed = true;
        }
        return captured;
    }

    /** Records that the agent removes the default channel, and with it options that the agent never sets. */
    public void onChannelRemoved() {
        if (captured) {
            enqueue(Map.of(SqlOriginals.CHANNEL_REMOVED, "true"));
        }
    }

    private synchronized void enqueue(Map<String, String> values) {
        values.forEach(unwritten::putIfAbsent);
    }

    /**
     * Stores the values of an adopted server. Call it periodically; a failure is logged, and retried by the next call.
     */
    public void flush() {
        capture();
        try {
            write();
        } catch (EngineException e) {
            LOG.warn("{}", e.getMessage());
        }
    }

    private void write() throws EngineException {
        Map<String, String> values;
        synchronized (this) {
            values = Map.copyOf(unwritten);
        }
        if (!values.isEmpty()) {
            store.recordIfAbsent(values);
            synchronized (this) {
                unwritten.keySet().removeAll(values.keySet());
            }
        }
    }

    /** Stores everything that {@code hactl adopt} and the engine may change. */
    void recordAll(SqlServerState server, MysqlConnection session, Deadline deadline)
            throws EngineException, MysqlException {
        Map<String, String> values =
                read().has(SqlOriginals.ROLE) ? new TreeMap<>() : roleValues(server, session, deadline);
        Stream.concat(
                        RequiredSetting.of(server.dialect()).stream().map(RequiredSetting::name),
                        Stream.of("gtid_mode", SqlAdoptionPlan.GTID_CONSISTENCY, "max_relay_log_size"))
                .filter(server.variables()::containsKey)
                .forEach(name -> values.put(SqlOriginals.VARIABLE + name, server.variable(name)));
        if (ParallelApply.isNeeded(server)) {
            String threads = ParallelApply.variable(server);
            values.put(SqlOriginals.VARIABLE + threads, server.variable(threads));
        }
        server.missingPlugins().forEach((name, library) -> values.put(SqlOriginals.MISSING_PLUGIN + name, library));
        store.recordIfAbsent(values);
        captured = true;
    }

    private Map<String, String> roleValues(SqlServerState server, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        Map<String, String> values = new TreeMap<>();
        values.put(SqlOriginals.ROLE, server.isReplica() ? "replica" : "primary");
        server.roleVariables().forEach(name -> values.put(SqlOriginals.VARIABLE + name, server.variable(name)));
        ChannelOptions.read(server, session, deadline)
                .forEach((name, value) -> values.put(SqlOriginals.CHANNEL + name, value));
        // The ID is 0 until the replica has connected.
        if (server.isReplica() && !server.channel("Source_Server_Id").equals("0")) {
            values.put(SqlOriginals.SOURCE_ID, server.channel("Source_Server_Id"));
        }
        if (server.isReplica()
                && !server.channel("Source_User")
                        .equals(local.settings().replication().user())) {
            values.put(SqlOriginals.SOURCE_PASSWORD, sourcePassword(server, session, deadline));
        }
        return values;
    }

    /** The channel's password, which both servers store in plain text; empty if it is unreadable. */
    private String sourcePassword(SqlServerState server, MysqlConnection session, Deadline deadline) {
        try {
            if (server.isMysql()) {
                return session.run(
                                "SELECT MAX(User_password) FROM mysql.slave_master_info WHERE Channel_name=''",
                                deadline)
                        .get(0)
                        .text(0, 0);
            }
            return Files.readAllLines(local.settings().dataDirectory().resolve("master.info")).stream()
                    .skip(MASTER_INFO_PASSWORD_LINE)
                    .findFirst()
                    .orElse("");
        } catch (IOException | MysqlException e) {
            LOG.warn(
                    "cannot read the replica's password ({}); after a release it keeps the agent's replication account",
                    ErrorText.of(e));
            return "";
        }
    }

    /** The values that were stored when the agent started; none if they were unreadable. */
    SqlOriginals initial() {
        return initial;
    }

    SqlOriginals read() throws EngineException {
        write();
        return new SqlOriginals(store.read());
    }

    void recordIfAbsent(Map<String, String> values) throws EngineException {
        store.recordIfAbsent(values);
    }

    void put(String name, String value) throws EngineException {
        store.put(name, value);
    }

    void delete() throws EngineException {
        write();
        store.delete();
        captured = false;
        captureFailed = false;
    }
}
