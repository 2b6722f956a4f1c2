package org.haarbiter.agent.engine.mysql.prepare;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.checks.RequiredSetting;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restarts a read-only server, and carries over what a restart would undo: values from SET GLOBAL, and running
 * replication channels. Both are stored first, so that another agent process can finish the restart. Confined to one
 * thread.
 */
final class ServerRestart {
    private static final Logger LOG = LoggerFactory.getLogger(ServerRestart.class);

    /** Variables that are positions or commands, not settings. */
    private static final Pattern NOT_A_SETTING =
            Pattern.compile("gtid_(.*_pos|binlog_state|executed|purged|owned)|sql_.*_skip_counter");

    /** SHOW VARIABLES truncates values at this length. */
    private static final int MAX_VALUE_LENGTH = 1_024;

    private static final int READ_ONLY_VARIABLE = 1238;

    private final LocalServer local;
    private final OriginalsRecorder originals;
    private final Deadline deadline;

    ServerRestart(LocalServer local, OriginalsRecorder originals, Deadline deadline) {
        this.local = local;
        this.originals = originals;
        this.deadline = deadline;
    }

    /** Waits until the server has no replicated temporary tables, or is writable, which {@link #prepare} rejects. */
    void awaitNoTemporaryTables(SqlServerState server, MysqlConnection session) throws EngineException, MysqlException {
        String counter = server.translate("Replica_open_temp_tables");
        while (session.run("SHOW GLOBAL STATUS LIKE '" + counter + "'", deadline)
                                .get(0)
                                .number(counter, 0)
                        > 0
                && SqlServerState.read(session, deadline).isOn("read_only")) {
            OnlineChanges.pause(
                    "the replica has no temporary tables, which a restart would lose; reconnect the clients that created them",
                    deadline);
        }
    }

    /** Checks that the server may be restarted, and stores what is carried over. */
    void prepare(SqlServerState server, MysqlConnection session, boolean resumeReplication)
            throws EngineException, MysqlException {
        if (!server.isOn("read_only")) {
            throw new EngineException("the server is not restarted, because it is writable");
        }

        if (originals.read().has(SqlOriginals.RESTART_VARIABLES)) {
            return;
        }
        List<String> statements = server.resumeSql(false);
        Map<String, String> variables = new TreeMap<>(server.variables());
        if (resumeReplication) {
            statements.addAll(server.resumeSql(true));
        } else {
            server.roleVariables().forEach(variables::remove);
        }
        RequiredSetting.of(server.dialect()).forEach(setting -> variables.remove(setting.name()));
        variables.remove("max_relay_log_size");
        variables.values().removeIf(SqlSecurityPlan.TLS_FILES::containsValue);
        variables.keySet().removeIf(NOT_A_SETTING.asMatchPredicate());
        variables
                .values()
                .removeIf(value -> value.length() >= MAX_VALUE_LENGTH || value.contains("\n") || value.contains("\r"));
        originals.put(SqlOriginals.RESTART_SQL, String.join(";", statements));
        originals.put(
                SqlOriginals.RESTART_VARIABLES,
                variables.entrySet().stream()
                        .map(variable -> variable.getKey() + "=" + variable.getValue())
                        .collect(Collectors.joining("\n")));
    }

    /**
     * Stops the server; false if it did not run. The caller has held {@link LocalServer#shutdownLock} since
     * {@link #prepare}.
     */
    boolean stop() throws EngineException {
        if (!local.isRunning()) {
            return false;
        }
        LOG.info("changing the server: restarting it");
        local.settings().rebuild().commands().stop(deadline.nanos());
        while (local.isRunning()) {
            OnlineChanges.pause("the server has stopped", deadline);
        }
        return true;
    }

    /** Starts the server, and waits until it accepts the agent's login. */
    void start() throws EngineException {
        local.settings().rebuild().commands().start(deadline.nanos());
        while (true) {
            try {
                local.openSession(deadline).close();
                return;
            } catch (MysqlException e) {
                OnlineChanges.pause(
                        "the server accepts connections (" + e.getMessage() + "); see its error log", deadline);
            }
        }
    }

    /**
     * Applies what {@link #prepare} has stored. The caller has held {@link LocalServer#shutdownLock} since it read the
     * server's state.
     *
     * @param restoreRole false once the agent decides the server's role. The role's variables and the default
     *     channel then stay as they are, because restoring them could undo a fence, a seal or a promotion
     */
    void finish(SqlServerState server, MysqlConnection session, BooleanSupplier restoreRole)
            throws EngineException, MysqlException {
        SqlOriginals stored = originals.read();
        List<String> roleVariables = new ArrayList<>(server.roleVariables());
        if (!server.isMysql() && !server.isOn("read_only")) {
            // A MariaDB primary must write with the ID that its promotion has set; see ServerIdReplacer.
            roleVariables.add("server_id");
        }
        for (String line : stored.get(SqlOriginals.RESTART_VARIABLES).lines().toList()) {
            String name = line.substring(0, line.indexOf('='));
            String value = line.substring(name.length() + 1);
            if (!server.variables().getOrDefault(name, value).equals(value)
                    && (!roleVariables.contains(name) || restoreRole.getAsBoolean())) {
                carryOver(session, name, value);
            }
        }
        List<String> statements =
                new ArrayList<>(List.of(stored.get(SqlOriginals.RESTART_SQL).split(";", -1)));
        if (!restoreRole.getAsBoolean()) {
            statements.removeAll(server.defaultChannelStartSql());
        }
        String startSql = String.join(";", statements);
        if (!startSql.isEmpty()) {
            session.run(startSql, deadline);
        }
        originals.put(SqlOriginals.RESTART_VARIABLES, "");
        originals.put(SqlOriginals.RESTART_SQL, "");
    }

    private void carryOver(MysqlConnection session, String name, String value) throws MysqlException {
        try {
            session.run("SET GLOBAL " + name + "=" + SqlStep.literal(value), deadline);
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED || e.isInterrupted()) {
                throw e;
            }
            // Read-only variables such as log_bin_basename follow from the settings that the restart was for.
            if (e.code() != READ_ONLY_VARIABLE) {
                LOG.warn("the restart has changed {}, and it cannot be set back: {}", name, e.getMessage());
            }
        }
    }
}
