package org.haarbiter.agent.engine.mysql.checks;

import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import org.haarbiter.agent.engine.disk.SecondaryDiskMonitor;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the periodic checks of the server's settings, accounts and tables, and publishes their latest results. One
 * thread runs the checks and closes this object; any thread may read or reset the results.
 */
public final class ConfigChecker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ConfigChecker.class);

    /** The errors for a missing privilege: on a database, a table, a column, a procedure, and in general. */
    private static final Set<Integer> PRIVILEGE_ERRORS =
            Set.of(1044, 1142, 1143, 1370, MysqlException.MISSING_PRIVILEGE);

    private static final Duration FREQUENT_CHECK_TIMEOUT = Duration.ofSeconds(1);
    public static final Duration SLOW_CHECK_TIMEOUT = Duration.ofSeconds(5);

    private final LocalServer local;
    private final MysqlSettings settings;
    private final SqlDialect dialect;
    private final EngineChecks engineChecks;
    private final SecondaryDiskMonitor diskMonitor;

    /** The checks that run in every housekeeping round. The slow checks run once a minute. */
    private final PeriodicCheckRunner frequentChecks;

    private final PeriodicCheckRunner slowChecks;

    /** The problem if the server rejected the last login for the checks; otherwise null. */
    private volatile @Nullable Problem loginProblem;

    /** The configuration that the masters compare with other members'. */
    private volatile ConfigSnapshot config = ConfigSnapshot.UNKNOWN;

    /** The configuration at the previous check; null before the first. Confined to the housekeeping thread. */
    private @Nullable ConfigSnapshot previousConfig;

    private volatile ProblemCollector frequentResults = new ProblemCollector();
    private volatile ProblemCollector slowResults = new ProblemCollector();

    /** The checks that depend on the state of one engine. */
    public interface EngineChecks {
        /**
         * Checks the dynamic settings. Reports those that make the server ineligible as a primary, or that would leave
         * its replicas with incomplete data.
         */
        void checkDynamicSettings(CheckRunner checks) throws MysqlException;

        /** Checks the settings that change only with a restart, in the same way. */
        void checkStaticSettings(CheckRunner checks) throws MysqlException;
    }

    public ConfigChecker(LocalServer local, EngineChecks engineChecks, SecondaryDiskMonitor diskMonitor) {
        this.local = local;
        this.settings = local.settings();
        this.dialect = local.dialect();
        this.engineChecks = engineChecks;
        this.diskMonitor = diskMonitor;
        this.frequentChecks = new PeriodicCheckRunner(settings, FREQUENT_CHECK_TIMEOUT, this::queryFailed);
        this.slowChecks = new PeriodicCheckRunner(settings, SLOW_CHECK_TIMEOUT, this::queryFailed);
    }

    public @Nullable Problem loginProblem() {
        return loginProblem;
    }

    public ConfigSnapshot config() {
        return config;
    }

    public ProblemCollector frequentResults() {
        return frequentResults;
    }

    public ProblemCollector slowResults() {
        return slowResults;
    }

    /** Discards the results, because the server has a new process. */
    public void reset() {
        loginProblem = null;
        config = ConfigSnapshot.UNKNOWN;
        frequentResults = new ProblemCollector();
        slowResults = new ProblemCollector();
    }

    /**
     * True if a slow check has timed out without an earlier result, so that {@link #runSlowChecks} should be repeated
     * soon.
     */
    public boolean isIncomplete() {
        return slowChecks.isIncomplete();
    }

    /** Checks the server's dynamic settings. If the agent cannot log in, the earlier results are kept. */
    public void runFrequentChecks(ServerProcess server) throws MysqlException {
        frequentChecks.startRound(server);
        try {
            engineChecks.checkDynamicSettings(frequentChecks);
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.CONNECTION_LOST) {
                throw e;
            }
            // The slow checks report a rejected login.
            LOG.debug("checking the server's dynamic settings", e);
            return;
        }
        ProblemCollector found = frequentChecks.results();
        diskMonitor.problems().forEach(found::addProblem);
        if (local.monitor().server() == server) {
            frequentResults = found;
        }
    }

    /** Runs the slow checks on a separate session, so that they do not delay time-critical statements. */
    public void runSlowChecks(ServerProcess server) throws MysqlException {
        slowChecks.startRound(server);
        try {
            engineChecks.checkStaticSettings(slowChecks);
            SqlChecks checks = new SqlChecks(
                    dialect,
                    new SqlChecks.Host(settings, local.channelTls().current(), local.isConfigInstalled(), diskMonitor));
            checks.run(slowChecks);
            ConfigSnapshot accounts = checks.accountsConfig();
            if (local.monitor().server() == server) {
                loginProblem = null;
                slowResults = slowChecks.results();
                if (accounts != null) {
                    ConfigSnapshot snapshot = checks.withTables(accounts)
                            .with(
                                    ConfigSnapshot.EXTERNAL_CHANNEL,
                                    Objects.toString(settings.externalChannel(), "none"));
                    // Agents check at different times, so replicas may not yet have reported a recent change.
                    config = previousConfig == null ? snapshot : snapshot.settledSince(previousConfig);
                    previousConfig = snapshot;
                }
            }
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED || e.isTooManyConnections()) {
                throw e;
            }
            LOG.debug("checking the server's settings", e);
            if (local.monitor().server() == server) {
                loginProblem = MysqlException.ACCOUNT_ERRORS.contains(e.code())
                        ? loginRejected(e)
                        : queryFailed("settings", e);
            }
        } finally {
            // Each round also tests that the agent can still log in.
            slowChecks.disconnect();
        }
    }

    private Problem loginRejected(MysqlException e) {
        return Problem.warning(
                ProblemCode.AGENT_LOGIN_REJECTED,
                "The server rejects new logins of the agent (" + e.getMessage()
                        + "). After a restart the agent could not enable writes.",
                e.code() == MysqlException.ACCESS_DENIED
                        ? "Correct " + settings.credentialsFile() + " and restart the agent."
                        : "On the primary, run: ALTER USER "
                                + SqlLiterals.quote(settings.agent().user())
                                + "@'localhost' PASSWORD EXPIRE NEVER ACCOUNT UNLOCK");
    }

    /**
     * The problem of a failed status query. Only a missing privilege has a known remedy; other errors name their own
     * cause.
     */
    public Problem queryFailed(String subject, MysqlException e) {
        String message = "The agent cannot read the server's " + subject + " (" + e.getMessage() + ").";
        return PRIVILEGE_ERRORS.contains(e.code())
                ? Problem.warning(ProblemCode.MISSING_PRIVILEGES, message, "Run: " + local.grantSql())
                : Problem.warning(
                        ProblemCode.SERVER_QUERY_FAILED, message, "If this persists, check the server's error log.");
    }

    @Override
    public void close() {
        frequentChecks.close();
        slowChecks.close();
    }
}
