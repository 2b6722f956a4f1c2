package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.haarbiter.agent.engine.mysql.client.BinlogEncryption;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exports errant transactions from the binary logs to a file. The file is created atomically. Only the server can
 * decrypt its logs, so encrypted ones are read through it, as a replica would.
 */
public final class ErrantTransactionExporter {
    private static final Logger LOG = LoggerFactory.getLogger(ErrantTransactionExporter.class);

    private static final String OPERATION = "exporting the errant transactions";
    private static final FileAttribute<Set<PosixFilePermission>> FILE_PERMISSIONS =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

    /** Reads only the first events of a binary log, which hold the GTID state before its first transaction. */
    private static final List<String> HEADER_OPTIONS = List.of("--stop-position=1024");

    private static final int MAX_LINE_PREFIX = 200;

    private final ExternalTools tools;
    private final Selection selection;
    private final Supplier<Login> login;

    /** How the program logs in to the server. */
    record Login(Credentials account, List<String> options) {}

    /** The transactions to export, and how to recognize them in the program's output. */
    public interface Selection {
        /** The program that reads binary logs. */
        String program();

        /** The options that make the program print exactly these transactions, with row data. */
        List<String> options();

        /** A stable key that identifies this set of transactions. */
        String key();

        /** The GTID state before a log, parsed from its first lines; null if they do not contain it. */
        @Nullable
        String previousGtids(List<String> lines);

        /** True if none of these transactions precedes a log that starts with this GTID state. */
        boolean isDisjointFrom(String previousGtids);

        /**
         * Fails if a transaction precedes the oldest log, which starts with this GTID state. This saves reading all
         * logs.
         */
        default void requireNotPurged(String previousGtids) throws EngineException {}

        /**
         * True if a transaction may be in an earlier log than {@link #previousGtids} suggests, and the summary lacks
         * one.
         */
        default boolean mayBeInEarlierLog(Summary summary) {
            return false;
        }

        /** The GTID of the transaction that begins with this line; null for any other line. */
        @Nullable
        String parseGtid(String line);

        /** The replication domain that a GTID belongs to. */
        String domain(String gtid);

        /** Checks that all errant transactions were found, and returns their positions. */
        String verifiedPositions(Summary summary) throws EngineException;
    }

    /** A file's contents: the number of transactions, and the first and the last GTID of each domain. */
    static final class Summary {
        private long transactions;
        private final Map<String, String> first = new TreeMap<>();
        private final Map<String, String> last = new TreeMap<>();

        long transactions() {
            return transactions;
        }

        Map<String, String> first() {
            return first;
        }

        public Map<String, String> last() {
            return last;
        }

        public void add(String domain, String gtid) {
            transactions++;
            first.putIfAbsent(domain, gtid);
            last.put(domain, gtid);
        }
    }

    ErrantTransactionExporter(ExternalTools tools, Selection selection, Supplier<Login> login) {
        this.login = login;
        this.tools = tools;
        this.selection = selection;
    }

    /**
     * Creates the export file, unless it already exists.
     *
     * @param serverId the server's id, used in the file name
     * @param logs the server's binary logs, oldest first
     */
    public ErrantTransactions export(String serverId, List<Path> logs, Path directory, Deadline deadline)
            throws EngineException {
        Path file = directory.resolve("errant-" + serverId + "-" + digest(selection.key()) + ".sql");
        Path partialFile = directory.resolve(file.getFileName() + ".part");
        try {
            if (!Files.exists(file)) {
                ErrantDirectory.measure(directory).prepareSave();
                Path program = tools.find(selection.program());
                int first = firstRelevantLog(program, logs, deadline);
                Summary written = write(program, serverId, logs.subList(first, logs.size()), partialFile, deadline);
                for (int step = 1; first > 0 && selection.mayBeInEarlierLog(written); step *= 2) {
                    first = Math.max(0, first - step);
                    written = write(program, serverId, logs.subList(first, logs.size()), partialFile, deadline);
                }
                selection.verifiedPositions(written);
                DurableFiles.syncFile(partialFile);
                Files.move(partialFile, file, StandardCopyOption.ATOMIC_MOVE);
                DurableFiles.syncDirectory(directory);
            }
            Summary summary = summarize(file);
            return new ErrantTransactions(
                    file, selection.verifiedPositions(summary), summary.transactions(), Files.size(file));
        } catch (IOException e) {
            throw new EngineException(OPERATION + " in " + directory + ": " + ErrorText.of(e), e);
        } finally {
            ExternalTools.deleteQuietly(partialFile);
        }
    }

    /** Replaces the file with the selected transactions of these logs. */
    private Summary write(Path program, String serverId, List<Path> logs, Path partialFile, Deadline deadline)
            throws EngineException, IOException {
        Files.deleteIfExists(partialFile);
        Files.createFile(partialFile, FILE_PERMISSIONS);
        Files.writeString(
                partialFile,
                "# Transactions of server " + serverId + " that the primary didn't have: " + selection.key() + "\n",
                StandardCharsets.UTF_8,
                StandardOpenOption.APPEND);
        print(OPERATION, program, selection.options(), logs, partialFile, deadline);
        return summarize(partialFile);
    }

