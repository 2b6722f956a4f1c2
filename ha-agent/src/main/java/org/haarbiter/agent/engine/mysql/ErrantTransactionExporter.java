package org.haarbiter.agent.engine.mysql;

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
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.jspecify.annotations.Nullable;

/** Takes transactions out of binary logs and keeps them in a file. The file appears whole or not at all. */
final class ErrantTransactionExporter {
    private static final String OPERATION = "saving the surplus transactions";
    private static final FileAttribute<Set<PosixFilePermission>> DIRECTORY_PERMISSIONS =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
    private static final FileAttribute<Set<PosixFilePermission>> FILE_PERMISSIONS =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

    /** The option that reads only a binary log's first events, which hold the state before its first transaction. */
    private static final String[] HEADER_OPTIONS = {"--stop-position=1024"};

    private static final int MAX_LINE_PREFIX = 200;

    private final ExternalTools tools;
    private final Selection selection;

    /** The transactions to save, and how they look in the program's output. */
    interface Selection {
        /** The program that reads binary logs. */
        String program();

        /** The options that make the program print exactly these transactions, with rows. */
        List<String> options();

        /** A key for the transactions: the same transactions have the same key. */
        String key();

        /** The transactions before a log, as its first lines state them; null if the lines don't state them. */
        @Nullable
        String previousGtids(List<String> lines);

        /** True if none of these transactions comes before a log that begins with this state. */
        boolean isDisjointFrom(String previousGtids);

        /** The GTID of the transaction that begins with this line; null for any other line. */
        @Nullable
        String parseGtid(String line);

        /** The line of history that a GTID belongs to. */
        String domain(String gtid);

        /** Checks that all surplus transactions were found, and returns their positions. */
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

        Map<String, String> last() {
            return last;
        }

        void add(String domain, String gtid) {
            transactions++;
            first.putIfAbsent(domain, gtid);
            last.put(domain, gtid);
        }
    }

    ErrantTransactionExporter(ExternalTools tools, Selection selection) {
        this.tools = tools;
        this.selection = selection;
    }

    /**
     * Finds the surplus file, or creates it.
     *
     * @param serverId the server's id, for the file's name
     * @param logs the server's binary logs, oldest first
     */
    ErrantTransactions export(String serverId, List<Path> logs, Path directory, long deadlineNanos)
            throws EngineException {
        Path file = directory.resolve("errant-" + serverId + "-" + digest(selection.key()) + ".sql");
        Path partialFile = directory.resolve(file.getFileName() + ".part");
        try {
            if (!Files.exists(file)) {
                Files.createDirectories(directory, DIRECTORY_PERMISSIONS);
                Files.deleteIfExists(partialFile);
                Files.createFile(partialFile, FILE_PERMISSIONS);
                write(serverId, logs, partialFile, deadlineNanos);
                selection.verifiedPositions(summarize(partialFile));
                DurableFiles.syncFile(partialFile);
                Files.move(partialFile, file, StandardCopyOption.ATOMIC_MOVE);
                DurableFiles.syncDirectory(directory);
            }
            Summary summary = summarize(file);
            return new ErrantTransactions(
                    file, selection.verifiedPositions(summary), summary.transactions(), Files.size(file));
        } catch (IOException e) {
            throw new EngineException(OPERATION + " in " + directory + ": " + e, e);
        } finally {
            ExternalTools.deleteQuietly(partialFile);
        }
    }

    private void write(String serverId, List<Path> logs, Path partialFile, long deadlineNanos)
            throws EngineException, IOException {
        Path program = tools.find(selection.program());
        Files.writeString(
                partialFile,
                "# Transactions of server " + serverId + " that the primary didn't have: " + selection.key() + "\n",
                StandardCharsets.UTF_8,
                StandardOpenOption.APPEND);
        List<String> command = new ArrayList<>();
        command.add(program.toString());
        command.addAll(selection.options());
        for (Path log : relevantLogs(program, logs, deadlineNanos)) {
            command.add(log.toString());
        }
        ExternalTools.run(OPERATION, command, partialFile, deadlineNanos);
    }

    /** The newest logs, back to the one before which none of the transactions can be; all logs if no log shows that. */
    private List<Path> relevantLogs(Path program, List<Path> logs, long deadlineNanos)
            throws EngineException, IOException {
        for (int i = logs.size() - 1; i > 0; i--) {
            Path output = ExternalTools.createTempFile("log");
            try {
                List<String> command = new ArrayList<>(List.of(program.toString()));
                command.addAll(List.of(HEADER_OPTIONS));
                command.add(logs.get(i).toString());
                ExternalTools.run(OPERATION + ": looking at " + logs.get(i), command, output, deadlineNanos);
                String previousGtids = selection.previousGtids(Files.readAllLines(output, StandardCharsets.ISO_8859_1));
                if (previousGtids != null && selection.isDisjointFrom(previousGtids)) {
                    return logs.subList(i, logs.size());
                }
            } finally {
                ExternalTools.deleteQuietly(output);
            }
        }
        return logs;
    }

    /** Counts the transactions in the file. Lines may be as long as a row, so only their beginnings are held. */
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
        // What a transaction begins with begins with one of these: most lines do with neither.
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
            throw new IllegalStateException("this Java has no SHA-256", e);
        }
    }
}
