package org.haarbiter.agent.engine.redis;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs every change that the agent makes on its server. Logging is deferred briefly, because writing a line takes as
 * long as the command, and a failover waits for the command. Thread-safe.
 */
final class RedisChangeLog {
    private static final Logger LOG = LoggerFactory.getLogger(RedisChangeLog.class);

    private static final long DELAY_NANOS = 200_000_000;

    /**
     * The commands and subcommands that change nothing. Any other is logged, so that a new command cannot be forgotten.
     */
    private static final Set<String> READS = Set.of(
            "AUTH",
            "PING",
            "INFO",
            "ROLE",
            "REPLCONF",
            "SUBSCRIBE",
            "CONFIG GET",
            "CLIENT ID",
            "CLIENT LIST",
            "CLUSTER INFO",
            "CLUSTER NODES",
            "ACL LIST",
            "ACL USERS",
            "ACL DRYRUN");

    private record Change(String description, long nanos) {}

    private final ArrayDeque<Change> pending = new ArrayDeque<>();

    /** The command as the log shows it, without passwords; null if it changes nothing. */
    static @Nullable String describe(String[] command) {
        // SentinelHandover logs its own commands, with the address of the Sentinel.
        if (command[0].equals("SENTINEL")
                || READS.contains(command[0])
                || (command.length > 1 && READS.contains(String.join(" ", command[0], command[1])))) {
            return null;
        }
        String[] masked = command.clone();
        for (int i = 1; i < masked.length; i++) {
            if (command[i - 1].equals("masterauth") || command[i].matches("#\\p{XDigit}{64}")) {
                masked[i] = "(hidden)";
            }
        }
        return String.join(" ", masked);
    }

    /** Records a command that the server has executed. */
    void executed(String[] command) {
        String description = describe(command);
        if (description != null) {
            add(description);
        }
    }

    /** Records a change that is not a command. */
    synchronized void add(String description) {
        pending.add(new Change(description, System.nanoTime()));
    }

    /** Logs the changes that are old enough not to delay a failover. */
    void writeDue() {
        write(DELAY_NANOS);
    }

    /** Writes all recorded changes. */
    void flush() {
        write(0);
    }

    private void write(long minAgeNanos) {
        for (Change change : take(minAgeNanos)) {
            LOG.info(
                    "changed the server {} ms ago: {}",
                    (System.nanoTime() - change.nanos()) / 1_000_000,
                    change.description());
        }
    }

    private synchronized List<Change> take(long minAgeNanos) {
        List<Change> due = new ArrayList<>();
        while (!pending.isEmpty() && System.nanoTime() - pending.getFirst().nanos() >= minAgeNanos) {
            due.add(pending.removeFirst());
        }
        return due;
    }
}
