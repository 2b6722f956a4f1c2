package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.process.SqlProcessLocator;
import org.haarbiter.common.join.JoinException;

/** Finds the server on this host, and selects the classes for its engine. */
final class ServerSetups {
    private ServerSetups() {}

    /** The only server of this host that listens on the port; 0 matches every port. */
    static ListeningProcess find(int port) throws IOException, JoinException {
        List<ListeningProcess> servers = new ArrayList<>();
        for (ProcessHandle handle : ProcessHandle.allProcesses().toList()) {
            int pid = (int) handle.pid();
            if (SqlProcessLocator.isServer(pid) || RedisServerSetup.isServer(pid)) {
                servers.add(ListeningProcess.read(pid));
            }
        }
        return select(servers, port);
    }

    static ListeningProcess select(List<ListeningProcess> servers, int port) throws JoinException {
        List<ListeningProcess> matching = servers.stream()
                .filter(server ->
                        port == 0 ? !server.ports().isEmpty() : server.ports().contains(port))
                .toList();
        if (matching.isEmpty()) {
            throw new JoinException("No MySQL, MariaDB or Redis server listens on "
                    + (port == 0 ? "a TCP port" : "port " + port) + " of this host. "
                    + (servers.isEmpty() ? "Start the server first." : "Found: " + servers));
        }
        if (matching.size() > 1) {
            throw new JoinException("Several servers run on this host: " + matching + ". Select one with --port.");
        }
        return matching.get(0);
    }

    /** Logs in as an administrator, and rejects an unsupported server. Changes nothing. */
    static ServerSetup open(ListeningProcess process, HostOptions options) throws IOException, JoinException {
        return RedisServerSetup.isServer(process.pid())
                ? RedisServerSetup.open(process, options)
                : SqlServerSetup.open(process, options);
    }

    static ConfigInstaller installer(AgentLayout layout, JoinedServer server) {
        return server.engine().equals(RedisServerSetup.ENGINE)
                ? new RedisConfigInstaller(Path.of(server.configTarget().get(0)))
                : SqlConfigInstaller.of(layout, server);
    }
}
