package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.CertificateEnd;
import org.haarbiter.agent.process.FileRights;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Setup;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Looks for settings that make the arbiter's promises void; says what to do. Changes nothing. */
final class Checks {
    private static final Logger LOG = LoggerFactory.getLogger(Checks.class);

    private static final long LEAST_BACKLOG_BYTES = 16L << 20;

    /**
     * The setting with a list of output limits, of which the clients' comes first. Operators raise the replicas' limit on a single
     * server, for a copy.
     */
    private static final String OUTPUT_LIMIT = "client-output-buffer-limit";

    private static final String[] SETTINGS = {
        "CONFIG",
        "GET",
        "replica-read-only",
        "replica-serve-stale-data",
        "replica-ignore-maxmemory",
        "replica-ignore-disk-write-errors",
        "repl-backlog-size",
        "repl-backlog-ttl",
        "repl-ping-replica-period",
        "min-replicas-max-lag",
        "masteruser",
        "masterauth",
        "tls-replication",
        "dual-channel-replication-enabled",
        Setup.MEMORY,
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
        Setup.DATABASES
    };

    /** The settings that members should have alike; those that the server has are reported. */
    private static final List<String> ALIKE = List.of(
            "notify-keyspace-events",
            Setup.DATABASES,
            Setup.MEMORY,
            "maxclients",
            "maxmemory-clients",
            "client-query-buffer-limit",
            "proto-max-bulk-len",
            "timeout");

    /** The commands that applications use, and that operators often remove by {@code rename-command}. */
    private static final List<String> OFTEN_RENAMED =
            List.of("EVAL", "EVALSHA", "FLUSHALL", "FLUSHDB", "KEYS", "RENAME", "SCRIPT", "SORT");

    private static final String[] ACCOUNTS = {"ACL", "LIST"};

    /** The command that lists the loaded modules. Any account that may use INFO may ask for this section. */
    private static final String[] LOADED = {"INFO", "modules"};

    /** The modules that are part of Valkey 9 and Redis 8: nobody can load them into an older server, or needs to. */
    private static final List<String> BUILT_IN = List.of("lua", "vectorset");

    /** The command that lists the subscribers. A Sentinel has such a connection to each server that it watches. */
    private static final String[] SUBSCRIBERS = {"CLIENT", "LIST", "TYPE", "pubsub"};

    private static final Pattern SENTINEL = Pattern.compile("addr=(\\S+):\\d+ .*name=sentinel-\\w+-pubsub");

    private static final Pattern MODULE = Pattern.compile("(?m)^module:name=([^,\r]+)");

    /**
     * The findings of the checks.
     *
     * @param obstacles the faults that would make a promotion or a fence fail
     * @param setup the values that members should have alike
     * @param lastChoice true if any other member that could take over is better
     * @param failures each check that could not run, as "subject: error"
     */
    record Found(
            List<Problem> problems, List<Problem> obstacles, Setup setup, boolean lastChoice, List<String> failures) {
        static final Found NOTHING = new Found(List.of(), List.of(), Setup.UNKNOWN, false, List.of());

        /** These findings together with the earlier ones, which an incomplete run cannot have disproved. */
        Found orEarlier(Found earlier) {
            return new Found(
                    union(problems, earlier.problems),
                    union(obstacles, earlier.obstacles),
                    setup.equals(Setup.UNKNOWN) ? earlier.setup : setup,
                    lastChoice || earlier.lastChoice,
                    failures);
        }

        private static List<Problem> union(List<Problem> current, List<Problem> earlier) {
            return Stream.concat(
                            current.stream(),
                            earlier.stream().filter(old -> current.stream().noneMatch(now -> now.code() == old.code())))
                    .toList();
        }
    }

    /** Work that queries the server. */
    @FunctionalInterface
    interface Task {
        void run() throws RedisProblem;
    }

    private final RedisSettings settings;
    private final Links links;
    private final AccountDigests accounts;
    private final int pid;
    private String directory = "";

    private final List<Problem> problems = new ArrayList<>();
    private final List<Problem> blockers = new ArrayList<>();
    private final List<String> failures = new ArrayList<>();
    private Setup reportedSetup = Setup.UNKNOWN;
    private boolean lastChoice;

