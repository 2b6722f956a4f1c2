package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.Shell;
import org.jspecify.annotations.Nullable;

/** The base class of database servers that run as a child process in their own directory. */
public abstract class ChildServer implements DatabaseServer {

    private static final int MAX_SOCKET_PATH = 107;

    private final ServerSpec spec;
    private final int restartCode;
    private volatile ChildProcess process;

    /**
     * Creates a server that isn't started yet.
     *
     * @param command the command that starts the server with the file that {@link #configuration(ServerSpec)} names
     * @param restartCode the exit code after which the server is started again; 0 for never
     */
    ChildServer(ServerSpec spec, List<String> command, int restartCode) {
        this.spec = spec;
        this.restartCode = restartCode;
        this.process = newProcess(command);
        if (socket().toString().length() > MAX_SOCKET_PATH) {
            throw new IllegalArgumentException("work directory of " + spec.name() + ": " + spec.workDir()
                    + " is too long to contain a Unix socket (the socket path must be shorter than " + MAX_SOCKET_PATH
                    + " characters)");
        }
    }

    private ChildProcess newProcess(List<String> command) {
        return new ChildProcess(
                spec.name(),
                spec.host(),
                command,
                spec.directory().resolve("output.log"),
                new ChildProcess.Supervision(restartCode, startRequestFile(spec)));
    }

    /** Shuts the server down, writes its configuration file again, and starts another command on the same data. */
    void restartWith(List<String> command) throws IOException {
        process.terminate();
        process.awaitExit(Duration.ofMinutes(2));
        process.close();
        Files.writeString(configuration(spec), configuration(), StandardCharsets.UTF_8);
        process = newProcess(command);
        process.start();
    }

    static Path configuration(ServerSpec spec) {
        return spec.directory().resolve("server.cnf").toAbsolutePath();
    }

    static Path startRequestFile(ServerSpec spec) {
        return spec.directory().resolve("start-requested").toAbsolutePath();
    }

    /** The contents of the configuration file. */
    abstract String configuration();

    /** Initializes the data directory. */
    abstract void createDataDir() throws IOException;

    /**
     * Probes the server as root.
     *
     * @return the reason why the server is not ready yet; null if it is ready
     * @throws IOException if the server will never become ready
     */
    abstract @Nullable Exception checkReady() throws IOException;

    /** The server's process. An upgrade replaces it. */
    public ChildProcess process() {
        return process;
    }

    ServerSpec spec() {
        return spec;
    }

    @Override
    public String name() {
        return spec.name();
    }

    @Override
    public HostPort address() {
        return spec.address();
    }

    @Override
    public Path socket() {
        return spec.directory().resolve("sock").toAbsolutePath();
    }

    @Override
    public Path dataDir() {
        return spec.directory().resolve("data").toAbsolutePath();
    }

    @Override
    public Path errorLog() {
        return spec.directory().resolve("error.log").toAbsolutePath();
    }

    @Override
    public long pid() {
        return process.pid();
    }

    @Override
    public boolean isAlive() {
        return process.isAlive();
    }

    @Override
    public void start() throws IOException {
        initialize();
        process.start();
    }

    /** Creates the data directory and the configuration file, unless the directory exists. */
    public void initialize() throws IOException {
        if (!Files.isDirectory(dataDir())) {
            Files.createDirectories(spec.directory());
            createDataDir();
            Files.writeString(configuration(spec), configuration(), StandardCharsets.UTF_8);
        }
    }

    @Override
    public void restart() throws IOException {
        process.kill9();
        process.awaitExit(Duration.ofSeconds(60));
        process.start();
    }

    @Override
    public void startEmpty() throws IOException {
        process.kill9();
        process.awaitExit(Duration.ofSeconds(60));
        deleteData();
        start();
    }

    /**
     * Deletes the data directory, with retries: an agent's disk canary may write its file into the directory meanwhile.
     */
    private void deleteData() throws IOException {
        for (int attempt = 1; Files.exists(dataDir()); attempt++) {
            try {
                Shell.run(List.of("rm", "-rf", dataDir().toString()), "");
            } catch (IOException e) {
                if (attempt == 10) {
                    throw e;
                }
            }
        }
    }

    @Override
    public void kill9() {
        process.kill9();
    }

    @Override
    public void terminate() {
        process.terminate();
    }

    @Override
    public void freeze() {
        process.freeze();
    }

    @Override
    public void thaw() {
        process.thaw();
    }

    @Override
    public void awaitExit(Duration timeout) throws IOException {
        process.awaitExit(timeout);
    }

    @Override
    public void awaitReady(Duration timeout) throws IOException {
        AtomicReference<@Nullable Exception> reason = new AtomicReference<>();
        boolean finished = Polling.becomesTrue(timeout, Duration.ofMillis(50), () -> {
            reason.set(checkReady());
            return reason.get() == null || !process.isAlive();
        });
        if (reason.get() != null) {
            throw new IOException(
                    name() + " at " + address()
                            + (finished ? " exited" : " does not respond after " + timeout.toMillis() + " ms")
                            + ". Its log ends with:\n" + process.logTail() + ChildProcess.tail(errorLog()),
                    reason.get());
        }
    }

    @Override
    public void close() throws IOException {
        process.close();
    }

    @Override
    public String toString() {
        return name() + " at " + address();
    }
}
