package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/** The settings that a Redis server starts with, from its configuration file and included files. Not thread-safe. */
final class RedisConfigFile {
    /** The maximum include depth. */
    private static final int MAX_INCLUDE_DEPTH = 5;

    /** The ACL of the {@code default} account, unless a file overrides it. */
    private static final String ALL_PERMISSIONS = "~* &* +@all";

    private final Path file;
    private final RedisAdminSession.ConfigReader reader;
    private final TreeSet<String> accounts = new TreeSet<>();
    private final Map<String, String> lastValues = new TreeMap<>();
    private final Map<String, String> renamedCommands = new TreeMap<>();
    private String defaultUserAcl = ALL_PERMISSIONS;
    private @Nullable String replicaOf;
    private String appendonly = "no";
    private boolean writableReplica;
    private @Nullable Path aclFile;

    /** Why the ACL file cannot be read; null if it was read or there is none. */
    private @Nullable IOException aclFileError;

    /** Reads the configuration file, its included files, and the ACL file. */
    RedisConfigFile(Path file) throws IOException {
        this(file, Files::readAllLines);
    }

    RedisConfigFile(Path file, RedisAdminSession.ConfigReader reader) throws IOException {
        this.file = file;
        this.reader = reader;
        read(file, MAX_INCLUDE_DEPTH);
        Path aclPath = aclFile;
        if (aclPath != null) {
            try {
                read(aclPath, 0);
            } catch (IOException e) {
                // The other settings are still usable.
                aclFileError = e;
            }
        }
    }

    private void read(Path path, int depth) throws IOException {
        for (String line : reader.lines(path)) {
            String[] tokens = line.strip().split("\\s+", 2);
            if (tokens.length < 2) {
                continue;
            }
            String value = tokens[1].strip().replace("\"", "");
            lastValues.put(tokens[0].toLowerCase(Locale.ROOT).replace("slave", "replica"), tokens[1].strip());
            switch (tokens[0].toLowerCase(Locale.ROOT)) {
                case "replicaof", "slaveof" -> replicaOf = value.replaceAll("\\s+", " ");
                case "replica-read-only", "slave-read-only" -> writableReplica = value.equalsIgnoreCase("no");
                case "appendonly" -> appendonly = value.toLowerCase(Locale.ROOT);
                case "user" -> {
                    String[] account = value.split("\\s+", 2);
                    accounts.add(account[0]);
                    if (account[0].equals("default")) {
                        defaultUserAcl = account.length > 1 ? account[1] : "";
                    }
                }
                case "rename-command" -> {
                    String[] names = tokens[1].strip().split("\\s+", 2);
                    renamedCommands.put(unquote(names[0]).toUpperCase(Locale.ROOT), unquote(names[names.length - 1]));
                }
                case "aclfile" -> aclFile = path.resolveSibling(value);
                case "include" -> {
                    if (depth > 0 && !value.contains("*")) {
                        read(path.resolveSibling(value), depth - 1);
                    }
                }
                default -> {
                    // Other directives are irrelevant.
                }
            }
        }
    }

    /** The last {@code replicaof} directive; null if there is none. */
    @Nullable
    String replicaOf() {
        return replicaOf;
    }

    /** The source after a restart, in the format of {@code CONFIG GET replicaof}; empty for a primary. */
    String source() {
        return replicaOf == null || replicaOf.equalsIgnoreCase("no one") ? "" : replicaOf;
    }

    /** The password of the default account; empty for none. */
    String requirePass() {
        return unquote(lastValues.getOrDefault("requirepass", ""));
    }

    /** The last value of a directive with one argument; empty if there is none. */
    String value(String directive) {
        return unquote(lastValues.getOrDefault(directive, ""));
    }

    /** The new name of each renamed command; empty for a removed one. */
    Map<String, String> renamedCommands() {
        return renamedCommands;
    }

    /** Removes the quotes, and the escapes of quotes and backslashes. */
    private static String unquote(String value) {
        if (!value.matches("\".*\"|'.*'")) {
            return value;
        }
        return value.substring(1, value.length() - 1)
                .replaceAll(value.startsWith("'") ? "\\\\(')" : "\\\\([\"\\\\])", "$1");
    }

