package org.haarbiter.member.migration.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.haarbiter.member.core.ShardException;
import org.jspecify.annotations.Nullable;

/**
 * Explores every interleaving of ordinary, deterministic code. The code calls {@link #step} for each atomic operation
 * on the shared world. To find a task's next step, the search runs it again with the results of its earlier steps. The
 * invariant is checked after every step, which covers processes that are killed or frozen at any point.
 */
final class InterleavingSearch {
    /** Tasks share nothing but the world. */
    interface Task {
        void run() throws ShardException;
    }

    /** Changes the world, whose values must be immutable. A {@link StaleEpochException} is passed to the task. */
    interface Operation<T> {
        T apply(Map<String, Object> world);
    }

    /** The number of states explored, and the shortest counterexample, which is empty if there is none. */
    record Outcome(int states, String counterexample) {}

    private static final class Suspended extends RuntimeException {
        private static final long serialVersionUID = 1;

        Suspended() {
            super(null, null, false, false);
        }
    }

    private record Trace(@Nullable Trace previous, List<Position> positions, Snapshot world, int process) {}

    private record Key(List<Position> positions, Snapshot world) {}

    private record Effect(Position position, Snapshot world) {}

    /** One distinct world, with the effect that each step has on it. Compared by identity. */
    private static final class Snapshot {
        final Map<String, Object> values;
        final String violation;
        final Map<Position, Effect> effects = new HashMap<>();

        Snapshot(Map<String, Object> values, String violation) {
            this.values = values;
            this.violation = violation;
        }
    }

    /** A task after some steps. Compared by identity. */
    private static final class Position {
        final Task task;
        final List<Object> results;
        final @Nullable Position nextTask;
        final Map<Object, Position> successors = new HashMap<>();
        String label = "";

        @Nullable
        Operation<?> operation;

        Position(Task task, List<Object> results, @Nullable Position nextTask) {
            this.task = task;
            this.results = results;
            this.nextTask = nextTask;
        }
    }

    private static final Object FENCED = "fenced";

    private final Position finished = new Position(() -> {}, List.of(), null);
    private final Map<Map<String, Object>, Snapshot> worlds = new HashMap<>();
    private final Function<Map<String, Object>, String> invariant;
    private Position replayed = finished;
    private int replayedSteps;

    /** The invariant describes a violation, or returns an empty string. */
    InterleavingSearch(Function<Map<String, Object>, String> invariant) {
        this.invariant = invariant;
    }

    @SuppressWarnings("unchecked")
    <T> T step(String label, Operation<T> operation) {
        if (replayedSteps == replayed.results.size()) {
            replayed.label = label;
            replayed.operation = operation;
            throw new Suspended();
        }
        Object result = replayed.results.get(replayedSteps++);
        if (FENCED.equals(result)) {
            throw new StaleEpochException(label, 0);
        }
        return (T) result;
    }

    /** Searches breadth-first. Each process runs its tasks in order. */
    Outcome run(Map<String, Object> initial, List<List<Task>> processes) {
        List<Position> starts = new ArrayList<>();
        for (List<Task> tasks : processes) {
            Position start = finished;
            for (int i = tasks.size() - 1; i >= 0; i--) {
                start = replay(new Position(tasks.get(i), List.of(), start));
            }
            starts.add(start);
        }
        Set<Key> seen = new HashSet<>();
        Queue<Trace> queue = new ArrayDeque<>(List.of(new Trace(null, starts, intern(initial), 0)));
        for (Trace trace = queue.poll(); trace != null; trace = queue.poll()) {
            Snapshot world = trace.world();
            if (!world.violation.isEmpty()) {
                return new Outcome(seen.size(), describe(trace) + world.violation);
            }
            for (int process = 0; process < starts.size(); process++) {
                Position position = trace.positions().get(process);
                if (position.operation != null) {
                    Effect effect = world.effects.computeIfAbsent(position, key -> execute(key, world));
                    List<Position> positions = new ArrayList<>(trace.positions());
                    positions.set(process, effect.position());
                    if (seen.add(new Key(positions, effect.world()))) {
                        queue.add(new Trace(trace, positions, effect.world(), process));
                    }
                }
            }
        }
        return new Outcome(seen.size(), "");
    }

    /** Whether the search has reached a world with this property. */
    boolean reached(Predicate<Map<String, Object>> property) {
        return worlds.keySet().stream().anyMatch(property);
    }

    private Effect execute(Position position, Snapshot before) {
        Map<String, Object> world = new HashMap<>(before.values);
        Object result;
        try {
            result = Objects.requireNonNull(position.operation).apply(world);
        } catch (StaleEpochException e) {
            result = FENCED;
        }
        Position next = position.successors.computeIfAbsent(result, value -> {
            List<Object> results = new ArrayList<>(position.results);
            results.add(value);
            return replay(new Position(position.task, results, position.nextTask));
        });
        return new Effect(next, world.equals(before.values) ? before : intern(world));
    }

    private Snapshot intern(Map<String, Object> world) {
        return worlds.computeIfAbsent(world, key -> new Snapshot(key, invariant.apply(key)));
    }

    /** Returns the position with its next step, or the following task if this one ends or is rejected. */
    private Position replay(Position position) {
        replayed = position;
        replayedSteps = 0;
        Position nextTask = Objects.requireNonNull(position.nextTask);
        try {
            position.task.run();
            return nextTask;
        } catch (Suspended e) {
            return position;
        } catch (StaleEpochException | MigrationException | ShardException e) {
            return nextTask;
        }
    }

    private static String describe(Trace trace) {
        Trace previous = trace.previous();
        return previous == null
                ? ""
                : describe(previous) + "process " + trace.process() + ": "
                        + previous.positions().get(trace.process()).label + "\n";
    }
}
