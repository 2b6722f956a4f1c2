package org.haarbiter.trial;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.Acts;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.EventView;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.MemberView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.SwitchView;
import org.haarbiter.lab.Host;
import org.haarbiter.master.admin.AdminServer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;

/** Asks the masters' admin API, as programs do. One thread. */
public final class ArbiterApi {
    private static final long CALM_NANOS = 2_000_000_000L;
    private static final long CALM_LIMIT_NANOS = 30_000_000_000L;
    private static final int TIMEOUT_MILLIS = 2_000;
    private static final int COMMAND_MILLIS = 12_000;
    private static final long PAUSE_NANOS = 50_000_000;

    /**
     * How long a request waits for a leader. On a busy machine masters elect a leader now and then, and a single request must wait for
     * that.
     */
    private static final Duration LEADER_LIMIT = Duration.ofSeconds(30);

    /** The number of transactions that a replica of a working group may lack at any moment. */
    private static final long AT_HEELS = 100;
    /** The lag in bytes that a replica of a working group may have, if positions count bytes. */
    private static final long AT_HEELS_BYTES = 100 * 1024;

    private final List<Endpoint> masters;
    private final Host host;

    private final ObjectMapper json = new ObjectMapper();

    private @Nullable IOException lastSilence;

    ArbiterApi(List<Endpoint> masters, Host host) {
        this.masters = List.copyOf(masters);
        this.host = host;
    }

    /** The masters' addresses, in the format of {@code HA_MASTERS}. */
    public String addresses() {
        return masters.stream().map(Endpoint::toString).collect(Collectors.joining(","));
    }

    /** The URL of each master's status. */
    public List<String> consoles() {
        return masters.stream().map(m -> "http://" + m + "/v1/status").toList();
    }

    /** The group as the leader sees it; null if the leader doesn't know the group, or there is no leader for a long time. */
    public @Nullable GroupView group(String name) {
        return askLeader(groupPath(name), GroupView.class);
    }

    private static String groupPath(String name) {
        return "/v1/groups/" + name;
    }

    /** The newest switches of a group, newest first; empty where nobody leads for long. */
    public List<SwitchView> switches(String group) {
        LogView log = askLeader("/v1/log?group=" + group, LogView.class);
        return log == null ? List.of() : log.switches();
    }

    /** Waits until the primary is open, every other member follows it, and DNS shows it; returns the primary's name. */
    public String awaitSteady(String group, Duration limit) {
        return await(
                        group,
                        "has an open primary and DNS shows it",
                        limit,
                        g -> g.phase().equals("steady")
                                && open(g)
                                && g.names().state().equals("served"))
                .primary();
    }

    /** Waits until DNS shows the present primary everywhere. */
    public void awaitPublished(String group, Duration limit) {
        await(
                group,
                "is steady and published",
                limit,
                g -> g.phase().equals("steady") && g.names().state().equals("served"));
    }

    /** Waits until all members are there, healthy, with commits waiting for as many acknowledgements as they should. */
    public void awaitWhole(String group, int members, Duration limit) {
        await(group, "is whole", limit, g -> whole(g, members));
    }

    /**
     * Waits until all groups have been ok for two seconds, but for half a minute at most. A new group looks whole for a moment before
     * its replicas are set up anew.
     */
    public void awaitCalm() {
        long began = System.nanoTime();
        long since = began;
        while (System.nanoTime() - since < CALM_NANOS && System.nanoTime() - began < CALM_LIMIT_NANOS) {
            LockSupport.parkNanos(100_000_000);
            StatusView status = status();
            if (status == null
                    || !status.groups().stream().allMatch(group -> group.state().equals("ok"))) {
                since = System.nanoTime();
            }
        }
    }

    /** Waits for the group. Returns true once it is whole, and false as soon as a member is kept away for data that only it has. */
    public boolean awaitWholeUnlessKeptAway(String group, int members, Duration limit) {
        GroupView reached = await(
                group,
                "is whole, or keeps a member away",
                limit,
                g -> whole(g, members) || g.members().stream().anyMatch(ArbiterApi::keptAway));
        return whole(reached, members);
    }

    /**
     * True if the member can't come back before it is rebuilt: it holds unacknowledged transactions that the primary lacks. A killed
     * MariaDB server may hold such a transaction without its number. It then fails to apply the primary's change to that row.
     */
    static boolean keptAway(MemberView member) {
        return member.role().equals("away")
                && member.problems().stream()
                        .anyMatch(problem -> (problem.code() == ProblemCode.ERRANT_TRANSACTIONS
                                        && !problem.command().isEmpty())
                                || problem.code() == ProblemCode.APPLIER_ERROR);
    }

    /** Whether all members are there, healthy, with commits waiting for as many acknowledgements as they should. */
    static boolean whole(GroupView group, int members) {
        return group.phase().equals("steady")
                && open(group)
                && group.promise().acknowledgers() == group.promise().acknowledgersWanted()
                && group.members().stream().filter(MemberView::healthy).count() == members
                && group.members().stream().noneMatch(m -> m.role().equals("away") || !caughtUp(group, m))
                // A cluster has been compared with the primary; one that settings keep from promotion, too.
                && group.members().stream()
                        .allMatch(m -> m.agent().electable() || m.problems().isEmpty())
                && group.names().state().equals("served");
    }

