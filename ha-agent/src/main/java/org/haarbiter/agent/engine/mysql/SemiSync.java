package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;

/**
 * The plugins of MySQL's semi-synchronous replication: without them their variables are unknown. Each member needs both, since it
 * may become a primary or a replica.
 *
 * @param source true if commits here can wait for acknowledgements
 * @param replica true if the server can acknowledge what it receives
 * @param acknowledging true if the server does acknowledge, since its group wants acknowledgements
 * @param readOnly true if plugins can't be loaded, not even by root
 */
record SemiSync(boolean source, boolean replica, boolean acknowledging, boolean readOnly) {
    static final SemiSync UNKNOWN = new SemiSync(false, false, false, false);

    static final String SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN"
            + " ('rpl_semi_sync_source_enabled','rpl_semi_sync_replica_enabled','super_read_only')";

    /**
     * The statement that loads the source plugin. It ends a polling thread, which takes up to a second; meanwhile the server answers no
     * query for a global variable.
     */
    private static final String LOAD_SOURCE = "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'";

    private static final String LOAD_REPLICA = "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'";

    static SemiSync of(Rows variables) {
        String replica = variables.named("rpl_semi_sync_replica_enabled");
        return new SemiSync(
                !variables.named("rpl_semi_sync_source_enabled").isEmpty(),
                !replica.isEmpty(),
                replica.equals("ON"),
                variables.named("super_read_only").equals("ON"));
    }

    /**
     * Reports a missing plugin. A server that acknowledges needs the source plugin to be promoted, since its group's next primary must
     * wait for replicas, too. Other servers can be the primary without it.
     */
    void judge(Findings found) {
        if (!source) {
            found.obstacleIf(
                    acknowledging,
                    Problem.warning(
                            ProblemCode.SEMI_SYNC_PLUGIN_MISSING,
                            "rpl_semi_sync_source is not loaded, so commits on this server cannot wait for acknowledgements.",
                            "Run: " + load()));
        } else if (!replica) {
            found.problem(Problem.warning(
                    ProblemCode.SEMI_SYNC_PLUGIN_MISSING,
                    "rpl_semi_sync_replica is not loaded, so this server cannot acknowledge writes.",
                    "Run: " + load()));
        }
    }

    /** The statements that load what is missing. */
    String load() {
        List<String> statements = new ArrayList<>();
        if (readOnly) {
            statements.add("SET GLOBAL super_read_only=0");
        }
        if (!source) {
            statements.add(LOAD_SOURCE);
        }
        if (!replica) {
            statements.add(LOAD_REPLICA);
        }
        if (readOnly) {
            statements.add("SET GLOBAL super_read_only=1");
        }
        return String.join("; ", statements);
    }
}
