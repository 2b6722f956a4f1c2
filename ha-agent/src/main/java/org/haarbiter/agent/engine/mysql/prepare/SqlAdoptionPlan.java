package org.haarbiter.agent.engine.mysql.prepare;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import org.haarbiter.agent.engine.mysql.checks.RequiredSetting;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.jspecify.annotations.Nullable;

/** The changes that a server needs before it can be managed. A pure function of the server's state; immutable. */
public final class SqlAdoptionPlan {
    static final String GTID_CONSISTENCY = "enforce_gtid_consistency";

    /** Bounds the relay log that the agent scans after a crash of MariaDB. */
    static final String MAX_RELAY_LOG_BYTES = "67108864";

    static final String LOG_BIN_LINE = "log_bin=binlog";

    static final ServerChange CONFIG_FILE = new ServerChange(
            "configuration file",
            "",
            "start fenced",
            Method.CONFIG_FILE,
            0,
            "After every start the server rejects writes until its agent assigns it a role.");

    private final SqlServerState server;
    private final List<SqlStep> steps = new ArrayList<>();
    private final List<SqlStep> undoSteps = new ArrayList<>();
    private final List<ServerChange> restarts = new ArrayList<>();

    /** Plans for a replica if the server's default channel has a source, and otherwise for a primary. */
    public SqlAdoptionPlan(SqlServerState server) {
        this.server = server;
        server.missingPlugins().forEach(this::planPlugin);
        for (RequiredSetting setting : RequiredSetting.of(server.dialect())) {
            String actual = server.variable(setting.name());
            String reason = "Otherwise " + setting.consequence().substring(0, 1).toLowerCase(Locale.ROOT)
                    + setting.consequence().substring(1);
            if (setting.isViolatedBy(actual) && setting.method() == Method.ONLINE) {
                planVariable(setting.name(), setting.value(), reason + sideEffect(setting.name()));
            } else if (setting.isViolatedBy(actual) && setting.method() == Method.RESTART) {
                restarts.add(new ServerChange(setting.name(), actual, setting.value(), Method.RESTART, 0, reason));
            }
        }
        if (server.isReplica() && !server.isOn("read_only")) {
            planVariable("read_only", "ON", "Clients can no longer write to this replica.");
        }
        if (ParallelApply.isNeeded(server)) {
            planVariable(
                    ParallelApply.variable(server),
                    ParallelApply.THREADS,
                    "Otherwise a busy replica falls behind, and a failover waits for it."
                            + (server.isMysql() ? "" : " mariadb-backup on a replica then needs --safe-slave-backup."));
        }
        if (server.isMysql()) {
            planGtids();
        }
        steps.sort(Comparator.comparingInt(SqlStep::stage));
        undoSteps.sort(Comparator.comparingInt(SqlStep::stage));
    }

    private static String sideEffect(String variable) {
        return switch (variable) {
            case "binlog_format" -> " Open sessions keep their format until they reconnect.";
            case "sync_binlog" -> " Each commit waits for the disk.";
            default -> "";
        };
    }

    private void planVariable(String name, String value, String reason) {
        steps.add(SqlStep.set(server, name, server.variable(name), value, 1, reason));
        undoSteps.add(SqlStep.set(server, name, value, server.variable(name), SqlReleasePlan.LAST_STAGE, ""));
    }

    private void planPlugin(String name, String library) {
        String reason = name.equals("clone") ? "Rebuilds need it." : "Semi-synchronous replication needs it.";
        steps.add(SqlStep.plugin(
                server.isOn("super_read_only"),
                new ServerChange("plugin " + name, "", "installed", Method.ONLINE, 1, reason),
                "INSTALL PLUGIN " + name + " SONAME " + SqlLiterals.quote(library)));
        undoSteps.add(SqlReleasePlan.uninstall(server, name));
    }

    private void planGtids() {
        String consistency = server.variable(GTID_CONSISTENCY);
        if (consistency.equals("OFF")) {
            steps.add(SqlStep.set(server, GTID_CONSISTENCY, "OFF", "WARN", 1, ""));
        }
        if (!consistency.equals("ON")) {
            // Replicas follow once the primary has passed the check, or a violation could stop their appliers.
            steps.add(SqlStep.set(
                            server,
                            GTID_CONSISTENCY,
                            "WARN",
                            "ON",
                            server.isReplica() ? 3 : 2,
                            "Statements that are unsafe with GTIDs fail, such as a write to a MyISAM table in an InnoDB transaction.")
                    .requiring(SqlStep.Precondition.NO_GTID_VIOLATIONS));
            undoSteps.add(SqlStep.set(server, GTID_CONSISTENCY, "ON", consistency, SqlReleasePlan.LAST_STAGE, ""));
        }
        String mode = server.variable("gtid_mode");
        steps.addAll(SqlStep.gtidMode(
                server, mode, "ON", "A failover needs GTIDs. Every other reader of the binary log must accept them."));
        undoSteps.addAll(SqlStep.gtidMode(server, "ON", mode, ""));
        if (server.channel("Auto_Position").equals("0")) {
            steps.add(autoPosition("0", "1", SqlStep.LAST_GTID_STAGE + 1));
            undoSteps.add(autoPosition("1", "0", SqlReleasePlan.CHANNEL_STAGE));
        }
    }

