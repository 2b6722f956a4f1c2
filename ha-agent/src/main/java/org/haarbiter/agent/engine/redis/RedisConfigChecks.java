package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.CertificateExpiry;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.inspect.ServerInspector;
import org.haarbiter.agent.engine.inspect.SkippedCheck;
import org.haarbiter.agent.process.FilePermissions;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import redis.clients.jedis.exceptions.JedisDataException;

/** Detects settings that void the arbiter's guarantees, and suggests remedies. Changes nothing. */
final class RedisConfigChecks {
    private static final Logger LOG = LoggerFactory.getLogger(RedisConfigChecks.class);

    /**
     * A list of output buffer limits, of which only the first, for normal clients, is compared. Operators raise the
     * replica limit on a single server for a full resync.
     */
    private static final String OUTPUT_LIMIT = ReplicationBuffers.OUTPUT_LIMIT;

    private static final String[] CONFIG_GET = Stream.of(
                    List.of("CONFIG", "GET"),
                    RedisAdoptionPlan.SETTINGS,
                    List.of(
                            "masteruser",
                            "masterauth",
                            "tls-replication",
                            "dual-channel-replication-enabled",
                            ConfigSnapshot.MAX_MEMORY,
                            "maxmemory-policy",
                            "notify-keyspace-events",
                            "maxclients",
                            "maxmemory-clients",
                            OUTPUT_LIMIT,
                            "client-query-buffer-limit",
                            "proto-max-bulk-len",
                            "timeout",
                            "appendonly",
                            "dir",
                            ConfigSnapshot.DATABASES))
            .flatMap(List::stream)
            .toArray(String[]::new);

    /** The settings that should match across members; those that the server has are reported. */
    private static final List<String> SHARED_SETTINGS = List.of(
            "notify-keyspace-events",
            ConfigSnapshot.DATABASES,
            ConfigSnapshot.MAX_MEMORY,
            "maxclients",
            "maxmemory-clients",
            "client-query-buffer-limit",
            "proto-max-bulk-len",
            "timeout");

    /** The commands that applications use, and that operators often remove by {@code rename-command}. */
    private static final List<String> OFTEN_RENAMED =
            List.of("EVAL", "EVALSHA", "FLUSHALL", "FLUSHDB", "KEYS", "RENAME", "SCRIPT", "SORT");

    private static final String[] ACL_LIST = {"ACL", "LIST"};

    /** Lists the loaded modules. Any account that may use INFO may request this section. */
    private static final String[] INFO_MODULES = {"INFO", "modules"};

    /** The modules built into Valkey 9 and Redis 8, which an older server neither can nor needs to load. */
    private static final List<String> BUILT_IN_MODULES = List.of("lua", "vectorset");

    private static final Pattern MODULE = Pattern.compile("(?m)^module:name=([^,\r]+)");

    /**
     * The result of the checks.
     *
     * @param blockers the problems that would make a promotion or a fence fail
     * @param configSnapshot the values that should match across members
     * @param promoteLast true if any other eligible member is preferable
     * @param sentinelAttached true if a Sentinel monitors the server
     * @param failures each check that could not run, as "subject: error"
     */
    record Result(
            List<Problem> problems,
            List<Problem> blockers,
            ConfigSnapshot configSnapshot,
            boolean promoteLast,
            boolean sentinelAttached,
            List<String> failures) {
        static final Result EMPTY = new Result(List.of(), List.of(), ConfigSnapshot.UNKNOWN, false, false, List.of());

        /** Merges this result with the earlier one, whose problems an incomplete run cannot have disproved. */
        Result mergeWith(Result earlier) {
            return new Result(
                    union(problems, earlier.problems),
                    union(blockers, earlier.blockers),
                    configSnapshot.equals(ConfigSnapshot.UNKNOWN) ? earlier.configSnapshot : configSnapshot,
                    promoteLast || earlier.promoteLast,
                    sentinelAttached || earlier.sentinelAttached,
                    failures);
        }

        private static List<Problem> union(List<Problem> current, List<Problem> earlier) {
            return Stream.concat(
                            current.stream(),
                            earlier.stream()
                                    .filter(old -> current.stream().noneMatch(problem -> problem.code() == old.code())))
                    .toList();
        }
    }