    /** True if each of these lines is the last one for its directive. */
    boolean hasAll(List<String> lines) {
        return lines.stream()
                .map(line -> line.split(" ", 2))
                .allMatch(parts -> parts[1].equals(lastValues.get(parts[0])));
    }

    /** True if, after a restart, the server accepts client writes even as a replica or while fenced. */
    boolean writableReplica() {
        return writableReplica;
    }

    /**
     * Reports what the running server would lose in a restart.
     *
     * @param version the server's version
     * @param liveAppendonly the server's {@code appendonly}; empty if unknown
     * @param aclLines the server's accounts, in {@code ACL LIST} format
     */
    void checkRestartLoss(String version, String liveAppendonly, List<String> aclLines, List<Problem> found) {
        if (!liveAppendonly.isEmpty() && !liveAppendonly.equals(appendonly)) {
            found.add(Problem.warning(
                    ProblemCode.SETTING_NOT_PERSISTED,
                    "appendonly is " + liveAppendonly + ", but " + appendonly + " in " + file
                            + ". A restart would load other data, or none.",
                    liveAppendonly.equals("yes")
                            ? "Write 'appendonly yes' into that file."
                            : "Run CONFIG SET appendonly yes on this server."));
        }
        if (liveAppendonly.equals("yes") && replaysAofAsDefaultUser(version) && !allowsAll(defaultUserAcl(aclLines))) {
            found.add(Problem.warning(
                    ProblemCode.REDIS_AOF_DROPS_TRANSACTIONS,
                    "A restart would drop all transactions (MULTI, scripts) from the append-only file. The server replays it"
                            + " as the account 'default', which lacks permissions.",
                    (aclFile != null
                                    ? "Run ACL SETUSER default off " + ALL_PERMISSIONS + ", then ACL SAVE"
                                    : "Write 'user default off " + ALL_PERMISSIONS + "' into " + file)
                            + " (no client can log in to that account)."));
        }
        if (aclFileError != null) {
            found.add(Problem.info(
                    ProblemCode.SERVER_FILE_UNREADABLE,
                    "The agent cannot read the aclfile (" + ErrorText.of(aclFileError)
                            + "), so it cannot verify that a restart keeps the accounts.",
                    "Let the agent's user read the file."));
            return;
        }
        String lost = aclLines.stream()
                .map(line -> line.split(" ", 4))
                .filter(tokens -> tokens.length > 2 && tokens[2].equals("on") && !tokens[1].equals("default"))
                .map(tokens -> tokens[1])
                .filter(name -> !accounts.contains(name))
                .collect(Collectors.joining(", "));
        if (!lost.isEmpty()) {
            found.add(Problem.warning(
                    ProblemCode.SETTING_NOT_PERSISTED,
                    "A restart would lose these accounts, which are in no file: " + lost + ".",
                    aclFile != null
                            ? "Run ACL SAVE on this server."
                            : "Write their lines of ACL LIST into " + file + "."));
        }
    }

    /**
     * True if this version replays the transactions in its append-only file as the default account. Valkey 9.1.2
     * replays them without ACL checks.
     */
    private static boolean replaysAofAsDefaultUser(String version) {
        return ServerVersion.of(version).compareTo(new ServerVersion(9, 1)) < 0 || version.matches("9\\.1\\.[01]\\b.*");
    }

    private String defaultUserAcl(List<String> aclLines) {
        return aclFileError == null
                ? defaultUserAcl
                : aclLines.stream()
                        .filter(line -> line.startsWith("user default "))
                        .findFirst()
                        .orElse(ALL_PERMISSIONS);
    }

    private static boolean allowsAll(String rules) {
        List<String> tokens = List.of(rules.toLowerCase(Locale.ROOT).split("\\s+"));
        int allIndex = Math.max(tokens.indexOf("+@all"), tokens.indexOf("allcommands"));
        return allIndex >= 0
                && tokens.subList(allIndex, tokens.size()).stream().noneMatch(token -> token.startsWith("-"))
                && (tokens.contains("~*") || tokens.contains("allkeys"))
                && (tokens.contains("&*") || tokens.contains("allchannels"));
    }
}