    private SqlStep autoPosition(String from, String to, int stage) {
        return new SqlStep(
                new ServerChange(
                        "SOURCE_AUTO_POSITION",
                        from,
                        to,
                        Method.ONLINE,
                        stage,
                        "Otherwise the replica cannot replicate from a new primary."),
                SqlStep.Precondition.CAUGHT_UP,
                List.of(server.stopSql(""), server.changeSourceSql("SOURCE_AUTO_POSITION=" + to)),
                server.resumeSql(true));
    }

    /** Why the changes must not be applied, with the remedy; null if they may be. */
    public @Nullable String rejection() {
        if (server.isReplica()
                && !server.isOn("read_only")
                && server.channel("Replica_IO_Running").equals("No")) {
            return "The server is writable and its replication from " + server.source()
                    + " is stopped, so its role is unclear."
                    + " Run START REPLICA if it is a replica, or RESET REPLICA ALL if it is the primary.";
        }
        if (needsGtids() && server.hasOtherChannels()) {
            return "gtid_mode is " + server.variable("gtid_mode")
                    + " (must be ON), and changing it could stop the server's named"
                    + " replication channels. Enable GTIDs on this group and on the sources of those channels first.";
        }
        return server.dialect().versionRejection(server.version());
    }

    private boolean needsGtids() {
        return server.isMysql() && !server.isOn("gtid_mode");
    }

    /**
     * True unless the server was evidently started with the arbiter's settings. The value of read_only does not show
     * that.
     */
    boolean needsConfigFile() {
        return needsGtids() || !restarts.isEmpty() || !server.startedFenced();
    }

    /** All changes, in order; empty if the server is ready. */
    public List<ServerChange> changes() {
        return changes(needsConfigFile());
    }

    List<ServerChange> changes(boolean withConfigFile) {
        List<ServerChange> changes =
                new ArrayList<>(steps.stream().map(SqlStep::change).toList());
        if (withConfigFile) {
            changes.add(CONFIG_FILE);
        }
        changes.addAll(restarts);
        return changes;
    }

    List<SqlStep> steps() {
        return steps;
    }

    /**
     * The {@code name=value} lines of a configuration file that is read last, for a server that has had the online
     * changes. They never rename an existing binary log.
     */
    public List<String> configLines() {
        return configLines(server.isOn("log_bin"), false);
    }

    List<String> configLines(boolean hasOwnBinaryLog, boolean parallelApplyWasSetUp) {
        List<String> lines = new ArrayList<>();
        for (RequiredSetting setting : RequiredSetting.of(server.dialect())) {
            if (!setting.name().equals("log_bin")) {
                lines.add(setting.name() + "=" + setting.value());
            } else if (!hasOwnBinaryLog) {
                lines.add(LOG_BIN_LINE);
            }
        }
        if (parallelApplyWasSetUp || ParallelApply.isNeeded(server)) {
            lines.add(ParallelApply.configLine(server));
        }
        lines.add("read_only=ON");
        if (server.isMysql()) {
            lines.addAll(List.of("super_read_only=ON", "offline_mode=ON", "gtid_mode=ON", GTID_CONSISTENCY + "=ON"));
        } else {
            lines.add("max_relay_log_size=" + MAX_RELAY_LOG_BYTES);
            if (!server.variable("event_scheduler").equals("DISABLED")) {
                lines.add("event_scheduler=OFF");
            }
        }
        String prefix = server.isMysql() ? "loose_" : "";
        lines.add(prefix + server.semiSync("source_enabled") + "=OFF");
        lines.add(prefix + server.semiSync("replica_enabled") + "=OFF");
        return lines;
    }

    /**
     * The lines of an SQL script with the online changes: statements with their semicolons, and comments that mark the
     * stages.
     */
    public List<String> statements() {
        return script(steps);
    }

    /** The lines of the script that reverses {@link #statements}. */
    public List<String> undoStatements() {
        return script(undoSteps);
    }

    private static List<String> script(List<SqlStep> steps) {
        List<String> lines = new ArrayList<>();
        int stage = 0;
        for (SqlStep step : steps) {
            if (step.stage() != stage) {
                stage = step.stage();
                lines.add("-- Stage " + stage + ". Finish all earlier stages on every server first.");
            }
            switch (step.precondition()) {
                case NONE -> {}
                case NO_GTID_VIOLATIONS ->
                    lines.add("-- Continue only if the error log shows no violation of GTID consistency.");
                case CAUGHT_UP ->
                    lines.add("-- Wait until this replica has applied all transactions that began before this stage.");
            }
            step.statements().forEach(sql -> lines.add(sql + ";"));
            step.cleanup().forEach(sql -> lines.add(sql + ";"));
        }
        return lines;
    }
}
