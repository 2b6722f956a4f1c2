package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import javax.net.ssl.SSLSocketFactory;
import org.haarbiter.testkit.Host;
import org.jspecify.annotations.Nullable;

/** What a test adds to each master and agent of a {@link TestCluster}. The defaults add nothing. */
public interface DaemonSetup {
    /** Adds nothing. */
    DaemonSetup NONE = new DaemonSetup() {};

    /** Makes the masters save a snapshot after every ten log entries. */
    DaemonSetup FREQUENT_SNAPSHOTS = new DaemonSetup() {
        @Override
        public List<String> environment(Daemon daemon) {
            return List.of("HA_ARBITER_JAVA_OPTIONS=-Dhaarbiter.test.snapshotEveryEntries=10 "
                    + System.getenv().getOrDefault("HA_ARBITER_JAVA_OPTIONS", ""));
        }
    };

    /** A master or an agent, the IP address on which it listens, and the directory of its files. */
    record Daemon(boolean master, String name, Host host, String address, Path directory) {}

    /**
     * Creates the files that the process needs before its first start, and returns further lines of its configuration.
     */
    default String prepare(Daemon daemon) throws IOException {
        return "";
    }

    /** The environment variables of the process, each as {@code NAME=VALUE}. */
    default List<String> environment(Daemon daemon) {
        return List.of();
    }

    /** Creates sockets with an admin's certificate; null if the masters have no TLS. */
    default @Nullable SSLSocketFactory adminSockets() {
        return null;
    }
}