    /** Work that queries the server. */
    @FunctionalInterface
    interface Task {
        void run() throws RedisException;
    }

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final AccountDigests accountDigests;
    private final int pid;
    private String directory = "";

    private final List<Problem> problems = new ArrayList<>();
    private final List<Problem> blockers = new ArrayList<>();
    private final List<String> failures = new ArrayList<>();
    private ConfigSnapshot configSnapshot = ConfigSnapshot.UNKNOWN;
    private boolean promoteLast;
    private boolean sentinelAttached;

    /**
     * Creates the checks for one server process.
     *
     * @param pid the pid of the server's process, as this host sees it
     */
    RedisConfigChecks(RedisSettings settings, RedisConnections connections, AccountDigests accountDigests, int pid) {
        this.pid = pid;
        this.settings = settings;
        this.connections = connections;
        this.accountDigests = accountDigests;
    }

    /**
     * Runs the checks once, on dedicated connections. A check that fails does not affect the others.
     *
     * @param timeoutNanos the total timeout for all checks
     */
    Result run(long timeoutNanos) {
        long deadlineNanos = System.nanoTime() + timeoutNanos;
        check("the server's settings and accounts", () -> {
            try (RedisConnection connection = connections.open(deadlineNanos)) {
                checkAll(connection, deadlineNanos);
            }
        });
        return new Result(
                problems.stream().distinct().toList(),
                blockers.stream().distinct().toList(),
                configSnapshot,
                promoteLast,
                sentinelAttached,
                failures);
    }

    /** The server's {@code dir} setting; empty unless the checks have read it. */
    String directory() {
        return directory;
    }

    private void check(String subject, Task task) {
        try {
            task.run();
        } catch (RedisException e) {
            failures.add(subject + ": " + e.getMessage());
        } catch (RuntimeException e) {
            LOG.warn("checking {} failed", subject, e);
            failures.add(subject + ": " + ErrorText.of(e));
        }
    }

    private void checkAll(RedisConnection connection, long deadlineNanos) throws RedisException {
        List<Object> replies = connection.query(
                deadlineNanos,
                List.<String[]>of(
                        ServerInfo.COMMAND, CONFIG_GET, ACL_LIST, INFO_MODULES, SentinelDiscovery.LIST_SUBSCRIBERS));
        RedisConnection.check(replies.get(0));
        ServerInfo info = ServerInfo.parse(RedisConnection.text(replies.get(0)));
        // If CONFIG GET or CLIENT LIST is unavailable, the probe or the check of the agent's commands reports it.
        Map<String, String> config = LiveSettings.toMap(replies.get(1));
        check("the server's certificate", () -> checkCertificate(connection));
        check("the configuration file", () -> {
            RedisConfigFile file = checkStartsFenced(info.instance().configFile(), problems);
            if (file != null) {
                file.checkRestartLoss(
                        info.instance().version(),
                        config.getOrDefault("appendonly", ""),
                        texts(replies.get(2)).stream()
                                .filter(line -> !isManagedAccount(line))
                                .toList(),
                        problems);
            }
        });
        checkSentinels(RedisConnection.text(replies.get(4)));
        if (!config.isEmpty()) {
            check("the replication settings", () -> problems.addAll(new RedisAdoptionPlan(config).problems()));
            directory = config.getOrDefault("dir", "");
            promoteLast = checkDirectoryUnwritable(problems);
            checkEncryption(config);
            check(
                    "the replication account's permissions",
                    () -> checkReplicationAcl(connection, config, problems, deadlineNanos));
            check("the settings that must match on all members", () -> {
                RedisConnection.check(replies.get(3));
                configSnapshot = readConfigSnapshot(
                        info,
                        config,
                        replies.get(2),
                        modules(RedisConnection.text(replies.get(3))),
                        findRenamedCommands(connection, deadlineNanos),
                        problems);
            });
        }
        check("its own permissions", () -> checkAgentAcl(connection, problems, blockers, deadlineNanos));
        if (!config.isEmpty()) {
            check("whether replicas need a password", () -> checkReplicationAuth(config, problems, deadlineNanos));
        }
    }

