package org.haarbiter.agent.engine.mysql.checks;

import static org.haarbiter.agent.engine.inspect.ServerInspector.AGENT_USER;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.inspect.SkippedCheck;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.time.Deadline;

/**
 * Runs the agent's checks once, over a session from another host. {@link ConfigChecker} and the engines run the same
 * checks periodically. Confined to one thread.
 */
public final class RemoteSqlChecks implements CheckRunner {
    private static final Pattern GLOBAL_GRANT = Pattern.compile("GRANT ([\\w ,]+) ON \\*\\.\\* TO ");

    private final MysqlConnection connection;
    private final SqlDialect dialect;
    private final Duration timeout;
    private final Set<String> globalPrivileges = new TreeSet<>();
    private final List<Problem> problems = new ArrayList<>();
    private final List<Problem> durabilityProblems = new ArrayList<>();
    private final List<SkippedCheck> skipped = new ArrayList<>();
    private ConfigSnapshot config = ConfigSnapshot.UNKNOWN;

    /** Creates the checks; the timeout applies to each. The caller closes the session. */
    public RemoteSqlChecks(MysqlConnection connection, Duration timeout) {
        this.connection = connection;
        this.dialect = SqlDialect.ofVersion(connection.serverVersion());
        this.timeout = timeout;
    }

    /**
     * Runs all checks.
     *
     * @throws MysqlException only if the session is lost
     */
    public void run(boolean hasSource) throws MysqlException {
        runAdvisory(
                "own privileges",
                (session, deadline, found) ->
                        readPrivileges(session.run("SHOW GRANTS", deadline).get(0)));
        if (dialect == SqlDialect.MYSQL) {
            runBlocking(
                    "semi-sync plugins",
                    (session, deadline, found) -> SemiSyncPlugins.of(
                                    session.run(SemiSyncPlugins.SQL, deadline).get(0))
                            .check(found));
            MysqlEligibilityChecks.checkDynamicSettings(this, AGENT_USER, hasSource, true);
            MysqlEligibilityChecks.checkStaticSettings(this, AGENT_USER);
        } else {
            MariadbEligibilityChecks.checkDynamicSettings(this, hasSource);
            MysqlEligibilityChecks.checkStartOptions(this, "slave_skip_errors", dialect);
        }
        SqlChecks checks = new SqlChecks(dialect, null);
        checks.run(this);
        require("MyISAM and MEMORY tables", "REFERENCES", "SELECT");
        if (hasAny("EVENT")) {
            runAdvisory(
                    "scheduled events",
                    (session, deadline, found) -> EventScheduler.checkEvents(session, null, deadline, found));
        } else {
            skipped.add(new SkippedCheck("scheduled events", "needs EVENT ON *.*, which is not read-only", true));
        }
        config = Objects.requireNonNullElse(checks.accountsConfig(), ConfigSnapshot.UNKNOWN);
        runAdvisory(
                "configuration drift",
                (session, deadline, found) -> SqlConfigReader.parse(session.run(SqlConfigReader.SQL, deadline))
                        .settings()
                        .forEach((name, value) -> config = config.with(name, value)));
        config = checks.withTables(config);
        skipped.addAll(checks.skipped());
        skipped.add(SkippedCheck.onHost("the agent's account, and replication logins and TLS between the members"));
    }

    private void readPrivileges(QueryResult grants) {
        for (int i = 0; i < grants.size(); i++) {
            Matcher grant = GLOBAL_GRANT.matcher(grants.text(i, 0));
            if (grant.lookingAt()) {
                globalPrivileges.addAll(List.of(grant.group(1).split(", ?", -1)));
            }
        }
    }

    /**
     * Lists a check as skipped unless the account has one of these global privileges. Without them, information_schema
     * returns fewer rows instead of an error, and the check would pass.
     */
    public void require(String subject, String... privileges) {
        if (!hasAny(privileges)) {
            skipped.add(SkippedCheck.failed(subject, "needs " + privileges[0] + " ON *.*"));
        }
    }

    private boolean hasAny(String... privileges) {
        return globalPrivileges.contains("ALL PRIVILEGES")
                || Stream.of(privileges).anyMatch(globalPrivileges::contains);
    }

    @Override
    public boolean runBlocking(String subject, Check check) throws MysqlException {
        return runAdvisory(subject, check);
    }

    @Override
    public boolean runAdvisory(String subject, Check check) throws MysqlException {
        ProblemCollector found = new ProblemCollector();
        try {
            // After a timeout, the other checks must not each wait for the same response again.
            connection.drainPending(Deadline.after(Duration.ofMillis(1)));
            check.run(connection, Deadline.after(timeout), found);
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.CONNECTION_LOST) {
                throw e;
            }
            skipped.add(SkippedCheck.failed(subject, String.valueOf(e.getMessage())));
            return false;
        }
        problems.addAll(found.blockers());
        (subject.equals(SqlChecks.DURABILITY) ? durabilityProblems : problems).addAll(found.problems());
        return true;
    }

    /** The problems and promotion blockers, without {@link #durabilityProblems}. */
    public List<Problem> problems() {
        return problems;
    }

    /** The settings that can lose acknowledged writes, or that let a restarted server accept writes. */
    public List<Problem> durabilityProblems() {
        return durabilityProblems;
    }

    public List<SkippedCheck> skipped() {
        return skipped;
    }

    /** The configuration to compare with the primary's, as far as it could be read. */
    public ConfigSnapshot config() {
        return config;
    }
}
