package org.haarbiter.testkit.server;

import java.nio.file.Path;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;

/**
 * The specification of a database server.
 *
 * @param name the name used in messages and file names; unique in the work directory
 * @param address the address to which clients connect; in 127.0.0.0/8
 * @param serverId the replication server ID; unique in the group
 * @param workDir the work directory. All files of the server go into {@code workDir/name}, which is created
 * @param host the host on which the server runs
 * @param base the settings that {@code settings} override
 * @param settings additional configuration lines, such as {@code max_connections=50}
 */
public record ServerSpec(
        String name,
        HostPort address,
        int serverId,
        Path workDir,
        Host host,
        BaseSettings base,
        List<String> settings) {
    public ServerSpec {
        settings = List.copyOf(settings);
    }

    /** Creates a spec for a local server with {@link BaseSettings#COMPACT}. */
    public static ServerSpec of(String name, HostPort address, int serverId, Path workDir) {
        return new ServerSpec(name, address, serverId, workDir, Host.local(), BaseSettings.COMPACT, List.of());
    }

    /** Returns a copy with the given host. */
    public ServerSpec withHost(Host newHost) {
        return new ServerSpec(name, address, serverId, workDir, newHost, base, settings);
    }

    /** Returns a copy with the given base settings. */
    public ServerSpec withBase(BaseSettings newBase) {
        return new ServerSpec(name, address, serverId, workDir, host, newBase, settings);
    }

    /** Returns a copy with the additional configuration lines replaced. */
    public ServerSpec withSettings(List<String> lines) {
        return new ServerSpec(name, address, serverId, workDir, host, base, lines);
    }

    Path directory() {
        return workDir.resolve(name);
    }
}
