package org.haarbiter.cli.sentinel;

import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.ClientSetInfoConfig;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;

/** Reads the groups that a Redis Sentinel monitors, without modifying it. Not thread-safe. */
public final class SentinelReader {
    private static final int CONNECT_TIMEOUT_MILLIS = 1_500;
    private static final String EXPECTED = "must be the address of a Redis Sentinel, whose usual port is 26379";

    private final HostPort address;
    private final @Nullable Credentials credentials;
    private final int timeoutMillis;

    /**
     * Creates the reader without connecting.
     *
     * @param credentials the credentials for this Sentinel and its peers; null for none
     * @param timeoutMillis the response timeout
     */
    public SentinelReader(HostPort address, @Nullable Credentials credentials, int timeoutMillis) {
        this.address = address;
        this.credentials = credentials;
        this.timeoutMillis = timeoutMillis;
    }

    /** A reply in which a required Sentinel field is missing or invalid. */
    private static final class InvalidReplyException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        InvalidReplyException(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }

    /**
     * Reads all groups that the Sentinel monitors, sorted by name.
     *
     * @throws CliException if the address is unreachable, is not a Sentinel, or denies access
     */
    public List<SentinelMasterInfo> groups() throws CliException {
        List<SentinelMasterInfo> groups = new ArrayList<>();
        SortedMap<HostPort, List<String>> groupsByPeer = new TreeMap<>();
        try (Jedis sentinel = connect(address)) {
            for (Map<String, String> primary : sentinel.sentinelMasters()) {
                SentinelMasterInfo group = readGroup(sentinel, primary);
                groups.add(group);
                group.peers()
                        .forEach(peer -> groupsByPeer
                                .computeIfAbsent(peer.sentinel(), s -> new ArrayList<>())
                                .add(group.name()));
            }
        } catch (JedisException e) {
            throw toCliException(e);
        } catch (InvalidReplyException e) {
            throw new CliException(
                    ExitCode.USAGE, address + " is not a Redis Sentinel: " + e.getMessage() + " (" + EXPECTED + ")");
        }
        Map<HostPort, Map<String, SentinelMasterInfo.PeerReport>> reports = new TreeMap<>();
        groupsByPeer.forEach((sentinel, names) -> reports.put(sentinel, queryPeer(sentinel, names)));
        return groups.stream()
                .map(group -> withPeers(
                        group,
                        group.peers().stream()
                                .map(peer -> reports.getOrDefault(peer.sentinel(), Map.of())
                                        .getOrDefault(group.name(), peer))
                                .toList()))
                .sorted(Comparator.comparing(SentinelMasterInfo::name))
                .toList();
    }

    private Jedis connect(HostPort sentinel) {
        DefaultJedisClientConfig.Builder config = DefaultJedisClientConfig.builder()
                .autoNegotiateProtocol(false)
                .clientSetInfoConfig(ClientSetInfoConfig.DISABLED)
                .connectionTimeoutMillis(Math.min(CONNECT_TIMEOUT_MILLIS, timeoutMillis))
                .socketTimeoutMillis(timeoutMillis);
        if (credentials != null) {
            config.user(credentials.user()).password(credentials.password());
        }
        Jedis jedis = new Jedis(new HostAndPort(sentinel.host(), sentinel.port()), config.build());
        try {
            jedis.connect();
            return jedis;
        } catch (JedisException e) {
            jedis.close();
            throw e;
        }
    }

    private static SentinelMasterInfo readGroup(Jedis sentinel, Map<String, String> primary) {
        String name = text(primary, "name");
        List<SentinelMasterInfo.Replica> replicas = new ArrayList<>();
        for (Map<String, String> replica : sentinel.sentinelReplicas(name)) {
            String sourceHost = replica.getOrDefault("master-host", "?");
            String sourcePort = replica.getOrDefault("master-port", "0");
            replicas.add(new SentinelMasterInfo.Replica(
                    address(replica),
                    flags(replica, "slave"),
                    number(replica, "slave-priority"),
                    replica.getOrDefault("master-link-status", "").equals("ok"),
                    sourcePort.equals("0") ? null : address(sourceHost, sourcePort)));
        }
        replicas.sort(Comparator.comparing(SentinelMasterInfo.Replica::address));
        List<SentinelMasterInfo.PeerReport> peers = new ArrayList<>();
        for (Map<String, String> peer : sentinel.sentinelSentinels(name)) {
            peers.add(new SentinelMasterInfo.PeerReport(address(peer), null, "was not queried"));
        }
        peers.sort(Comparator.comparing(SentinelMasterInfo.PeerReport::sentinel));
        return new SentinelMasterInfo(
                name,
                address(primary),
                flags(primary, "master"),
                number(primary, "quorum"),
                number(primary, "down-after-milliseconds"),
                number(primary, "failover-timeout"),
                number(primary, "parallel-syncs"),
                primary.getOrDefault("notification-script", ""),
                primary.getOrDefault("client-reconfig-script", ""),
                replicas,
                peers);
    }

    private static SentinelMasterInfo withPeers(SentinelMasterInfo group, List<SentinelMasterInfo.PeerReport> peers) {
        return new SentinelMasterInfo(
                group.name(),
                group.primary(),
                group.flags(),
                group.quorum(),
                group.downAfterMillis(),
                group.failoverTimeoutMillis(),
                group.parallelSyncs(),
                group.notificationScript(),
                group.clientReconfigScript(),
                group.replicas(),
                peers);
    }

