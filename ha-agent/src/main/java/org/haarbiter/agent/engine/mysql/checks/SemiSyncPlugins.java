package org.haarbiter.agent.engine.mysql.checks;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerVersion;

/**
 * The state of MySQL's semi-sync plugins, without which their variables do not exist. Each member needs both, because
 * it may become a primary or a replica. Before MySQL 9 each plugin also exists in a legacy generation, whose names have
 * "master" and "slave". The generations interoperate on MySQL 8, but a server cannot load both generations of one
 * plugin.
 *
 * @param sourceLoaded true if commits can wait for acks
 * @param replicaLoaded true if the server can send acks
 * @param replicaEnabled true if the server does send acks, because its group requires them
 * @param readOnly true if super_read_only prevents loading plugins, even for root
 * @param legacySource true if the loaded source plugin is rpl_semi_sync_master
 * @param legacyReplica true if the loaded replica plugin is rpl_semi_sync_slave
 */
public record SemiSyncPlugins(
        boolean sourceLoaded,
        boolean replicaLoaded,
        boolean replicaEnabled,
        boolean readOnly,
        boolean legacySource,
        boolean legacyReplica) {
    public static final SemiSyncPlugins UNKNOWN = new SemiSyncPlugins(false, false, false, false, false, false);

    public static final String SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN"
            + " ('rpl_semi_sync_source_enabled','rpl_semi_sync_replica_enabled','super_read_only',"
            + "'rpl_semi_sync_master_enabled','rpl_semi_sync_slave_enabled')";

    /**
     * Loads the source plugin. This stops a polling thread, which takes up to a second and blocks all queries for
     * global variables.
     */
    private static final String INSTALL_SOURCE = "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'";

    private static final String INSTALL_REPLICA = "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'";

    public static SemiSyncPlugins of(QueryResult variables) {
        boolean legacySource =
                !variables.variable("rpl_semi_sync_master_enabled").isEmpty();
        boolean legacyReplica =
                !variables.variable("rpl_semi_sync_slave_enabled").isEmpty();
        String replicaSetting =
                variables.variable(legacyReplica ? "rpl_semi_sync_slave_enabled" : "rpl_semi_sync_replica_enabled");
        return new SemiSyncPlugins(
                legacySource
                        || !variables.variable("rpl_semi_sync_source_enabled").isEmpty(),
                !replicaSetting.isEmpty(),
                replicaSetting.equals("ON"),
                variables.variable("super_read_only").equals("ON"),
                legacySource,
                legacyReplica);
    }

    /**
     * Replaces the current names of semi-sync variables, status counters and libraries with those of the loaded
     * plugins.
     *
     * @param text a name, or SQL that contains no user-supplied value
     */
    public String translate(String text) {
        String result = text;
        if (legacySource) {
            result = result.replace("_source_wait_for_replica_count", "_source_wait_for_slave_count")
                    .replace("_source_wait_no_replica", "_source_wait_no_slave")
                    .replace("pl_semi_sync_source", "pl_semi_sync_master")
                    .replace("semisync_source", "semisync_master");
        }
        return legacyReplica
                ? result.replace("pl_semi_sync_replica", "pl_semi_sync_slave")
                        .replace("semisync_replica", "semisync_slave")
                : result;
    }

    /**
     * Reports a missing plugin. A semi-sync replica needs the source plugin to be promoted, because its group's next
     * primary must wait for acks too. Other servers can be promoted without it.
     */
    public void check(ProblemCollector found) {
        if (!sourceLoaded) {
            found.add(
                    replicaEnabled,
                    Problem.warning(
                            ProblemCode.SEMI_SYNC_PLUGIN_MISSING,
                            "rpl_semi_sync_source is not loaded, so commits on this server cannot wait for acknowledgements.",
                            "Run: " + installSql()));
        } else if (!replicaLoaded) {
            found.addProblem(Problem.warning(
                    ProblemCode.SEMI_SYNC_PLUGIN_MISSING,
                    "rpl_semi_sync_replica is not loaded, so this server cannot acknowledge writes.",
                    "Run: " + installSql()));
        }
    }

    /** Reports the legacy source plugin on the last series before MySQL 9, whose replicas ignore it (seen in 9.7). */
    public void checkUpgrade(String serverVersion, ProblemCollector found) {
        if (legacySource && ServerVersion.isAtLeast(serverVersion, 8, 4, 0)) {
            found.addProblem(Problem.info(
                    ProblemCode.VERSION_MISMATCH,
                    "The server uses the legacy plugin rpl_semi_sync_master. MySQL 9 replicas would not acknowledge its commits.",
                    "Replace it with rpl_semi_sync_source before any member is upgraded to MySQL 9."));
        }
    }

    /** The statements that load the missing plugins. */
    public String installSql() {
        List<String> statements = new ArrayList<>();
        if (readOnly) {
            statements.add("SET GLOBAL super_read_only=0");
        }
        if (!sourceLoaded) {
            statements.add(INSTALL_SOURCE);
        }
        if (!replicaLoaded) {
            statements.add(INSTALL_REPLICA);
        }
        if (readOnly) {
            statements.add("SET GLOBAL super_read_only=1");
        }
        return String.join("; ", statements);
    }
}
