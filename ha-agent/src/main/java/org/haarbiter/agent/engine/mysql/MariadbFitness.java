package org.haarbiter.agent.engine.mysql;

import java.util.List;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;

/** Finds the settings that keep a MariaDB server from being a primary, or its replicas from having all its data. */
final class MariadbFitness {
    /** The replication filters, each of which can be changed while the server runs. */
    private static final List<String> FILTERS = List.of(
            "replicate_do_db",
            "replicate_do_table",
            "replicate_ignore_db",
            "replicate_ignore_table",
            "replicate_wild_do_table",
            "replicate_wild_ignore_table",
            "replicate_rewrite_db");

    /** The filters that CHANGE MASTER sets, by their names in the replica's status. */
    private static final List<String> CHANNEL_FILTERS =
            List.of("Do_Domain_Ids", "Ignore_Domain_Ids", "Ignore_Server_Ids");

    private static final String RUNNING =
            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only','binlog_format','tx_read_only',"
                    + "'log_bin','log_slave_updates','wsrep_on','wsrep_provider',"
                    + "'slave_exec_mode','replicate_events_marked_for_skip','"
                    + String.join("','", FILTERS) + "')";

    /** The privileges without which the agent can't open a server. */
    private static final List<String> PROMOTION =
            List.of("READ_ONLY ADMIN", "REPLICATION MASTER ADMIN", "REPLICATION SLAVE ADMIN", "RELOAD");

    private MariadbFitness() {}

    /**
     * Judges what can change while the server runs.
     *
     * @param follows true if the server has a source in its group
     */
    static void running(CheckRunner checks, boolean follows) throws SqlProblem {
        checks.blocking(
                "replication settings", (session, deadline, found) -> variables(session, follows, deadline, found));
        checks.blocking("replication channels", MariadbFitness::channels);
    }

    private static void variables(Session session, boolean follows, long deadline, Findings found) throws SqlProblem {
        Rows variables = session.run(RUNNING, deadline).get(0);
        boolean primary = MysqlFitness.isPrimary(variables);
        String format = variables.named("binlog_format");
        if (!format.isEmpty() && !format.equals("ROW")) {
            found.obstacleIf(
                    !primary,
                    Problem.warning(
                            ProblemCode.BINLOG_FORMAT_NOT_ROW,
                            "binlog_format is " + format
                                    + " (must be ROW). The data on the replicas of such a primary can diverge.",
                            "Run SET GLOBAL binlog_format=ROW, then reconnect the clients."));
        }
        MysqlFitness.clusterMode(variables, found);
        MysqlFitness.execMode(variables, "slave_exec_mode", found);
        MysqlFitness.readOnlyTransactions(variables, "tx_read_only", found);
        String marked = variables.named("replicate_events_marked_for_skip");
        if (!marked.isEmpty() && !marked.equals("REPLICATE")) {
            filter(
                    found,
                    "replicate_events_marked_for_skip",
                    marked,
                    "SET GLOBAL replicate_events_marked_for_skip=REPLICATE");
        }
        for (String name : FILTERS) {
            String rule = variables.named(name);
            if (!rule.isEmpty()) {
                filter(found, name, rule, "SET GLOBAL " + name + "=''");
            }
        }
        MysqlFitness.logs(variables, "log_slave_updates", follows, found);
    }

    private static void channels(Session session, long deadline, Findings found) throws SqlProblem {
        List<Rows> results = session.run("SELECT @@global.gtid_ignore_duplicates;SHOW ALL SLAVES STATUS", deadline);
        boolean duplicates = results.get(0).text(0, 0).equals("1");
        Rows channels = results.get(1);
        for (int i = 0; i < channels.size(); i++) {
            String name = channels.text(i, "Connection_name");
            if (name.isEmpty()) {
                own(channels, i, found);
            } else if (!duplicates) {
                // The group's primary has an older part of the other source's changes, and refuses who is ahead of it
                // (error 1236).
                found.problem(
                        Problem.warning(
                                ProblemCode.EXTERNAL_CHANNEL_CONFLICT,
                                "Channel " + name
                                        + " can prevent replication from a new primary, because gtid_ignore_duplicates is OFF.",
                                "Update the configuration file and run: STOP ALL SLAVES; SET GLOBAL gtid_ignore_duplicates=ON; START ALL SLAVES"));
            }
        }
    }

    /** Judges the channel from the group's primary. */
    private static void own(Rows channels, int row, Findings found) {
        for (String name : CHANNEL_FILTERS) {
            String rule = channels.text(row, "Replicate_" + name);
            if (!rule.isEmpty()) {
                filter(found, name, rule, "CHANGE MASTER TO " + name + "=()");
            }
        }
        long delay = channels.number(row, "SQL_Delay", 0);
        if (delay > 0) {
            found.late(delay, "STOP SLAVE; CHANGE MASTER TO MASTER_DELAY=0; START SLAVE");
        }
    }

    private static void filter(Findings found, String name, String rule, String mend) {
        MysqlFitness.filter(found, name, rule, "STOP SLAVE; " + mend + "; START SLAVE");
    }

    /** Judges the agent's privileges. Returns whether the agent can turn the event scheduler on and off, and enable events. */
    static boolean privileges(Session session, String user, long deadline, Findings found) throws SqlProblem {
        List<Rows> results = session.run(MysqlFitness.SCHEDULER + ";" + Rights.sql(user), deadline);
        Rights rights = new Rights(results.get(1));
        rights.judge(PROMOTION, MariadbEngine.PRIVILEGES, found);
        // SUPER is for the scheduler, which must be off while the server is fenced: read-only doesn't stop every
        // definer.
        String grant = rights.grant(List.of("EVENT", "SUPER"));
        boolean scheduler = !results.get(0).named("event_scheduler").equals("DISABLED");
        if (scheduler && !grant.isEmpty()) {
            found.problem(Problem.info(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    "Scheduled events, if there are any, do not run on a primary, because the agent lacks the privileges to enable them.",
                    "Run: " + grant));
        }
        return scheduler && grant.isEmpty();
    }
}
