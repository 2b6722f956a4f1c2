package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.disk.OriginalSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares a Redis server for adoption, and restores it for a release. Stage 1 changes the server, and stage 2 its
 * Sentinels.
 */
final class RedisPreparer implements ServerPreparer {
    private static final Logger LOG = LoggerFactory.getLogger(RedisPreparer.class);

    private static final long LOGIN_TIMEOUT_NANOS = 2_000_000_000L;
    private static final String REPLICA_OF = "replicaof";
    private static final String MIN_REPLICAS = "min-replicas-to-write";
    private static final List<String> REPLICATION_ACCOUNT = List.of("masteruser", "masterauth");

    /** The settings that {@link RedisOperations} and {@link FullResync} change, apart from the replication account. */
    private static final List<String> ROLE_SETTINGS =
            List.of(REPLICA_OF, MIN_REPLICAS, "min-replicas-max-lag", "repl-ping-replica-period", "replica-read-only");

    private static final String[] CONFIG_GET = Stream.of(
                    List.of("CONFIG", "GET", "requirepass", "tls-replication"),
                    ROLE_SETTINGS,
                    REPLICATION_ACCOUNT,
                    RedisAdoptionPlan.SETTINGS)
            .flatMap(List::stream)
            .distinct()
            .toArray(String[]::new);

    /** Stored as "true" while the configuration file may have the lines of an adoption. */
    static final String INSTALLED_KEY = "configuration-installed";

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final OriginalSettings originals;
    private final SentinelHandover sentinels;
    private final RedisHousekeeper housekeeper;
    private final SourceNames sourceNames;

    /** The values before the first role command of this process; null before that command and after a release. */
    private volatile @Nullable Map<String, String> beforeFirstCommand;

    private volatile boolean recorded;

    RedisPreparer(
            RedisSettings settings,
            RedisConnections connections,
            RedisHousekeeper housekeeper,
            SourceNames sourceNames) {
        this.sourceNames = sourceNames;
        this.settings = settings;
        this.connections = connections;
        this.housekeeper = housekeeper;
        this.originals = new OriginalSettings(settings.stateDirectory());
        this.sentinels = new SentinelHandover(settings, connections, originals);
        try {
            recorded = originals.read().containsKey(MIN_REPLICAS);
        } catch (EngineException e) {
            LOG.warn("a release will fail: {}", e.getMessage());
        }
    }

    /**
     * Stores the original values before a command of the engine, since automatic adoption prepares nothing. A failure
     * must not block a failover, so it is logged, and the next command retries. Thread-safe.
     */
    void recordOriginals(ReconnectingRedisConnection connection, @Nullable RedisProcess server, long deadline) {
        if (recorded || server == null) {
            return;
        }
        try {
            Map<String, String> config = beforeFirstCommand;
            if (config == null) {
                config = LiveSettings.toMap(
                        connection.run(server, deadline, CONFIG_GET).get(0));
                beforeFirstCommand = config;
            }
            record(config, List.of());
        } catch (RedisException | EngineException e) {
            LOG.warn("cannot record the server's original settings: {}", e.getMessage());
        }
    }

    /** Stores only what the agent changes, so that a release keeps an operator's other changes. */
    private void record(Map<String, String> config, List<ServerChange> changes) throws EngineException {
        Map<String, String> values = new TreeMap<>(config);
        values.keySet()
                .removeIf(name -> !ROLE_SETTINGS.contains(name)
                        && (settings.replicationAccount() == null || !REPLICATION_ACCOUNT.contains(name)));
        changes.forEach(change -> values.put(change.setting(), change.current()));
        // An agent that has lost its state directory may find its own drain.
        values.replace(MIN_REPLICAS, Integer.toString(LiveSettings.DRAINED), "0");
        values.replace("repl-ping-replica-period", Integer.toString(LiveSettings.NO_PINGS), "1");
        originals.recordIfAbsent(values);
        recorded = true;
    }

    /** The server's settings, and the path of its configuration file; empty if it has none. */
    private record State(Map<String, String> config, String file) {
        String value(String name) {
            return config.getOrDefault(name, "");
        }

