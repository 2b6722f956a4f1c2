package org.haarbiter.agent.engine.mysql.prepare;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.mysql.checks.EventScheduler;
import org.haarbiter.agent.engine.mysql.checks.RequiredSetting;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link ServerPreparer} for MySQL and MariaDB. Each call opens its own session, and plans from the server's
 * current state.
 */
public final class SqlPreparer implements ServerPreparer {
    private static final Logger LOG = LoggerFactory.getLogger(SqlPreparer.class);
    private static final Duration EVENT_CLEANUP_TIMEOUT = Duration.ofSeconds(5);

    /** How many sessions one part of a restart may use. */
    private static final int RESTART_SESSIONS = 3;

    private final LocalServer local;
    private final OriginalsRecorder originals;
    private final ServerCommands commands;
    private final Runnable onChange;
    private final Consumer<String> onShutdown;
    private final UnloggedGtids unloggedGtids;
    private final ServerCertificateFiles certificateFiles;
    private final SourceVerification verification;
    private final CommitCostMeter commitCost;
    private List<HostPort> otherServers = List.of();

    /** True while the event scheduler may be off, because disabling the events was interrupted. */
    private volatile boolean eventCleanupDue;

    private interface Task {
        void run(SqlServerState server, MysqlConnection session, Deadline deadline)
                throws EngineException, MysqlException;
    }

    /**
     * Creates a preparer. Neither callback may block.
     *
     * @param onChange called when earlier checks of the server are outdated
     * @param onShutdown called with the instance of a read-only server that this preparer has shut down
     */
    public SqlPreparer(LocalServer local, OriginalsRecorder originals, Runnable onChange, Consumer<String> onShutdown) {
        this.local = local;
        this.originals = originals;
        this.commands = local.settings().rebuild().commands();
        this.commitCost = new CommitCostMeter(local.settings().dataDirectory());
        this.onChange = onChange;
        this.onShutdown = onShutdown;
        this.unloggedGtids = new UnloggedGtids(local.settings().rebuild().stateDirectory());
        SqlOriginals stored = originals.initial();
        this.eventCleanupDue = hasEventCleanup(stored);
        this.certificateFiles = new ServerCertificateFiles(local, stored);
        this.verification =
                new SourceVerification(local, originals, certificateFiles, stored.get(SqlOriginals.SOURCE_CA));
    }

    /** The files of the certificate that an adoption has given the server. Any thread. */
    public ServerCertificateFiles certificateFiles() {
        return certificateFiles;
    }

    /** What a MariaDB server had applied when an adoption restarted it. Any thread. */
    public UnloggedGtids unloggedGtids() {
        return unloggedGtids;
    }

