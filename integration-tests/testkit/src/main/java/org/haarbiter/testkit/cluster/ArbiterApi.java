package org.haarbiter.testkit.cluster;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.SiteLossView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.master.admin.AdminServer;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.jspecify.annotations.Nullable;

/** A client for the masters' admin API. Not thread-safe. */
public final class ArbiterApi {
    private static final long STABLE_NANOS = 2_000_000_000L;
    private static final long STABLE_TIMEOUT_NANOS = 30_000_000_000L;
    private static final int TIMEOUT_MILLIS = 2_000;
    private static final int COMMAND_TIMEOUT_MILLIS = 12_000;
    private static final long POLL_NANOS = 50_000_000;

    /**
     * How long a request waits for a leader. An overloaded machine causes occasional elections, which must not fail the
     * request.
     */
    private static final Duration LEADER_TIMEOUT = Duration.ofSeconds(30);

    /** The maximum lag, in transactions, at which a replica counts as caught up. */
    private static final long MAX_LAG_TRANSACTIONS = 100;
    /** The maximum lag at which a replica counts as caught up, for engines whose positions are byte offsets. */
    private static final long MAX_LAG_BYTES = 100 * 1024;

    private final List<HostPort> masters;
    private final Host host;
    private final @Nullable Login login;

    private final ObjectMapper json = new ObjectMapper();

    private @Nullable IOException lastError;

    /** How to reach masters that have TLS. Without a token, the sockets must present a certificate. */
    record Login(SSLSocketFactory sockets, @Nullable String token) {}

    public ArbiterApi(List<HostPort> masters, Host host) {
        this(masters, host, null);
    }

    ArbiterApi(List<HostPort> masters, Host host, @Nullable Login login) {
        this.login = login;
        this.masters = List.copyOf(masters);
        this.host = host;
    }

    /** The masters' addresses, in the format of {@code HA_MASTERS}. */
    public String addresses() {
        return masters.stream().map(HostPort::toString).collect(Collectors.joining(","));
    }

    /** The variables with which {@code hactl} reaches the masters, given an admin's files if they have TLS. */
    Map<String, String> hactlEnvironment(@Nullable TlsDirectory adminFiles) {
        if (adminFiles == null) {
            return Map.of("HA_MASTERS", addresses());
        }
        return Map.of(
                "HA_MASTERS", addresses(),
                "HA_CA", adminFiles.ca().toString(),
                "HA_CERT", adminFiles.certificate().toString(),
                "HA_KEY", adminFiles.key().toString());
    }

    /** The URL of each master's status. */
    public List<String> statusUrls() {
        return masters.stream().map(m -> "http://" + m + "/v1/status").toList();
    }

    /** Returns the leader's view of the group, or null if the group is unknown or the wait for a leader times out. */
    public @Nullable GroupView group(String name) {
        return queryLeader(groupPath(name), GroupView.class);
    }

    /** Returns what {@code hactl why} shows, or null as {@link #group} does. */
    public @Nullable WhyView why(String group) {
        return queryLeader(groupPath(group) + "/why", WhyView.class);
    }

    /** Returns what {@code hactl plan --lose-site} shows, or null as {@link #group} does. */
    public @Nullable SiteLossView siteLoss(String site) {
        return queryLeader("/v1/sites/" + site + "/loss", SiteLossView.class);
    }

    private static String groupPath(String name) {
        return "/v1/groups/" + name;
    }

    /** Returns the group's recent switches, newest first. Empty if the wait for a leader times out. */
    public List<SwitchView> switches(String group) {
        AuditLogView log = queryLeader("/v1/log?group=" + group, AuditLogView.class);
        return log == null ? List.of() : log.switches();
    }

    /**
     * The same from the leader's state alone. A query of the audit files would fill a cache, which looks like a leak
     * for hours.
     */
    public List<SwitchView> recentSwitches(String group) {
        AuditLogView log = queryLeader("/v1/log?after=1&group=" + group, AuditLogView.class);
        return log == null ? List.of() : log.switches();
    }

