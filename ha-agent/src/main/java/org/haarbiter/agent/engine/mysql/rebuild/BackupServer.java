package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.prepare.UnloggedGtids;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.ChildProcesses;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.time.Deadline;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Streams backups of this MariaDB server to the agents of other members, one at a time. The output of mariadb-backup
 * goes directly to the connection. Each client has its own thread, so that an idle client blocks no other. A watchdog
 * thread aborts a backup whose recipient stops reading: mariadb-backup blocks commits in its final phase, and they must
 * not wait for a hung recipient.
 */
public final class BackupServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BackupServer.class);

    private static final long SECOND_NANOS = 1_000_000_000;
    private static final long RETRY_NANOS = 5 * SECOND_NANOS;
    private static final long IDLE_POLL_NANOS = 1_000_000;
    private static final long KEEPALIVE_INTERVAL_NANOS = 5 * SECOND_NANOS;
    private static final long CLIENT_TIMEOUT_NANOS = 10 * SECOND_NANOS;
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(30);
    private static final int MAX_CLIENTS = 32;
    private static final int MAX_CLIENTS_PER_ADDRESS = 8;

    private final RebuildCoordinator rebuilds;
    private final UnloggedGtids unloggedGtids;
    private final MysqlSettings settings;
    private final @Nullable TlsContext tls;
    private final ConnectionLimits limits = new ConnectionLimits("backup", MAX_CLIENTS, MAX_CLIENTS_PER_ADDRESS);
    private final ExecutorService executor = Executors.newCachedThreadPool(DaemonThreads.factory("backup-sender"));
    private final Semaphore transferSlot = new Semaphore(1);
    private final Thread acceptThread = DaemonThreads.create("backup-listener", this::run);
    private final Thread watchdogThread = DaemonThreads.create("backup-watchdog", this::enforceTimeouts);
    private volatile boolean closed;
    private volatile @Nullable Problem unavailable;
    private volatile @Nullable ServerSocket serverSocket;
    private volatile @Nullable Transfer current;

    /** The clients that have not yet authenticated as agents of the group, with their connect times. */
    private final Map<Socket, Long> unauthenticatedClients = new ConcurrentHashMap<>();

    /** A backup in progress. */
    private static final class Transfer {
        final BackupConnection connection;
        volatile @Nullable Process process;

        /** The start time of the current write; 0 if there is none. */
        volatile long sendStartNanos;

        long lastSentNanos = System.nanoTime();

        Transfer(BackupConnection connection) {
            this.connection = connection;
        }

        void send(byte kind, byte[] payload, int length) throws IOException {
            sendStartNanos = System.nanoTime();
            connection.send(kind, payload, length);
            lastSentNanos = System.nanoTime();
            sendStartNanos = 0;
        }

        void terminate() {
            Process running = process;
            if (running != null) {
                running.destroyForcibly();
            }
            try {
                connection.close();
            } catch (IOException e) {
                LOG.debug("closing a backup connection", e);
            }
        }
    }

    public BackupServer(
            RebuildCoordinator rebuilds,
            UnloggedGtids unloggedGtids,
            MysqlSettings settings,
            @Nullable TlsContext tls) {
        this.rebuilds = rebuilds;
        this.unloggedGtids = unloggedGtids;
        this.settings = settings;
        this.tls = tls;
        acceptThread.start();
        watchdogThread.start();
    }

    /** The problem that makes backups unavailable; null if they are available. */
    public @Nullable Problem unavailable() {
        return unavailable;
    }

    /** The listener's connection limits. */
    public ConnectionLimits limits() {
        return limits;
    }

    private void run() {
        while (!closed) {
            try (ServerSocket server = new ServerSocket()) {
                server.setReuseAddress(true);
                server.bind(new InetSocketAddress(
                        InetAddress.getByName(settings.address().host()),
                        settings.rebuild().backupPort()));
                serverSocket = server;
                unavailable = null;
                while (!closed) {
                    accept(server.accept());
                }
            } catch (IOException e) {
                if (!closed) {
                    unavailable = Problem.warning(
                            ProblemCode.BACKUP_PORT_UNAVAILABLE,
                            "No member can be rebuilt from this one, because the agent cannot listen on "
                                    + settings.address().host() + ":"
                                    + settings.rebuild().backupPort() + " (" + ErrorText.of(e) + ").",
                            "Check server.backup-port in the agent's settings.");
                    LOG.warn("{}", unavailable);
                    LockSupport.parkNanos(this, RETRY_NANOS);
                }
            }
        }
    }

    private void accept(Socket client) {
        String address = client.getInetAddress().getHostAddress();
        if (!limits.tryAcquire(address, System.nanoTime())) {
            close(client);
            return;
        }
        unauthenticatedClients.put(client, System.nanoTime());
        executor.execute(() -> {
            try {
                serve(client, address);
            } finally {
                close(client);
                limits.release(address);
            }
        });
    }

    private void serve(Socket client, String address) {
        BackupConnection authenticated;
        long startNanos = System.nanoTime();
        try {
            authenticated = BackupConnection.acceptRecipient(
                    client, settings.address(), settings.replication().password(), tls);
        } catch (IOException e) {
            long now = System.nanoTime();
            String reason = now - startNanos >= CLIENT_TIMEOUT_NANOS ? "authentication timed out" : ErrorText.of(e);
            limits.recordRejection(ConnectionLimits.Reason.PROTOCOL, address, reason, now);
            return;
        } finally {
            unauthenticatedClients.remove(client);
        }
        try (BackupConnection connection = authenticated) {
            if (!transferSlot.tryAcquire(CLIENT_TIMEOUT_NANOS, TimeUnit.NANOSECONDS)) {
                connection.send(BackupConnection.FAILED, "this server is already sending a backup to another member");
                return;
            }
            try {
                runBackup(connection, address);
            } finally {
                transferSlot.release();
            }
        } catch (IOException e) {
            LOG.warn("backup to {} failed: {}", address, ErrorText.of(e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void runBackup(BackupConnection connection, String address) throws IOException {
        Transfer transfer = new Transfer(connection);
        current = transfer;
        LOG.info("sending a backup to {}", address);
        try {
            send(transfer);
            LOG.info("backup to {} is complete", address);
        } catch (EngineException | MysqlException e) {
            LOG.warn("backup to {} failed: {}", address, e.getMessage());
            connection.send(BackupConnection.FAILED, String.valueOf(e.getMessage()));
        } finally {
            current = null;
            transfer.terminate();
        }
    }

    private void send(Transfer transfer) throws EngineException, MysqlException, IOException {
        rebuilds.requireCompleteData("backing up this server");
        Path program = rebuilds.tools().find("mariadb-backup");
        String binlogState;
        try (MysqlConnection session = rebuilds.local().openSession(Deadline.after(COMMAND_TIMEOUT))) {
            QueryResult positions = session.run(
                            "SELECT @@global.gtid_slave_pos, @@global.gtid_binlog_state",
                            Deadline.after(COMMAND_TIMEOUT))
                    .get(0);
            // The copy has the transactions that this server has not logged too.
            binlogState = unloggedGtids
                    .position(positions.text(0, 0), positions.text(0, 1))
                    .toString();
        }
        transfer.connection.send(BackupConnection.TOTAL_SIZE, String.valueOf(estimateSize(settings.dataDirectory())));
        transfer.connection.send(BackupConnection.BINLOG_STATE, binlogState);
        Path optionFile = settings.rebuild().stateDirectory().resolve("mariadb-backup.cnf");
        Path workDirectory = settings.rebuild().stateDirectory().resolve("mariadb-backup");
        Path errorLog = ExternalTools.createTempFile("backup");
        try {
            Files.createDirectories(workDirectory);
            writeOptions(optionFile);
            Process process = ChildProcesses.start(new ProcessBuilder(ExternalTools.atLowPriority(List.of(
                            program.toString(),
                            "--defaults-file=" + optionFile,
                            "--backup",
                            "--stream=mbstream",
                            "--target-dir=" + workDirectory)))
                    .redirectInput(
                            ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                    .redirectError(errorLog.toFile()));
            transfer.process = process;
            byte[] chunk = new byte[BackupConnection.MAX_FRAME_BYTES];
            try (InputStream stream = process.getInputStream()) {
                while (sendChunk(transfer, process, stream, chunk)) {
                    LockSupport.parkNanos(stream.available() > 0 ? 0 : IDLE_POLL_NANOS);
                }
            }
            int exitCode = ServerCommands.await(
                    process, "mariadb-backup", Deadline.after(COMMAND_TIMEOUT).nanos());
            if (exitCode != 0) {
                throw new EngineException(
                        "mariadb-backup exited with code " + exitCode + ": " + ServerCommands.tail(errorLog));
            }
            transfer.send(BackupConnection.COMPLETE, chunk, 0);
        } finally {
            ExternalTools.deleteQuietly(optionFile);
            ExternalTools.deleteQuietly(workDirectory);
            ExternalTools.deleteQuietly(errorLog);
        }
    }

    /**
     * Sends the next chunk or a keepalive. Does not block on mariadb-backup, because this is the only sending thread
     * and keepalives must continue.
     */
    private static boolean sendChunk(Transfer transfer, Process process, InputStream stream, byte[] chunk)
            throws IOException {
        if (stream.available() == 0 && process.isAlive()) {
            if (System.nanoTime() - transfer.lastSentNanos >= KEEPALIVE_INTERVAL_NANOS) {
                transfer.send(BackupConnection.KEEPALIVE, chunk, 0);
            }
            return true;
        }
        int count = stream.read(chunk);
        if (count > 0) {
            transfer.send(BackupConnection.DATA, chunk, count);
        }
        return count >= 0;
    }

    /** Writes the option file with the password. A command line would expose the password to every local user. */
    private void writeOptions(Path file) throws IOException, EngineException {
        String password = settings.agent().password();
        char quote = password.indexOf('"') < 0 ? '"' : '\'';
        if (password.indexOf(quote) >= 0) {
            throw new EngineException(
                    "the password of " + settings.agent().user()
                            + " contains both single and double quotes, which a MariaDB option file cannot represent: change the password");
        }
        Files.deleteIfExists(file);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        // Since MariaDB 11.4 the program verifies the server by default, and so rejects one without TLS, even on its
        // socket.
        Files.writeString(
                file,
                "[mariadb-backup]\nskip-ssl-verify-server-cert\nuser="
                        + settings.agent().user() + "\npassword=" + quote
                        + password.replace("\\", "\\\\") + quote + "\nsocket=" + settings.socket() + "\ndatadir="
                        + settings.dataDirectory() + "\n",
                StandardCharsets.UTF_8);
    }

    /** The estimated backup size: tables without logs. */
    static long estimateSize(Path dataDirectory) throws IOException {
        try (Stream<Path> files = Files.walk(dataDirectory, 2)) {
            return files.filter(file -> {
                        String name = String.valueOf(file.getFileName());
                        return name.matches("(ibdata|undo).*|.*\\.(ibd|MYD|MYI|MAD|MAI|frm|CSV)");
                    })
                    .mapToLong(file -> file.toFile().length())
                    .sum();
        } catch (UncheckedIOException e) {
            throw new IOException("measuring the size of " + dataDirectory + ": " + ErrorText.of(e), e);
        }
    }

    private void enforceTimeouts() {
        while (!closed) {
            LockSupport.parkNanos(this, SECOND_NANOS);
            unauthenticatedClients.forEach((client, startNanos) -> {
                if (System.nanoTime() - startNanos >= CLIENT_TIMEOUT_NANOS) {
                    close(client);
                }
            });
            Transfer transfer = current;
            if (transfer == null) {
                continue;
            }
            long startNanos = transfer.sendStartNanos;
            if (startNanos != 0 && System.nanoTime() - startNanos >= CLIENT_TIMEOUT_NANOS) {
                LOG.warn("aborting the backup: the recipient has stopped reading");
                transfer.terminate();
            }
        }
    }

    private static void close(Socket client) {
        try {
            client.close();
        } catch (IOException e) {
            LOG.debug("closing a backup connection", e);
        }
    }

    @Override
    public void close() {
        closed = true;
        ServerSocket server = serverSocket;
        try {
            if (server != null) {
                server.close();
            }
        } catch (IOException e) {
            LOG.debug("closing the backup listener", e);
        }
        LockSupport.unpark(acceptThread);
        LockSupport.unpark(watchdogThread);
        try {
            // No new clients arrive once the accept thread has exited.
            acceptThread.join(2_000);
            unauthenticatedClients.keySet().forEach(BackupServer::close);
            executor.shutdownNow();
            Transfer transfer = current;
            if (transfer != null) {
                transfer.terminate();
            }
            watchdogThread.join(2_000);
            if (!executor.awaitTermination(2, TimeUnit.SECONDS)) {
                LOG.warn("a running backup has not stopped yet");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
