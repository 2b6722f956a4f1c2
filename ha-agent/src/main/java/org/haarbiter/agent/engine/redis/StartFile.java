package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Release;
import org.jspecify.annotations.Nullable;

/** The settings that a Redis server starts with, from its configuration file and the files that it includes. One thread. */
final class StartFile {
    /** The greatest depth of included files. */
    private static final int INCLUDES = 5;

    /** The rights of the account {@code default}, unless a file says otherwise. */
    private static final String ALL = "~* &* +@all";

    private final Path file;
    private final TreeSet<String> accounts = new TreeSet<>();
    private String rightsOfDefault = ALL;
    private @Nullable String follows;
    private String appendonly = "no";
    private boolean writableReplica;
    private @Nullable Path accountsFile;

    /** Why the file of accounts can't be read; null where it could, or there is none. */
    private @Nullable IOException unread;

    /** Reads the configuration file, the files that it includes, and the file of accounts. */
    StartFile(Path file) throws IOException {
        this.file = file;
        read(file, INCLUDES);
        Path listed = accountsFile;
        if (listed != null) {
            try {
                read(listed, 0);
            } catch (IOException e) {
                // The rest is known all the same.
                unread = e;
            }
        }
    }

    private void read(Path part, int depth) throws IOException {
        for (String line : Files.readAllLines(part)) {
            String[] words = line.strip().split("\\s+", 2);
            if (words.length < 2) {
                continue;
            }
            String value = words[1].strip().replace("\"", "");
            switch (words[0].toLowerCase(Locale.ROOT)) {
                case "replicaof", "slaveof" -> follows = value.replaceAll("\\s+", " ");
                case "replica-read-only", "slave-read-only" -> writableReplica = value.equalsIgnoreCase("no");
                case "appendonly" -> appendonly = value.toLowerCase(Locale.ROOT);
                case "user" -> {
                    String[] account = value.split("\\s+", 2);
                    accounts.add(account[0]);
                    if (account[0].equals("default")) {
                        rightsOfDefault = account.length > 1 ? account[1] : "";
                    }
                }
                case "aclfile" -> accountsFile = part.resolveSibling(value);
                case "include" -> {
                    if (depth > 0 && !value.contains("*")) {
                        read(part.resolveSibling(value), depth - 1);
                    }
                }
                default -> {
                    // None of our business.
                }
            }
        }
    }

    /** The last {@code replicaof}; null where there is none. */
    @Nullable
    String follows() {
        return follows;
    }

    /** True if, after a restart, the server takes clients' writes even as a replica or while fenced. */
    boolean writableReplica() {
        return writableReplica;
    }

    /**
     * Reports what the running server would lose in a restart.
     *
     * @param version the server's version
     * @param logs the server's {@code appendonly}; empty if unknown
     * @param lines the server's accounts, as {@code ACL LIST} has them
     */
    void losses(String version, String logs, List<String> lines, List<Problem> found) {
        if (!logs.isEmpty() && !logs.equals(appendonly)) {
            found.add(Problem.warning(
                    ProblemCode.REDIS_CONFIG_NOT_PERSISTED,
                    "appendonly is " + logs + ", but " + appendonly + " in " + file
                            + ". A restart would load other data, or none.",
                    logs.equals("yes")
                            ? "Write 'appendonly yes' into that file."
                            : "Run CONFIG SET appendonly yes on this server."));
        }
        if (logs.equals("yes") && readsAsDefault(version) && !mayDoAll(rightsOfDefault(lines))) {
            found.add(Problem.warning(
                    ProblemCode.REDIS_AOF_DROPS_TRANSACTIONS,
                    "A restart would drop all transactions (MULTI, scripts) from the append-only file. The server replays it"
                            + " as the account 'default', which lacks permissions.",
                    (accountsFile != null
                                    ? "Run ACL SETUSER default off " + ALL + ", then ACL SAVE"
                                    : "Write 'user default off " + ALL + "' into " + file)
                            + " (no client can log in to that account)."));
        }
        if (unread != null) {
            found.add(Problem.info(
                    ProblemCode.REDIS_CONFIG_UNREADABLE,
                    "The agent cannot read the aclfile (" + unread
                            + "), so it cannot verify that a restart keeps the accounts.",
                    "Let the agent's user read the file."));
            return;
        }
        String lost = lines.stream()
                .map(line -> line.split(" ", 4))
                .filter(words -> words.length > 2 && words[2].equals("on") && !words[1].equals("default"))
                .map(words -> words[1])
                .filter(name -> !accounts.contains(name))
                .collect(Collectors.joining(", "));
        if (!lost.isEmpty()) {
            found.add(Problem.warning(
                    ProblemCode.REDIS_CONFIG_NOT_PERSISTED,
                    "A restart would lose these accounts, which are in no file: " + lost + ".",
                    accountsFile != null
                            ? "Run ACL SAVE on this server."
                            : "Write their lines of ACL LIST into " + file + "."));
        }
    }

    /**
     * True if this version reads the transactions of its append-only file as the default account. Valkey 9.1.2 reads them without
     * checking rights.
     */
    private static boolean readsAsDefault(String version) {
        return Release.of(version).compareTo(new Release(9, 1)) < 0 || version.matches("9\\.1\\.[01]\\b.*");
    }

    private String rightsOfDefault(List<String> running) {
        return unread == null
                ? rightsOfDefault
                : running.stream()
                        .filter(line -> line.startsWith("user default "))
                        .findFirst()
                        .orElse(ALL);
    }

    private static boolean mayDoAll(String rights) {
        List<String> words = List.of(rights.toLowerCase(Locale.ROOT).split("\\s+"));
        int all = Math.max(words.indexOf("+@all"), words.indexOf("allcommands"));
        return all >= 0
                && words.subList(all, words.size()).stream().noneMatch(word -> word.startsWith("-"))
                && (words.contains("~*") || words.contains("allkeys"))
                && (words.contains("&*") || words.contains("allchannels"));
    }
}
