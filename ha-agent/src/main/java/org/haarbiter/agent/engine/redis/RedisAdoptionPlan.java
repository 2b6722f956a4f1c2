package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;

/**
 * The settings that a managed server needs and lacks, as a pure function of {@code CONFIG GET}. None needs a restart.
 * Immutable.
 */
final class RedisAdoptionPlan {
    /** The value of {@code replicaof} for a fenced server. */
    static final String FENCED = "127.0.0.1 1";

    static final long MIN_BACKLOG_BYTES = 16L << 20;

    /**
     * One required setting.
     *
     * @param expected describes the accepted values
     * @param desired replaces a value that is not accepted, in the format of {@code CONFIG GET}
     * @param hazard what happens with such a value
     * @param enforced false if an operator may choose another value after the adoption, without a warning
     */
    private record Requirement(
            String name, Predicate<String> accepts, String expected, String desired, String hazard, boolean enforced) {
        Requirement(String name, Predicate<String> accepts, String expected, String desired, String hazard) {
            this(name, accepts, expected, desired, hazard, true);
        }

        static Requirement exactly(String name, String value, String hazard) {
            return new Requirement(name, value::equals, value, value, hazard);
        }
    }

    private static final List<Requirement> REQUIREMENTS = List.of(
            Requirement.exactly("replica-read-only", "yes", "A replica accepts writes that no other server receives."),
            Requirement.exactly(
                    "replica-serve-stale-data", "yes", "The agent cannot save a fenced server's errant writes."),
            Requirement.exactly("replica-ignore-maxmemory", "yes", "A replica evicts keys that its source keeps."),
            Requirement.exactly(
                    "replica-ignore-disk-write-errors", "no", "A replica acknowledges writes that it cannot persist."),
            Requirement.exactly(
                    "repl-backlog-ttl",
                    "0",
                    "A primary without replicas drops its backlog after that many seconds, which forces a full resync."),
            // No more than the minimum, because the backlog counts toward maxmemory.
            new Requirement(
                    "repl-backlog-size",
                    value -> Long.parseLong(value) >= MIN_BACKLOG_BYTES,
                    "at least " + MIN_BACKLOG_BYTES,
                    Long.toString(MIN_BACKLOG_BYTES),
                    "A replica that misses more than that many bytes needs a full resync."),
            new Requirement(
                    "repl-diskless-sync-delay",
                    "0"::equals,
                    "0",
                    "0",
                    "A full resync begins only after that many seconds, in which the replica protects no write.",
                    false),
            new Requirement(
                    "repl-ping-replica-period",
                    value -> value.equals("1") || Long.parseLong(value) == LiveSettings.NO_PINGS,
                    "1",
                    "1",
                    "Replicas of an idle primary cannot tell for that many seconds whether it is alive."),
            new Requirement(
                    "min-replicas-max-lag",
                    value -> !value.equals("0"),
                    "at least 1",
                    "10",
                    "min-replicas-to-write has no effect, so a switchover cannot stop writes."));

    /** The names of the settings that a plan may change online. */
    static final List<String> SETTINGS =
            REQUIREMENTS.stream().map(Requirement::name).toList();

    private final Map<String, String> config;

    /** Plans for these values. Settings that are absent need no change. */
    RedisAdoptionPlan(Map<String, String> config) {
        this.config = Map.copyOf(config);
    }

    private String value(String name) {
        return config.getOrDefault(name, "");
    }

    private Stream<Requirement> unmet() {
        return REQUIREMENTS.stream()
                .filter(each ->
                        config.containsKey(each.name()) && !each.accepts().test(value(each.name())));
    }

    /** A warning for each unsafe setting. */
    List<Problem> problems() {
        return unmet().filter(Requirement::enforced)
                .map(each -> Problem.warning(
                        ProblemCode.UNSAFE_SERVER_SETTING,
                        each.name() + " is " + value(each.name()) + " (must be " + each.expected() + "). "
                                + each.hazard(),
                        "Run CONFIG SET " + each.name() + " " + each.desired() + ", and write '" + each.name() + " "
                                + each.desired() + "' into the configuration file."))
                .toList();
    }

    /** The changes by {@code CONFIG SET}. Setting each back to its current value undoes them. */
    List<ServerChange> onlineChanges() {
        List<ServerChange> changes = new ArrayList<>();
        if (value("min-replicas-max-lag").equals("0")
                && !config.getOrDefault("min-replicas-to-write", "0").equals("0")) {
            changes.add(new ServerChange(
                    "min-replicas-to-write",
                    value("min-replicas-to-write"),
                    "0",
                    Method.ONLINE,
                    1,
                    "It has no effect now, and could reject writes once min-replicas-max-lag is set."));
        }
        unmet().forEach(each -> changes.add(new ServerChange(
                each.name(),
                value(each.name()),
                each.desired(),
                Method.ONLINE,
                1,
                "Otherwise " + Character.toLowerCase(each.hazard().charAt(0))
                        + each.hazard().substring(1)
                        + (each.name().equals("repl-backlog-size") ? " The backlog counts toward maxmemory." : ""))));
        return changes;
    }

    /** The change that installs {@link #configLines}, for a file whose {@code replicaof} has this value. */
    static ServerChange fileChange(String current) {
        return new ServerChange(
                "replicaof",
                current,
                FENCED,
                Method.CONFIG_FILE,
                0,
                "The server starts read-only until its agent assigns a role, so that an empty restart cannot erase the replicas."
                        + " The agent also sets min-replicas-to-write: a primary that loses all replicas rejects writes until on-no-sync-replica decides.");
    }

    /** The lines for the end of the configuration file. */
    List<String> configLines() {
        return Stream.concat(
                        Stream.of("replicaof " + FENCED, "replica-read-only yes"),
                        unmet().map(each -> each.name() + " " + each.desired()))
                .distinct()
                .toList();
    }
}