    /**
     * Waits until no switch is in progress, the primary is writable and DNS resolves to it. Returns the primary's name.
     */
    public String awaitSteady(String group, Duration timeout) {
        return await(
                        group,
                        "has a writable primary that DNS resolves to",
                        timeout,
                        g -> g.phase().equals("steady")
                                && open(g)
                                && g.dns().state().equals("current"))
                .primary();
    }

    /** Waits until no switch is in progress and DNS resolves to the current primary. */
    public void awaitPublished(String group, Duration timeout) {
        await(
                group,
                "is steady and published",
                timeout,
                g -> g.phase().equals("steady") && g.dns().state().equals("current"));
    }

    /** Waits until the group has recovered, as defined by {@link #isRecovered}. */
    public void awaitRecovered(String group, int members, Duration timeout) {
        await(group, "has recovered", timeout, g -> isRecovered(g, members));
    }

    /**
     * Waits up to 30 s for all groups to stay in state {@code ok} for 2 s, and does not fail on timeout. A new group
     * briefly appears healthy before its replicas are reconfigured.
     */
    public void awaitStable() {
        long startNanos = System.nanoTime();
        long stableSince = startNanos;
        while (System.nanoTime() - stableSince < STABLE_NANOS
                && System.nanoTime() - startNanos < STABLE_TIMEOUT_NANOS) {
            LockSupport.parkNanos(100_000_000);
            StatusView status = status();
            if (status == null
                    || !status.groups().stream().allMatch(group -> group.state().equals("ok"))) {
                stableSince = System.nanoTime();
            }
        }
    }

    /** Waits until the group has recovered (returns true) or a diverged member needs a rebuild (returns false). */
    public boolean awaitRecoveredOrDiverged(String group, int members, Duration timeout) {
        GroupView view = await(
                group,
                "has recovered, or has an out-of-sync member",
                timeout,
                g -> isRecovered(g, members) || g.members().stream().anyMatch(ArbiterApi::needsRebuild));
        return isRecovered(view, members);
    }

    /**
     * Returns true if the member needs a rebuild to rejoin because it has errant transactions. A killed MariaDB server
     * may keep such a transaction without its GTID, which shows up as an applier error when the primary changes the
     * same row.
     */
    public static boolean needsRebuild(MemberView member) {
        return member.role().equals("out-of-sync")
                && member.problems().stream()
                        .anyMatch(problem -> (problem.code() == ProblemCode.ERRANT_TRANSACTIONS
                                        && !problem.command().isEmpty())
                                || problem.code() == ProblemCode.TRUNCATION_UNVERIFIED
                                || problem.code() == ProblemCode.APPLIER_ERROR);
    }

    /**
     * Returns true if the group is steady, writable and published in DNS, all members are healthy and caught up, and
     * the sync set and the required acks are as desired.
     */
    public static boolean isRecovered(GroupView group, int members) {
        return group.phase().equals("steady")
                && open(group)
                && group.guarantees().requiredAcks() == group.guarantees().desiredAcks()
                && hasDesiredSyncSet(group)
                && group.members().stream().filter(MemberView::healthy).count() == members
                && group.members().stream().noneMatch(m -> m.role().equals("out-of-sync") || !isCaughtUp(group, m))
                // Wait for an Elasticsearch cluster to be compared with the primary, even if its settings exclude it
                // from promotion.
                && group.members().stream()
                        .allMatch(m -> m.agent().electable() || m.problems().isEmpty())
                && group.dns().state().equals("current");
    }

    /**
     * True if every replica that could acknowledge does so, except those in the primary's site if the group must
     * survive that site.
     */
    private static boolean hasDesiredSyncSet(GroupView group) {
        if (!group.guarantees().durability().startsWith("lossless")
                || !group.engine().matches("mysql|mariadb")) {
            return true;
        }
        String primarySite = group.members().stream()
                .filter(m -> m.name().equals(group.primary()))
                .findFirst()
                .orElseThrow()
                .site();
        List<MemberView> suitable = group.members().stream()
                .filter(m -> m.role().equals("replica") && m.agent().electable())
                .filter(m -> m.problems().stream().noneMatch(problem -> problem.code() == ProblemCode.DELAYED_REPLICA))
                .toList();
        boolean remoteOnly =
                !"host".equals(Objects.requireNonNull(group.settings()).policy().survive())
                        && suitable.stream().anyMatch(m -> !m.site().equals(primarySite));
        return suitable.stream()
                .allMatch(m ->
                        m.writes().ackRole().equals(remoteOnly && m.site().equals(primarySite) ? "async" : "sync"));
    }