    /**
     * Runs the checks that need neither the host nor the agent's account, except those of {@link RedisAdoptionPlan}.
     *
     * @param config all settings; empty if the account cannot read them
     * @param skipped receives the checks that could not run
     */
    Result runRemotely(
            RedisConnection connection,
            ServerInfo info,
            Map<String, String> config,
            List<SkippedCheck> skipped,
            long deadlineNanos)
            throws RedisException {
        List<Object> replies = connection.query(
                deadlineNanos,
                List.<String[]>of(ACL_LIST, INFO_MODULES, SentinelDiscovery.LIST_SUBSCRIBERS, new String[] {
                    "ACL", "DRYRUN", settings.agent().user(), "PING"
                }));
        List<String> subjects =
                List.of("accounts", "modules", "attached Sentinels", "the replication account and renamed commands");
        for (int i = 0; i < replies.size(); i++) {
            if (replies.get(i) instanceof JedisDataException error) {
                skipped.add(SkippedCheck.failed(subjects.get(i), String.valueOf(error.getMessage())));
            }
        }
        checkCertificate(connection);
        checkSentinels(RedisConnection.text(replies.get(2)));
        if (info.instance().configFile().isEmpty()) {
            checkStartsFenced("", problems);
        }
        if (!config.isEmpty()) {
            checkReplicationAcl(connection, config, problems, deadlineNanos);
            checkReplicationAuth(config, problems, deadlineNanos);
            configSnapshot = readConfigSnapshot(
                    info,
                    config,
                    replies.get(0),
                    modules(RedisConnection.text(replies.get(1))),
                    findRenamedCommands(connection, deadlineNanos),
                    new ArrayList<>());
        }
        skipped.add(SkippedCheck.onHost("disks, directory permissions, the configuration file and paused writes"));
        skipped.add(SkippedCheck.onHost(
                "the agent's account and commands, and replication logins and TLS between the members"));
        return new Result(problems, blockers, configSnapshot, promoteLast, sentinelAttached, failures);
    }

    private void checkCertificate(RedisConnection connection) throws RedisException {
        Problem expiry = CertificateExpiry.problem(
                connection.certificateValidity(),
                Instant.now(),
                "Renew tls-cert-file, then run CONFIG SET tls-cert-file FILE.");
        if (expiry != null) {
            problems.add(expiry);
        }
    }

    private void checkSentinels(String subscribers) {
        List<SentinelDiscovery.Subscriber> sentinels = SentinelDiscovery.parse(subscribers);
        sentinelAttached = !sentinels.isEmpty();
        if (sentinelAttached) {
            problems.add(Problem.warning(
                    ProblemCode.REDIS_SENTINEL_ATTACHED,
                    "A Redis Sentinel at "
                            + sentinels.stream()
                                    .map(SentinelDiscovery.Subscriber::host)
                                    .sorted()
                                    .findFirst()
                                    .orElseThrow()
                            + " monitors this server and would fail it over too.",
                    "Run 'hactl adopt' for the group, or SENTINEL REMOVE NAME on every Sentinel."));
        }
    }

    private void checkEncryption(Map<String, String> config) {
        if (settings.secure() && !config.getOrDefault("tls-replication", "").equals("yes")) {
            problems.add(
                    Problem.warning(
                            ProblemCode.CONNECTION_NOT_SECURE,
                            "Replicas send their password and receive all data unencrypted.",
                            "Set tls-port and 'tls-replication yes' on all servers (docs/without-join/certificates.md, step 6)."));
        }
        if (settings.tls() != null && !settings.tls().verifyHost()) {
            problems.add(Problem.warning(
                    ProblemCode.CONNECTION_NOT_SECURE,
                    "The agent sends its password to any server with a certificate from the CA, because it does not verify host names.",
                    "Set server.tls.verify-host: true in the agent's settings."));
        }
    }

