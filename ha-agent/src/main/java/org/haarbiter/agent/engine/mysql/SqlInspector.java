package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.inspect.InspectionException;
import org.haarbiter.agent.engine.inspect.RoundTripTimer;
import org.haarbiter.agent.engine.inspect.ServerAssessment;
import org.haarbiter.agent.engine.inspect.ServerInspector;
import org.haarbiter.agent.engine.inspect.TopologyNode;
import org.haarbiter.agent.engine.mysql.checks.RemoteSqlChecks;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SourceTlsVerifier;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.TcpSessions;
import org.haarbiter.agent.engine.mysql.prepare.CommitCostMeter;
import org.haarbiter.agent.engine.mysql.prepare.SqlAdoptionPlan;
import org.haarbiter.agent.engine.mysql.prepare.SqlServerState;
import org.haarbiter.agent.engine.mysql.replication.MariadbChannels;
import org.haarbiter.agent.engine.mysql.replication.MysqlChannels;
import org.haarbiter.agent.engine.mysql.replication.SqlTopologyReader;
import org.haarbiter.agent.engine.mysql.replication.UnmanagedChannels;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * Inspects MySQL and MariaDB servers. Each server's dialect is taken from its handshake.
 *
 * @param ca the CAs that must have issued each server's certificate; null to use TLS without verification, where it is
 *     offered
 * @param mariadb true if the password itself must never be sent to an unverified server, which MariaDB does not need
 * @param timeout for each login and each check
 */
