package org.haarbiter.agent.daemon;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.agent.core.Step;

/**
 * The timeout of each kind of step. A retry begins with the step's first statement again, so on an overloaded server it would never finish
 * with the same timeout. Thread-safe.
 */
final class CommandTimeouts {
    /** A running step delays those of a newer goal, except a fence. */
    private static final int MAX_FACTOR = 4;

    private final Duration base;
    private final Map<Step.Kind, Integer> factors = new ConcurrentHashMap<>();

    CommandTimeouts(Duration base) {
        this.base = base;
    }

    Duration of(Step.Kind kind) {
        return base.multipliedBy(factors.getOrDefault(kind, 1));
    }

    /** Doubles the timeout after an attempt that has used it up, and resets it after any other. */
    void onFinished(Step.Kind kind, boolean failed, Duration elapsed) {
        // Clients are blocked during a drain, so a slow one must fail.
        if (failed
                && kind != Step.Kind.DRAIN
                && elapsed.compareTo(of(kind).multipliedBy(9).dividedBy(10)) >= 0) {
            factors.put(kind, Math.min(MAX_FACTOR, 2 * factors.getOrDefault(kind, 1)));
        } else {
            factors.remove(kind);
        }
    }
}
