package org.haarbiter.agent.engine.mysql;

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
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.Tls;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands out copies of this MariaDB server's data to the agents of other members, one at a time. The stream of mariadb-backup goes
 * straight to the connection. Each caller has a thread of its own, so that a silent caller blocks no other. Another thread ends a
 * copy whose recipient stops reading. At its end mariadb-backup makes commits wait, and they mustn't wait for a recipient that
 * hangs.
 */
final class CopyPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CopyPort.class);

    private static final long SECOND_NANOS = 1_000_000_000;
    private static final long RETRY_NANOS = 5 * SECOND_NANOS;
    private static final long IDLE_NANOS = 1_000_000;
    private static final long ALIVE_NANOS = 5 * SECOND_NANOS;
    private static final long TAKEN_NANOS = 10 * SECOND_NANOS;
    private static final long END_NANOS = 30 * SECOND_NANOS;
    private static final int MOST_CALLERS = 32;
    private static final int MOST_OF_ADDRESS = 8;

    private final SqlEngine engine;
    private final MysqlSettings settings;
    private final @Nullable Tls tls;
    private final PortLimits limits = new PortLimits("copies", MOST_CALLERS, MOST_OF_ADDRESS);
    private final ExecutorService callers = Executors.newCachedThreadPool(task -> {
        Thread thread = new Thread(task, "copy");
        thread.setDaemon(true);
        return thread;
    });
    private final Semaphore free = new Semaphore(1);
    private final Thread listener = new Thread(this::run, "copy-port");
    private final Thread watcher = new Thread(this::watch, "copy-watch");
    private volatile boolean closed;
    private volatile @Nullable Problem unavailable;
    private volatile @Nullable ServerSocket listening;
    private volatile @Nullable Copy current;

    /** The callers that haven't yet proved to be agents of the group, each with the time at which it connected. */
    private final Map<Socket, Long> strangers = new ConcurrentHashMap<>();

    /** A copy under way. */
    private static final class Copy {
        final CopyLink link;
        volatile @Nullable Process process;

        /** The start time of the write that is under way; 0 while there is none. */
        volatile long sendingSince;

        long sentNanos = System.nanoTime();

        Copy(CopyLink link) {
            this.link = link;
        }

        void send(byte kind, byte[] payload, int length) throws IOException {
            sendingSince = System.nanoTime();
            link.send(kind, payload, length);
            sentNanos = System.nanoTime();
            sendingSince = 0;
        }

        void end() {
            Process running = process;
            if (running != null) {
                running.destroyForcibly();
            }
            try {
                link.close();
            } catch (IOException e) {
                LOG.debug("closing a copy's connection", e);
            }
        }
    }

    CopyPort(SqlEngine engine, MysqlSettings settings, @Nullable Tls tls) {
        this.engine = engine;
        this.settings = settings;
        this.tls = tls;
        listener.setDaemon(true);
        watcher.setDaemon(true);
        listener.start();
        watcher.start();
    }

    /** The reason why no member can get a copy, as a sentence for an operator; null if copies are available. */
    @Nullable
    Problem unavailable() {
        return unavailable;
    }

    /** The limits by which the port refuses callers. */
    PortLimits limits() {
        return limits;
    }

    private void run() {
        while (!closed) {
            try (ServerSocket server = new ServerSocket()) {
                server.setReuseAddress(true);
                server.bind(new InetSocketAddress(
                        InetAddress.getByName(settings.address().host()),
                        settings.rebuild().copyPort()));
                listening = server;
                unavailable = null;
                while (!closed) {
                    admit(server.accept());
                }
            } catch (IOException e) {
                if (!closed) {
                    unavailable = Problem.warning(
                            ProblemCode.COPY_PORT_UNAVAILABLE,
                            "No member can be rebuilt from this one, because the agent cannot listen on "
                                    + settings.address().host() + ":"
                                    + settings.rebuild().copyPort() + " (" + e.getMessage() + ").",
                            "Check server.copy-port in the agent's settings.");
                    LOG.warn("{}", unavailable);
                    LockSupport.parkNanos(this, RETRY_NANOS);
                }
            }
        }
    }

    private void admit(Socket caller) {
        String address = caller.getInetAddress().getHostAddress();
        if (!limits.opened(address, System.nanoTime())) {
            close(caller);
            return;
        }
        strangers.put(caller, System.nanoTime());
        callers.execute(() -> {
            try {
                serve(caller, address);
            } finally {
                close(caller);
                limits.closed(address);
            }
        });
    }

    private void serve(Socket caller, String address) {
        CopyLink greeted;
        long began = System.nanoTime();
        try {
            greeted = CopyLink.toRecipient(
                    caller, settings.address(), settings.replication().password(), tls);
        } catch (IOException e) {
            long now = System.nanoTime();
            String why = now - began >= TAKEN_NANOS ? "it took too long to say who it is" : e.toString();
            limits.refused(PortLimits.Reason.PROTOCOL, address, why, now);
            return;
        } finally {
            strangers.remove(caller);
        }
        try (CopyLink link = greeted) {
            if (!free.tryAcquire(TAKEN_NANOS, TimeUnit.NANOSECONDS)) {
                link.send(CopyLink.FAILED, "another member is getting a copy of this server (one at a time)");
                return;
            }
            try {
                copy(link, address);
            } finally {
                free.release();
            }
        } catch (IOException e) {
            LOG.warn("copying to {}: {}", address, e.toString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void copy(CopyLink link, String address) throws IOException {
        Copy copy = new Copy(link);
        current = copy;
        LOG.info("copying this server's data to {}", address);
        try {
            send(copy);
            LOG.info("the copy to {} is whole", address);
        } catch (EngineException | SqlProblem e) {
            LOG.warn("copying to {}: {}", address, e.getMessage());
            link.send(CopyLink.FAILED, String.valueOf(e.getMessage()));
        } finally {
            current = null;
            copy.end();
        }
    }

    private void send(Copy copy) throws EngineException, SqlProblem, IOException {
        engine.requireWhole("copying this server's data");
        Path program = engine.tools().find("mariadb-backup");
        String state;
        try (Session session = engine.console(System.nanoTime() + END_NANOS)) {
            state = session.run("SELECT @@global.gtid_binlog_state", System.nanoTime() + END_NANOS)
                    .get(0)
                    .text(0, 0);
        }
        copy.link.send(CopyLink.TOTAL, String.valueOf(size(settings.dataDirectory())));
        copy.link.send(CopyLink.STATE, state);
        Path options = settings.rebuild().stateDirectory().resolve("copy.cnf");
        Path work = settings.rebuild().stateDirectory().resolve("copy");
        Path complaints = Tools.temporary("copy");
        try {
            Files.createDirectories(work);
            writeOptions(options);
            Process process = new ProcessBuilder(Tools.gently(List.of(
                            program.toString(),
                            "--defaults-file=" + options,
                            "--backup",
                            "--stream=mbstream",
                            "--target-dir=" + work)))
                    .redirectInput(
                            ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                    .redirectError(complaints.toFile())
                    .start();
            copy.process = process;
            byte[] piece = new byte[CopyLink.LONGEST];
            try (InputStream stream = process.getInputStream()) {
                while (copyPiece(copy, process, stream, piece)) {
                    LockSupport.parkNanos(stream.available() > 0 ? 0 : IDLE_NANOS);
                }
            }
            int code = Tools.await(process, "mariadb-backup", System.nanoTime() + END_NANOS);
            if (code != 0) {
                throw new EngineException("mariadb-backup ended with " + code + ": " + Tools.lastWords(complaints));
            }
            copy.send(CopyLink.WHOLE, piece, 0);
        } finally {
            Tools.discard(options);
            Tools.discard(work);
            Tools.discard(complaints);
        }
    }

    /**
     * Sends the next piece, or a sign of life, without waiting for the program. Only this thread sends, and the recipient must hear that
     * the donor is alive.
     */
    private static boolean copyPiece(Copy copy, Process process, InputStream stream, byte[] piece) throws IOException {
        if (stream.available() == 0 && process.isAlive()) {
            if (System.nanoTime() - copy.sentNanos >= ALIVE_NANOS) {
                copy.send(CopyLink.ALIVE, piece, 0);
            }
            return true;
        }
        int count = stream.read(piece);
        if (count > 0) {
            copy.send(CopyLink.DATA, piece, count);
        }
        return count >= 0;
    }

    /** Writes the option file with the password. No password goes into a command line: every user of the machine can read those. */
    private void writeOptions(Path file) throws IOException, EngineException {
        String password = settings.agent().password();
        char quote = password.indexOf('"') < 0 ? '"' : '\'';
        if (password.indexOf(quote) >= 0) {
            throw new EngineException("the password of " + settings.agent().user()
                    + " has both kinds of quotes in it, which an option file of MariaDB can't hold: choose another");
        }
        Files.deleteIfExists(file);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(
                file,
                "[mariadb-backup]\nuser=" + settings.agent().user() + "\npassword=" + quote
                        + password.replace("\\", "\\\\") + quote + "\nsocket=" + settings.socket() + "\ndatadir="
                        + settings.dataDirectory() + "\n",
                StandardCharsets.UTF_8);
    }

    /** The estimated size of a copy: tables, not logs. */
    static long size(Path dataDirectory) throws IOException {
        try (Stream<Path> files = Files.walk(dataDirectory, 2)) {
            return files.filter(file -> {
                        String name = String.valueOf(file.getFileName());
                        return name.matches("(ibdata|undo).*|.*\\.(ibd|MYD|MYI|MAD|MAI|frm|CSV)");
                    })
                    .mapToLong(file -> file.toFile().length())
                    .sum();
        } catch (UncheckedIOException e) {
            throw new IOException("looking how large " + dataDirectory + " is: " + e.getMessage(), e);
        }
    }

    private void watch() {
        while (!closed) {
            LockSupport.parkNanos(this, SECOND_NANOS);
            strangers.forEach((caller, since) -> {
                if (System.nanoTime() - since >= TAKEN_NANOS) {
                    close(caller);
                }
            });
            Copy copy = current;
            if (copy == null) {
                continue;
            }
            long since = copy.sendingSince;
            if (since != 0 && System.nanoTime() - since >= TAKEN_NANOS) {
                LOG.warn("the recipient of a copy takes nothing any more: ending it");
                copy.end();
            }
        }
    }

    private static void close(Socket caller) {
        try {
            caller.close();
        } catch (IOException e) {
            LOG.debug("closing a connection for copies", e);
        }
    }

    @Override
    public void close() {
        closed = true;
        ServerSocket server = listening;
        try {
            if (server != null) {
                server.close();
            }
        } catch (IOException e) {
            LOG.debug("closing the port for copies", e);
        }
        LockSupport.unpark(listener);
        LockSupport.unpark(watcher);
        try {
            // From then on nobody new is there.
            listener.join(2_000);
            strangers.keySet().forEach(CopyPort::close);
            callers.shutdownNow();
            Copy copy = current;
            if (copy != null) {
                copy.end();
            }
            watcher.join(2_000);
            if (!callers.awaitTermination(2, TimeUnit.SECONDS)) {
                LOG.warn("a copy that was under way hasn't ended yet");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