        /** Host and port, separated by a space; empty for a primary. */
        String source() {
            return value(REPLICA_OF);
        }
    }

    private State read(long deadline) throws RedisException {
        try (RedisConnection server = connections.open(deadline)) {
            return new State(
                    LiveSettings.toMap(server.call(deadline, CONFIG_GET)),
                    ServerInfo.parse(RedisConnection.text(server.call(deadline, "INFO", "server")))
                            .instance()
                            .configFile());
        }
    }

    @Override
    public List<ServerChange> plan(Purpose purpose, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        try {
            State state = read(deadline);
            return purpose == Purpose.ADOPTION ? planAdoption(state, deadline) : planRelease(state, deadline);
        } catch (RedisException e) {
            throw failure(e);
        }
    }

    private List<ServerChange> planAdoption(State state, long deadline) throws EngineException, RedisException {
        // A release restores the server's own masterauth, which must then work.
        String password = settings.managesReplicationAccount()
                ? state.value("masterauth")
                : settings.masterPassword(state.config());
        if (!state.value("requirepass").isEmpty() && password.isEmpty()) {
            throw new EngineException(
                    "The server has requirepass but no masterauth, so it could not replicate after a switch."
                            + " Run CONFIG SET masterauth PASSWORD, and write it into the configuration file.");
        }
        boolean needsLines = needsAdoptionLines(state);
        List<ServerChange> changes = new ArrayList<>(new RedisAdoptionPlan(state.config()).onlineChanges());
        changes.addAll(sentinels.planAdoption(deadline));
        if (needsLines) {
            changes.add(RedisAdoptionPlan.fileChange(file(state).source()));
        }
        return changes;
    }

    private List<ServerChange> planRelease(State state, long deadline) throws EngineException {
        List<ServerChange> changes = new ArrayList<>();
        Map<String, String> values = valuesToRestore(state);
        requireWorkingAccount(state, values, deadline);
        values.forEach((name, value) -> changes.add(
                name.equals("masterauth")
                        ? new ServerChange(
                                name, "(hidden)", value.isEmpty() ? "" : "(the former password)", Method.ONLINE, 1, "")
                        : new ServerChange(name, state.value(name), value, Method.ONLINE, 1, "")));
        if (state.source().isEmpty()) {
            changes.addAll(sentinels.planRelease(deadline));
        }
        if (needsReleaseLines(state)) {
            changes.add(new ServerChange(
                    REPLICA_OF,
                    file(state).source(),
                    "(the server's role)",
                    Method.CONFIG_FILE,
                    0,
                    "The arbiter's lines are removed. The server starts in the role that it has after the release."));
        }
        return changes;
    }

    /**
     * The managed account hides that a replica has no working one of its own. Its link would survive the release, and
     * fail at the next reconnect. Keeping the managed account is no option: it exists only in the source's memory.
     */
    private void requireWorkingAccount(State state, Map<String, String> values, long deadline) throws EngineException {
        HostPort source = address(state.source());
        if (!hasManagedAccount(state) || source == null || state.source().equals(RedisAdoptionPlan.FENCED)) {
            return;
        }
        RedisConnectivityCheck.Account restored = new RedisConnectivityCheck.Account(
                values.getOrDefault("masteruser", state.value("masteruser")),
                values.getOrDefault("masterauth", state.value("masterauth")),
                state.value("tls-replication").equals("yes"));
        // A source that is down must not prevent a release.
        long checkDeadline = System.nanoTime() + Math.min(LOGIN_TIMEOUT_NANOS, (deadline - System.nanoTime()) / 2);
        ConnectivityFailure failure =
                new RedisConnectivityCheck(settings, connections, source, checkDeadline).run(restored, "");
        if (failure != null && failure.rejected()) {
            throw new EngineException(
                    "The server's own replication account (" + restored.name() + ") cannot replicate from "
                            + source
                            + ". Run CONFIG SET masteruser NAME masterauth PASSWORD with one that can,"
                            + " and write both into the configuration file.");
        }
    }

    private boolean hasManagedAccount(State state) {
        ReplicationAccount account = settings.replicationAccount();
        return account != null && account.generationOf(state.value("masteruser")) >= 0;
    }

