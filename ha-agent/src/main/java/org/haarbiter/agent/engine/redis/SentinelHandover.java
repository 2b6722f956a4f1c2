package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.OriginalSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes the group from its Sentinels for an adoption, and hands it back for a release. Every member saves the
 * Sentinels' settings in stage 1, before any member removes them in {@link #STAGE}, so that they survive the loss of a
 * host. Not thread-safe.
 */
final class SentinelHandover {
    /** The stage in which the Sentinels are changed. */
    static final int STAGE = 2;

    private static final Logger LOG = LoggerFactory.getLogger(SentinelHandover.class);
    private static final long REQUEST_NANOS = 3_000_000_000L;
    private static final long POLL_NANOS = 20_000_000;
    static final String PROGRESS_KEY = "sentinel-handover";
    private static final List<String> OPTIONS =
            List.of("quorum", "down-after-milliseconds", "failover-timeout", "parallel-syncs");

    /** Sentinel rejects these at run time, unless it has {@code deny-scripts-reconfig no}. */
    private static final List<String> SCRIPTS = List.of("notification-script", "client-reconfig-script");

    private static final String ADOPTION_REMEDY =
            "Every Sentinel must remove the group, or it could fail it over too. Start that"
                    + " Sentinel. If it no longer exists, run SENTINEL RESET on the others.";
    private static final String REMOVAL_REMEDY = "Start that Sentinel. If it no longer exists, discard the saved list:"
            + " run 'hactl release' with server.restore-sentinels: false for each agent, and adopt the group again"
            + " (docs/how-to/redis-sentinel.md).";
    private static final String RELEASE_REMEDY = "Start that Sentinel. To release the group without its Sentinels, set"
            + " server.restore-sentinels: false for each agent of the group.";

    enum Progress {
        NONE,
        SAVED,
        REMOVED,
        RESTORED
    }

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final OriginalSettings originals;
    private final SentinelDiscovery discovery;

    /** The announcements behind the last successful survey, by Sentinel ID. Waiting for new ones takes 2 s. */
    private Map<String, SentinelMonitor> announced = Map.of();

    SentinelHandover(RedisSettings settings, RedisConnections connections, OriginalSettings originals) {
        this.settings = settings;
        this.connections = connections;
        this.originals = originals;
        this.discovery = new SentinelDiscovery(settings, connections);
    }

    private Progress progress() throws EngineException {
        return Progress.valueOf(originals.read().getOrDefault(PROGRESS_KEY, Progress.NONE.name()));
    }

    private List<SentinelMonitor> saved() throws EngineException {
        return SentinelMonitor.fromStored(originals.read());
    }

    // Adoption.

    List<ServerChange> planAdoption(long deadline) throws EngineException, RedisException {
        if (progress() == Progress.SAVED) {
            return List.of(removal(saved()));
        }
        List<SentinelMonitor> monitors = survey(deadline);
        return monitors.isEmpty()
                ? List.of()
                : List.of(
                        new ServerChange(
                                "copy of Sentinel's settings",
                                "",
                                "saved",
                                Method.ONLINE,
                                1,
                                "A release restores them."),
                        removal(monitors));
    }

    private static ServerChange removal(List<SentinelMonitor> monitors) {
        String name = monitors.get(0).name();
        return new ServerChange(
                "sentinel monitor " + name,
                addresses(monitors),
                "",
                Method.ONLINE,
                STAGE,
                "Only one system may fail the group over. Clients that still ask these Sentinels for '" + name
                        + "' find no primary: first give them the masters' Sentinel addresses and the group's name."
                        + scriptWarning(monitors));
    }

    private static String addresses(List<SentinelMonitor> monitors) {
        return monitors.stream()
                .map(monitor -> monitor.sentinel().toString())
                .sorted()
                .collect(Collectors.joining(", "));
    }

