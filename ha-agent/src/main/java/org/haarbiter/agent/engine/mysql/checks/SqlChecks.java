package org.haarbiter.agent.engine.mysql.checks;

import static org.haarbiter.agent.engine.inspect.ServerInspector.AGENT_USER;
import static org.haarbiter.agent.engine.inspect.ServerInspector.REPLICATION_USER;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.disk.SecondaryDiskMonitor;
import org.haarbiter.agent.engine.inspect.SkippedCheck;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * One run of the checks that are the same for MySQL and MariaDB. The agent and {@code hactl inspect} both run this
 * list, so a check that is added here either runs from another host too, or is listed as skipped there. Confined to one
 * thread.
 */
final class SqlChecks {
    /** The subject of the check whose problems an adoption resolves. */
    static final String DURABILITY = "durability settings";

    private final SqlDialect dialect;
    private final @Nullable Host host;
    private final List<SkippedCheck> skipped = new ArrayList<>();
    private @Nullable ConfigSnapshot accountsConfig;
    private @Nullable TableChecks tables;

    /** What a check can use only on the server's own host. */
    record Host(
            MysqlSettings settings, ReplicationTls tls, boolean configInstalled, SecondaryDiskMonitor diskMonitor) {}

    /** @param host null if the checks run on another host */
    SqlChecks(SqlDialect dialect, @Nullable Host host) {
        this.dialect = dialect;
        this.host = host;
    }

    /** Runs all checks. None of them can find a promotion blocker. */
    void run(CheckRunner checks) throws MysqlException {
        checks.runAdvisory(
                DURABILITY,
                (session, deadline, found) -> found.problems()
                        .addAll(DurabilityChecks.run(
                                dialect, host != null && host.configInstalled(), session, deadline)));
        checks.runAdvisory("security settings", this::checkSecurity);
        checks.runAdvisory("init_file", this::checkInitFile);
        watchDirectories(checks);
        checkAccountsAndTables(checks);
    }

    private void checkSecurity(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        if (host == null) {
            SecurityChecks.runRemotely(dialect, session, deadline, found.problems());
        } else {
            found.problems().addAll(SecurityChecks.run(host.settings(), host.tls(), dialect, session, deadline));
        }
    }

    private void checkInitFile(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult result = session.run(InitFileCheck.SQL, deadline).get(0);
        if (host != null) {
            InitFileCheck.check(result, found.problems());
        } else if (!result.text(0, 0).isEmpty()) {
            skipped.add(SkippedCheck.onHost("whether init_file undoes the fence"));
        }
    }

    private void watchDirectories(CheckRunner checks) throws MysqlException {
        if (host == null) {
            skipped.add(SkippedCheck.onHost("disks, configuration files, rebuild tools and long-held locks"));
            return;
        }
        SecondaryDiskMonitor diskMonitor = host.diskMonitor();
        checks.runAdvisory(
                "directories",
                (session, deadline, found) -> ServerDirectories.watch(
                        session.run(ServerDirectories.SQL, deadline).get(0), diskMonitor));
    }

    private void checkAccountsAndTables(CheckRunner checks) throws MysqlException {
        AccountChecks accounts = host == null
                ? new AccountChecks(AGENT_USER, REPLICATION_USER, dialect)
                : new AccountChecks(host.settings(), dialect);
        tables = host == null ? null : new TableChecks(host.settings().dataDirectory(), dialect);
        boolean complete = checks.runAdvisory("accounts", (session, deadline, found) -> {
            QueryResult rows = session.run(accounts.sql(), deadline).get(0);
            if (host == null && rows.size() <= 1) {
                skipped.add(SkippedCheck.failed("accounts", "needs SELECT ON mysql.*"));
                return;
            }
            accounts.read(rows, session.serverVersion());
            found.problems().addAll(accounts.problems());
        });
        if (complete && accounts.canSeeAccounts()) {
            complete = checks.runAdvisory("roles", (session, deadline, found) -> {
                int knownCount = accounts.problems().size();
                accounts.readRoles(session.run(accounts.rolesSql(), deadline));
                accounts.problems().stream().skip(knownCount).forEach(found::addProblem);
            });
        }
        accountsConfig = complete ? accounts.configSnapshot() : null;
        // If the agent lacks SELECT ON mysql.*, the account check has already reported the missing privilege.
        if (host == null || !complete || accounts.canSeeAccounts()) {
            checks.runAdvisory("tables", this::checkTables);
        }
    }

    private void checkTables(MysqlConnection session, Deadline deadline, ProblemCollector found) throws MysqlException {
        TableChecks checked = tables != null ? tables : new TableChecks(session, deadline, dialect);
        checked.check(session.run(checked.sql(), deadline), found.problems());
        tables = checked;
    }

    /**
     * The part of the configuration that the account check reads; null if the accounts could not be read completely.
     */
    @Nullable
    ConfigSnapshot accountsConfig() {
        return accountsConfig;
    }

    /** Adds what is known about the tables to a configuration. */
    ConfigSnapshot withTables(ConfigSnapshot config) {
        return tables == null ? config : tables.addTo(config);
    }

    /** What could not be checked from another host. */
    List<SkippedCheck> skipped() {
        return skipped;
    }
}
