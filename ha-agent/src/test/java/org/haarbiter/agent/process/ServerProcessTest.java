package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.BufferedReader;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.os.Niceness;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ServerProcessTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    @Test
    void watchReportsKilledProcessOnce() throws Exception {
        Process child = new ProcessBuilder("sleep", "600").start();
        BlockingQueue<String> exits = new ArrayBlockingQueue<>(10);
        try (ProcessWatch watch = new ProcessWatch((instance, reason) -> exits.add(instance + ": " + reason))) {
            ServerProcess process = ServerProcess.of((int) child.pid());
            watch.watch(process);
            watch.recheck();
            assertThat(process.pollExit()).isNull();
            assertThat(process.killProblem()).isNull();
            assertThat(process.pollExit()).isNull();
            assertThat(exits).isEmpty();
            process.kill("a test");
            String exit = exits.poll(10, TimeUnit.SECONDS);
            assertThat(exit)
                    .isEqualTo(process.instance() + ": pid " + child.pid() + " was killed by its agent: a test");
            assertThat(ServerProcess.pidOf(process.instance())).isEqualTo(child.pid());
            watch.recheck();
            child.waitFor();
            watch.recheck();
            assertThat(exits).isEmpty();
            assertThat(process.pollExit()).isNotNull();
        } finally {
            child.destroyForcibly();
        }
    }

    @Test
    void stoppedProcessIsAliveAndKillable() throws Exception {
        Process child = new ProcessBuilder("sh", "-c", "kill -STOP $$").start();
        try (ServerProcess process = ServerProcess.of((int) child.pid())) {
            Eventually.await("the process is stopped", TIMEOUT)
                    .until(() -> Files.readString(Path.of("/proc/" + child.pid() + "/stat"))
                            .contains(") T "));
            assertThat(process.pollExit()).isNull();
            process.kill("a test");
            Eventually.await("the process has exited", TIMEOUT).until(() -> process.pollExit() != null);
        } finally {
            child.destroyForcibly();
        }
    }

    /** The kernel accepts and discards this signal, so the test would do no harm even if it were sent. */
    @Test
    void pidOneIsNotKillable() throws Exception {
        try (ServerProcess init = ServerProcess.of(1)) {
            assertThat(init.killProblem()).returns(ProblemCode.SERVER_NOT_KILLABLE, Problem::code);
            assertThatThrownBy(() -> init.kill("a test"))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("PID 1");
        }
    }

    @Test
    void lowerPrioritySetsMaxNiceness() throws Exception {
        Process child = new ProcessBuilder("sleep", "600").start();
        try (ServerProcess process = ServerProcess.of((int) child.pid())) {
            process.lowerPriority();
            String stat = Files.readString(Path.of("/proc/" + child.pid() + "/stat"));
            // Field 19 in proc(5). Field 2 can contain spaces.
            assertThat(stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[16])
                    .isEqualTo("19");
        } finally {
            child.destroyForcibly();
        }
    }

    @Test
    void lastRestoreEndsPriorityBoostOfProcessAndChild() throws Exception {
        Process parent = new ProcessBuilder("sh", "-c", "read go; sleep 600 & echo $!; wait").start();
        int pid = (int) parent.pid();
        try (ServerProcess process = ServerProcess.of(pid)) {
            int before = Niceness.ofThread(pid);
            boolean raised = process.boostPriority();
            boolean raisedTwice = raised && process.boostPriority();
            Assumptions.assumeTrue(raisedTwice && Niceness.ofThread(pid) < before, "needs CAP_SYS_NICE");
            parent.outputWriter().append("go\n").flush();
            int child = Integer.parseInt(parent.inputReader().readLine());
            process.restorePriority();
            assertThat(List.of(Niceness.ofThread(pid), Niceness.ofThread(child)))
                    .containsOnly(Niceness.boostedFromCaller());
            process.restorePriority();
            assertThat(List.of(Niceness.ofThread(pid), Niceness.ofThread(child)))
                    .containsOnly(before);
        } finally {
            parent.descendants().forEach(ProcessHandle::destroyForcibly);
            parent.destroyForcibly();
        }
    }

    @Test
    void cannotAttachToExitedProcess() throws Exception {
        Process child = new ProcessBuilder("true").start();
        child.waitFor();
        assertThatThrownBy(() -> ServerProcess.of((int) child.pid())).isInstanceOf(IOException.class);
        assertThatThrownBy(() -> ServerProcess.of(0)).hasMessageContaining("pid namespace");
    }

    @Test
    void findsServerByDataDirectoryBeforeItListens(@TempDir Path directory) throws Exception {
        Path program = directory.resolve("mysqld");
        Files.createSymbolicLink(program, Path.of("/bin/sleep").toRealPath());
        SqlProcessLocator locator = new SqlProcessLocator(directory.resolve("sock"), directory);
        // A wrapper script has the server's name among its arguments and may have the same working directory.
        Process other = new ProcessBuilder("sh", "-c", "echo started; read never", program.toString())
                .directory(directory.toFile())
                .start();
        assertThat(other.inputReader().readLine()).isEqualTo("started");
        assertThat(locator.findByDataDirectory()).isEqualTo(-1);
        Process server = new ProcessBuilder(program.toString(), "600")
                .directory(directory.toFile())
                .start();
        try {
            Eventually.await("the locator finds the server", TIMEOUT)
                    .until(() -> locator.findByDataDirectory() == server.pid());
            Path pidFile = Files.writeString(directory.resolve("pid"), other.pid() + "\n");
            assertThat(locator.findByPidFile(pidFile.toString())).isEqualTo(-1);
            Files.writeString(pidFile, server.pid() + "\n");
            assertThat(locator.findByPidFile(pidFile.toString())).isEqualTo(server.pid());
        } finally {
            other.destroyForcibly();
            server.destroyForcibly();
        }
    }

    @Test
    void unixSocketReportsPeerPidAndHonorsDeadline(@TempDir Path directory) throws Exception {
        Path path = directory.resolve("sock");
        assertThatThrownBy(() -> UnixSocket.connect(path)).isInstanceOf(java.nio.file.NoSuchFileException.class);
        try (ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            listener.bind(UnixDomainSocketAddress.of(path));
            try (UnixSocket socket = UnixSocket.connect(path)) {
                assertThat(socket.peerPid())
                        .isEqualTo((int) ProcessHandle.current().pid());
                byte[] bytes = new byte[10];
                long start = System.nanoTime();
                assertThat(socket.read(bytes, 0, 10, start + 20_000_000)).isZero();
                assertThat(System.nanoTime() - start).isBetween(19_000_000L, TIMEOUT.toNanos());
                try (var accepted = listener.accept()) {
                    accepted.write(java.nio.ByteBuffer.wrap(new byte[] {7}));
                    assertThat(socket.read(bytes, 0, 10, System.nanoTime() + TIMEOUT.toNanos()))
                            .isEqualTo(1);
                    assertThat(bytes[0]).isEqualTo((byte) 7);
                }
                assertThatThrownBy(() -> socket.read(bytes, 0, 10, System.nanoTime() + TIMEOUT.toNanos()))
                        .isInstanceOf(java.io.EOFException.class);
            }
        }
        assertThatThrownBy(() -> UnixSocket.connect(path)).isInstanceOf(java.net.ConnectException.class);
    }

    @Test
    void resetsOnlyConnectionsToServerAddress() throws Exception {
        InetAddress serverAddress = InetAddress.getByName("127.66.1.1");
        InetAddress otherAddress = InetAddress.getByName("127.66.1.2");
        try (ServerSocket server = new ServerSocket(0, 50, serverAddress);
                ServerSocket other = new ServerSocket(server.getLocalPort(), 50, otherAddress);
                ConnectionReset reset = new ConnectionReset(new HostPort("127.66.1.1", server.getLocalPort()))) {
            Assumptions.assumeTrue(reset.unavailable() == null, "needs SOCK_DESTROY: " + reset.unavailable());
            List<Socket> clients = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                clients.add(new Socket(serverAddress, server.getLocalPort()));
                server.accept();
            }
            Socket bystander = new Socket(otherAddress, server.getLocalPort());
            Socket bystanderAtServer = other.accept();
            assertThat(reset.count()).isEqualTo(20);
            assertThat(reset.reset()).isEqualTo(20);
            for (Socket client : clients) {
                client.setSoTimeout(10_000);
                assertThatThrownBy(() -> client.getInputStream().read()).hasMessageContaining("reset");
            }
            bystanderAtServer.getOutputStream().write(5);
            assertThat(bystander.getInputStream().read()).isEqualTo(5);
            assertThat(reset.count()).isZero();

            // A new client can connect until the listening sockets are destroyed too.
            try (Socket lateClient = new Socket()) {
                lateClient.connect(new InetSocketAddress(serverAddress, server.getLocalPort()), 10_000);
                assertThat(reset.reset(true, () -> true)).isEqualTo(2);
            }
            assertThatThrownBy(() -> new Socket(serverAddress, server.getLocalPort()))
                    .isInstanceOf(java.net.ConnectException.class);
            bystander.close();
        }
    }

    /**
     * A large server keeps its sockets until its memory is freed. Here a second thread keeps them, for as long as the
     * test needs.
     */
    @Test
    void clientsOfExitingServerAreResetAndRefused() throws Exception {
        Process child = startPython("""
                        import ctypes, socket, sys, threading, time
                        server = socket.create_server(('127.66.1.4', 0))
                        threading.Thread(target=time.sleep, args=(600,)).start()
                        print(server.getsockname()[1], flush=True)
                        client = server.accept()
                        ctypes.CDLL(None).pthread_exit(None)""");
        try {
            HostPort address = new HostPort(
                    "127.66.1.4", Integer.parseInt(child.inputReader().readLine()));
            try (ConnectionReset reset = new ConnectionReset(address);
                    ExitHandler watch = new ExitHandler(address, reset)) {
                Assumptions.assumeTrue(reset.unavailable() == null, "needs SOCK_DESTROY: " + reset.unavailable());
                watch.watch(ServerProcess.of((int) child.pid()));
                try (Socket client = new Socket(address.host(), address.port())) {
                    client.setSoTimeout(30_000);
                    assertThatThrownBy(() -> client.getInputStream().read()).hasMessageContaining("reset");
                }
                assertThatThrownBy(() -> new Socket(address.host(), address.port()))
                        .isInstanceOf(java.net.ConnectException.class);
            }
        } finally {
            child.destroyForcibly();
        }
    }

    /** A supervisor may start the next process immediately. Its sockets must be left alone. */
    @Test
    void successorListenerSurvivesReset() throws Exception {
        InetAddress serverAddress = InetAddress.getByName("127.66.1.3");
        int port;
        try (ServerSocket free = new ServerSocket(0, 50, serverAddress)) {
            port = free.getLocalPort();
        }
        HostPort address = new HostPort("127.66.1.3", port);
        try (ConnectionReset reset = new ConnectionReset(address);
                ExitHandler watch = new ExitHandler(address, reset)) {
            Assumptions.assumeTrue(reset.unavailable() == null, "needs SOCK_DESTROY: " + reset.unavailable());
            Process child = startPython("import socket,time\ns=socket.create_server(('127.66.1.3'," + port
                    + "))\nprint('up',flush=True)\ntime.sleep(600)");
            assertThat(child.inputReader().readLine()).isEqualTo("up");
            watch.watch(ServerProcess.of((int) child.pid()));
            child.destroyForcibly().waitFor();
            try (ServerSocket successor = new ServerSocket(port, 50, serverAddress)) {
                // The reset happens 15 ms after the exit, so this wait covers it many times over.
                Thread.sleep(300);
                try (Socket client = new Socket(serverAddress, port)) {
                    assertThat(successor.accept().getPort()).isEqualTo(client.getLocalPort());
                }
            }
        }
    }

    @Test
    void wildcardListenerMatchesAllAddresses() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 50, Inet4Address.getByName("0.0.0.0"));
                ConnectionReset reset = new ConnectionReset(new HostPort("127.66.1.1", server.getLocalPort()))) {
            Assumptions.assumeTrue(reset.unavailable() == null, "needs SOCK_DESTROY: " + reset.unavailable());
            try (Socket one = new Socket("127.66.1.1", server.getLocalPort());
                    Socket two = new Socket("127.66.1.9", server.getLocalPort())) {
                assertThat(reset.count()).isEqualTo(2);
                assertThat(one.isConnected() && two.isConnected()).isTrue();
            }
        }
    }

    @Test
    void resetIsUnavailableWithoutCapability() throws Exception {
        List<String> command = new ArrayList<>();
        if ("root".equals(System.getProperty("user.name"))) {
            command.addAll(List.of("setpriv", "--bounding-set=-net_admin", "--inh-caps=-net_admin"));
        }
        command.addAll(List.of(
                System.getProperty("java.home") + "/bin/java",
                "-cp",
                System.getProperty("java.class.path"),
                ResetSupportMain.class.getName()));
        Process child = new ProcessBuilder(command).redirectErrorStream(true).start();
        assertThat(child.inputReader().lines())
                .anyMatch(line -> line.contains("The agent cannot reset client connections"));
    }

    /** Prints why its process cannot reset connections. */
    static final class ResetSupportMain {
        private ResetSupportMain() {}

        public static void main(String[] arguments) {
            try (ConnectionReset reset = new ConnectionReset(new HostPort("127.66.1.1", 3306))) {
                System.out.println(reset.unavailable());
            }
        }
    }

    @Test
    void unknownHostMakesResetUnavailable() {
        try (ConnectionReset reset = new ConnectionReset(new HostPort("no-such-host.invalid", 3306))) {
            assertThat(reset.unavailable())
                    .returns(ProblemCode.CONNECTION_RESET_UNAVAILABLE, Problem::code)
                    .asString()
                    .contains("no-such-host.invalid");
            assertThat(reset.reset(true, () -> true)).isEqualTo(-1);
        }
    }

    @Test
    void detectsExitOfLargeProcessBeforeMemoryIsFreed() throws Exception {
        // On a busy machine the exit watcher is sometimes scheduled after the pipe reader, but not every time.
        int lateDetections = 0;
        while (!isDetectedBeforeMemoryIsFreed()) {
            lateDetections++;
            assertThat(lateDetections)
                    .as("consecutive exits that were detected late")
                    .isLessThan(5);
        }
    }

    @Test
    void processAgeIncludesJvmStartup() throws Exception {
        long jvmMillis = ManagementFactory.getRuntimeMXBean().getUptime();
        assertThat(ProcessTable.ageMillis((int) ProcessHandle.current().pid()))
                .isBetween(jvmMillis - 20, jvmMillis + 60_000);
    }

    /** Starts the script, or skips the test if Python is not installed. */
    private static Process startPython(String script) {
        try {
            return new ProcessBuilder("python3", "-c", script).start();
        } catch (IOException e) {
            return Assumptions.abort("needs python3: " + e.getMessage());
        }
    }

    private static boolean isDetectedBeforeMemoryIsFreed() throws Exception {
        String script = "import mmap,sys,time\nm=mmap.mmap(-1,300*1024*1024)\n"
                + "for i in range(0,len(m),4096): m[i]=1\nprint('up',flush=True)\ntime.sleep(600)";
        Process child = startPython(script);
        BlockingQueue<Long> exits = new ArrayBlockingQueue<>(10);
        try (BufferedReader output = child.inputReader();
                ProcessWatch watch = new ProcessWatch((instance, reason) -> exits.add(System.nanoTime()))) {
            assertThat(output.readLine()).isEqualTo("up");
            ServerProcess process = ServerProcess.of((int) child.pid());
            watch.watch(process);
            long killedNanos = System.nanoTime();
            process.kill("a test");
            Long detectedNanos = exits.poll(10, TimeUnit.SECONDS);
            assertThat(detectedNanos).isNotNull();
            assertThat(output.read()).isEqualTo(-1);
            long pipeClosedNanos = System.nanoTime();
            System.out.printf(
                    "300 MB process: noticed after %d us (%s), its pipe ended after %d us%n",
                    (detectedNanos - killedNanos) / 1_000,
                    process.exitReason(),
                    (pipeClosedNanos - killedNanos) / 1_000);
            return detectedNanos <= pipeClosedNanos;
        } finally {
            child.destroyForcibly();
        }
    }
}