    /**
     * Creates the checks for one server process.
     *
     * @param pid the pid of the server's process, as this host sees it
     */
    Checks(RedisSettings settings, Links links, AccountDigests accounts, int pid) {
        this.pid = pid;
        this.settings = settings;
        this.links = links;
        this.accounts = accounts;
    }

    /**
     * Runs the checks once, on connections of their own. A check that fails does not affect the others.
     *
     * @param timeoutNanos the time for all checks together
     */
    Found run(long timeoutNanos) {
        long deadlineNanos = System.nanoTime() + timeoutNanos;
        check("the server's settings and accounts", () -> {
            try (Link link = links.open(deadlineNanos)) {
                checkAll(link, deadlineNanos);
            }
        });
        return new Found(
                problems.stream().distinct().toList(),
                blockers.stream().distinct().toList(),
                reportedSetup,
                lastChoice,
                failures);
    }

    /** The server's {@code dir} setting; empty unless the checks have read it. */
    String directory() {
        return directory;
    }

    private void check(String subject, Task task) {
        try {
            task.run();
        } catch (RedisProblem e) {
            failures.add(subject + ": " + e.getMessage());
        } catch (RuntimeException e) {
            LOG.warn("checking {} failed", subject, e);
            failures.add(subject + ": " + e);
        }
    }

    private void checkAll(Link link, long deadlineNanos) throws RedisProblem {
        List<Object> said = link.query(
                deadlineNanos, List.<String[]>of(ServerInfo.COMMAND, SETTINGS, ACCOUNTS, LOADED, SUBSCRIBERS));
        Link.check(said.get(0));
        ServerInfo info = ServerInfo.parse(Link.text(said.get(0)));
        // If CONFIG GET or CLIENT LIST is unavailable, the probe or the check of the agent's commands reports it.
        Map<String, String> live = LiveSettings.map(said.get(1));
        check("the server's certificate", () -> {
            Problem ends = CertificateEnd.problem(
                    link.certificateEnd(),
                    Instant.now(),
                    "Renew tls-cert-file, then run CONFIG SET tls-cert-file FILE.");
            if (ends != null) {
                problems.add(ends);
            }
        });
        check("the configuration file", () -> {
            StartFile file = startsFenced(info.run().configFile(), problems);
            if (file != null) {
                file.losses(info.run().version(), live.getOrDefault("appendonly", ""), texts(said.get(2)), problems);
            }
        });
        sentinels(Link.text(said.get(4)));
        if (!live.isEmpty()) {
            check("the replication settings", () -> values(live, problems));
            directory = live.getOrDefault("dir", "");
            lastChoice = writesNowhere(problems);
            encryption(live);
            check("the replication account's permissions", () -> copying(link, live, problems, deadlineNanos));
            check("the settings that members must share", () -> {
                Link.check(said.get(3));
                reportedSetup = setup(
                        info,
                        live,
                        said.get(2),
                        modules(Link.text(said.get(3))),
                        renamed(link, deadlineNanos),
                        problems);
            });
        }
        check("its own permissions", () -> rights(link, problems, blockers, deadlineNanos));
        if (!live.isEmpty()) {
            check("whether replicas need a password", () -> replicationAccount(live, problems, deadlineNanos));
        }
    }

    private void sentinels(String subscribers) {
        Matcher sentinel = SENTINEL.matcher(subscribers);
        if (sentinel.find()) {
            problems.add(Problem.warning(
                    ProblemCode.REDIS_SENTINEL_ATTACHED,
                    "A Redis Sentinel at " + sentinel.group(1) + " monitors this server and would fail it over too.",
                    "Run redis-cli -h " + sentinel.group(1)
                            + " -p 26379 SENTINEL REMOVE NAME, and the same for each other Sentinel."));
        }
    }

    private void encryption(Map<String, String> live) {
        if (settings.proving() && !live.getOrDefault("tls-replication", "").equals("yes")) {
            problems.add(Problem.warning(
                    ProblemCode.CONNECTION_NOT_SECURE,
                    "Replicas send their password and receive all data unencrypted.",
                    "Set tls-port and 'tls-replication yes' on all servers (security.md, step 6)."));
        }
        if (settings.tls() != null && !settings.tls().verifyHost()) {
            problems.add(Problem.warning(
                    ProblemCode.CONNECTION_NOT_SECURE,
                    "The agent sends its password to any server with a certificate from the CA, because it does not verify host names.",
                    "Set server.tls.verify-host: true in the agent's settings."));
        }
    }