    /** Reads the configuration that clients rely on and that is not replicated. */
    private ConfigSnapshot readConfigSnapshot(
            ServerInfo info,
            Map<String, String> config,
            Object aclReply,
            String modules,
            String renamed,
            List<Problem> found)
            throws RedisException {
        TreeMap<String, String> shared = new TreeMap<>();
        for (String name : SHARED_SETTINGS) {
            String value = config.get(name);
            if (value != null) {
                shared.put(name, value);
            }
        }
        shared.put(OUTPUT_LIMIT, config.getOrDefault(OUTPUT_LIMIT, "").replaceFirst(" (slave|replica) .*", ""));
        shared.put(ConfigSnapshot.MODULES, modules);
        shared.put(ConfigSnapshot.RENAMED_COMMANDS, renamed);
        if (info.isReplicaOverLimit()) {
            shared.put(ConfigSnapshot.OVER_MAX_MEMORY, "yes");
        }
        if (number(config, ConfigSnapshot.MAX_MEMORY) > 0) {
            shared.put("maxmemory-policy", config.getOrDefault("maxmemory-policy", ""));
        }
        ConfigSnapshot digests = ConfigSnapshot.UNKNOWN;
        if (aclReply instanceof List<?> lines) {
            digests = accountDigests.digests(
                    lines.stream()
                            .map(RedisConnection::text)
                            .filter(line -> !isManagedAccount(line))
                            .toList(),
                    List.of(settings.agent().user(), ServerInspector.AGENT_USER, settings.masterUser(config)),
                    info.instance().version(),
                    settings.masterPassword(config));
        } else if (RedisConnection.text(aclReply).startsWith("NOPERM")) {
            found.add(Problem.info(
                    ProblemCode.MISSING_PRIVILEGES,
                    "The agent's account may not use ACL LIST, so accounts cannot be compared between members.",
                    "Run ACL SETUSER " + settings.agent().user() + " +acl|list on this server."));
        } else if (AclRequirements.isUnknownCommand(RedisConnection.text(aclReply))) {
            found.add(AclRequirements.rejectionProblem(
                    "ACL",
                    "LIST",
                    RedisConnection.text(aclReply),
                    settings.agent().user()));
        } else {
            RedisConnection.check(aclReply);
        }
        return new ConfigSnapshot(digests.kind(), digests.accounts(), shared);
    }

    /**
     * True for the line of a managed replication account. They need no file, and differ between members during a
     * rotation.
     */
    private boolean isManagedAccount(String aclLine) {
        ReplicationAccount account = settings.replicationAccount();
        return account != null && account.generationOf(aclLine.replaceFirst("^user (\\S*).*", "$1")) >= 0;
    }

    private String findRenamedCommands(RedisConnection connection, long deadlineNanos) throws RedisException {
        List<Object> replies = dryRun(
                connection,
                settings.agent().user(),
                OFTEN_RENAMED.stream().map(name -> new String[] {name}).toList(),
                deadlineNanos);
        List<String> names = new ArrayList<>();
        for (int i = 0; i < replies.size(); i++) {
            if (RedisConnection.text(replies.get(i)).contains("not found")) {
                names.add(OFTEN_RENAMED.get(i));
            }
        }
        return String.join(",", names);
    }

    private static List<String> texts(Object aclReply) {
        return aclReply instanceof List<?> lines
                ? lines.stream().map(RedisConnection::text).toList()
                : List.of();
    }

    private static String modules(String modulesInfo) {
        return MODULE.matcher(modulesInfo)
                .results()
                .map(module -> module.group(1))
                .filter(name -> !BUILT_IN_MODULES.contains(name))
                .sorted()
                .collect(Collectors.joining(","));
    }

