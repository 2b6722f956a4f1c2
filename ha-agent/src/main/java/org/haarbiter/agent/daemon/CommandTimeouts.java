package org.haarbiter.agent.daemon;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.agent.core.AgentTimeouts;
import org.haarbiter.agent.core.Step;

/**
 * The timeout of each kind of step. A retry begins with the step's first statement again, so on an overloaded server it
 * would never finish with the same timeout. Thread-safe.
 */
final class CommandTimeouts {
    private final Duration base;
    private final Map<Step.Kind, Integer> factors = new ConcurrentHashMap<>();

    CommandTimeouts(Duration base) {
        this.base = base;
    }

    Duration of(Step.Kind kind) {
        return base.multipliedBy(factors.getOrDefault(kind, 1));
    }

    /** The longest timeout of this kind of step. */
    Duration longest(Step.Kind kind) {
        return base.multipliedBy(maxFactor(kind));
    }

    /** A running step delays all others except a fence. */
    private static int maxFactor(Step.Kind kind) {
        return switch (kind) {
            // Clients are blocked during a drain. A replica's steps must leave time for the seal of a failover or an
            // expired ack lease.
            case DRAIN, FOLLOW, DISCONNECT_CLIENTS -> 1;
            case SEAL -> 4;
            default -> 2;
        };
    }

    /** Doubles the timeout after an attempt that has used it up, and resets it after any other. */
    void onFinished(Step.Kind kind, boolean failed, Duration elapsed) {
        if (failed && AgentTimeouts.isUsedUp(of(kind).toNanos(), elapsed.toNanos())) {
            factors.put(kind, Math.min(maxFactor(kind), 2 * factors.getOrDefault(kind, 1)));
        } else {
            factors.remove(kind);
        }
    }
}