    /** The setup that clients rely on and that isn't replicated. */
    private Setup setup(
            ServerInfo info, Map<String, String> live, Object list, String modules, String renamed, List<Problem> found)
            throws RedisProblem {
        TreeMap<String, String> alike = new TreeMap<>();
        for (String name : ALIKE) {
            String value = live.get(name);
            if (value != null) {
                alike.put(name, value);
            }
        }
        alike.put(OUTPUT_LIMIT, live.getOrDefault(OUTPUT_LIMIT, "").replaceFirst(" (slave|replica) .*", ""));
        alike.put(Setup.MODULES, modules);
        alike.put(Setup.RENAMED, renamed);
        if (info.overfull()) {
            alike.put(Setup.OVERFULL, "yes");
        }
        if (number(live, Setup.MEMORY) > 0) {
            alike.put("maxmemory-policy", live.getOrDefault("maxmemory-policy", ""));
        }
        Setup known = Setup.UNKNOWN;
        if (list instanceof List<?> lines) {
            known = accounts.digests(
                    lines.stream().map(Link::text).toList(),
                    List.of(settings.agent().user(), settings.masterUser(live)),
                    info.run().version(),
                    settings.masterPassword(live));
        } else if (Link.text(list).startsWith("NOPERM")) {
            found.add(Problem.info(
                    ProblemCode.MISSING_PRIVILEGES,
                    "The agent's account may not use ACL LIST, so accounts cannot be compared between members.",
                    "Run ACL SETUSER " + settings.agent().user() + " +acl|list on this server."));
        } else if (Account.unknown(Link.text(list))) {
            found.add(Account.refused(
                    "ACL", "LIST", Link.text(list), settings.agent().user()));
        } else {
            Link.check(list);
        }
        return new Setup(known.kind(), known.accounts(), alike);
    }

    private String renamed(Link link, long deadlineNanos) throws RedisProblem {
        List<Object> said = tried(
                link,
                settings.agent().user(),
                OFTEN_RENAMED.stream().map(name -> new String[] {name}).toList(),
                deadlineNanos);
        List<String> names = new ArrayList<>();
        for (int i = 0; i < said.size(); i++) {
            if (Link.text(said.get(i)).contains("not found")) {
                names.add(OFTEN_RENAMED.get(i));
            }
        }
        return String.join(",", names);
    }

    private static List<String> texts(Object list) {
        return list instanceof List<?> lines ? lines.stream().map(Link::text).toList() : List.of();
    }

    private static String modules(String loaded) {
        return MODULE.matcher(loaded)
                .results()
                .map(module -> module.group(1))
                .filter(name -> !BUILT_IN.contains(name))
                .sorted()
                .collect(Collectors.joining(","));
    }