    private static String scriptWarning(List<SentinelMonitor> monitors) {
        return monitors.stream()
                .flatMap(monitor -> monitor.options().entrySet().stream())
                .filter(option -> SCRIPTS.contains(option.getKey()))
                .map(option -> " The arbiter does not run the " + option.getKey() + " " + option.getValue()
                        + ", and a release restores it only on a Sentinel with 'deny-scripts-reconfig no'.")
                .distinct()
                .collect(Collectors.joining());
    }

    /**
     * Reads every Sentinel's settings. Throws unless all Sentinels that know each other respond and monitor this
     * server.
     */
    private List<SentinelMonitor> survey(long deadline) throws EngineException, RedisException {
        List<SentinelDiscovery.Subscriber> subscribers = discovery.subscribers(deadline);
        Map<String, SentinelMonitor> sentinels = announced;
        announced = Map.of();
        if (subscribers.isEmpty()) {
            return List.of();
        }
        if (!sentinels
                .keySet()
                .equals(subscribers.stream()
                        .map(SentinelDiscovery.Subscriber::id)
                        .collect(Collectors.toSet()))) {
            sentinels = discovery.identify(subscribers, deadline);
        }
        List<SentinelMonitor> monitors = readIfStable(sentinels.values(), ADOPTION_REMEDY, deadline);
        if (monitors.size() < sentinels.size()) {
            throw new EngineException(
                    "A Sentinel is connected to this server, but the one at its announced address does not monitor"
                            + " the group. Check announce-ip and announce-port of "
                            + addresses(List.copyOf(sentinels.values())) + ".");
        }
        for (SentinelMonitor monitor : monitors) {
            if (send(monitor, ADOPTION_REMEDY, deadline, "SENTINELS") instanceof List<?> peers) {
                for (Object peer : peers) {
                    Map<String, String> fields = LiveSettings.toMap(peer);
                    if (sentinels.keySet().stream().noneMatch(fields.getOrDefault("runid", "")::startsWith)) {
                        requireNotMonitoring(
                                new SentinelMonitor(address(fields), monitor.name(), monitor.options()), deadline);
                    }
                }
            }
        }
        announced = sentinels;
        return monitors;
    }

    private void requireNotMonitoring(SentinelMonitor peer, long deadline) throws EngineException {
        if (send(peer, ADOPTION_REMEDY, deadline, "MASTER") != null) {
            throw new EngineException(
                    "The group is monitored by " + peer + ", which is not connected to this server. A Sentinel finds"
                            + " a new replica within 10 s; otherwise check its log.");
        }
    }

    /**
     * The settings of the Sentinels that monitor the group. Throws if they may be failing it over: none would finish
     * that.
     */
    private List<SentinelMonitor> readIfStable(Collection<SentinelMonitor> sentinels, String remedy, long deadline)
            throws EngineException {
        List<SentinelMonitor> monitors = new ArrayList<>();
        Set<String> primaries = new TreeSet<>();
        for (SentinelMonitor sentinel : sentinels) {
            Object reply = send(sentinel, remedy, deadline, "MASTER");
            if (reply == null) {
                continue;
            }
            Map<String, String> fields = new TreeMap<>(LiveSettings.toMap(reply));
            primaries.add(fields.getOrDefault("runid", ""));
            if (!"master".equals(fields.get("flags")) || primaries.size() > 1) {
                throw new EngineException("The Sentinels do not agree on a healthy primary: " + sentinel + " reports "
                        + address(fields) + " with the flags " + fields.get("flags") + ". Retry when they do.");
            }
            fields.keySet().removeIf(field -> !OPTIONS.contains(field) && !SCRIPTS.contains(field));
            fields.putAll(sentinel.options());
            monitors.add(new SentinelMonitor(sentinel.sentinel(), sentinel.name(), fields));
        }
        return monitors;
    }