    /**
     * Returns true if the member's lag is within the limit. Health alone is not enough: an empty replica is healthy as
     * soon as it starts replicating.
     */
    private static boolean isCaughtUp(GroupView group, MemberView member) {
        Long behind = member.replication().transactionsBehind();
        Long toApply = member.replication().transactionsToApply();
        return behind != null
                && toApply != null
                && behind + toApply
                        <= (group.guarantees().unit().equals("bytes") ? MAX_LAG_BYTES : MAX_LAG_TRANSACTIONS);
    }

    private static boolean open(GroupView group) {
        return group.members().stream()
                .anyMatch(m -> m.name().equals(group.primary())
                        && m.writes().writableEpoch() == group.epoch()
                        && m.writes().writable());
    }

    /**
     * Returns the last 1,000 audit log events other than switches, newest first. Empty if the wait for a leader times
     * out.
     */
    public List<EventView> events() {
        AuditLogView log = queryLeader("/v1/log?limit=1000", AuditLogView.class);
        return log == null ? List.of() : log.events();
    }

    /** Returns the leader's view of the fleet, or null if there is no leader. */
    public @Nullable StatusView status() {
        return query("/v1/status", StatusView.class);
    }

    /** Returns one master's local status, whether or not it is the leader, or null if it does not respond. */
    public @Nullable StatusView localStatus(HostPort admin) {
        return getLocal(admin, "/v1/status", StatusView.class);
    }

    /**
     * Returns one master's view of the quorum, or null if it does not respond. Unlike the status, it is not cached for
     * a second.
     */
    public @Nullable MastersView localMasters(HostPort admin) {
        return getLocal(admin, "/v1/masters", MastersView.class);
    }

    private <T> @Nullable T getLocal(HostPort admin, String path, Class<T> type) {
        try {
            return host.call(() -> get(admin, path + "?local=true", type));
        } catch (IOException e) {
            lastError = e;
            return null;
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("can't query " + admin, e);
        }
    }

    /** Durations of the newest switch's phases in ms, as the leader measured them. */
    public SortedMap<String, Double> phases(String group) {
        List<SwitchView> switches = switches(group);
        return switches.isEmpty() ? new TreeMap<>() : switches.get(0).phasesMillis();
    }

    /** Waits until the group meets the condition. */
    public GroupView await(String group, String description, Duration timeout, Predicate<GroupView> condition) {
        AtomicReference<GroupView> last = new AtomicReference<>();
        boolean met = Polling.becomesTrue(timeout, Duration.ofNanos(POLL_NANOS), () -> {
            GroupView current = query(groupPath(group), GroupView.class);
            if (current == null) {
                return false;
            }
            last.set(current);
            return condition.test(current);
        });
        if (met) {
            return Objects.requireNonNull(last.get());
        }
        throw new IllegalStateException(
                "waited " + timeout.toSeconds() + " s until group " + group + " " + description + "; last seen: "
                        + last.get(),
                lastError);
    }

    /** Sends an admin command to the leader directly, because a hactl process would take CPU time from the servers. */
    public CommandResult command(AdminCommand command) throws IOException {
        CommandResult result = tryCommand(command);
        if (!result.accepted()) {
            throw new IOException("the command was rejected: " + result.message());
        }
        return result;
    }

    /** Like {@link #command}, but returns a rejection instead of throwing. */
    public CommandResult tryCommand(AdminCommand command) throws IOException {
        CommandResult result = firstResponse(master -> post(master, command));
        if (result == null) {
            throw new IOException("no master accepts the command", lastError);
        }
        return result;
    }

    /** Repeats a command until a leader accepts or rejects it, so that it outlasts an election. */
    public void submit(AdminCommand command, Duration timeout) {
        Polling.await("a leader responds to " + command, timeout)
                .ignoreExceptionsInstanceOf(IOException.class)
                .untilAsserted(() -> tryCommand(command));
    }

