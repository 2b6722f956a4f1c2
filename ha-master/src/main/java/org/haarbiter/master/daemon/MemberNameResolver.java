package org.haarbiter.master.daemon;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resolves the members' recorded host names on the leader, and passes the addresses to the arbiter. No agent's report
 * is used as an address, so an agent's key cannot redirect clients. Lookups run on their own threads, at most one per
 * member, and a failed one changes nothing. Confined to the decision thread, except for {@link #problems} and
 * {@link #close}.
 */
final class MemberNameResolver implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MemberNameResolver.class);

    private static final int THREADS = 4;
    private static final int MAX_ADDRESSES = 8;
    private static final long SCAN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The interval after a server's restart, when caches may still hold its old address. */
    private static final long FAST_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** How long the short interval lasts: twice the 30 s for which Kubernetes' DNS caches an answer by default. */
    private static final long FAST_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(60);

    /** Failed lookups are normal while a container restarts, so only this many in a row are reported. */
    private static final int REPORTED_FAILURES = 5;

    private record Key(String group, String member, String host) {}

    private static final class Lookup {
        String instance = "";
        long restartedNanos;
        long startedNanos;
        boolean running;
        volatile int failures;

        Lookup(long nowNanos) {
            restartedNanos = nowNanos;
            startedNanos = nowNanos - INTERVAL_NANOS;
        }
    }

    /** Discards lookups after {@link #close}, which the decision thread may outlive. */
    private final ExecutorService threads = new ThreadPoolExecutor(
            THREADS,
            THREADS,
            0,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            DaemonThreads.factory("member-resolver"),
            new ThreadPoolExecutor.DiscardPolicy());

    private final Map<Key, Lookup> lookups = new ConcurrentHashMap<>();
    private final Map<Key, SortedSet<String>> results = new ConcurrentHashMap<>();
    private final List<Key> namedMembers = new ArrayList<>();
    private Map<String, Group> scannedGroups = Map.of();
    private long scannedNanos;

    MemberNameResolver(long nowNanos) {
        this.scannedNanos = nowNanos;
    }

    /** Passes the finished lookups to the arbiter, and starts those that are due. Does not block. */
    void tick(Arbiter arbiter, long nowNanos) {
        for (Key key : List.copyOf(results.keySet())) {
            finish(arbiter, key, Objects.requireNonNull(results.remove(key)));
        }
        if (nowNanos - scannedNanos < SCAN_NANOS) {
            return;
        }
        scannedNanos = nowNanos;
        ClusterState state = arbiter.state();
        lookups.entrySet()
                .removeIf(entry ->
                        !entry.getValue().running && !(arbiter.isLeader() && isRecorded(state, entry.getKey())));
        if (!arbiter.isLeader()) {
            return;
        }
        for (Key key : namedMembers(state)) {
            startIfDue(key, arbiter.reportsOf(key.group()).get(key.member()), nowNanos);
        }
    }

    /** The members whose names the leader resolves. Scans the fleet only after a group has changed. */
    @SuppressWarnings("ReferenceEquality") // states share the map until then, and equals would scan it
    private List<Key> namedMembers(ClusterState state) {
        if (state.groups() != scannedGroups) {
            scannedGroups = state.groups();
            namedMembers.clear();
            for (Group group : state.groups().values()) {
                for (Member member : group.members().values()) {
                    if (group.isResolvedByLeader(member.name())) {
                        namedMembers.add(new Key(
                                group.name(), member.name(), member.address().host()));
                    }
                }
            }
        }
        return namedMembers;
    }

    private static boolean isRecorded(ClusterState state, Key key) {
        Group group = state.group(key.group());
        Member member = group == null ? null : group.members().get(key.member());
        return member != null && member.address().host().equals(key.host());
    }

    private void startIfDue(Key key, @Nullable ReceivedReport lastReport, long nowNanos) {
        Lookup lookup = lookups.computeIfAbsent(key, _ -> new Lookup(nowNanos));
        if (lastReport != null && !lastReport.report().instance().equals(lookup.instance)) {
            lookup.instance = lastReport.report().instance();
            lookup.restartedNanos = nowNanos;
        }
        long intervalNanos =
                nowNanos - lookup.restartedNanos < FAST_PERIOD_NANOS ? FAST_INTERVAL_NANOS : INTERVAL_NANOS;
        if (!lookup.running && nowNanos - lookup.startedNanos >= intervalNanos) {
            lookup.running = true;
            lookup.startedNanos = nowNanos;
            threads.execute(() -> results.put(key, resolve(key.host())));
        }
    }

    /** The host's addresses; empty if the lookup fails. */
    private static SortedSet<String> resolve(String host) {
        TreeSet<String> addresses = new TreeSet<>();
        try {
            for (InetAddress address : InetAddress.getAllByName(host)) {
                // No client can use a wildcard, or an IPv6 address that is valid on one interface of this host.
                if (!address.isAnyLocalAddress() && address.getHostAddress().indexOf('%') < 0) {
                    addresses.add(NetUtil.toAddressString(address));
                }
            }
        } catch (UnknownHostException e) {
            LOG.debug("cannot resolve {}", host, e);
        }
        while (addresses.size() > MAX_ADDRESSES) {
            addresses.pollLast();
        }
        return addresses;
    }

    private void finish(Arbiter arbiter, Key key, SortedSet<String> addresses) {
        Lookup lookup = Objects.requireNonNull(lookups.get(key));
        lookup.running = false;
        lookup.failures = addresses.isEmpty() ? Math.min(REPORTED_FAILURES, lookup.failures + 1) : 0;
        arbiter.onHostResolved(key.group(), key.host(), addresses);
    }

    /** The members of the group whose logged addresses may be outdated, because their names no longer resolve. */
    List<Problem> problems(@Nullable Group group) {
        List<Problem> problems = new ArrayList<>();
        if (group == null) {
            return problems;
        }
        for (Member member : group.members().values()) {
            String host = member.address().host();
            Lookup lookup = lookups.get(new Key(group.name(), member.name(), host));
            // The DNS records report a member that never had an address.
            if (lookup != null && lookup.failures == REPORTED_FAILURES && group.hasIpAddress(member.name())) {
                problems.add(Problem.warning(
                                ProblemCode.MEMBER_WITHOUT_IP_ADDRESS,
                                "The leader cannot resolve " + host + ", so the member keeps its last address, "
                                        + String.join(", ", group.hostsOf(member.name())) + ".",
                                "Check the name's record, and the resolver on the masters' hosts.")
                        .withSubject(member.name()));
            }
        }
        return problems;
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