public record SqlInspector(Credentials account, @Nullable Path ca, boolean mariadb, Duration timeout)
        implements ServerInspector {
    /** The problems that an adoption plan removes, whichever check reports them. */
    private static final Set<ProblemCode> PLANNED_CODES = Set.of(
            ProblemCode.BINLOG_DISABLED,
            ProblemCode.BINLOG_FORMAT_NOT_ROW,
            ProblemCode.GTID_DISABLED,
            ProblemCode.SEMI_SYNC_PLUGIN_MISSING);

    @Override
    public TopologyNode locate(HostPort address) throws InspectionException {
        return withSession(address, session -> SqlTopologyReader.read(address, session, deadline()));
    }

    @Override
    public ServerAssessment assess(TopologyNode server) throws InspectionException {
        return withSession(server.address(), session -> assess(server, session));
    }

    private ServerAssessment assess(TopologyNode server, MysqlConnection session) throws MysqlException {
        String version = session.serverVersion();
        SqlDialect dialect = SqlDialect.ofVersion(version);
        long roundTripMicros = RoundTripTimer.minMicros(() -> session.run("SELECT 1", deadline()));
        SqlServerState state = SqlServerState.read(session, deadline());
        SqlAdoptionPlan plan = new SqlAdoptionPlan(state);
        List<QueryResult> results = session.run(
                "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('socket','datadir','super_read_only');"
                        + "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_%_tx_avg_wait_time'",
                deadline());
        QueryResult variables = results.get(0);

        RemoteSqlChecks checks = new RemoteSqlChecks(session, timeout);
        checks.run(server.source() != null);
        checks.require("discovery of replicas", "PROCESS");
        checks.runAdvisory("external channels", (connection, deadline, found) -> {
            UnmanagedChannels.Dialect channels =
                    dialect == SqlDialect.MYSQL ? new MysqlChannels() : new MariadbChannels();
            for (UnmanagedChannels.Channel channel : channels.parseChannels(
                    connection.run(channels.listSql(), deadline).get(0))) {
                if (server.source() == null) {
                    found.addProblem(UnmanagedChannels.leftBehindProblem(channel));
                }
                if (channel.isStopped()) {
                    found.addProblem(UnmanagedChannels.stoppedProblem(channel, channels));
                }
            }
        });
        List<Problem> problems = new ArrayList<>();
        List<Problem> resolved = new ArrayList<>();
        checks.problems()
                .forEach(problem -> (PLANNED_CODES.contains(problem.code()) ? resolved : problems).add(problem));
        checks.durabilityProblems()
                .forEach(problem ->
                        (problem.code() == ProblemCode.SETTING_NOT_PERSISTED ? problems : resolved).add(problem));
        Problem cost = new CommitCostMeter(null).check(state, plan.changes(), session, deadline());
        if (cost != null) {
            problems.add(cost);
        }
        String rejection = plan.rejection();
        if (rejection != null) {
            problems.add(
                    Problem.critical(ProblemCode.SERVER_NOT_READY, "An adoption would be rejected. " + rejection, ""));
        }
        String dataDirectory = variables.variable("datadir");
        boolean superReadOnly = variables.variable("super_read_only").equals("ON");
        return new ServerAssessment(
                problems,
                resolved,
                checks.skipped(),
                checks.config(),
                roundTripMicros,
                results.get(1).isEmpty() ? 0 : results.get(1).number(0, "Value", 0),
                rejection == null ? plan.changes() : null,
                effects(dialect),
                Map.of(
                        "socket",
                        Path.of(dataDirectory)
                                .resolve(variables.variable("socket"))
                                .toString(),
                        "data-directory",
                        dataDirectory,
                        "manage-events",
                        true),
                (agent, replication) -> Map.of(
                        "accounts.sql",
                                accountScript(SqlAccounts.create(dialect, version, agent, replication), superReadOnly),
                        "accounts-undo.sql",
                                accountScript(
                                        SqlAccounts.drop(List.of(agent.user()), List.of(replication.user())),
                                        superReadOnly),
                        "online.sql", plan.statements(),
                        "online-undo.sql", plan.undoStatements(),
                        "zz-ha-arbiter.cnf",
                                Stream.concat(Stream.of("[mysqld]"), plan.configLines().stream())
                                        .toList()));
    }

    private static List<String> effects(SqlDialect dialect) {
        return List.of(
                "Each commit waits until "
                        + (dialect == SqlDialect.MYSQL ? "the faster half of the replicas (rounded up)" : "one replica")
                        + " has received it (semi-sync replication).",
                "This wait has no timeout: by default, commits block while no replica is left (see on-no-sync-replica).",
                "A switch disconnects the old primary's clients. They must find the new one by DNS or through a load balancer.",
                "Replicas are read-only, and a restarted server rejects writes until its agent gives it a role.");
    }

    private static List<String> accountScript(List<String> statements, boolean superReadOnly) {
        List<String> lines = new ArrayList<>(statements);
        if (superReadOnly) {
            lines.add(0, "SET GLOBAL super_read_only=0");
            lines.add("SET GLOBAL super_read_only=1");
        }
        return lines.stream().map(sql -> sql + ";").toList();
    }

    private <T> T withSession(HostPort address, ReconnectingMysqlConnection.SessionTask<T> task)
            throws InspectionException {
        try (MysqlConnection session = TcpSessions.openForInspection(address, verifier(), account, deadline())) {
            String rejection = SqlDialect.ofVersion(session.serverVersion()).versionRejection(session.serverVersion());
            if (rejection != null) {
                throw new InspectionException(InspectionException.Kind.UNSUPPORTED, rejection, null);
            }
            session.run("SET SESSION lock_wait_timeout=1", deadline());
            return task.apply(session);
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED || e.isTooManyConnections()) {
                throw InspectionException.unreachable(e);
            }
            throw new InspectionException(
                    InspectionException.Kind.DENIED,
                    e.getMessage()
                            + (e.code() != MysqlConnection.UNKNOWN_PLUGIN
                                    ? ""
                                    : " (the account must use mysql_native_password, or caching_sha2_password with mysql://)"),
                    e);
        } catch (IOException | GeneralSecurityException e) {
            throw InspectionException.unreachable(e);
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            throw new InspectionException(
                    InspectionException.Kind.UNREACHABLE,
                    "unexpected response (is it a proxy?): " + ErrorText.of(e),
                    e);
        }
    }

    private SourceTlsVerifier verifier() throws IOException, GeneralSecurityException {
        return ca == null
                ? SourceTlsVerifier.encryptOnly(mariadb)
                : SourceTlsVerifier.of(new ReplicationTls(ReplicationTls.Mode.VERIFIED, ca.toString()), mariadb);
    }

    private Deadline deadline() {
        return Deadline.after(timeout);
    }
}
