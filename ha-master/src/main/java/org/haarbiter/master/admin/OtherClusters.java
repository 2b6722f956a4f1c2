package org.haarbiter.master.admin;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import org.haarbiter.http.HttpPort.Reply;
import org.haarbiter.link.Tls;
import org.haarbiter.master.admin.AdminException.Kind;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the status of other clusters for the console. This master asks in its own name, so the others need only let it view.
 * Any thread.
 */
final class OtherClusters {
    /** All readers get the same answer for so long. */
    private static final long SHARED_NANOS = 1_000_000_000;

    private final Map<String, Cluster> clusters = new TreeMap<>();
    private final @Nullable Tls tls;

    /** A cluster's answer, or else why there is none. */
    private record Asked(long nanos, @Nullable Reply reply, String problem) {}

    private static final class Cluster {
        final ReentrantLock asking = new ReentrantLock();

        /** The master that answered last comes first. Under the lock. */
        final List<Endpoint> masters;

        volatile Asked last = new Asked(Ticker.SYSTEM.nanos() - SHARED_NANOS, null, "it is being asked");

        Cluster(List<Endpoint> masters) {
            this.masters = new ArrayList<>(masters);
        }
    }

    OtherClusters(Map<String, List<Endpoint>> masters, @Nullable Tls tls) {
        masters.forEach((name, addresses) -> clusters.put(name, new Cluster(addresses)));
        this.tls = tls;
    }

    /** The cluster's {@code /v1/status}, packed by gzip. One thread asks it at a time, and the others get the answer before. */
    Reply status(String name) throws AdminException {
        Cluster cluster = clusters.get(name);
        if (cluster == null) {
            throw AdminException.notFound("no cluster '" + name + "' (console.clusters has " + clusters.keySet() + ")");
        }
        if (Ticker.SYSTEM.nanos() - cluster.last.nanos() >= SHARED_NANOS && cluster.asking.tryLock()) {
            try {
                cluster.last = ask(cluster.masters);
            } finally {
                cluster.asking.unlock();
            }
        }
        Asked last = cluster.last;
        if (last.reply() == null) {
            throw new AdminException(Kind.TIMEOUT, last.problem());
        }
        return last.reply();
    }

    private Asked ask(List<Endpoint> masters) {
        List<String> problems = new ArrayList<>();
        for (Endpoint master : List.copyOf(masters)) {
            HttpURLConnection connection = null;
            try {
                connection = Relay.open(tls, master, AdminServer.STATUS);
                connection.setRequestProperty(Relay.WANTED, "1");
                connection.setRequestProperty("Accept-Encoding", "gzip");
                int status = connection.getResponseCode();
                if (status == 200) {
                    return new Asked(Ticker.SYSTEM.nanos(), Relay.reply(connection, status), "");
                }
                problems.add(master
                        + (status == 401 || status == 403
                                ? " doesn't let this master view (give its certificate the role viewer there)"
                                : status == Kind.NO_LEADER.status()
                                        ? " knows no leader"
                                        : " answers with status " + status));
            } catch (IOException e) {
                problems.add(master + " doesn't answer: " + e.getMessage());
            } finally {
                if (connection != null) {
                    connection.disconnect();
                }
            }
            masters.remove(master);
            masters.add(master);
        }
        return new Asked(Ticker.SYSTEM.nanos(), null, String.join("; ", problems));
    }
}