    private static HostPort address(Map<String, String> fields) throws EngineException {
        try {
            return new HostPort(fields.getOrDefault("ip", ""), Integer.parseInt(fields.getOrDefault("port", "")));
        } catch (IllegalArgumentException e) {
            throw new EngineException("A Sentinel reports an invalid address: " + e.getMessage(), e);
        }
    }

    void save(long deadline) throws EngineException, RedisException {
        if (progress() == Progress.SAVED) {
            return;
        }
        // The Sentinels' password may have changed since a plan was shown.
        announced = Map.of();
        List<SentinelMonitor> monitors = survey(deadline);
        for (SentinelMonitor monitor : monitors) {
            originals.recordIfAbsent(monitor.toStored());
        }
        if (!monitors.isEmpty()) {
            originals.put(PROGRESS_KEY, Progress.SAVED.name());
        }
    }

    /**
     * Removes the group from the saved Sentinels, if all of them respond. The other members do the same concurrently.
     */
    void remove(long deadline) throws EngineException, RedisException {
        if (progress() != Progress.SAVED) {
            return;
        }
        for (SentinelMonitor monitor : readIfStable(saved(), REMOVAL_REMEDY, deadline)) {
            if (send(monitor, REMOVAL_REMEDY, deadline, "REMOVE") != null) {
                LOG.info("changed {}: SENTINEL REMOVE {}", monitor, monitor.name());
            }
        }
        // A Sentinel that stays connected is a new one, which the next plan lists.
        long end = System.nanoTime() + REQUEST_NANOS;
        while (!discovery.subscribers(deadline).isEmpty() && System.nanoTime() - end < 0) {
            LockSupport.parkNanos(POLL_NANOS);
        }
        announced = Map.of();
        originals.put(PROGRESS_KEY, Progress.REMOVED.name());
    }

    /** Throws if this member's saved settings are still needed, because the primary's agent has not restored them. */
    void requireRestored() throws EngineException {
        for (SentinelMonitor monitor : toRestore()) {
            if (send(monitor, RELEASE_REMEDY, System.nanoTime() + REQUEST_NANOS, "MASTER") == null) {
                throw new EngineException("The group '" + monitor.name() + "' was not handed back to " + monitor
                        + ", probably because the primary joined after the adoption. Run SENTINEL MONITOR and SENTINEL"
                        + " SET there, with the values in the file original-settings in " + settings.stateDirectory()
                        + ", or set server.restore-sentinels: false for each agent of the group.");
            }
        }
    }

    // Release. Only the primary's agent calls these methods, so that no Sentinel gets an outdated address.

    List<ServerChange> planRelease(long deadline) throws EngineException {
        List<SentinelMonitor> monitors = toRestore();
        for (SentinelMonitor monitor : monitors) {
            send(monitor, RELEASE_REMEDY, deadline, "MASTER");
        }
        return monitors.isEmpty()
                ? List.of()
                : List.of(new ServerChange(
                        "sentinel monitor " + monitors.get(0).name(),
                        "",
                        addresses(monitors),
                        Method.ONLINE,
                        STAGE,
                        "The Sentinels fail the group over again, with their former settings."
                                + scriptWarning(monitors)));
    }

    private List<SentinelMonitor> toRestore() throws EngineException {
        return settings.sentinel().restore() && progress() != Progress.RESTORED ? saved() : List.of();
    }

    void restore(long deadline) throws EngineException {
        List<SentinelMonitor> monitors = toRestore();
        for (SentinelMonitor monitor : monitors) {
            restore(monitor, deadline);
        }
        if (!monitors.isEmpty()) {
            originals.put(PROGRESS_KEY, Progress.RESTORED.name());
        }
    }

