package org.haarbiter.master.admin;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.master.admin.AdminException.Kind;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the status of other arbiter clusters for the console. This master uses its own identity, which needs only the
 * viewer role there. Thread-safe.
 *
 * <p>It uses the connection code of {@link LeaderProxy}, not {@code JsonHttpClient}, because it presents this master's
 * current certificate and passes the compressed body through without parsing it.
 */
final class RemoteClusterClient {
    /** How long all callers share one response. */
    private static final long CACHE_TTL_NANOS = 1_000_000_000;

    private final Supplier<Map<String, List<HostPort>>> configured;
    private final Map<List<HostPort>, Cluster> clusters = new ConcurrentHashMap<>();
    private final @Nullable TlsContext tls;

    /** A cluster's response, or the reason why there is none. */
    private record FetchResult(long fetchedNanos, @Nullable Reply reply, String problem) {}

    private static final class Cluster {
        final ReentrantLock fetchLock = new ReentrantLock();

        /** The master that last responded comes first. Guarded by {@code fetchLock}. */
        final List<HostPort> masters;

        volatile FetchResult last =
                new FetchResult(Ticker.SYSTEM.nanos() - CACHE_TTL_NANOS, null, "the first request is in progress");

        Cluster(List<HostPort> masters) {
            this.masters = new ArrayList<>(masters);
        }
    }

    RemoteClusterClient(Supplier<Map<String, List<HostPort>>> configured, @Nullable TlsContext tls) {
        this.configured = configured;
        this.tls = tls;
    }

    /**
     * Returns the cluster's {@code /v1/status}, gzip-compressed. One thread fetches at a time; the others get the
     * previous response.
     */
    Reply status(String name) throws AdminException {
        Map<String, List<HostPort>> current = configured.get();
        List<HostPort> masters = current.get(name);
        if (masters == null) {
            throw AdminException.notFound("no cluster '" + name + "' (console.clusters has " + current.keySet() + ")");
        }
        clusters.keySet().retainAll(current.values());
        Cluster cluster = clusters.computeIfAbsent(masters, Cluster::new);
        if (Ticker.SYSTEM.nanos() - cluster.last.fetchedNanos() >= CACHE_TTL_NANOS && cluster.fetchLock.tryLock()) {
            try {
                cluster.last = fetch(cluster.masters);
            } finally {
                cluster.fetchLock.unlock();
            }
        }
        FetchResult last = cluster.last;
        if (last.reply() == null) {
            throw new AdminException(Kind.TIMEOUT, last.problem());
        }
        return last.reply();
    }

    private FetchResult fetch(List<HostPort> masters) {
        List<String> problems = new ArrayList<>();
        for (HostPort master : List.copyOf(masters)) {
            HttpURLConnection connection = null;
            try {
                connection = LeaderProxy.open(tls, master, RouteTable.STATUS_PATH);
                connection.setRequestProperty(LeaderProxy.PROXY_HEADER, "1");
                connection.setRequestProperty("Accept-Encoding", "gzip");
                int status = connection.getResponseCode();
                if (status == 200) {
                    return new FetchResult(Ticker.SYSTEM.nanos(), LeaderProxy.readReply(connection, status), "");
                }
                problems.add(master
                        + (status == 401 || status == 403
                                ? " denies this master access (give this master's certificate the viewer role there)"
                                : status == Kind.NO_LEADER.status() ? " has no leader" : " returned status " + status));
            } catch (IOException e) {
                problems.add(master + " does not respond: " + ErrorText.of(e));
            } finally {
                if (connection != null) {
                    connection.disconnect();
                }
            }
            masters.remove(master);
            masters.add(master);
        }
        return new FetchResult(Ticker.SYSTEM.nanos(), null, String.join("; ", problems));
    }
}