    private @Nullable CommandResult post(HostPort master, AdminCommand command) throws IOException {
        HttpURLConnection connection = open(master, "/v1/commands");
        try {
            // Commands need a longer timeout: adding a master waits for it to copy the full state.
            connection.setReadTimeout(COMMAND_TIMEOUT_MILLIS);
            connection.setRequestMethod("POST");
            connection.setRequestProperty(AdminServer.COMMAND_HEADER, "1");
            connection.setDoOutput(true);
            try (OutputStream body = connection.getOutputStream()) {
                json.writeValue(body, AdminCommandBinder.write(command));
            }
            return switch (connection.getResponseCode()) {
                case HttpURLConnection.HTTP_OK -> read(connection, CommandResult.class);
                case HttpURLConnection.HTTP_CONFLICT ->
                    json.readValue(connection.getErrorStream(), CommandResult.class);
                // A follower responds with the leader's address.
                default -> null;
            };
        } finally {
            connection.disconnect();
        }
    }

    /** The addresses of the masters' admin listeners. */
    List<HostPort> masters() {
        return masters;
    }

    /** Prepares an authenticated request that follows no redirect. It is sent from the calling thread's host. */
    HttpURLConnection open(HostPort master, String path) throws IOException {
        HttpURLConnection connection =
                (HttpURLConnection) URI.create((login == null ? "http://" : "https://") + master + path)
                        .toURL()
                        .openConnection();
        if (login != null) {
            ((HttpsURLConnection) connection).setSSLSocketFactory(login.sockets());
            if (login.token() != null) {
                connection.setRequestProperty("Authorization", "Bearer " + login.token());
            }
        }
        connection.setConnectTimeout(TIMEOUT_MILLIS);
        connection.setReadTimeout(TIMEOUT_MILLIS);
        connection.setInstanceFollowRedirects(false);
        return connection;
    }

    private <T> T read(HttpURLConnection connection, Class<T> type) throws IOException {
        try (InputStream body = connection.getInputStream()) {
            return json.readValue(body, type);
        }
    }

    private <T> @Nullable T query(String path, Class<T> type) {
        return firstResponse(master -> get(master, path, type));
    }

    /**
     * Retries until a leader responds. Returns null if the resource does not exist or the wait for a leader times out.
     */
    private <T> @Nullable T queryLeader(String path, Class<T> type) {
        long deadline = System.nanoTime() + LEADER_TIMEOUT.toNanos();
        while (true) {
            Response<T> response = firstResponse(master -> fetch(master, path, type));
            if (response != null) {
                return response.content();
            }
            if (System.nanoTime() - deadline > 0) {
                return null;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /**
     * A master's response.
     *
     * @param content null if the resource does not exist
     */
    private record Response<T>(@Nullable T content) {}

    private interface Request<T> {
        @Nullable
        T send(HostPort master) throws IOException;
    }

    private <T> @Nullable T firstResponse(Request<T> request) {
        IOException error = null;
        for (HostPort master : masters) {
            try {
                T response = host.call(() -> request.send(master));
                if (response != null) {
                    return response;
                }
            } catch (IOException e) {
                // This master is down or busy, so try the next. Polling callers retry if all fail.
                error = e;
            } catch (RuntimeException e) {
                throw e;
            } catch (Exception e) {
                throw new IllegalStateException("can't query " + master, e);
            }
        }
        lastError = error;
        return null;
    }

    private <T> @Nullable T get(HostPort master, String path, Class<T> type) throws IOException {
        Response<T> response = fetch(master, path, type);
        return response == null ? null : response.content();
    }

    /** Queries one master. Returns null for any HTTP status other than 200 or 404. */
    private <T> @Nullable Response<T> fetch(HostPort master, String path, Class<T> type) throws IOException {
        HttpURLConnection connection = open(master, path);
        try {
            return switch (connection.getResponseCode()) {
                case HttpURLConnection.HTTP_OK -> new Response<>(read(connection, type));
                case HttpURLConnection.HTTP_NOT_FOUND -> new Response<>(null);
                default -> null;
            };
        } finally {
            connection.disconnect();
        }
    }
}
