package org.haarbiter.agent.engine.redis;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/** The minimal ACL rules that the agent's account needs. */
final class AclRequirements {
    private static final List<String> ACL_RULES = List.of(
            "+ping",
            "+info",
            "+role",
            "+replicaof",
            "+client|id",
            "+client|list",
            "+client|kill",
            "+client|pause",
            "+client|unpause",
            "+config|get",
            "+config|set",
            "+script|kill",
            "+function|kill",
            "+bgsave",
            "+failover|abort",
            "+acl|dryrun",
            "+acl|list",
            "+subscribe",
            "&" + SentinelDiscovery.HELLO_CHANNEL);

    /**
     * The commands that the agent uses, including for login. Each may be renamed on the server
     * ({@code rename-command}).
     */
    static final List<String> COMMANDS = List.of(
            "ACL",
            "AUTH",
            "BGSAVE",
            "CLIENT",
            "CONFIG",
            "FAILOVER",
            "FUNCTION",
            "INFO",
            "PING",
            "REPLICAOF",
            "ROLE",
            "SCRIPT");

    /** Forms of the commands that have no effect. A command that the ACL denies fails with NOPERM instead. */
    static final List<String[]> NO_OP_COMMANDS = List.<String[]>of(
            new String[] {"REPLICAOF", "127.0.0.1", "no-port"},
            new String[] {"CLIENT", "LIST", "TYPE", "no-type"},
            new String[] {"CLIENT", "KILL", "ID", "0"},
            new String[] {"CLIENT", "PAUSE", "no-number", "WRITE"},
            new String[] {"CONFIG", "SET", "no-such-setting", "0"},
            new String[] {"BGSAVE", "no-such-argument"},
            new String[] {"ROLE"});

    /** The commands that have no harmless form. {@code ACL DRYRUN} checks them, if the account may use it. */
    static final List<String[]> DRY_RUN_COMMANDS = List.<String[]>of(
            new String[] {"CLIENT", "UNPAUSE"},
            new String[] {"SCRIPT", "KILL"},
            new String[] {"FUNCTION", "KILL"},
            new String[] {"FAILOVER", "ABORT"});

    /** The commands that a server must allow to its replicas' account. */
    static final List<String[]> REPLICA_COMMANDS =
            List.<String[]>of(new String[] {"PSYNC", "?", "-1"}, new String[] {"REPLCONF", "capa", "eof"});

    private AclRequirements() {}

    /**
     * True if a switch succeeds without this command. Errant data then cannot be exported, stopping a script requires
     * killing the server, or a rebuild cannot wait for a busy donor.
     */
    static boolean isOptional(String... command) {
        return List.of("BGSAVE", "SCRIPT", "FUNCTION", "FAILOVER", "ROLE").contains(command[0]);
    }

    /** True if the response indicates that the command is missing or renamed. */
    static boolean isUnknownCommand(String response) {
        return response.toLowerCase(Locale.ROOT).contains("unknown command");
    }

    /** The problem to report when the server rejects one of the agent's commands. */
    static Problem rejectionProblem(String command, String argument, String response, String user) {
        if (isUnknownCommand(response)) {
            return Problem.warning(
                    ProblemCode.REDIS_COMMAND_UNAVAILABLE,
                    "The server has no command " + command + " (rename-command).",
                    "Give its name in 'renamed-commands' of the agent's settings, or remove the rename-command line.");
        }
        if (!response.startsWith("NOPERM")) {
            return Problem.warning(
                    ProblemCode.REDIS_COMMAND_UNAVAILABLE,
                    "The server rejects the agent's " + (command + " " + argument).strip() + ": " + response + ".",
                    "Fix the cause given in the error.");
        }
        boolean topLevel = List.of("BGSAVE", "INFO", "REPLICAOF", "ROLE").contains(command);
        String rule = topLevel ? command : command + "|" + argument;
        return Problem.warning(
                ProblemCode.MISSING_PRIVILEGES,
                "The agent's account may not use " + rule.replace('|', ' ') + ".",
                "Run ACL SETUSER " + user + " +" + rule.toLowerCase(Locale.ROOT) + " on this server.");
    }

    /** The command that creates the agent's account. */
    static String createUserCommand(String user) {
        return "ACL SETUSER " + user + " " + accountRules(">PASSWORD");
    }

    /** All rules of the agent's account, separated by spaces. */
    static String accountRules(String passwordRule) {
        return "on " + passwordRule + " nocommands resetkeys resetchannels " + String.join(" ", ACL_RULES);
    }

    /** The rule for a password as {@code ACL LIST} shows it, which is its hash. */
    static String passwordRule(String password) {
        try {
            return "#"
                    + HexFormat.of()
                            .formatHex(MessageDigest.getInstance("SHA-256")
                                    .digest(password.getBytes(StandardCharsets.UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("this JVM does not support SHA-256", e);
        }
    }

    /** An account's rules in a response to {@code ACL LIST}; empty if there is no such account. */
    static List<String> rulesOf(String user, Object aclList) {
        return ((List<?>) aclList)
                .stream()
                        .map(RedisConnection::text)
                        .filter(line -> line.startsWith("user " + user + " "))
                        .flatMap(line -> Stream.of(line.split(" ", -1)).skip(2))
                        .toList();
    }
}