    private void withServer(String operation, Duration timeout, Task task) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        try (MysqlConnection session = local.openSession(deadline)) {
            String rejection = local.dialect().versionRejection(session.serverVersion());
            if (rejection != null) {
                throw new EngineException(rejection);
            }
            task.run(SqlServerState.read(session, deadline), session, deadline);
        } catch (MysqlException e) {
            throw new EngineException(operation + ": " + e.getMessage(), e);
        }
    }

    @Override
    public List<ServerChange> plan(Purpose purpose, Duration timeout) throws EngineException {
        List<ServerChange> changes = new ArrayList<>();
        SqlOriginals stored = originals.read();
        if (stored.has(SqlOriginals.CLEANUP)) {
            changes.add(new ServerChange("last online change", "interrupted", "finished", Method.ONLINE, 1, ""));
        }
        withServer("reading the server's settings", timeout, (server, session, deadline) -> {
            changes.addAll(
                    purpose == Purpose.ADOPTION
                            ? adoptionChanges(server, session, deadline)
                            : releaseChanges(server, ChannelOptions.read(server, session, deadline), stored));
            eventSteps(purpose, server, session, deadline).forEach(step -> changes.add(step.change()));
            SqlSecurityPlan security = securityPlan(server);
            security.steps(purpose).forEach(step -> changes.add(step.change()));
            changes.addAll(security.restarts(purpose));
            changes.addAll(verification.changes(purpose, server, security));
        });
        if (stored.has(SqlOriginals.RESTART_VARIABLES)) {
            changes.add(new ServerChange("last restart", "interrupted", "finished", Method.RESTART, 0, ""));
        }
        for (ServerChange change : changes) {
            if (change.method() == Method.RESTART && commands.stopCommand() == null) {
                throw new EngineException(
                        "Changing " + change.setting() + " needs a restart. Set server.stop-command and"
                                + " server.start-command in the agent's settings.");
            }
        }
        return changes;
    }

    @Override
    public List<String> connectedReplicas(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        try (MysqlConnection session = local.openSession(deadline)) {
            // The agent's MySQL account lacks PROCESS, and MariaDB's performance schema is off by default.
            String sql = local.dialect() == SqlDialect.MYSQL
                    ? "SELECT PROCESSLIST_HOST FROM performance_schema.threads WHERE PROCESSLIST_COMMAND LIKE 'Binlog Dump%'"
                    : "SELECT HOST FROM information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump'";
            QueryResult threads = session.run(sql, deadline).get(0);
            return IntStream.range(0, threads.size())
                    .mapToObj(row -> threads.text(row, 0))
                    .toList();
        } catch (MysqlException e) {
            throw new EngineException("listing the server's replicas: " + e.getMessage(), e);
        }
    }

    @Override
    public void setOtherServers(Collection<HostPort> servers) {
        otherServers = List.copyOf(servers);
        verification.setOtherServers(servers);
    }

    @Override
    public void beginAddition(Duration timeout) throws EngineException {
        if (!local.settings().replicationAccount().hasPassword()) {
            throw new EngineException("the agent is waiting for the replication password from the masters' join port");
        }
        withServer("reading the server's settings", timeout, (server, session, deadline) -> {
            for (HostPort other : otherServers) {
                requireOtherId(server.variable("server_id"), other, deadline);
            }
            if (server.variable("gtid_mode").equals("OFF")) {
                originals.recordIfAbsent(
                        Map.of(SqlOriginals.VARIABLE + "gtid_mode", SqlReleasePlan.ANY_SOURCE_GTID_MODE));
            }
        });
    }

    /**
     * A replica skips the transactions that have its own ID, and a source disconnects one of two replicas with the
     * same.
     */
    private void requireOtherId(String serverId, HostPort other, Deadline deadline) throws EngineException {
        try (MysqlConnection remote =
                local.openRemoteSession(other, local.settings().replication(), deadline)) {
            if (remote.run("SELECT @@server_id", deadline).get(0).text(0, 0).equals(serverId)) {
                throw new EngineException(
                        "server_id is " + serverId + ", as on " + other
                                + " (must be unique in the group). Change it in the server's configuration, and restart the server.");
            }
        } catch (IOException | MysqlException e) {
            throw new EngineException("reading the server_id of " + other + ": " + ErrorText.of(e), e);
        }
    }

    @Override
    public void changeVerification(Purpose purpose, Runnable reconnect, Duration timeout) throws EngineException {
        withServer("changing the verification of sources", timeout, (server, session, deadline) -> {
            originals.recordAll(server, session, deadline);
            verification.apply(purpose, server, securityPlan(server), reconnect, session, deadline);
        });
        onChange.run();
    }

    private SqlSecurityPlan securityPlan(SqlServerState server) throws EngineException {
        return new SqlSecurityPlan(server, originals.read(), local.settings());
    }

    /** Call before a statement or a line of the security plan is applied. */
    private void prepareSecurity(SqlServerState server) throws EngineException {
        SqlSecurityPlan security = securityPlan(server);
        originals.recordIfAbsent(security.currentValues());
        if (security.providesCertificate()) {
            certificateFiles.install(originals.read());
        }
    }

    private SqlAdoptionPlan adoptionPlan(SqlServerState server) throws EngineException {
        SqlAdoptionPlan plan = new SqlAdoptionPlan(server);
        String rejection = plan.rejection();
        if (rejection != null && !originals.read().has(SqlOriginals.CLEANUP)) {
            throw new EngineException(rejection);
        }
        if (commands.configureCommand() == null && plan.needsConfigFile()) {
            throw new EngineException(
                    "The server's configuration file must be changed, but server.configure-command is not set."
                            + " Set it in the agent's settings, or install conf/servers/"
                            + local.dialect().name().toLowerCase(Locale.ROOT)
                            + "-fenced.cnf and restart the server (docs/without-join/prepare-mysql.md).");
        }
        return plan;
    }

    private List<ServerChange> adoptionChanges(SqlServerState server, MysqlConnection session, Deadline deadline)
            throws EngineException, MysqlException {
        List<ServerChange> changes =
                adoptionPlan(server).changes(commands.configureCommand() != null && !isInstalled(managedLines(server)));
        return CommitCost.annotate(changes, commitCost.check(server, changes, session, deadline));
    }

    private List<ServerChange> releaseChanges(SqlServerState server, Map<String, String> channel, SqlOriginals stored)
            throws EngineException {
        if (!stored.has(SqlOriginals.ROLE) && !local.isAdopted()) {
            return List.of();
        }
        SqlReleasePlan plan = new SqlReleasePlan(server, stored);
        List<ServerChange> changes =
                new ArrayList<>(plan.steps().stream().map(SqlStep::change).toList());
        ChannelOptions.toRestore(server, channel, stored)
                .forEach((name, value) -> changes.add(new ServerChange(
                        server.translate(name),
                        channel.getOrDefault(name, ""),
                        value,
                        Method.ONLINE,
                        SqlReleasePlan.CHANNEL_STAGE,
                        "")));
        changes.sort(Comparator.comparingInt(ServerChange::stage));
        if (stored.values().containsKey(SqlOriginals.CONFIG)) {
            changes.addAll(0, plan.restarts());
            List<String> remaining = plan.remainingConfigLines();
            if (!isInstalled(remaining)) {
                changes.add(new ServerChange(
                        SqlAdoptionPlan.CONFIG_FILE.setting(),
                        SqlAdoptionPlan.CONFIG_FILE.desired(),
                        "",
                        Method.CONFIG_FILE,
                        0,
                        remaining.isEmpty()
                                ? ""
                                : String.join(", ", remaining)
                                        + " stays unless the server returns to its original role."));
            }
        }
        return changes;
    }

    /**
     * The step that a release needs before it lets a replica's events run; empty if it needs none. The events of a
     * replica that has been neither the primary nor copied are as the operator left them.
     */
    private List<SqlStep> eventSteps(Purpose purpose, SqlServerState server, MysqlConnection session, Deadline deadline)
            throws EngineException, MysqlException {
        SqlOriginals stored = originals.read();
        return purpose == Purpose.RELEASE
                        && server.isReplica()
                        && (stored.wasPrimary() || stored.has(SqlOriginals.CHANNEL_REMOVED))
                ? disableEvents(server, session, deadline)
                : List.of();
    }

    private static List<SqlStep> disableEvents(SqlServerState server, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        return SqlStep.disableEvents(server.variables(), EventScheduler.disableOnReplicaSql(session, deadline));
    }

    /** Disables the events that a rebuild has copied from a donor on which they are enabled. Any thread. */
    public void disableCopiedEvents(Duration timeout) throws EngineException {
        // A change of the accounts turns super_read_only off and on too.
        local.shutdownLock().lock();
        try {
            withServer("disabling the copied events", timeout, (server, session, deadline) -> {
                for (SqlStep step : disableEvents(server, session, deadline)) {
                    applyEventStep(new OnlineChanges(local, originals, session, deadline), server, step);
                }
            });
        } finally {
            local.shutdownLock().unlock();
        }
    }

    private void applyEventStep(OnlineChanges online, SqlServerState server, SqlStep step)
            throws EngineException, MysqlException {
        eventCleanupDue = true;
        online.apply(server, step);
        eventCleanupDue = false;
    }

    /**
     * Restores the event scheduler and super_read_only if disabling the events was interrupted, also in an earlier
     * agent. Any other cleanup starts replication, and so waits for an adoption or a release. Call it every few
     * seconds, from any thread; a failure is logged, and retried by the next call.
     */
    public void finishEventCleanup() {
        if (!eventCleanupDue || !local.shutdownLock().tryLock()) {
            return;
        }
        try {
            if (hasEventCleanup(originals.read())) {
                withServer(
                        "restoring the event scheduler",
                        EVENT_CLEANUP_TIMEOUT,
                        (server, session, deadline) ->
                                new OnlineChanges(local, originals, session, deadline).cleanUp());
                onChange.run();
            }
            eventCleanupDue = false;
        } catch (EngineException e) {
            LOG.warn("{}", e.getMessage());
        } finally {
            local.shutdownLock().unlock();
        }
    }

    private static boolean hasEventCleanup(SqlOriginals stored) {
        return stored.get(SqlOriginals.CLEANUP).startsWith(SqlStep.RESTORE_READ_ONLY);
    }

    @Override
    public void applyOnline(Purpose purpose, int stage, Duration timeout) throws EngineException {
        if (purpose == Purpose.RELEASE && !originals.read().has(SqlOriginals.ROLE)) {
            return;
        }
        withServer("changing the server's settings", timeout, (initial, session, deadline) -> {
            OnlineChanges online = new OnlineChanges(local, originals, session, deadline);
            if (originals.read().has(SqlOriginals.CLEANUP)) {
                withoutPromotion(session, deadline, (server, locked, end) -> online.cleanUp());
            }
            if (purpose == Purpose.ADOPTION) {
                adoptionPlan(initial);
                originals.recordAll(initial, session, deadline);
                prepareSecurity(initial);
            } else {
                verification.end();
            }
            for (int current = 1; current <= stage; current++) {
                SqlServerState server = SqlServerState.read(session, deadline);
                if (purpose == Purpose.RELEASE && current == SqlReleasePlan.CHANNEL_STAGE) {
                    online.restoreChannel(server);
                }
                List<SqlStep> steps = new ArrayList<>(securityPlan(server).steps(purpose));
                steps.addAll(
                        purpose == Purpose.ADOPTION
                                ? new SqlAdoptionPlan(server).steps()
                                : new SqlReleasePlan(server, originals.read()).steps());
                for (SqlStep step : steps) {
                    if (step.stage() == current) {
                        online.apply(server, step);
                    }
                }
                if (current == 1
                        && !eventSteps(purpose, server, session, deadline).isEmpty()) {
                    withoutPromotion(session, deadline, (latest, locked, end) -> {
                        for (SqlStep step : eventSteps(purpose, latest, locked, end)) {
                            applyEventStep(online, latest, step);
                        }
                    });
                }
            }
        });
        onChange.run();
    }

    /** Runs the task with the server's current state, and keeps the server from being promoted meanwhile. */
    private void withoutPromotion(MysqlConnection session, Deadline deadline, Task task)
            throws EngineException, MysqlException {
        local.shutdownLock().lock();
        try {
            task.run(SqlServerState.read(session, deadline), session, deadline);
        } finally {
            local.shutdownLock().unlock();
        }
    }

    @Override
    public void configure(Purpose purpose, Duration timeout) throws EngineException {
        withServer("configuring the server", timeout, (server, session, deadline) -> {
            if (purpose == Purpose.ADOPTION && commands.configureCommand() != null) {
                originals.recordAll(server, session, deadline);
                installManaged(server, session, deadline);
                local.setConfigInstalled(true);
            } else if (purpose == Purpose.RELEASE && originals.read().values().containsKey(SqlOriginals.CONFIG)) {
                install(new SqlReleasePlan(server, originals.read()).remainingConfigLines(), session, deadline);
                local.setConfigInstalled(false);
            }
        });
        onChange.run();
    }

    private void installManaged(SqlServerState server, MysqlConnection session, Deadline deadline)
            throws EngineException, MysqlException {
        prepareSecurity(server);
        install(managedLines(server), session, deadline);
    }

    private List<String> managedLines(SqlServerState server) throws EngineException {
        SqlOriginals stored = originals.read();
        List<String> lines = new SqlAdoptionPlan(server)
                .configLines(
                        server.isOn("log_bin")
                                && !stored.get(SqlOriginals.VARIABLE + "log_bin")
                                        .equals("OFF"),
                        ParallelApply.wasSetUp(server, stored));
        lines.addAll(securityPlan(server).configLines());
        return lines;
    }

    /**
     * The managed configuration without the variables that only a restart restores. The server still starts read-only.
     */
    private List<String> transitionalLines(SqlServerState server) throws EngineException {
        List<String> lines = managedLines(server);
        lines.removeAll(SqlSecurityPlan.POSSIBLE_LINES);
        for (RequiredSetting setting : RequiredSetting.of(server.dialect())) {
            if (setting.method() != Method.ONLINE && server.variables().containsKey(setting.name())) {
                lines.removeIf(line -> line.startsWith(setting.name() + "="));
            }
        }
        if (new SqlReleasePlan(server, originals.read()).keepsLog()) {
            lines.add(SqlAdoptionPlan.LOG_BIN_LINE);
        }
        return lines;
    }

    private boolean isInstalled(List<String> lines) throws EngineException {
        return originals.read().get(SqlOriginals.CONFIG).equals(String.join("\n", lines));
    }

    /**
     * Installs the lines. MySQL's persisted variables override every file, so those that conflict are set aside
     * meanwhile.
     */
    private void install(List<String> lines, MysqlConnection session, Deadline deadline)
            throws EngineException, MysqlException {
        Map<String, String> settings = new TreeMap<>();
        lines.forEach(line -> settings.put(line.replaceAll("^loose_|=.*", ""), line.substring(line.indexOf('=') + 1)));
        originals.put(SqlOriginals.CONFIG, SqlOriginals.CONFIG_UNKNOWN);
        LOG.info("changing the server: installing the configuration {}", lines);
        commands.configure(lines, deadline.nanos());
        if (local.dialect() == SqlDialect.MYSQL) {
            Map<String, String> persisted = SqlServerState.toMap(session.run(
                            "SELECT VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.persisted_variables",
                            deadline)
                    .get(0));
            for (Map.Entry<String, String> variable : persisted.entrySet()) {
                if (!settings.getOrDefault(variable.getKey(), variable.getValue())
                        .equalsIgnoreCase(variable.getValue())) {
                    originals.put(SqlOriginals.PERSISTED + variable.getKey(), variable.getValue());
                    session.run("RESET PERSIST IF EXISTS " + variable.getKey(), deadline);
                }
            }
            for (Map.Entry<String, String> variable :
                    originals.read().section(SqlOriginals.PERSISTED).entrySet()) {
                if (!settings.containsKey(variable.getKey()) && !persisted.containsKey(variable.getKey())) {
                    session.run(
                            "SET PERSIST_ONLY " + variable.getKey() + "=" + SqlStep.literal(variable.getValue()),
                            deadline);
                }
            }
        }
        originals.put(SqlOriginals.CONFIG, String.join("\n", lines));
    }

    @Override
    public void restart(Purpose purpose, BooleanSupplier resumeReplication, Duration timeout) throws EngineException {
        Deadline end = Deadline.after(timeout);
        ServerRestart restart = new ServerRestart(local, originals, end);
        boolean configured = local.isRunning();
        if (configured) {
            duringRestart(end, (server, session, deadline) -> restart.awaitNoTemporaryTables(server, session));
        }
        // A failover may have promoted the server by now. The lock prevents that between the next check and the stop.
        local.shutdownLock().lock();
        try {
            String instance = configured ? local.process().instance() : "";
            if (configured) {
                duringRestart(end, (server, session, deadline) -> {
                    originals.recordAll(server, session, deadline);
                    restart.prepare(server, session, resumeReplication.getAsBoolean());
                    if (purpose == Purpose.ADOPTION) {
                        installManaged(server, session, deadline);
                    } else {
                        install(transitionalLines(server), session, deadline);
                    }
                });
            }
            if (restart.stop()) {
                onShutdown.accept(instance);
            }
        } finally {
            local.shutdownLock().unlock();
        }
        restart.start();
        duringRestart(end, (server, session, deadline) -> {
            if (!isInstalled(managedLines(server))) {
                // The server is still managed, and may crash as the primary before the release ends.
                installManaged(server, session, deadline);
            }
            if (purpose == Purpose.ADOPTION && !server.isMysql()) {
                unloggedGtids.add(session.run("SELECT @@global.gtid_slave_pos", deadline)
                        .get(0)
                        .text(0, 0));
            }
        });
        // A part of its own, because it starts replication: repeating it must not record a later position.
        local.shutdownLock().lock();
        try {
            duringRestart(end, (server, session, deadline) -> {
                restart.finish(server, session, resumeReplication);
                if (configured) {
                    verifyRestart(purpose, server);
                }
            });
        } finally {
            local.shutdownLock().unlock();
        }
        onChange.run();
    }

    /**
     * Repeats a part of a restart if its session is lost, because a failed restart waits for an operator. This agent's
     * own fence or seal kills a session that it has found logging in, since that may be a client's.
     */
    private void duringRestart(Deadline end, Task task) throws EngineException {
        for (int attempt = 1; ; attempt++) {
            try {
                withServer("restarting the server", end.remaining(), task);
                return;
            } catch (EngineException e) {
                boolean lost = e.getCause() instanceof MysqlException cause && cause.isInterrupted();
                if (!lost || attempt == RESTART_SESSIONS) {
                    throw e;
                }
                LOG.info("{}; continuing with a new session", e.getMessage());
            }
        }
    }

    /** Prevents endless restarts for a setting that a restart does not change. */
    private void verifyRestart(Purpose purpose, SqlServerState server) throws EngineException {
        if (purpose == Purpose.RELEASE) {
            List<ServerChange> remaining = new ArrayList<>(new SqlReleasePlan(server, originals.read()).restarts());
            remaining.addAll(securityPlan(server).restarts(purpose));
            for (ServerChange change : remaining) {
                LOG.info(
                        "{} stays {}, because the server's own configuration now sets it",
                        change.setting(),
                        change.current());
                originals.put(SqlOriginals.VARIABLE + change.setting(), change.current());
            }
        } else if (new SqlAdoptionPlan(server).needsConfigFile()) {
            throw new EngineException(
                    "The restarted server does not have the settings that server.configure-command installed."
                            + " Check that it reads that file last, and that no command-line option overrides it.");
        }
    }

    @Override
    public void finishRelease() throws EngineException {
        SqlOriginals stored = originals.read();
        // The server's own configuration may name the certificate by now.
        if (stored.hasCertificate()
                && !stored.get(SqlOriginals.VARIABLE + SqlSecurityPlan.CERTIFICATE)
                        .equals(ServerCertificateFiles.CERTIFICATE)) {
            certificateFiles.delete();
        }
        originals.delete();
        verification.forget();
        if (stored.get(SqlOriginals.CONFIG).endsWith(SqlAdoptionPlan.LOG_BIN_LINE)) {
            // The next adoption replaces the file, and must not drop this line.
            originals.put(SqlOriginals.VARIABLE + "log_bin", "OFF");
        }
    }
}
