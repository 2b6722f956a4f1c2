package org.haarbiter.testkit;

import java.nio.file.Path;
import java.util.List;
import org.haarbiter.common.model.HostPort;

/**
 * The plan of a database server.
 *
 * @param name the name for messages and file names; unique in the work directory
 * @param address the address to which clients connect; in 127.0.0.0/8
 * @param adminPort the port that stays open when there are too many connections, on the same address
 * @param serverId the server's number in replication; unique in its group
 * @param workDir the work directory. All files of the server go into {@code work/name}, which is created
 * @param host the host on which the server runs
 * @param settings further lines of the configuration, such as {@code max_connections=50}
 */
public record ServerSpec(
        String name, HostPort address, int adminPort, int serverId, Path workDir, Host host, List<String> settings) {

    /** Copies the list. */
    public ServerSpec {
        settings = List.copyOf(settings);
    }

    /** The plan of a server on this machine, with an admin port 10 000 above the address's port. */
    public static ServerSpec of(String name, HostPort address, int serverId, Path workDir) {
        int port = address.port();
        int adminPort = port <= 55_535 ? port + 10_000 : port - 10_000;
        return new ServerSpec(name, address, adminPort, serverId, workDir, Host.local(), List.of());
    }

    /** A copy of this plan on another host. */
    public ServerSpec withHost(Host newHost) {
        return new ServerSpec(name, address, adminPort, serverId, workDir, newHost, settings);
    }

    /** A copy of this plan with other further settings. */
    public ServerSpec withSettings(List<String> lines) {
        return new ServerSpec(name, address, adminPort, serverId, workDir, host, lines);
    }

    Path directory() {
        return workDir.resolve(name);
    }
}