    /** Queries another Sentinel for the primary of each group. Failures are returned as reports, not thrown. */
    private Map<String, SentinelMasterInfo.PeerReport> queryPeer(HostPort sentinel, List<String> groups) {
        Map<String, SentinelMasterInfo.PeerReport> reports = new TreeMap<>();
        Function<String, SentinelMasterInfo.PeerReport> failureReport =
                problem -> new SentinelMasterInfo.PeerReport(sentinel, null, problem);
        try (Jedis peer = connect(sentinel)) {
            for (String group : groups) {
                List<String> primary = peer.sentinelGetMasterAddrByName(group);
                reports.put(
                        group,
                        primary == null || primary.size() != 2
                                ? failureReport.apply("does not monitor this group")
                                : new SentinelMasterInfo.PeerReport(
                                        sentinel, address(primary.get(0), primary.get(1)), ""));
            }
        } catch (JedisException e) {
            groups.forEach(
                    group -> reports.putIfAbsent(group, failureReport.apply("cannot be queried: " + describe(e))));
        } catch (InvalidReplyException e) {
            groups.forEach(group ->
                    reports.putIfAbsent(group, failureReport.apply("returned an invalid reply: " + e.getMessage())));
        }
        return reports;
    }

    private CliException toCliException(JedisException e) {
        String message = describe(e);
        if (message.startsWith("NOAUTH")) {
            return new CliException(
                    ExitCode.USAGE,
                    address + " requires authentication, and "
                            + (credentials == null
                                    ? "no credentials were given"
                                    : "the credentials of " + credentials.user() + " were not accepted")
                            + ": " + message
                            + " (give --credentials-file, a file with 'user:' and 'password:'; with"
                            + " requirepass, the user is 'default'; the address " + EXPECTED + ")");
        }
        if (message.startsWith("WRONGPASS") || message.contains("AUTH")) {
            return new CliException(
                    ExitCode.USAGE,
                    address + " rejected the login of "
                            + (credentials == null ? "an anonymous client" : credentials.user()) + ": " + message
                            + " (see --credentials-file; with requirepass, the user is 'default')");
        }
        if (message.startsWith("NOPERM")) {
            return new CliException(
                    ExitCode.USAGE,
                    "the Sentinel " + address + " denies access to "
                            + (credentials == null ? "the default user" : credentials.user()) + ": " + message
                            + " (the user must be allowed +sentinel)");
        }
        boolean unknownCommand = message.toLowerCase(Locale.ROOT).contains("unknown command");
        if (unknownCommand || e instanceof JedisDataException) {
            return new CliException(
                    ExitCode.USAGE,
                    address + " is not a Redis Sentinel" + (unknownCommand ? " but a plain Redis" : "")
                            + ": it returned '" + message + "' (" + EXPECTED + ")");
        }
        boolean unreachable = findCause(e, ConnectException.class) != null
                || findCause(e, SocketTimeoutException.class) != null
                || findCause(e, UnknownHostException.class) != null;
        return new CliException(
                unreachable ? ExitCode.UNREACHABLE : ExitCode.USAGE,
                (unreachable ? "cannot reach " : "the server is not a Redis Sentinel at ") + address + ": " + message
                        + " (" + EXPECTED + ")");
    }

    /** Describes the server or network error in one line. */
    private static String describe(JedisException e) {
        if (findCause(e, UnknownHostException.class) != null) {
            return "unknown host";
        }
        Throwable timeout = findCause(e, SocketTimeoutException.class);
        if (timeout != null) {
            return "timed out (" + timeout.getMessage() + ")";
        }
        if (findCause(e, ConnectException.class) != null) {
            return "connection refused";
        }
        Throwable innermost = e;
        while (e instanceof JedisConnectionException && innermost.getCause() != null) {
            innermost = innermost.getCause();
        }
        return TextSanitizer.sanitize(String.valueOf(innermost.getMessage()))
                .strip()
                .replaceFirst("\\.$", "");
    }

    private static <T extends Throwable> @Nullable T findCause(Throwable e, Class<T> type) {
        for (Throwable current = e; current != null; current = current.getCause()) {
            if (type.isInstance(current)) {
                return type.cast(current);
            }
            for (Throwable suppressed : current.getSuppressed()) {
                if (type.isInstance(suppressed)) {
                    return type.cast(suppressed);
                }
            }
        }
        return null;
    }

    // Fields

    private static String text(Map<String, String> fields, String name) {
        String text = fields.get(name);
        if (text == null || text.isEmpty()) {
            throw new InvalidReplyException("its reply has no " + name, null);
        }
        return TextSanitizer.sanitize(text);
    }

    private static long number(Map<String, String> fields, String name) {
        String text = text(fields, name);
        try {
            return Long.parseLong(text);
        } catch (NumberFormatException e) {
            throw new InvalidReplyException("its " + name + " is '" + text + "' (must be a number)", e);
        }
    }

    private static HostPort address(Map<String, String> fields) {
        return address(text(fields, "ip"), text(fields, "port"));
    }

    private static HostPort address(String host, String port) {
        try {
            return new HostPort(TextSanitizer.sanitize(host), Integer.parseInt(port));
        } catch (IllegalArgumentException e) {
            throw new InvalidReplyException(
                    "'" + TextSanitizer.sanitize(host) + "' and '" + TextSanitizer.sanitize(port)
                            + "' are not a valid address (" + e.getMessage() + ")",
                    e);
        }
    }

    private static List<String> flags(Map<String, String> fields, String roleFlag) {
        List<String> flags = new ArrayList<>(List.of(text(fields, "flags").split(",")));
        flags.remove(roleFlag);
        return flags;
    }
}
