package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SocketTableTest {
    @Test
    void findsOwnTcpListener() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Set<Integer> inodes =
                    SocketTable.descriptors((int) ProcessHandle.current().pid()).keySet();
            assertThat(SocketTable.tcpListeners(Path.of("/proc/net")))
                    .filteredOn(listener -> listener.address().equals(server.getLocalSocketAddress()))
                    .singleElement()
                    .satisfies(listener -> {
                        assertThat(inodes).contains(listener.inode());
                        assertThat(listener.uid()).isEqualTo(Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
                    });
        }
    }

    @Test
    void readsOnlyNamedUnixListeners(@TempDir Path directory) throws Exception {
        Files.writeString(directory.resolve("unix"), """
                Num       RefCount Protocol Flags    Type St Inode Path
                0000000000000000: 00000002 00000000 00010000 0001 01   812 /run/my server/mysqld.sock
                0000000000000000: 00000003 00000000 00000000 0001 03 20001 /run/my server/mysqld.sock
                0000000000000000: 00000002 00000000 00010000 0001 01 20002
                a path with 00010000 after a break /mysqld.sock
                """);
        assertThat(SocketTable.unixListeners(directory))
                .containsExactly(new SocketTable.UnixListener("/run/my server/mysqld.sock", 812));
    }
}
