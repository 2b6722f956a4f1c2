package org.haarbiter.testkit.server;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.Shell;

/**
 * A RocketMQ deployment with a name server, an embedded controller and brokers. The controller elects the master
 * broker, and a message is acknowledged once all in-sync brokers have it. All processes run on one host.
 * Thread-safe.
 */
public final class RocketMq implements AutoCloseable {
    private static final int NAME_SERVER_PORT = 19_876;
    private static final int CONTROLLER_PORT = 19_878;
    private static final int FIRST_BROKER_PORT = 19_911;
    private static final int PORTS_PER_BROKER = 20;
    private static final int BROKERS = 2;
    private static final Pattern MASTER = Pattern.compile("#MasterAddr\\s+[\\d.]+:(\\d+)");
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    private final Path workDir;
    private final Host host;
    private final String address;
    private final Path libraries;
    private final ChildProcess nameServerProcess;
    private final List<ChildProcess> brokers = new ArrayList<>();

    /** Prepares RocketMQ without starting anything. All files go into the given directory. */
    public RocketMq(Path workDir, Host host) throws IOException {
        this(workDir, host, "127.0.0.1", BROKERS);
    }

    /** The same with 1 or more brokers, which clients on other hosts reach at this IP address. */
    public RocketMq(Path workDir, Host host, String address, int brokerCount) throws IOException {
        this.address = address;
        this.workDir = Files.createDirectories(workDir);
        this.host = host;
        this.libraries = ServerBinaries.rocketMq();
        Files.writeString(workDir.resolve("names.conf"), """
                listenPort=%d
                enableControllerInNamesrv=true
                controllerDLegerGroup=controllers
                controllerDLegerPeers=n0-%s:%d
                controllerDLegerSelfId=n0
                controllerStorePath=%s
                scanNotActiveBrokerInterval=500
                enableElectUncleanMaster=false
                """.formatted(
                        NAME_SERVER_PORT, address, CONTROLLER_PORT, workDir.resolve("controller")));
        this.nameServerProcess = process(
                "names", 96, 64, "org.apache.rocketmq.namesrv.NamesrvStartup", "-c", workDir.resolve("names.conf"));
        for (int i = 1; i <= brokerCount; i++) {
            Path store = workDir.resolve("broker-" + i);
            int port = FIRST_BROKER_PORT + PORTS_PER_BROKER * (i - 1);
            Files.writeString(workDir.resolve("broker-" + i + ".conf"), """
                    brokerClusterName=testkit
                    brokerName=broker-a
                    brokerId=-1
                    namesrvAddr=%s:%d
                    enableControllerMode=true
                    controllerAddr=%s:%d
                    brokerIP1=%s
                    brokerIP2=%s
                    listenPort=%d
                    haListenPort=%d
                    storePathRootDir=%s
                    storePathCommitLog=%s/commitlog
                    storePathEpochFile=%s/epoch
                    storePathBrokerIdentity=%s/identity
                    allAckInSyncStateSet=true
                    brokerHeartbeatInterval=300
                    controllerHeartBeatTimeoutMills=2000
                    syncBrokerMetadataPeriod=1000
                    syncControllerMetadataPeriod=1000
                    mappedFileSizeCommitLog=67108864
                    mappedFileSizeConsumeQueue=600000
                    maxIndexNum=20000
                    maxHashSlotNum=5000
                    timerWheelEnable=false
                    diskMaxUsedSpaceRatio=95
                    """.formatted(
                            address,
                            NAME_SERVER_PORT,
                            address,
                            CONTROLLER_PORT,
                            address,
                            address,
                            port,
                            port + 5,
                            store,
                            store,
                            store,
                            store));
            brokers.add(process(
                    "broker-" + i,
                    192,
                    192,
                    "org.apache.rocketmq.broker.BrokerStartup",
                    "-c",
                    workDir.resolve("broker-" + i + ".conf")));
        }
    }

    private List<String> javaCommand(int heapMegabytes, int directMegabytes, String main, Object... arguments) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx" + heapMegabytes + "m",
                "-XX:MaxDirectMemorySize=" + directMegabytes + "m",
                "--add-opens=java.base/java.lang=ALL-UNNAMED",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                // Skip bytecode verification, only to speed up startup.
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:-BytecodeVerificationRemote",
                "-Duser.home=" + workDir,
                "-Drocketmq.home.dir=" + workDir,
                "-cp",
                libraries + "/*",
                main));
        for (Object argument : arguments) {
            command.add(argument.toString());
        }
        return command;
    }

    private ChildProcess process(String name, int heap, int direct, String main, Object... arguments) {
        return new ChildProcess(
                "rocketmq-" + name, host, javaCommand(heap, direct, main, arguments), workDir.resolve(name + ".log"));
    }

    /** Starts the name server and the brokers, and waits until a master broker is elected. */
    public void start() throws IOException {
        launch();
        ChildProcess _ = awaitMaster();
    }

    /** Starts the name server and the brokers without waiting for a master; {@link #awaitMaster} waits for one. */
    public void launch() throws IOException {
        nameServerProcess.start();
        awaitPort(CONTROLLER_PORT);
        for (ChildProcess broker : brokers) {
            broker.start();
        }
    }

    private void awaitPort(int port) throws IOException {
        Polling.await("RocketMQ listens on port " + port, TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .ignoreExceptions()
                .until(() -> host.call(() -> {
                    try (Socket socket = new Socket()) {
                        socket.connect(new InetSocketAddress(address, port), 500);
                        return true;
                    }
                }));
    }

    /** Returns the name server's address, which clients use to discover brokers. */
    public HostPort nameServer() {
        return new HostPort(address, NAME_SERVER_PORT);
    }

    /** Creates a topic with the command documented in docs/how-to/elasticsearch.md. */
    public void createTopic(String name) throws IOException {
        String output = admin("updateTopic", "-n", nameServer().toString(), "-c", "testkit", "-t", name);
        if (!output.contains("success")) {
            throw new IOException("RocketMQ did not create the topic " + name + ": " + output);
        }
    }

    private String admin(String... arguments) throws IOException {
        List<String> command = new ArrayList<>(host.commandPrefix());
        command.addAll(javaCommand(64, 64, "org.apache.rocketmq.tools.command.MQAdminStartup", (Object[]) arguments));
        return Shell.run(command, "");
    }

    /** Waits for the brokers' first start. Unlike {@link #awaitMaster}, it does not start a JVM for each attempt. */
    public void awaitBrokers() {
        for (int i = 1; i <= brokers.size(); i++) {
            Path log = workDir.resolve("broker-" + i + ".log");
            Polling.await(log + " reports a successful start", TIMEOUT)
                    .pollInterval(Duration.ofMillis(250))
                    .until(() -> Files.readString(log).contains("boot success"));
        }
    }

    /** Waits until a master broker is elected and returns its process. */
    public ChildProcess awaitMaster() throws IOException {
        String output = Polling.await("RocketMQ has a master broker", TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .until(
                        () -> admin("getSyncStateSet", "-a", address + ":" + CONTROLLER_PORT, "-b", "broker-a"),
                        MASTER.asPredicate());
        String port = MASTER.matcher(output).results().findFirst().orElseThrow().group(1);
        return brokers.get((Integer.parseInt(port) - FIRST_BROKER_PORT) / PORTS_PER_BROKER);
    }

    @Override
    public void close() throws IOException {
        for (ChildProcess broker : brokers) {
            broker.close();
        }
        nameServerProcess.close();
    }
}
