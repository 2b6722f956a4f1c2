package org.haarbiter.testkit.cluster;

import java.io.IOException;
import org.haarbiter.testkit.DatabaseServer;

/** A fault that is injected into the primary. */
public enum Fault {
    /** SIGKILL. */
    KILL,
    /** SIGSTOP: connects still succeed, nothing is answered. */
    HANG,
    /** The primary's host is cut off from everything. */
    PARTITION,
    /** No fault: an operator moves the primary while it is well. */
    SWITCHOVER;

    /** Injects this fault into the primary. */
    void inject(TestCluster cluster, HaSystem system, DatabaseServer primary) throws IOException {
        switch (this) {
            case KILL -> primary.kill9();
            case HANG -> primary.freeze();
            case PARTITION -> cluster.servers().setIsolated(primary.name(), true);
            case SWITCHOVER -> system.switchOver();
        }
    }

    /** Ends this fault: the server is back, in whatever state its HA system left it. */
    void heal(TestCluster cluster, DatabaseServer server) throws IOException {
        switch (this) {
            case KILL -> {}
            case HANG -> server.thaw();
            case PARTITION -> cluster.servers().setIsolated(server.name(), false);
            case SWITCHOVER -> {
                return;
            }
        }
        if (!server.isAlive()) {
            server.restart();
        }
    }

    /** The fault's name, as commands write it. */
    public String label() {
        return name().toLowerCase(java.util.Locale.ROOT);
    }
}
