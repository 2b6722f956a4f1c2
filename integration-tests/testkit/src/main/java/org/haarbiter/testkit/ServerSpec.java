package org.haarbiter.testkit;

import java.nio.file.Path;
import java.util.List;
import org.haarbiter.common.model.HostPort;

/**
 * The specification of a database server.
 *
 * @param name the name used in messages and file names; unique in the work directory
 * @param address the address to which clients connect; in 127.0.0.0/8
 * @param adminPort the administrative port on the same address, which stays usable when the connection limit is reached
 * @param serverId the replication server ID; unique in the group
 * @param workDir the work directory. All files of the server go into {@code workDir/name}, which is created
 * @param host the host on which the server runs
 * @param settings additional configuration lines, such as {@code max_connections=50}
 */
public record ServerSpec(
        String name, HostPort address, int adminPort, int serverId, Path workDir, Host host, List<String> settings) {

    public ServerSpec {
        settings = List.copyOf(settings);
    }

    /**
     * Creates a spec for a local server. The admin port is the client port plus 10,000, or minus 10,000 if that would
     * be out of range.
     */
    public static ServerSpec of(String name, HostPort address, int serverId, Path workDir) {
        int port = address.port();
        int adminPort = port <= 55_535 ? port + 10_000 : port - 10_000;
        return new ServerSpec(name, address, adminPort, serverId, workDir, Host.local(), List.of());
    }

    /** Returns a copy with the given host. */
    public ServerSpec withHost(Host newHost) {
        return new ServerSpec(name, address, adminPort, serverId, workDir, newHost, settings);
    }

    /** Returns a copy with the additional configuration lines replaced. */
    public ServerSpec withSettings(List<String> lines) {
        return new ServerSpec(name, address, adminPort, serverId, workDir, host, lines);
    }

    Path directory() {
        return workDir.resolve(name);
    }
}