    /**
     * Appends the program's output to a file.
     *
     * @param logs one log, or all from one of them to the newest
     */
    private void print(
            String operation, Path program, List<String> options, List<Path> logs, Path output, Deadline deadline)
            throws EngineException {
        Invocation invocation = invocation(program, options, logs);
        ExternalTools.run(operation, invocation.command(), invocation.environment(), output, deadline);
    }

    /**
     * Passes what the program prints with these options to the reader, line by line, and writes no file.
     *
     * @param logs the server's binary logs, oldest first
     * @param reader returns false once it has seen enough
     */
    void read(List<Path> logs, List<String> options, Predicate<String> reader, Deadline deadline)
            throws EngineException {
        String operation = "reading the binary logs";
        try {
            Path program = tools.find(selection.program());
            Invocation invocation =
                    invocation(program, options, logs.subList(firstRelevantLog(program, logs, deadline), logs.size()));
            ExternalTools.read(operation, invocation.command(), invocation.environment(), reader, deadline);
        } catch (IOException e) {
            throw new EngineException(operation + ": " + ErrorText.of(e), e);
        }
    }

    private record Invocation(List<String> command, Map<String, String> environment) {}

    private Invocation invocation(Path program, List<String> options, List<Path> logs) {
        List<String> command = new ArrayList<>(List.of(program.toString(), ExternalTools.NO_DEFAULTS));
        command.addAll(options);
        if (!needsServer(logs)) {
            logs.forEach(log -> command.add(log.toString()));
            return new Invocation(command, Map.of());
        }
        Login reader = login.get();
        command.addAll(List.of(
                "--read-from-remote-server", "--user=" + reader.account().user()));
        command.addAll(reader.options());
        if (logs.size() > 1) {
            // Given several logs and a GTID to start at, mariadb-binlog reads only the first.
            command.add("--to-last-log");
        }
        command.add(String.valueOf(logs.get(0).getFileName()));
        return new Invocation(command, Map.of("MYSQL_PWD", reader.account().password()));
    }

    /** True if one of the logs is encrypted, or cannot be opened by the agent. */
    public static boolean needsServer(List<Path> logs) {
        for (Path log : logs) {
            try {
                if (BinlogEncryption.isEncrypted(log)) {
                    return true;
                }
            } catch (IOException e) {
                LOG.info("reading the binary logs through the server: {}", ErrorText.of(e));
                return true;
            }
        }
        return false;
    }

    /** The index of the newest log whose header lists no errant transaction; 0 if there is no such log. */
    private int firstRelevantLog(Path program, List<Path> logs, Deadline deadline) throws EngineException, IOException {
        for (int i = logs.size() - 1; i >= 0; i--) {
            Path output = ExternalTools.createTempFile("log");
            try {
                print(
                        OPERATION + ": reading " + logs.get(i),
                        program,
                        HEADER_OPTIONS,
                        List.of(logs.get(i)),
                        output,
                        deadline);
                String previousGtids = selection.previousGtids(Files.readAllLines(output, StandardCharsets.ISO_8859_1));
                if (previousGtids != null && selection.isDisjointFrom(previousGtids)) {
                    return i;
                }
                if (previousGtids != null && i == 0) {
                    selection.requireNotPurged(previousGtids);
                }
            } finally {
                ExternalTools.deleteQuietly(output);
            }
        }
        return 0;
    }

    /** Counts the transactions in the file. A line can be as long as a row, so only its prefix is buffered. */
    private Summary summarize(Path file) throws IOException {
        Summary summary = new Summary();
        StringBuilder linePrefix = new StringBuilder(MAX_LINE_PREFIX);
        byte[] chunk = new byte[1 << 16];
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file), 1 << 16)) {
            for (int count = in.read(chunk); count >= 0; count = in.read(chunk)) {
                for (int i = 0; i < count; i++) {
                    if (chunk[i] == '\n') {
                        processLine(linePrefix, summary);
                    } else if (linePrefix.length() < MAX_LINE_PREFIX) {
                        linePrefix.append((char) (chunk[i] & 0xff));
                    }
                }
            }
        }
        processLine(linePrefix, summary);
        return summary;
    }

    private void processLine(StringBuilder linePrefix, Summary summary) {
        // Fast path: a GTID line starts with one of these characters, and most other lines do not.
        if (!linePrefix.isEmpty() && (linePrefix.charAt(0) == '#' || linePrefix.charAt(0) == 'S')) {
            String gtid = selection.parseGtid(linePrefix.toString());
            if (gtid != null) {
                summary.add(selection.domain(gtid), gtid);
            }
        }
        linePrefix.setLength(0);
    }

    private static String digest(String text) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
            return HexFormat.of().formatHex(hash, 0, 6);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("this JVM does not support SHA-256", e);
        }
    }
}