    private void restore(SentinelMonitor monitor, long deadline) throws EngineException {
        HostPort primary = settings.address();
        Object existing = send(monitor, RELEASE_REMEDY, deadline, "MASTER");
        if (existing == null) {
            send(
                    monitor,
                    RELEASE_REMEDY,
                    deadline,
                    "MONITOR",
                    primary.host(),
                    Integer.toString(primary.port()),
                    monitor.options().getOrDefault("quorum", ""));
        } else if (!RedisPreparer.isSameServer(address(LiveSettings.toMap(existing)), primary)) {
            throw new EngineException(
                    "Another server than the primary " + primary + " is monitored as '" + monitor.name() + "' by "
                            + monitor
                            + ". Run SENTINEL REMOVE there, or set server.restore-sentinels: false for each agent of the group.");
        }
        List<String> options = new ArrayList<>();
        for (Map.Entry<String, String> option : monitor.options().entrySet()) {
            if (!SCRIPTS.contains(option.getKey())) {
                options.addAll(List.of(option.getKey(), option.getValue()));
                continue;
            }
            try {
                send(monitor, RELEASE_REMEDY, deadline, "SET", option.getKey(), option.getValue());
            } catch (EngineException e) {
                // The plan has warned of this, and the group must not stay without failover because of it.
                LOG.warn(
                        "add 'sentinel {} {} {}' to the configuration of {}: {}",
                        option.getKey(),
                        monitor.name(),
                        option.getValue(),
                        monitor,
                        e.getMessage());
            }
        }
        settings.renamedCommands()
                .forEach((command, renamed) -> options.addAll(List.of("rename-command", command, renamed)));
        send(monitor, RELEASE_REMEDY, deadline, "SET", options.toArray(String[]::new));
        LOG.info(
                "changed {}: SENTINEL MONITOR {} at {}, with {}",
                monitor,
                monitor.name(),
                primary,
                monitor.options().keySet());
    }

    /**
     * Sends {@code SENTINEL SUBCOMMAND NAME ARGUMENTS}; returns null if the Sentinel does not monitor the group.
     *
     * @param remedy the advice for an unreachable Sentinel
     */
    private @Nullable Object send(
            SentinelMonitor monitor, String remedy, long deadline, String subcommand, String... arguments)
            throws EngineException {
        String[] command = Stream.concat(Stream.of("SENTINEL", subcommand, monitor.name()), Stream.of(arguments))
                .toArray(String[]::new);
        long end = Math.min(deadline, System.nanoTime() + REQUEST_NANOS);
        try (RedisConnection sentinel = connections.connectTo(monitor.sentinel(), connections.hasTls(), end)) {
            try {
                // A short command first: before a login, a long one is a protocol error instead of NOAUTH.
                sentinel.call(end, "SENTINEL", "MYID");
                return sentinel.call(end, command);
            } catch (RedisException e) {
                Credentials login = settings.sentinel().login() != null
                        ? settings.sentinel().login()
                        : monitor.account();
                if (login == null || !isDenied(e)) {
                    throw e;
                }
                sentinel.call(end, "AUTH", login.user(), login.password());
                return sentinel.call(end, command);
            }
        } catch (RedisException e) {
            if (e.kind() != RedisException.Kind.REJECTED) {
                throw unreachable(monitor, e, remedy);
            }
            if (String.valueOf(e.getMessage()).startsWith("ERR No such master")) {
                return null;
            }
            throw new EngineException(
                    Problem.withPeriod("SENTINEL " + subcommand + " was rejected by " + monitor + ": " + e.getMessage())
                            + (isDenied(e) ? " Set server.sentinel-credentials-file for each agent of the group." : ""),
                    e);
        } catch (IOException e) {
            throw unreachable(monitor, e, remedy);
        }
    }

    private static boolean isDenied(RedisException e) {
        return e.hasCode("NOAUTH") || e.hasCode("NOPERM") || e.hasCode("WRONGPASS");
    }

    private static EngineException unreachable(SentinelMonitor monitor, Exception cause, String remedy) {
        return new EngineException("Cannot reach " + monitor + " (" + ErrorText.of(cause) + "). " + remedy, cause);
    }
}