    /**
     * Checks that the configuration file makes the server start fenced. Otherwise it is writable after each restart,
     * and if it restarts empty, its replicas are emptied too.
     */
    private @Nullable RedisConfigFile checkStartsFenced(String file, List<Problem> found) {
        String directive = "'replicaof 127.0.0.1 1'";
        if (file.isEmpty()) {
            found.add(Problem.warning(
                    ProblemCode.STARTS_WRITABLE,
                    "The server was started without a configuration file, so it may be writable after a restart.",
                    "Start it with a file that has the line " + directive + "."));
            return null;
        }
        try {
            RedisConfigFile configFile = new RedisConfigFile(Path.of(file));
            String replicaOf = configFile.replicaOf();
            if (replicaOf == null || !replicaOf.equals("127.0.0.1 1")) {
                found.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        "The server does not start fenced"
                                + (replicaOf == null
                                        ? ""
                                        : ", because its configuration has 'replicaof " + replicaOf + "'")
                                + ". If it restarts empty, its replicas are emptied too.",
                        "Write " + directive + " into " + file + "."));
            }
            if (configFile.writableReplica()) {
                found.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        "After a restart the server would accept writes while fenced.",
                        "Change 'replica-read-only no' to yes in " + file + "."));
            }
            return configFile;
        } catch (IOException e) {
            found.add(Problem.warning(
                    ProblemCode.SERVER_FILE_UNREADABLE,
                    "The agent cannot read " + file + " (" + ErrorText.of(e)
                            + "), so it cannot verify that the file has the line " + directive + ".",
                    "Let the agent's user read the file, or run the agent as the server's user."));
            return null;
        }
    }

    /**
     * True if the server cannot write to its directory. It then cannot save snapshots, and rejects client writes after
     * the first one fails.
     */
    private boolean checkDirectoryUnwritable(List<Problem> found) {
        if (directory.isEmpty()) {
            return false;
        }
        try {
            FilePermissions.Denial denial = FilePermissions.checkWriteAccess(pid, Path.of(directory));
            if (denial != null) {
                found.add(Problem.warning(
                        ProblemCode.REDIS_SNAPSHOT_FAILING,
                        "The server cannot write to its directory: " + denial.cause()
                                + ". It is promoted last, because it would soon reject writes (MISCONF).",
                        "Run " + denial.remedy() + " on its host."));
                return true;
            }
        } catch (IOException | InvalidPathException | UnsupportedOperationException e) {
            LOG.debug("cannot determine whether the server can write to {}", directory, e);
        }
        return false;
    }

    private static long number(Map<String, String> config, String name) {
        return Long.parseLong(config.getOrDefault(name, "0"));
    }

    /**
     * Reports a missing replication account on a server that requires authentication, where replication would fail
     * without one.
     */
    private void checkReplicationAuth(Map<String, String> config, List<Problem> found, long deadlineNanos)
            throws RedisException {
        if (settings.replication() != null
                || !config.getOrDefault("masterauth", "").isEmpty()) {
            return;
        }
        try (RedisConnection unauthenticated = connections.connect(deadlineNanos)) {
            Object reply = unauthenticated
                    .query(deadlineNanos, List.<String[]>of(new String[] {"PING"}))
                    .get(0);
            if (RedisConnection.text(reply).startsWith("NOAUTH")) {
                found.add(Problem.warning(
                        ProblemCode.REDIS_REPLICATION_AUTH,
                        "masterauth is not set, but this server requires a password. As a replica it could not log in to its source.",
                        "Write 'masteruser NAME' and 'masterauth PASSWORD' into the configuration file of every server of the group,"
                                + " or set replication-credentials-file in the agent's settings."));
            }
        } catch (IOException e) {
            throw RedisException.lost(ErrorText.of(e));
        }
    }

    /**
     * Checks that the replication account may replicate from this server. Accounts are not replicated, so its ACL here
     * may differ from that on the current primary.
     */
    private void checkReplicationAcl(
            RedisConnection connection, Map<String, String> config, List<Problem> found, long deadlineNanos)
            throws RedisException {
        List<String[]> commands = new ArrayList<>(AclRequirements.REPLICA_COMMANDS);
        if (config.getOrDefault("dual-channel-replication-enabled", "").equals("yes")) {
            commands.add(new String[] {"SYNC"});
        }
        String configured = settings.masterUser(config);
        String user = configured.isEmpty() ? "default" : configured;
        List<String> missing = deniedCommands(connection, user, commands, deadlineNanos).stream()
                .map(command -> "+" + command[0].toLowerCase(Locale.ROOT))
                .toList();
        if (!missing.isEmpty()) {
            found.add(Problem.warning(
                    ProblemCode.REDIS_REPLICATION_AUTH,
                    "No replica can replicate from this server, because the account " + user + " lacks permissions.",
                    "Run ACL SETUSER " + user + " " + String.join(" ", missing) + " on this server."));
        }
    }

    private static List<Object> dryRun(
            RedisConnection connection, String user, List<String[]> commands, long deadlineNanos)
            throws RedisException {
        List<String[]> dryRuns = new ArrayList<>();
        for (String[] command : commands) {
            List<String> args = new ArrayList<>(List.of("ACL", "DRYRUN", user));
            args.addAll(List.of(command));
            dryRuns.add(args.toArray(new String[0]));
        }
        return connection.query(deadlineNanos, dryRuns);
    }

    /** The given commands that an account may not use. */
    private static List<String[]> deniedCommands(
            RedisConnection connection, String user, List<String[]> commands, long deadlineNanos)
            throws RedisException {
        List<Object> replies = dryRun(connection, user, commands, deadlineNanos);
        List<String[]> denied = new ArrayList<>();
        for (int i = 0; i < replies.size(); i++) {
            // An error means only that the agent may not run ACL DRYRUN, or that the account does not exist.
            if (replies.get(i) instanceof byte[]
                    && RedisConnection.text(replies.get(i)).contains("no permissions")) {
                denied.add(commands.get(i));
            }
        }
        return denied;
    }

    /** Checks each of the agent's commands in advance, since a promotion or a fence needs most of them. */
    private void checkAgentAcl(
            RedisConnection connection, List<Problem> found, List<Problem> blockers, long deadlineNanos)
            throws RedisException {
        List<Object> replies = connection.query(deadlineNanos, AclRequirements.NO_OP_COMMANDS);
        for (int i = 0; i < replies.size(); i++) {
            String response = RedisConnection.text(replies.get(i));
            if (response.startsWith("NOPERM") || AclRequirements.isUnknownCommand(response)) {
                reportRejected(AclRequirements.NO_OP_COMMANDS.get(i), response, found, blockers);
            }
        }
        List<String[]> dryRunCommands = new ArrayList<>();
        for (String[] command : AclRequirements.DRY_RUN_COMMANDS) {
            dryRunCommands.add(new String[] {connections.commandName(command[0]), command[1]});
        }
        replies = dryRun(connection, settings.agent().user(), dryRunCommands, deadlineNanos);
        for (int i = 0; i < replies.size(); i++) {
            String response = RedisConnection.text(replies.get(i));
            if (replies.get(i) instanceof byte[]) {
                if (response.contains("no permissions")) {
                    reportRejected(AclRequirements.DRY_RUN_COMMANDS.get(i), "NOPERM", found, blockers);
                }
            } else if (response.startsWith("ERR Command") && response.contains("not found")) {
                reportRejected(AclRequirements.DRY_RUN_COMMANDS.get(i), "unknown command", found, blockers);
            } else if (response.startsWith("NOPERM") || AclRequirements.isUnknownCommand(response)) {
                // The check of the replication account depends on this command too.
                found.add(AclRequirements.rejectionProblem(
                        "ACL", "DRYRUN", response, settings.agent().user()));
            } else {
                RedisConnection.check(replies.get(i));
            }
        }
    }

    private void reportRejected(String[] command, String response, List<Problem> found, List<Problem> blockers) {
        (AclRequirements.isOptional(command) ? found : blockers)
                .add(AclRequirements.rejectionProblem(
                        command[0],
                        command.length > 1 ? command[1] : "",
                        response,
                        settings.agent().user()));
    }
}
