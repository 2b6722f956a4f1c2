package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/**
 * The plugins of MySQL's semi-synchronous replication: without them their variables are unknown. Each member needs both, since it
 * may become a primary or a replica.
 *
 * @param sourceLoaded true if commits here can wait for acknowledgements
 * @param replicaLoaded true if the server can acknowledge what it receives
 * @param replicaEnabled true if the server does acknowledge, since its group wants acknowledgements
 * @param readOnly true if plugins can't be loaded, not even by root
 */
record SemiSyncPlugins(boolean sourceLoaded, boolean replicaLoaded, boolean replicaEnabled, boolean readOnly) {
    static final SemiSyncPlugins UNKNOWN = new SemiSyncPlugins(false, false, false, false);

    static final String SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN"
            + " ('rpl_semi_sync_source_enabled','rpl_semi_sync_replica_enabled','super_read_only')";

    /**
     * The statement that loads the source plugin. It ends a polling thread, which takes up to a second; meanwhile the server answers no
     * query for a global variable.
     */
    private static final String INSTALL_SOURCE = "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'";

    private static final String INSTALL_REPLICA = "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'";

    static SemiSyncPlugins of(QueryResult variables) {
        String replicaSetting = variables.variable("rpl_semi_sync_replica_enabled");
        return new SemiSyncPlugins(
                !variables.variable("rpl_semi_sync_source_enabled").isEmpty(),
                !replicaSetting.isEmpty(),
                replicaSetting.equals("ON"),
                variables.variable("super_read_only").equals("ON"));
    }

    /**
     * Reports a missing plugin. A server that acknowledges needs the source plugin to be promoted, since its group's next primary must
     * wait for replicas, too. Other servers can be the primary without it.
     */
    void check(ProblemCollector found) {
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

    /** The statements that load what is missing. */
    String installSql() {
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