    private Map<String, String> valuesToRestore(State state) throws EngineException {
        Map<String, String> values = originals.read();
        String source = values.getOrDefault(REPLICA_OF, "");
        boolean replicated = !source.isEmpty() && !source.equals(RedisAdoptionPlan.FENCED);
        if (!state.source().isEmpty()
                && !replicated
                && !settings.managesReplicationAccount()
                && values.getOrDefault("masterauth", "").isEmpty()) {
            // The server had no replication account, and needs one now.
            REPLICATION_ACCOUNT.forEach(values::remove);
        }
        if (settings.managesReplicationAccount() && !hasManagedAccount(state)) {
            // The account is still the original, or an operator has set it since.
            REPLICATION_ACCOUNT.forEach(values::remove);
        }
        if (state.source().equals(RedisAdoptionPlan.FENCED)) {
            // A fenced server must not become a second writer.
            values.remove("replica-read-only");
        }
        // The server keeps its role. Only the spelling of its source, such as a host name, is restored.
        HostPort original = replicated ? address(source) : null;
        HostPort current = address(state.source());
        if (original == null || current == null || !isSameServer(original, current)) {
            values.remove(REPLICA_OF);
            HostPort name = current == null ? null : sourceNames.nameOf(current);
            if (name != null && !name.numeric()) {
                // No agent will follow the name any more.
                values.put(REPLICA_OF, name.host() + " " + name.port());
            }
        }
        values.entrySet()
                .removeIf(entry ->
                        entry.getValue().equals(state.config().getOrDefault(entry.getKey(), entry.getValue())));
        return values;
    }

    /** Null for a primary, and for port 0, which REPLICAOF accepts although nothing can be received from it. */
    private static @Nullable HostPort address(String replicaOf) {
        if (replicaOf.isEmpty() || replicaOf.endsWith(" 0")) {
            return null;
        }
        String[] parts = replicaOf.split(" ", 2);
        return new HostPort(parts[0], Integer.parseInt(parts[1]));
    }

    /** True if the addresses are equal after name resolution, which may block. */
    static boolean isSameServer(HostPort first, HostPort second) {
        return new InetSocketAddress(first.host(), first.port())
                .equals(new InetSocketAddress(second.host(), second.port()));
    }

    @Override
    public void applyOnline(Purpose purpose, int stage, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        try {
            State state = read(deadline);
            if (purpose == Purpose.ADOPTION) {
                sentinels.save(deadline);
                List<ServerChange> changes = new RedisAdoptionPlan(state.config()).onlineChanges();
                record(state.config(), changes);
                set(changes.stream().collect(Collectors.toMap(ServerChange::setting, ServerChange::desired)), deadline);
                if (stage >= SentinelHandover.STAGE) {
                    sentinels.remove(deadline);
                }
            } else {
                set(valuesToRestore(state), deadline);
                // Before the Sentinels return, because they rewrite the file too.
                configureRelease(read(deadline), deadline);
                if (stage >= SentinelHandover.STAGE && state.source().isEmpty()) {
                    sentinels.restore(deadline);
                }
            }
        } catch (RedisException e) {
            throw failure(e);
        } finally {
            housekeeper.recheck();
        }
    }

    /** Uses one atomic {@code CONFIG SET}, because the two min-replicas settings depend on each other. */
    private void set(Map<String, String> values, long deadline) throws RedisException {
        try (RedisConnection server = connections.open(deadline)) {
            List<String> command = new ArrayList<>(List.of("CONFIG", "SET"));
            for (Map.Entry<String, String> entry : values.entrySet()) {
                if (entry.getKey().equals(REPLICA_OF)) {
                    server.call(deadline, ("REPLICAOF " + entry.getValue()).split(" ", 3));
                } else {
                    command.addAll(List.of(entry.getKey(), entry.getValue()));
                }
            }
            if (command.size() > 2) {
                server.call(deadline, command.toArray(String[]::new));
            }
        }
    }

    // The configuration file.

