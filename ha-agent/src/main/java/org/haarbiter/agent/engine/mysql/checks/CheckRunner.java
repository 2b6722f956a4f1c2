package org.haarbiter.agent.engine.mysql.checks;

import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.common.time.Deadline;

/** Runs configuration checks so that a failing check hides no other. Confined to one thread. */
public interface CheckRunner {

    /**
     * One check: queries the server before the deadline and adds the problems that it finds.
     */
    @FunctionalInterface
    interface Check {
        void run(MysqlConnection session, Deadline deadline, ProblemCollector found) throws MysqlException;
    }

    /**
     * As {@link #runAdvisory}, for a check that can find a promotion blocker. Its failure is a promotion blocker too.
     */
    boolean runBlocking(String subject, Check check) throws MysqlException;

    /**
     * Runs a check that cannot find a promotion blocker.
     *
     * @param subject what the check reads, to complete "the server's ..."; unique among the checks
     * @return true if the check finished
     * @throws MysqlException only if the agent cannot log in or loses its session, so that no check can run
     */
    boolean runAdvisory(String subject, Check check) throws MysqlException;
}
