package org.haarbiter.agent.process;

import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The sockets on which a process can still get or answer a request.
 *
 * @param listening true if it has a TCP listener, or a Unix domain listener with a name
 * @param remotePorts the remote port of each TCP connection in either direction, by its inode
 * @param unixConnections the number of connections that it has accepted on Unix domain sockets
 */
public record ServingSockets(boolean listening, Map<Integer, Integer> remotePorts, int unixConnections) {
    public boolean isEmpty() {
        return !listening && remotePorts.isEmpty() && unixConnections == 0;
    }

    /** The inodes of the TCP connections with other remote ports than these. */
    public Set<Integer> tcpConnectionsExcept(Set<Integer> ports) {
        return remotePorts.keySet().stream()
                .filter(inode -> !ports.contains(remotePorts.get(inode)))
                .collect(Collectors.toSet());
    }
}
