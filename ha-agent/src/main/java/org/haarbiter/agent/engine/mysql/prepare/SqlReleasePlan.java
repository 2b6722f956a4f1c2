package org.haarbiter.agent.engine.mysql.prepare;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.haarbiter.agent.engine.mysql.checks.RequiredSetting;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;

/**
 * The changes that restore a server's original variables and plugins, as far as they are safe in its current role. A
 * pure function of the server's state and the stored values; immutable. {@link ChannelOptions} covers the replication
 * channel.
 */
final class SqlReleasePlan {
    /** Replicas stop sending acks in this stage, after the primary has stopped waiting for them in the first. */
    static final int CHANNEL_STAGE = 2;

    static final int LAST_STAGE = SqlStep.LAST_GTID_STAGE + 1;

    /**
     * Replaces OFF as the original gtid_mode of a member that was added later. Its source may have had GTIDs before the
     * adoption.
     */
    static final String ANY_SOURCE_GTID_MODE = "OFF_PERMISSIVE";

    private final SqlServerState server;
    private final Map<String, String> variables;
    private final boolean demoted;
    private final boolean promoted;
    private final boolean keepsLog;
    private final List<SqlStep> steps = new ArrayList<>();
    private final List<ServerChange> restarts = new ArrayList<>();

    SqlReleasePlan(SqlServerState server, SqlOriginals originals) {
        this.server = server;
        this.variables = originals.section(SqlOriginals.VARIABLE);
        this.demoted = originals.wasPrimary() && server.isReplica();
        this.promoted = !originals.wasPrimary() && !server.isReplica();
        // Only a member that was added later had neither a source nor a binary log. The release may make it the
        // primary.
        this.keepsLog = (promoted || originals.wasPrimary()) && "OFF".equals(variables.get("log_bin"));
        // Before the role's variables: these steps turn super_read_only on again.
        for (String plugin : originals.section(SqlOriginals.MISSING_PLUGIN).keySet()) {
            if (!server.missingPlugins().containsKey(plugin)) {
                steps.add(uninstall(server, plugin));
            }
        }
        server.roleVariables().forEach(this::planRoleVariable);
        RequiredSetting.of(server.dialect()).forEach(this::planSetting);
        if (ParallelApply.wasSetUp(server, originals)) {
            restore(ParallelApply.variable(server), 1);
        }
        if (server.isMysql()) {
            String mode = server.variable("gtid_mode");
            steps.addAll(SqlStep.gtidMode(server, mode, variables.getOrDefault("gtid_mode", mode), ""));
            restore(SqlAdoptionPlan.GTID_CONSISTENCY, LAST_STAGE);
        } else if (server.variable("max_relay_log_size").equals(SqlAdoptionPlan.MAX_RELAY_LOG_BYTES)) {
            restore("max_relay_log_size", 1);
        }
        steps.sort(Comparator.comparingInt(SqlStep::stage));
    }

    static SqlStep uninstall(SqlServerState server, String plugin) {
        return SqlStep.plugin(
                server.isOn("super_read_only"),
                new ServerChange("plugin " + plugin, "installed", "", Method.ONLINE, LAST_STAGE, ""),
                "UNINSTALL PLUGIN " + plugin);
    }

    private void planRoleVariable(String name) {
        if (name.equals(server.semiSync("source_enabled"))) {
            // With other roles than before, there may be no replica that sends acks.
            String value = demoted || promoted ? "OFF" : variables.getOrDefault(name, "OFF");
            set(
                    name,
                    value,
                    value.equals("ON") ? LAST_STAGE : 1,
                    value.equals("ON") ? "" : "Commits no longer wait for a replica.");
        } else if (name.equals(server.semiSync("replica_enabled"))) {
            set(name, variables.getOrDefault(name, "OFF"), CHANNEL_STAGE, "");
        } else if (name.endsWith("read_only")) {
            if (server.isReplica() && !demoted) {
                restore(name, LAST_STAGE);
            }
        } else if (name.equals("event_scheduler")) {
            boolean fenced = !server.isReplica() && server.isOn("read_only");
            if (!demoted && !promoted && !fenced) {
                restore(name, LAST_STAGE);
            }
        } else if (!name.equals("offline_mode")) {
            restore(name, 1);
        }
    }

    private void planSetting(RequiredSetting setting) {
        String name = setting.name();
        String current = server.variable(name);
        String original = variables.getOrDefault(name, current);
        // Any value other than the arbiter's is the operator's.
        if (!current.equals(setting.value()) || original.equals(current)) {
            return;
        }
        if (setting.method() == Method.ONLINE) {
            // A channel with REQUIRE_ROW_FORMAT would stop at the first statement event.
            restore(name, name.equals("binlog_format") ? LAST_STAGE : 1);
        } else if (!name.equals("log_bin") || !keepsLog) {
            restarts.add(new ServerChange(name, current, original, Method.RESTART, 0, ""));
        }
    }

    private void restore(String name, int stage) {
        set(name, variables.getOrDefault(name, server.variable(name)), stage, "");
    }

    private void set(String name, String value, int stage, String reason) {
        if (!server.variable(name).equals(value)) {
            steps.add(SqlStep.set(server, name, server.variable(name), value, stage, reason));
        }
    }

    List<SqlStep> steps() {
        return steps;
    }

    List<ServerChange> restarts() {
        return restarts;
    }

    /** The lines that must stay installed, because the server's own configuration was written for its other role. */
    List<String> remainingConfigLines() {
        List<String> lines = new ArrayList<>();
        if (demoted) {
            lines.add("read_only=ON");
        }
        if (demoted && ANY_SOURCE_GTID_MODE.equals(variables.get("gtid_mode"))) {
            lines.add("gtid_mode=" + ANY_SOURCE_GTID_MODE);
        }
        if (keepsLog) {
            lines.add(SqlAdoptionPlan.LOG_BIN_LINE);
        }
        return lines;
    }

    /** True if the binary log stays on, although the server's own configuration lacks it. */
    boolean keepsLog() {
        return keepsLog;
    }
}