    /**
     * True if a member has caught up. Health doesn't tell: an empty server that has begun to receive is a healthy replica, with the
     * group's whole history to go.
     */
    private static boolean caughtUp(GroupView group, MemberView member) {
        return member.replication().transactionsBehind() >= 0
                && member.replication().transactionsBehind()
                                + member.replication().transactionsToApply()
                        <= (group.promise().unit().equals("bytes") ? AT_HEELS_BYTES : AT_HEELS);
    }

    private static boolean open(GroupView group) {
        return group.members().stream()
                .anyMatch(m -> m.name().equals(group.primary())
                        && m.writes().openEpoch() == group.epoch()
                        && m.writes().writable());
    }

    /** All decisions other than switches, newest first; empty if there is no leader for a long time. */
    public List<EventView> events() {
        LogView log = askLeader("/v1/log", LogView.class);
        return log == null ? List.of() : log.events();
    }

    /** The fleet as the leader sees it; null while there is no leader. */
    public @Nullable StatusView status() {
        return ask("/v1/status", StatusView.class);
    }

    /** The status as one master knows it, leader or not; null while that master doesn't answer. */
    public @Nullable StatusView ownStatus(Endpoint admin) {
        try {
            return host.call(() -> get(admin, "/v1/status?local=true", StatusView.class));
        } catch (IOException e) {
            lastSilence = e;
            return null;
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("can't ask " + admin, e);
        }
    }

    /** Durations of the newest switch's phases in ms, as the leader measured them. */
    public SortedMap<String, Double> phases(String group) {
        List<SwitchView> switches = switches(group);
        return switches.isEmpty() ? new TreeMap<>() : switches.get(0).times().phasesMillis();
    }

    /** Waits until the group meets the condition. */
    public GroupView await(String group, String what, Duration limit, Predicate<GroupView> condition) {
        long end = System.nanoTime() + limit.toNanos();
        GroupView last = null;
        while (System.nanoTime() - end < 0) {
            GroupView now = ask(groupPath(group), GroupView.class);
            last = now == null ? last : now;
            if (now != null && condition.test(now)) {
                return now;
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
        throw new IllegalStateException(
                "waited " + limit.toSeconds() + " s until group " + group + " " + what + "; last seen: " + last,
                lastSilence);
    }

    /** Sends a manual act to the leader, without a hactl process of its own that would take the servers' time. */
    CommandResult command(Act act) throws IOException {
        CommandResult result = first(master -> post(master, act));
        if (result == null) {
            throw new IOException("no master takes the command", lastSilence);
        }
        return result;
    }

    private @Nullable CommandResult post(Endpoint master, Act act) throws IOException {
        HttpURLConnection connection = open(master, "/v1/commands");
        try {
            // A master that joins copies the whole state first.
            connection.setReadTimeout(COMMAND_MILLIS);
            connection.setRequestMethod("POST");
            connection.setRequestProperty(AdminServer.COMMAND_HEADER, "1");
            connection.setDoOutput(true);
            try (OutputStream body = connection.getOutputStream()) {
                json.writeValue(body, Acts.write(act));
            }
            // A follower names the leader instead.
            return connection.getResponseCode() != 200 ? null : read(connection, CommandResult.class);
        } finally {
            connection.disconnect();
        }
    }

    private static HttpURLConnection open(Endpoint master, String path) throws IOException {
        HttpURLConnection connection = (HttpURLConnection)
                URI.create("http://" + master + path).toURL().openConnection();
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

    private <T> @Nullable T ask(String path, Class<T> type) {
        return first(master -> get(master, path, type));
    }

    /** Asks until a leader answers. Returns null if the leader doesn't know the requested thing. */
    private <T> @Nullable T askLeader(String path, Class<T> type) {
        long end = System.nanoTime() + LEADER_LIMIT.toNanos();
        while (true) {
            Answer<T> answer = first(master -> answer(master, path, type));
            if (answer != null) {
                return answer.content();
            }
            if (System.nanoTime() - end > 0) {
                return null;
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
    }

    /**
     * A master's answer.
     *
     * @param content null if the requested thing doesn't exist
     */
    private record Answer<T>(@Nullable T content) {}

    private interface Question<T> {
        @Nullable
        T to(Endpoint master) throws IOException;
    }

    private <T> @Nullable T first(Question<T> question) {
        IOException silent = null;
        for (Endpoint master : masters) {
            try {
                T answer = host.call(() -> question.to(master));
                if (answer != null) {
                    return answer;
                }
            } catch (IOException e) {
                // This master is down or busy: the next may answer, and whoever waits asks again.
                silent = e;
            } catch (RuntimeException e) {
                throw e;
            } catch (Exception e) {
                throw new IllegalStateException("can't ask " + master, e);
            }
        }
        lastSilence = silent;
        return null;
    }

    private <T> @Nullable T get(Endpoint master, String path, Class<T> type) throws IOException {
        Answer<T> answer = answer(master, path, type);
        return answer == null ? null : answer.content();
    }

    /** Asks one master. Returns null if that master can't answer the question. */
    private <T> @Nullable Answer<T> answer(Endpoint master, String path, Class<T> type) throws IOException {
        HttpURLConnection connection = open(master, path);
        try {
            return switch (connection.getResponseCode()) {
                case HttpURLConnection.HTTP_OK -> new Answer<>(read(connection, type));
                case HttpURLConnection.HTTP_NOT_FOUND -> new Answer<>(null);
                default -> null;
            };
        } finally {
            connection.disconnect();
        }
    }
}
