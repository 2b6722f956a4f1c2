package org.haarbiter.agent.engine.mysql;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Progress;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.words.DomainGtids;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces a MariaDB server's data by mariadb-backup's copy of the donor's. The copy is received while the server goes on running.
 * It goes into the data directory itself, because it must be on the same file system and that directory may be a mount. Then the
 * server is stopped, its files are moved aside and the copy's take their places. If there is no room for both, the server is stopped
 * and its files are deleted first.
 */
final class MariadbCopy {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbCopy.class);

    private static final long STATEMENT_NANOS = 10_000_000_000L;
    private static final long STOP_NANOS = 120_000_000_000L;
    private static final long WAIT_NANOS = 100_000_000;
    private static final long TELL_NANOS = 500_000_000;
    private static final long TELL_BYTES = 1 << 24;
    private static final long ROOM_BYTES = 1L << 26;

    private final MariadbEngine engine;
    private final MysqlSettings settings;
    private final Endpoint donor;
    private final @Nullable Tls tls;
    private final Progress progress;
    private final long deadline;
    private final String aim;
    private final Path data;

    /** The server's other replication channels. Their settings are files beside the data. */
    private final List<OtherChannels.Channel> others;

    MariadbCopy(MariadbEngine engine, Endpoint donor, @Nullable Tls tls, Progress progress, long deadlineNanos) {
        this.engine = engine;
        this.settings = engine.settings();
        this.donor = donor;
        this.tls = tls;
        this.progress = progress;
        this.deadline = deadlineNanos;
        this.aim = "rebuilding from " + donor;
        this.data = settings.dataDirectory();
        this.others = engine.others().present();
    }

    void run() throws EngineException {
        try {
            replace();
        } catch (EngineException e) {
            // What is to be done depends on how far it went.
            String outcome = engine.marker().note() == null
                    ? "; this server's data is as before"
                    : "; this server's data isn't whole: ask for a rebuild again";
            throw new EngineException(e.getMessage() + outcome, e);
        }
    }

    private void replace() throws EngineException {
        String stop = settings.rebuild().stopCommand();
        String start = settings.rebuild().startCommand();
        if (stop == null || start == null || settings.rebuild().copyPort() == 0) {
            throw new EngineException(aim + ": the agent's settings lack "
                    + (settings.rebuild().copyPort() == 0
                            ? "copy-port"
                            : "server.stop-command or server.start-command"));
        }
        Path backup = engine.tools().find("mariadb-backup");
        Path unpack = engine.tools().find("mbstream");
        checkServer();
        DataDirectory files = new DataDirectory(data, engine.tools(), aim, deadline);
        Copy copy;
        try (CopyLink link = connect()) {
            copy = Copy.announced(link, deadline);
            files.tidy();
            boolean roomForBoth = Files.getFileStore(data).getUsableSpace() >= copy.bytes / 10 * 11 + ROOM_BYTES;
            if (!roomForBoth) {
                LOG.warn("{}: no room for a second copy beside the data: they are deleted first", aim);
                engine.marker().write(donor, "");
                stop(stop);
                files.clear();
            }
            files.expect();
            receive(
                    link,
                    copy,
                    files.asOwner(List.of(
                            unpack.toString(), "-x", "-C", files.incoming().toString())));
        } catch (EOFException e) {
            throw failed("the donor's agent has ended the connection", e);
        } catch (IOException e) {
            throw failed(
                    "the agent beside the donor, port " + settings.rebuild().copyPort() + ": " + e, e);
        }
        try {
            progress.at("PREPARE", copy.bytes, copy.bytes);
            files.prepare(backup);
            String position = position(files.incoming());
            engine.marker().write(donor, "");
            progress.at("RESTART", copy.bytes, copy.bytes);
            stop(stop);
            files.replace();
            Tools.shell(aim + ": server.start-command", start, deadline);
            finish(copy.state, position, files.before());
        } catch (IOException e) {
            throw failed(String.valueOf(e), e);
        }
        try {
            files.tidy();
        } catch (EngineException e) {
            LOG.warn("what the server held before takes up room in {}: {}", files.before(), e.getMessage());
        }
    }

    private CopyLink connect() throws EngineException {
        TlsSettings files = settings.rebuild().tls();
        int port = settings.rebuild().copyPort();
        try {
            return CopyLink.toDonor(
                    donor, port, settings.replication().password(), tls, files != null && files.verifyHost());
        } catch (IOException e) {
            throw failed("the agent beside the donor, " + donor.host() + " port " + port + ": " + e, e);
        }
    }

    private EngineException failed(String why, Exception e) {
        return new EngineException(aim + ": " + why, e);
    }

    /** Checks that the server can be rebuilt. A stopped server is accepted if an earlier attempt has failed half-way. */
    private void checkServer() throws EngineException {
        try (Session session = engine.console(soon())) {
            List<Rows> seen = session.run(
                    "SELECT @@global.read_only; SHOW GLOBAL VARIABLES WHERE Variable_name IN ('innodb_data_home_dir',"
                            + "'innodb_log_group_home_dir','innodb_undo_directory')",
                    soon());
            if (seen.get(0).text(0, 0).equals("0")) {
                throw new EngineException(aim + ": the server takes writes (must be fenced)");
            }
            for (int i = 0; i < seen.get(1).size(); i++) {
                String place = seen.get(1).text(i, 1);
                if (!place.isEmpty() && !data.resolve(place).normalize().equals(data.normalize())) {
                    throw new EngineException(aim + ": " + seen.get(1).text(i, 0) + " is " + place
                            + " (must be the data directory " + data + "): restore it by hand");
                }
            }
            session.run("SET GLOBAL read_only=1", soon());
        } catch (SqlProblem e) {
            if (engine.marker().note() == null || engine.serverRuns()) {
                throw engine.failed(aim, e);
            }
        }
    }

    /** The size and log state that a donor announces before it sends the copy. */
    private record Copy(long bytes, String state) {
        static Copy announced(CopyLink link, long deadline) throws IOException, EngineException {
            byte[] payload = new byte[CopyLink.LONGEST];
            long bytes = 0;
            while (System.nanoTime() - deadline < 0) {
                CopyLink.Frame frame = link.receive(payload);
                String text = CopyLink.text(payload, frame);
                switch (frame.kind()) {
                    case CopyLink.TOTAL -> bytes = Long.parseLong(text);
                    case CopyLink.STATE -> {
                        return new Copy(bytes, text);
                    }
                    case CopyLink.FAILED -> throw new IOException("it refuses: " + text);
                    default -> throw new IOException("it sent a frame of kind " + frame.kind() + " too early");
                }
            }
            throw new IOException("it didn't begin in time");
        }
    }

    private void receive(CopyLink link, Copy copy, List<String> unpack) throws IOException, EngineException {
        Path complaints = Tools.temporary("unpack");
        Process unpacking = new ProcessBuilder(Tools.gently(unpack))
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(complaints.toFile())
                .start();
        // A disk that hangs holds up the program, and that this thread.
        try (Deadline limit = new Deadline(deadline, unpacking, link)) {
            try (OutputStream files = unpacking.getOutputStream()) {
                pump(link, copy, files);
            } catch (IOException e) {
                if (limit.passed()) {
                    throw new IOException("it took longer than allowed", e);
                }
                if (!unpacking.isAlive() && unpacking.exitValue() != 0) {
                    throw new IOException("mbstream ended: " + Tools.lastWords(complaints), e);
                }
                throw e;
            }
            int code = Tools.await(unpacking, aim + ": mbstream", deadline);
            if (code != 0) {
                throw new IOException("mbstream ended with " + code + ": " + Tools.lastWords(complaints));
            }
        } finally {
            unpacking.destroyForcibly();
            Tools.discard(complaints);
        }
    }

    private void pump(CopyLink link, Copy copy, OutputStream files) throws IOException {
        byte[] payload = new byte[CopyLink.LONGEST];
        CopiedNames names = new CopiedNames();
        long done = 0;
        long toldBytes = 0;
        long toldNanos = System.nanoTime();
        while (true) {
            CopyLink.Frame frame = link.receive(payload);
            switch (frame.kind()) {
                case CopyLink.DATA -> {
                    names.read(payload, frame.length());
                    files.write(payload, 0, frame.length());
                    done += frame.length();
                }
                case CopyLink.ALIVE -> {}
                case CopyLink.WHOLE -> {
                    progress.at("COPY", done, Math.max(done, copy.bytes()));
                    return;
                }
                case CopyLink.FAILED -> throw new IOException("the donor: " + CopyLink.text(payload, frame));
                default -> throw new IOException("a frame of kind " + frame.kind());
            }
            long now = System.nanoTime();
            if (now - toldNanos >= TELL_NANOS || done - toldBytes >= TELL_BYTES) {
                toldNanos = now;
                toldBytes = done;
                progress.at("COPY", done, Math.max(done, copy.bytes()));
            }
        }
    }

    /** Kills the process and closes the link when the time is over, so that no thread goes on waiting for either. */
    private static final class Deadline implements AutoCloseable {
        private final CountDownLatch over = new CountDownLatch(1);
        private volatile boolean passed;

        Deadline(long deadline, Process process, CopyLink link) {
            Thread thread = new Thread(
                    () -> {
                        try {
                            if (!over.await(Math.max(0, deadline - System.nanoTime()), TimeUnit.NANOSECONDS)) {
                                passed = true;
                                process.destroyForcibly();
                                link.close();
                            }
                        } catch (InterruptedException | IOException e) {
                            LOG.warn("ending a copy that took too long", e);
                        }
                    },
                    "copy-deadline");
            thread.setDaemon(true);
            thread.start();
        }

        boolean passed() {
            return passed;
        }

        @Override
        public void close() {
            over.countDown();
        }
    }

    /** The copy's position: the last column of its info file's only line. There is none if the donor has no binary log. */
    private String position(Path incoming) throws IOException, EngineException {
        Path file = incoming.resolve("xtrabackup_binlog_info");
        if (!Files.exists(file)) {
            file = incoming.resolve("mariadb_backup_binlog_info");
        }
        String text;
        try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
            text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
        String[] columns = text.strip().split("\t", -1);
        if (columns.length < 3 || columns[2].isBlank()) {
            throw new EngineException(
                    aim + ": the copy doesn't say its GTID position, so the donor has never written one");
        }
        return columns[2].strip();
    }

    private void stop(String command) throws EngineException {
        if (!engine.serverRuns()) {
            return;
        }
        LOG.warn("{}: stopping the server", aim);
        Tools.shell(aim + ": server.stop-command", command, deadline);
        long limit = Math.min(deadline, System.nanoTime() + STOP_NANOS);
        while (engine.serverRuns()) {
            if (System.nanoTime() - limit >= 0) {
                throw new EngineException(aim + ": the server still runs after server.stop-command");
            }
            LockSupport.parkNanos(WAIT_NANOS);
        }
    }

    /** Waits for the server, gives it the copy's position, and leaves it fenced and following nobody. */
    private void finish(String state, String position, Path before) throws EngineException, IOException {
        String history = history(state, position);
        String statements =
                // Binary logs may be elsewhere than the data, and those of the time before are still there.
                "SET GLOBAL read_only=1; STOP ALL SLAVES; RESET SLAVE ALL; RESET MASTER;"
                        + "SET GLOBAL gtid_binlog_state=" + SqlEngine.quoted(history)
                        + "; SET GLOBAL gtid_slave_pos=" + SqlEngine.quoted(position);
        while (true) {
            try (Session session = started(before)) {
                session.run(statements, deadline);
                break;
            } catch (SqlProblem e) {
                if (e.kind() != SqlProblem.Kind.LOST || System.nanoTime() - deadline >= 0) {
                    throw engine.failed(aim, e);
                }
                // Whoever supervises it starts it again.
                LOG.warn("{}: the server ended while it was given the copy's position", aim);
            }
        }
        engine.marker().remove();
        engine.others().ended(others);
        LOG.info("{}: done: it holds {}", aim, history);
    }

    private Session started(Path before) throws EngineException {
        while (true) {
            try {
                return engine.console(soon());
            } catch (SqlProblem e) {
                if (System.nanoTime() - deadline >= 0) {
                    throw new EngineException(
                            aim + ": the server doesn't answer after it was started with the copy (" + e.getMessage()
                                    + "): its own log says why; what it held before is in " + before
                                    + ", and the next rebuild deletes it",
                            e);
                }
                LockSupport.parkNanos(WAIT_NANOS);
            }
        }
    }

    /**
     * The newest known GTID of each server in each domain. Without the earlier writers, a server made from a copy would seem to lack
     * their transactions. A domain's newest GTID must come last.
     */
    private static String history(String state, String position) {
        DomainGtids all = ((DomainGtids) PositionKind.MARIADB_GTID.parse(state))
                .plus((DomainGtids) PositionKind.MARIADB_GTID.parse(position));
        return Arrays.stream(all.toString().split(",", -1))
                .sorted(Comparator.<String>comparingLong(gtid -> number(gtid, 0))
                        .thenComparingLong(gtid -> number(gtid, 2)))
                .collect(Collectors.joining(","));
    }

    private static long number(String gtid, int field) {
        return Long.parseLong(gtid.split("-", -1)[field]);
    }

    private static long soon() {
        return System.nanoTime() + STATEMENT_NANOS;
    }
}
