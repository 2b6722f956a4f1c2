package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.SSLContext;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.inspect.InspectionException;
import org.haarbiter.agent.engine.inspect.RoundTripTimer;
import org.haarbiter.agent.engine.inspect.ServerAssessment;
import org.haarbiter.agent.engine.inspect.ServerInspector;
import org.haarbiter.agent.engine.inspect.SkippedCheck;
import org.haarbiter.agent.engine.inspect.TopologyNode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * Inspects Redis and Valkey servers.
 *
 * @param account the user {@code default} with an empty password skips the login
 * @param tls null for plaintext; otherwise each server's certificate must also match its address
 * @param timeout for each login and each group of queries
 */
public record RedisInspector(Credentials account, @Nullable SSLContext tls, Duration timeout)
        implements ServerInspector {
    private static final Pattern MONITORED_PRIMARY = Pattern.compile("(?m)^master\\d+:name=([^,]*),.*address=([^,]*),");

    @FunctionalInterface
    private interface Query<T> {
        T run(RedisConnection connection, ServerInfo info) throws RedisException;
    }

    @Override
    public TopologyNode locate(HostPort address) throws InspectionException {
        return withConnection(address, (connection, info) -> {
            List<HostPort> replicas = new ArrayList<>();
            for (ServerInfo.Replica replica : info.replicas()) {
                int colon = replica.address().lastIndexOf(':');
                int port = Integer.parseInt(replica.address().substring(colon + 1));
                // Tools that read the replication stream announce no port.
                if (port > 0) {
                    replicas.add(new HostPort(replica.address().substring(0, colon), port));
                }
            }
            HostPort source = info.source();
            return new TopologyNode(
                    address,
                    info.instance().id(),
                    info.primary() ? info.history().id() : "",
                    "redis",
                    info.instance().version(),
                    !info.rejectsWrites(),
                    ReplicationProtocol.REDIS.parse(info.position()),
                    source == null
                            ? null
                            : new TopologyNode.Source(
                                    source, info.history().id(), info.link().up(), true, "", null),
                    info.replicas().stream()
                            .map(replica -> replica.address().replaceFirst(":\\d+$", ""))
                            .toList(),
                    replicas);
        });
    }

    @Override
    public ServerAssessment assess(TopologyNode server) throws InspectionException {
        return withConnection(server.address(), (connection, info) -> assess(server, connection, info));
    }

    private ServerAssessment assess(TopologyNode server, RedisConnection connection, ServerInfo info)
            throws RedisException {
        // A denied PING takes the same round trip.
        long roundTripMicros =
                RoundTripTimer.minMicros(() -> connection.query(deadline(), List.<String[]>of(new String[] {"PING"})));
        Object configReply = connection
                .query(deadline(), List.<String[]>of(new String[] {"CONFIG", "GET", "*"}))
                .get(0);
        Map<String, String> config = LiveSettings.toMap(configReply);
        List<SkippedCheck> skipped = new ArrayList<>();
        if (config.isEmpty()) {
            skipped.add(SkippedCheck.failed("settings", RedisConnection.text(configReply)));
        }
        RedisSettings settings = settings(server.address());
        RedisConfigChecks.Result result = new RedisConfigChecks(
                        settings, new RedisConnections(settings, tls), new AccountDigests(), 0)
                .runRemotely(connection, info, config, skipped, deadline());
        RedisAdoptionPlan plan = new RedisAdoptionPlan(config);
        List<Problem> problems = RedisProbe.stateProblems(
                info, LiveSettings.parse(configReply), info.link().failedCommands(), false);
        List<Problem> resolved = new ArrayList<>(plan.problems());
        List<ServerChange> changes = new ArrayList<>(plan.onlineChanges());
        List<String> effects = new ArrayList<>(List.of(
                "Writes do not wait for replicas, so their latency is unchanged, and a failover can lose the latest ones.",
                "The primary rejects writes when its last replica is lost, until on-no-sync-replica decides (min-replicas-to-write).",
                "A switch disconnects the old primary's clients. They must find the new one by DNS or the Sentinel protocol.",
                "A restarted server rejects writes until its agent gives it a role."));
        for (Problem problem : result.problems()) {
            if (problem.code() == ProblemCode.REDIS_SENTINEL_ATTACHED) {
                resolved.add(problem);
                changes.add(new ServerChange(
                        "sentinel monitor",
                        "attached",
                        "",
                        ServerChange.Method.ONLINE,
                        SentinelHandover.STAGE,
                        problem.message()));
                effects.add(
                        "The Sentinels stop answering for this group. First point their clients at the masters' Sentinel port.");
                skipped.add(SkippedCheck.onHost("the Sentinels' own settings and passwords"));
            } else {
                problems.add(problem);
            }
        }
        if (!info.primary() && info.role().priority() == 0) {
            problems.add(Problem.info(
                    ProblemCode.PROMOTION_DISABLED,
                    "replica-priority is 0, so the replica is never promoted automatically.",
                    ""));
        }
        changes.add(RedisAdoptionPlan.fileChange(config.getOrDefault("replicaof", "")));
        return new ServerAssessment(
                problems,
                resolved,
                skipped,
                result.configSnapshot(),
                roundTripMicros,
                0,
                config.isEmpty() ? null : changes,
                effects,
                agentSettings(config),
                (agent, replication) -> files(plan, agent));
    }

    private Map<String, Object> agentSettings(Map<String, String> config) {
        Map<String, Object> section = new TreeMap<>();
        Path directory = Path.of(config.getOrDefault("dir", ""));
        section.put("data-directory", directory.toString());
        String socket = config.getOrDefault("unixsocket", "");
        if (!socket.isEmpty()) {
            section.put("socket", directory.resolve(socket).toString());
        }
        if (tls != null) {
            Map<String, String> files = new TreeMap<>(
                    Map.of("certificate", "tls-cert-file", "key", "tls-key-file", "ca", "tls-ca-cert-file"));
            files.replaceAll((key, setting) ->
                    directory.resolve(config.getOrDefault(setting, "")).toString());
            section.put("tls", files);
        }
        return section;
    }

    private static Map<String, List<String>> files(RedisAdoptionPlan plan, Credentials agent) {
        List<String> apply = new ArrayList<>();
        List<String> undo = new ArrayList<>();
        for (ServerChange change : plan.onlineChanges()) {
            apply.add("CONFIG SET " + change.setting() + " " + change.desired());
            undo.add(0, "CONFIG SET " + change.setting() + " " + change.current());
        }
        return Map.of(
                "accounts.redis",
                        List.of("ACL SETUSER " + agent.user() + " "
                                + AclRequirements.accountRules(AclRequirements.passwordRule(agent.password()))),
                "accounts-undo.redis", List.of("ACL DELUSER " + agent.user()),
                "online.redis", apply,
                "online-undo.redis", undo,
                "ha-arbiter.conf", plan.configLines());
    }

    private <T> T withConnection(HostPort address, Query<T> query) throws InspectionException {
        try (RedisConnection connection = new RedisConnections(settings(address), tls).connect(deadline())) {
            // Before Redis 6, AUTH takes no user name.
            if (!account.user().equals("default")) {
                connection.call(deadline(), "AUTH", account.user(), account.password());
            } else if (!account.password().isEmpty()) {
                connection.call(deadline(), "AUTH", account.password());
            }
            String text = TextSanitizer.sanitizeLines(RedisConnection.text(connection.call(deadline(), "INFO")));
            ServerInfo info = ServerInfo.parse(text);
            String rejection = rejection(text, info);
            if (rejection != null) {
                throw new InspectionException(InspectionException.Kind.UNSUPPORTED, rejection, null);
            }
            return query.run(connection, info);
        } catch (RedisException e) {
            if (e.kind() != RedisException.Kind.REJECTED || e.tooManyClients()) {
                throw InspectionException.unreachable(e);
            }
            // A server without AUTH repeats the command's arguments.
            String message = String.valueOf(e.getMessage()).replaceFirst(", with args beginning with.*", "");
            throw new InspectionException(InspectionException.Kind.DENIED, message, null);
        } catch (IOException e) {
            throw InspectionException.unreachable(e);
        } catch (IllegalArgumentException e) {
            throw new InspectionException(
                    InspectionException.Kind.UNREACHABLE, "unexpected response: " + ErrorText.of(e), e);
        }
    }

    private static @Nullable String rejection(String infoText, ServerInfo info) {
        if (infoText.contains("_mode:sentinel")) {
            return "it is a Sentinel. Give the address of a server that it monitors: "
                    + MONITORED_PRIMARY
                            .matcher(infoText)
                            .results()
                            .map(group -> group.group(2) + " (" + group.group(1) + ")")
                            .collect(Collectors.joining(", "));
        }
        if (info.instance().clustered()) {
            return RedisProbe.CLUSTER_REJECTION;
        }
        String version = info.instance().version();
        return ServerVersion.isAtLeast(version, 7, 0, 0) ? null : RedisProbe.versionRejection(version);
    }

    /** The settings of an agent that has this account, and nothing on the host. */
    private RedisSettings settings(HostPort address) {
        int millis = (int) timeout.toMillis();
        return new RedisSettings(
                address,
                null,
                null,
                account,
                "",
                null,
                Map.of(),
                null,
                new ServerTimeouts(millis, millis, millis, millis),
                Path.of(""),
                false,
                ServerCommands.NONE,
                SentinelAccess.DEFAULT);
    }

    private long deadline() {
        return System.nanoTime() + timeout.toNanos();
    }
}