    private static RedisConfigFile file(State state) throws EngineException {
        if (state.file().isEmpty()) {
            throw new EngineException(
                    "The server was started without a configuration file, so it cannot be made to start fenced. Start it with one.");
        }
        try {
            return new RedisConfigFile(Path.of(state.file()));
        } catch (IOException e) {
            throw new EngineException(
                    "The agent cannot read " + state.file() + " (" + ErrorText.of(e) + "). Let its user read the file.",
                    e);
        }
    }

    /** The lines for the settings that are unsafe, and for those that were and still have the agent's value. */
    private List<String> adoptionLines(State state) throws EngineException {
        Map<String, String> config = new TreeMap<>(state.config());
        for (ServerChange made : new RedisAdoptionPlan(originals.read()).onlineChanges()) {
            config.replace(made.setting(), made.desired(), made.current());
        }
        return new RedisAdoptionPlan(config).configLines();
    }

    private boolean needsAdoptionLines(State state) throws EngineException {
        if (settings.commands().configureCommand() != null) {
            return !file(state).hasAll(adoptionLines(state));
        }
        if (!state.file().isEmpty() && !Files.isReadable(Path.of(state.file()))) {
            // The operator maintains the file, perhaps in a container. The checks report SERVER_FILE_UNREADABLE.
            return false;
        }
        RedisConfigFile file = file(state);
        if (!file.source().equals(RedisAdoptionPlan.FENCED) || file.writableReplica()) {
            throw new EngineException(
                    "The server does not start fenced. Set server.configure-command, or add these lines to the end of "
                            + state.file() + ": " + String.join("; ", adoptionLines(state)) + ".");
        }
        return false;
    }

    private boolean needsReleaseLines(State state) throws EngineException {
        Map<String, String> stored = originals.read();
        return settings.commands().configureCommand() != null
                && !stored.isEmpty()
                && (Boolean.parseBoolean(stored.get(INSTALLED_KEY))
                        || !file(state).source().equals(state.source()));
    }

    @Override
    public void configure(Purpose purpose, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        try {
            State state = read(deadline);
            if (purpose == Purpose.RELEASE) {
                configureRelease(state, deadline);
            } else if (needsAdoptionLines(state)) {
                record(state.config(), List.of());
                originals.put(INSTALLED_KEY, "true");
                install(state, adoptionLines(state), deadline);
            }
        } catch (RedisException e) {
            throw failure(e);
        } finally {
            housekeeper.recheck();
        }
    }

    private void configureRelease(State state, long deadline) throws EngineException {
        if (!needsReleaseLines(state)) {
            return;
        }
        // The original file of a server whose role has changed must not apply even briefly: it could start a second
        // primary.
        boolean sameRole = state.source().equals(originals.read().get(REPLICA_OF));
        if (sameRole) {
            install(state, List.of(), deadline);
        }
        if (!sameRole || !file(state).source().equals(state.source())) {
            install(state, List.of("replicaof " + (state.source().isEmpty() ? "no one" : state.source())), deadline);
        }
        originals.put(INSTALLED_KEY, "false");
    }

    private void install(State state, List<String> lines, long deadline) throws EngineException {
        settings.commands().configure(lines, deadline);
        connections.changeLog().add("set the arbiter's lines in its configuration to " + lines);
        if (!file(state).hasAll(lines)) {
            throw new EngineException(
                    "server.configure-command succeeded, but " + state.file() + " lacks or overrides the lines " + lines
                            + ". The command must put them last, directly or by an include without wildcards.");
        }
    }

    @Override
    public void restart(Purpose purpose, BooleanSupplier resumeReplication, Duration timeout) throws EngineException {
        throw new EngineException(
                "The agent does not restart Redis: no change needs it, and the server could lose its data.");
    }

    @Override
    public void finishRelease() throws EngineException {
        sentinels.requireRestored();
        originals.delete();
        beforeFirstCommand = null;
        recorded = false;
    }

    private EngineException failure(RedisException e) {
        return new EngineException(
                Problem.withPeriod("A command to " + settings.address() + " failed: " + e.getMessage())
                        + (e.hasCode("NOPERM")
                                ? " The agent's account needs: "
                                        + AclRequirements.createUserCommand(
                                                settings.agent().user())
                                : ""),
                e);
    }
}
