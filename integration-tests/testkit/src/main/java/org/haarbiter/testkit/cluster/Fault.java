package org.haarbiter.testkit.cluster;

import java.io.IOException;
import org.haarbiter.testkit.server.DatabaseServer;

/** A fault that is injected into the primary. */
public enum Fault {
    /** SIGKILL. */
    KILL,
    /** SIGSTOP: TCP connects still succeed, but the server does not respond. */
    HANG,
    /** The primary's host is isolated from all other hosts. */
    PARTITION,
    /**
     * The primary's host loses power: its server, its agent and its unsynced pages are gone, and no connection is
     * reset.
     */
    POWER_LOSS,
    /** Not a fault: an operator switches over from a healthy primary. */
    SWITCHOVER;

    /** Injects this fault into the primary. */
    public void inject(TestCluster cluster, HaSystem system, DatabaseServer primary) throws IOException {
        switch (this) {
            case KILL -> primary.kill9();
            case HANG -> primary.freeze();
            case PARTITION -> cluster.servers().setIsolated(primary.name(), true);
            case POWER_LOSS -> {
                cluster.servers().setIsolated(primary.name(), true);
                cluster.agent(primary.name()).kill9();
                primary.kill9();
                cluster.disks().powerOff(primary.name());
            }
            case SWITCHOVER -> system.switchOver();
        }
    }

    /** Heals this fault, and restarts the server if it is not running. Its role is left to the HA system. */
    public void heal(TestCluster cluster, DatabaseServer server) throws IOException {
        switch (this) {
            case KILL -> {}
            case HANG -> server.thaw();
            case PARTITION -> cluster.servers().setIsolated(server.name(), false);
            case POWER_LOSS -> {
                cluster.disks().powerOn(server.name());
                cluster.servers().setIsolated(server.name(), false);
                cluster.agent(server.name()).start();
            }
            case SWITCHOVER -> {
                return;
            }
        }
        if (!server.isAlive()) {
            server.restart();
        }
    }

    /** True if each server needs a network namespace of its own. */
    public boolean needsSeparateHosts() {
        return this == PARTITION || this == POWER_LOSS;
    }

    /** Returns the name used on the command line. */
    public String label() {
        return name().toLowerCase(java.util.Locale.ROOT).replace('_', '-');
    }
}
