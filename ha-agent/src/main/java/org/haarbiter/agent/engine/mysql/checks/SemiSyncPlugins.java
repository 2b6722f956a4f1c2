package org.haarbiter.agent.engine.mysql.checks;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/**
 * The state of MySQL's semi-sync plugins, without which their variables do not exist. Each member needs both, because
 * it may become a primary or a replica.
 *
 * @param sourceLoaded true if commits can wait for acks
 * @param replicaLoaded true if the server can send acks
 * @param replicaEnabled true if the server does send acks, because its group requires them
 * @param readOnly true if super_read_only prevents loading plugins, even for root
 */
public record SemiSyncPlugins(boolean sourceLoaded, boolean replicaLoaded, boolean replicaEnabled, boolean readOnly) {
    public static final SemiSyncPlugins UNKNOWN = new SemiSyncPlugins(false, false, false, false);

    public static final String SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN"
            + " ('rpl_semi_sync_source_enabled','rpl_semi_sync_replica_enabled','super_read_only')";

    /**
     * Loads the source plugin. This stops a polling thread, which takes up to a second and blocks all queries for
     * global variables.
     */
    private static final String INSTALL_SOURCE = "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'";

    private static final String INSTALL_REPLICA = "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'";

    public static SemiSyncPlugins of(QueryResult variables) {
        String replicaSetting = variables.variable("rpl_semi_sync_replica_enabled");
        return new SemiSyncPlugins(
                !variables.variable("rpl_semi_sync_source_enabled").isEmpty(),
                !replicaSetting.isEmpty(),
                replicaSetting.equals("ON"),
                variables.variable("super_read_only").equals("ON"));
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