    /**
     * Checks that the configuration file has the line that starts the server fenced. Without it the server opens at each restart, and if
     * it comes back empty its replicas are emptied.
     */
    private @Nullable StartFile startsFenced(String file, List<Problem> found) {
        String line = "'replicaof 127.0.0.1 1'";
        if (file.isEmpty()) {
            found.add(Problem.warning(
                    ProblemCode.STARTS_WRITABLE,
                    "The server was started without a configuration file, so it may be writable after a restart.",
                    "Start it with a file that has the line " + line + "."));
            return null;
        }
        try {
            StartFile start = new StartFile(Path.of(file));
            String follows = start.follows();
            if (follows == null || !follows.equals("127.0.0.1 1")) {
                found.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        "The server does not start fenced"
                                + (follows == null ? "" : ", because its configuration has 'replicaof " + follows + "'")
                                + ". If it restarts empty, its replicas are emptied too.",
                        "Write " + line + " into " + file + "."));
            }
            if (start.writableReplica()) {
                found.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        "After a restart the server would accept writes while fenced.",
                        "Change 'replica-read-only no' to yes in " + file + "."));
            }
            return start;
        } catch (IOException e) {
            found.add(Problem.warning(
                    ProblemCode.REDIS_CONFIG_UNREADABLE,
                    "The agent cannot read " + file + " (" + why(e)
                            + "), so it cannot verify that the file has the line " + line + ".",
                    "Let the agent's user read the file, or run the agent as the server's user."));
            return null;
        }
    }

    private static String why(IOException e) {
        return e instanceof AccessDeniedException ? "permission denied" : String.valueOf(e.getMessage());
    }

    /**
     * True if the server can't write into its directory. It then has no snapshots, and refuses clients' writes after the first one
     * fails.
     */
    private boolean writesNowhere(List<Problem> found) {
        if (directory.isEmpty()) {
            return false;
        }
        try {
            FileRights.Denial denial = FileRights.denial(pid, Path.of(directory));
            if (denial != null) {
                found.add(Problem.warning(
                        ProblemCode.REDIS_SNAPSHOT_FAILING,
                        "The server cannot write to its directory: " + denial.cause()
                                + ". It is promoted last, because it would soon reject writes (MISCONF).",
                        "Run " + denial.fix() + " on its host."));
                return true;
            }
        } catch (IOException | InvalidPathException | UnsupportedOperationException e) {
            LOG.debug("whether the server can write into {}", directory, e);
        }
        return false;
    }

    private static void values(Map<String, String> live, List<Problem> found) {
        must(live, found, "replica-read-only", "yes", "A replica accepts writes that no other server receives.");
        must(live, found, "replica-serve-stale-data", "yes", "The agent cannot save a fenced server's errant writes.");
        must(live, found, "replica-ignore-maxmemory", "yes", "A replica evicts keys that its source keeps.");
        must(
                live,
                found,
                "replica-ignore-disk-write-errors",
                "no",
                "A replica acknowledges writes that it cannot persist.");
        must(
                live,
                found,
                "repl-backlog-ttl",
                "0",
                "A primary without replicas drops its backlog after that many seconds, which forces a full resync.");
        long backlog = number(live, "repl-backlog-size");
        if (backlog < LEAST_BACKLOG_BYTES) {
            found.add(unsafe(
                    "repl-backlog-size",
                    backlog + " (must be at least " + LEAST_BACKLOG_BYTES + ")",
                    "A replica that misses more than that many bytes needs a full resync.",
                    "64mb"));
        }
        long ping = number(live, "repl-ping-replica-period");
        if (ping > 1 && ping != LiveSettings.NO_PINGS) {
            found.add(unsafe(
                    "repl-ping-replica-period",
                    ping + " (must be 1)",
                    "Replicas of an idle primary cannot tell for that many seconds whether it is alive.",
                    "1"));
        }
        if (number(live, "min-replicas-max-lag") == 0) {
            found.add(unsafe(
                    "min-replicas-max-lag",
                    "0 (must be at least 1)",
                    "min-replicas-to-write has no effect, so a switchover cannot stop writes.",
                    "10"));
        }
    }

    private static void must(Map<String, String> live, List<Problem> found, String name, String value, String why) {
        String now = live.getOrDefault(name, value);
        if (!now.equals(value)) {
            found.add(unsafe(name, now + " (must be " + value + ")", why, value));
        }
    }

    private static Problem unsafe(String name, String actual, String consequence, String value) {
        return Problem.warning(
                ProblemCode.UNSAFE_SERVER_SETTING,
                name + " is " + actual + ". " + consequence,
                "Run CONFIG SET " + name + " " + value + ", and write '" + name + " " + value
                        + "' into the configuration file.");
    }

    private static long number(Map<String, String> live, String name) {
        return Long.parseLong(live.getOrDefault(name, "0"));
    }

    /** Reports a missing replication account on a server that requires a login: replicas can't do anything there without one. */
    private void replicationAccount(Map<String, String> live, List<Problem> found, long deadlineNanos)
            throws RedisProblem {
        if (settings.replication() != null
                || !live.getOrDefault("masterauth", "").isEmpty()) {
            return;
        }
        try (Link stranger = links.connect(deadlineNanos)) {
            Object said = stranger.query(deadlineNanos, List.<String[]>of(new String[] {"PING"}))
                    .get(0);
            if (Link.text(said).startsWith("NOAUTH")) {
                found.add(Problem.warning(
                        ProblemCode.REDIS_REPLICATION_AUTH,
                        "masterauth is not set, but this server requires a password. As a replica it could not log in to its source.",
                        "Write 'masteruser NAME' and 'masterauth PASSWORD' into the configuration file of every server of the group,"
                                + " or set replication-credentials-file in the agent's settings."));
            }
        } catch (IOException e) {
            throw RedisProblem.lost(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Checks that the replicas' account may copy from this server. Accounts aren't replicated, so it may lack a right here that it has
     * at the present primary.
     */
    private void copying(Link link, Map<String, String> live, List<Problem> found, long deadlineNanos)
            throws RedisProblem {
        List<String[]> commands = new ArrayList<>(Account.OF_REPLICAS);
        if (live.getOrDefault("dual-channel-replication-enabled", "").equals("yes")) {
            commands.add(new String[] {"SYNC"});
        }
        String given = settings.masterUser(live);
        String user = given.isEmpty() ? "default" : given;
        List<String> missing = denied(link, user, commands, deadlineNanos).stream()
                .map(command -> "+" + command[0].toLowerCase(Locale.ROOT))
                .toList();
        if (!missing.isEmpty()) {
            found.add(Problem.warning(
                    ProblemCode.REDIS_REPLICATION_AUTH,
                    "No replica can replicate from this server, because the account " + user + " lacks permissions.",
                    "Run ACL SETUSER " + user + " " + String.join(" ", missing) + " on this server."));
        }
    }

    private static List<Object> tried(Link link, String user, List<String[]> commands, long deadlineNanos)
            throws RedisProblem {
        List<String[]> trials = new ArrayList<>();
        for (String[] command : commands) {
            List<String> trial = new ArrayList<>(List.of("ACL", "DRYRUN", user));
            trial.addAll(List.of(command));
            trials.add(trial.toArray(new String[0]));
        }
        return link.query(deadlineNanos, trials);
    }

    /** The given commands that an account may not use. */
    private static List<String[]> denied(Link link, String user, List<String[]> commands, long deadlineNanos)
            throws RedisProblem {
        List<Object> said = tried(link, user, commands, deadlineNanos);
        List<String[]> denied = new ArrayList<>();
        for (int i = 0; i < said.size(); i++) {
            // An error says only that the agent's account may not ask, or that there is no such account.
            if (said.get(i) instanceof byte[] && Link.text(said.get(i)).contains("no permissions")) {
                denied.add(commands.get(i));
            }
        }
        return denied;
    }

    /** Checks each of the agent's commands before it is needed: without most of them a promotion or a fence would fail. */
    private void rights(Link link, List<Problem> found, List<Problem> obstacles, long deadlineNanos)
            throws RedisProblem {
        List<Object> said = link.query(deadlineNanos, Account.HARMLESS);
        for (int i = 0; i < said.size(); i++) {
            String answer = Link.text(said.get(i));
            if (answer.startsWith("NOPERM") || Account.unknown(answer)) {
                refused(Account.HARMLESS.get(i), answer, found, obstacles);
            }
        }
        List<String[]> untried = new ArrayList<>();
        for (String[] command : Account.UNTRIED) {
            untried.add(new String[] {links.nameOf(command[0]), command[1]});
        }
        said = tried(link, settings.agent().user(), untried, deadlineNanos);
        for (int i = 0; i < said.size(); i++) {
            String answer = Link.text(said.get(i));
            if (said.get(i) instanceof byte[]) {
                if (answer.contains("no permissions")) {
                    refused(Account.UNTRIED.get(i), "NOPERM", found, obstacles);
                }
            } else if (answer.startsWith("ERR Command") && answer.contains("not found")) {
                refused(Account.UNTRIED.get(i), "unknown command", found, obstacles);
            } else if (answer.startsWith("NOPERM") || Account.unknown(answer)) {
                // The check of the replication account depends on this command too.
                found.add(Account.refused(
                        "ACL", "DRYRUN", answer, settings.agent().user()));
            } else {
                Link.check(said.get(i));
            }
        }
    }

    private void refused(String[] command, String answer, List<Problem> found, List<Problem> obstacles) {
        (Account.spared(command) ? found : obstacles)
                .add(Account.refused(
                        command[0], command[1], answer, settings.agent().user()));
    }
}
