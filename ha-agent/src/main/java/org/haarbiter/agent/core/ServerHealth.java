package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * The server's health, as the agent's loop saw it at its last turn. {@link AgentCore#permitted} says, by the clock, whether the
 * server may still take writes. Immutable.
 *
 * @param state the state of the process, as far as the agent can tell
 * @param detail the evidence for the state; empty while all is well
 * @param role the role that the masters want for the server; null if they haven't said
 * @param epoch the epoch of that goal; 0 if there is none
 * @param openEpoch the epoch under which the agent opened writes, if the server was seen to take writes since. Otherwise 0, and
 *     also 0 as soon as a fence is due or under way
 * @param follows true if the server receives and applies from the source that the masters want
 * @param refusesReaders true if the server, as a replica, refuses clients that only read
 * @param lagMillis the server's lag, in ms; -1 if unknown
 * @param lookedNanos the start of the probe that these values are from, on the agent's monotonic clock
 * @param standsBy true if another agent speaks for the cluster of which the server is a node
 */
public record ServerHealth(
        ServerState state,
        String detail,
        @Nullable Role role,
        long epoch,
        long openEpoch,
        boolean follows,
        boolean refusesReaders,
        long lagMillis,
        long lookedNanos,
        boolean standsBy) {

    static ServerHealth of(Observation server, Probes probes, @Nullable Goal wish, Steps steps, History history) {
        boolean runs = server.state() == ServerState.RUNNING;
        Hold hold = steps.hold();
        boolean open = runs
                && wish != null
                && wish.role() == Role.PRIMARY
                && hold.openEpoch() == wish.epoch()
                && hold.openEpoch() > hold.fencedEpoch()
                && server.writable()
                && steps.openingShows(probes.answeredNanos())
                && !steps.fencing();
        return new ServerHealth(
                server.state(),
                server.detail(),
                wish == null ? null : wish.role(),
                wish == null ? 0 : wish.epoch(),
                open ? hold.openEpoch() : 0,
                runs
                        && wish != null
                        && wish.role() == Role.REPLICA
                        && Steps.follows(server, wish)
                        && server.applying()
                        && (history.caughtUp() || wish.primaryPosition().isEmpty())
                        && !server.rebuilding(),
                steps.refusesReaders(server),
                server.lagMillis(),
                probes.beganNanos(),
                server.standsBy());
    }
}
