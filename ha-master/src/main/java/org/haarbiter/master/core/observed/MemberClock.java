package org.haarbiter.master.core.observed;

import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;

/**
 * A fact about a member whose age the rules need. {@link ReceivedReport#sinceNanos} gives the arrival time of the
 * report that last started a clock, or {@link Long#MAX_VALUE} while the clock is stopped. A member's first report
 * starts every clock that it does not stop.
 */
@SuppressWarnings("ImmutableEnumChecker") // the functions have no state
public enum MemberClock {
    /** Since this master received the member's first report. */
    FIRST_SEEN((previous, next) -> Action.KEEP),

    /** Since the server has had its current state and process. */
    STATE((previous, next) -> keepIf(sameState(previous, next))),

    /** Since the received position last changed. */
    RECEIVED((previous, next) -> keepIf(samePosition(previous, next, MemberReport::received))),

    /** Since the applied position or the process last changed. */
    APPLIED((previous, next) ->
            keepIf(sameProcess(previous, next) && samePosition(previous, next, MemberReport::applied))),

    /** Since the purged position last changed. */
    PURGED((previous, next) ->
            keepIf(samePosition(previous, next, report -> report.data().purged()))),

    /**
     * Since the state, the process or the data's completeness last changed, or an incomplete member lost more data or
     * got a new agent.
     */
    DATA((previous, next) -> keepIf(sameState(previous, next) && sameCompleteness(previous, next))),

    /** Since a rebuild was last reported as running, or as just ended. */
    TRANSFER((previous, next) ->
            keepIf(!previous.data().isTransferring() && !next.data().isTransferring())),

    /** Since the member has been writable at its current epoch. Stopped while it is not. */
    WRITABLE((previous, next) -> next.report().writableEpoch() == 0
            ? Action.STOP
            : keepIf(same(previous, next, MemberReport::writableEpoch))),

    /**
     * Since the server has not been writable. Stopped while it is writable. The exit of a process restarts the clock,
     * because that process may have become writable unreported.
     */
    FENCED((previous, next) -> next.report().writable() ? Action.STOP : keepIf(!hasExited(previous, next))),

    /** Since the fenced epoch last changed. */
    FENCED_EPOCH((previous, next) -> keepIf(same(previous, next, MemberReport::fencedEpoch))),

    /** Since the process has been receiving from its current source. Stopped while it is not receiving. */
    SOURCE((previous, next) -> next.report().receiving()
            ? keepIf(sameProcess(previous, next) && sameSource(previous, next))
            : Action.STOP),

    /** Since the result of {@link ReceivedReport#isReplicating} last changed. */
    REPLICATING((previous, next) -> keepIf(previous.isReplicating() == next.isReplicating())),

    /** Since the number of required acks or the process last changed. */
    REQUIRED_ACKS((previous, next) ->
            keepIf(sameProcess(previous, next) && same(previous, next, MemberReport::requiredAcks))),

    /** Since the number of sync replicas, their connections or the process last changed. */
    SYNC_REPLICAS((previous, next) -> keepIf(sameProcess(previous, next)
            && same(previous, next, MemberReport::syncReplicas)
            && same(previous, next, report -> report.ackStatus().replicas()))),

    /**
     * Since the server has had fewer sync replicas than required acks, without a fence to keep them out. Stopped while
     * it has enough.
     */
    ACKS_SHORTFALL(
            (previous, next) -> next.report().syncReplicas() < next.report().requiredAcks()
                    ? keepIf(sameProcess(previous, next) && previous.report().writable())
                    : Action.STOP),

    /** Since the agent's stamp last changed, or the agent enabled or disabled its server's acks. */
    ACK_ROLE((previous, next) ->
            keepIf(same(previous, next, report -> report.agentStatus().stamp())
                    && same(previous, next, report -> report.agentStatus().acksDisabled()))),

    /** Since the server last began to receive without acks. */
    ASYNC_START((previous, next) -> keepIf(previous.receivesWithoutAcks() || !next.receivesWithoutAcks())),

    /** Since the server was last reported to receive without acks. */
    ASYNC_SEEN((previous, next) -> keepIf(!next.receivesWithoutAcks())),

    /** Since the agent's accepted term last changed. */
    TERM((previous, next) -> keepIf(same(previous, next, MemberReport::acceptedTerm))),

    /** Since the agent's persisted epoch last changed, or its grant of a peer lease began or ended. */
    PEER_LEASE((previous, next) ->
            keepIf(same(previous, next, report -> report.peerLeaseStatus().persistedEpoch())
                    && same(previous, next, report -> report.peerLeaseStatus().leaseGranted()))),

    /** Since the result of the agent's probes of the primary's host last changed. */
    PRIMARY_UNREACHABLE((previous, next) ->
            keepIf(same(previous, next, report -> report.agentStatus().primaryUnreachableEpoch()))),

    /** Since the agent's switchover request last changed. */
    SWITCHOVER_REQUEST((previous, next) ->
            keepIf(same(previous, next, report -> report.agentStatus().switchoverRequest())));

    /** What a report does to a clock. */
    enum Action {
        /** A running clock continues, and a stopped one starts. */
        KEEP,
        RESTART,
        STOP
    }

    private final BiFunction<ReceivedReport, ReceivedReport, Action> action;

    MemberClock(BiFunction<ReceivedReport, ReceivedReport, Action> action) {
        this.action = action;
    }

    /** What the next report does to this clock. The reports' own clocks are not read. */
    Action actionFor(ReceivedReport previous, ReceivedReport next) {
        return action.apply(previous, next);
    }

    private static Action keepIf(boolean unchanged) {
        return unchanged ? Action.KEEP : Action.RESTART;
    }

    private static boolean same(ReceivedReport previous, ReceivedReport next, Function<MemberReport, Object> field) {
        return field.apply(previous.report()).equals(field.apply(next.report()));
    }

    private static boolean samePosition(
            ReceivedReport previous, ReceivedReport next, Function<MemberReport, Object> position) {
        return previous.report().protocol() == next.report().protocol() && same(previous, next, position);
    }

    private static boolean sameProcess(ReceivedReport previous, ReceivedReport next) {
        return previous.report().instance().equals(next.report().instance());
    }

    private static boolean sameSource(ReceivedReport previous, ReceivedReport next) {
        return Objects.equals(previous.report().source(), next.report().source());
    }

    private static boolean sameState(ReceivedReport previous, ReceivedReport next) {
        return previous.report().state() == next.report().state() && sameProcess(previous, next);
    }

    private static boolean hasExited(ReceivedReport previous, ReceivedReport next) {
        boolean wasAlive = previous.report().state() != ServerState.DEAD;
        boolean dead = next.report().state() == ServerState.DEAD;
        return sameProcess(previous, next) ? wasAlive && dead : wasAlive || dead;
    }

    private static boolean sameCompleteness(ReceivedReport previous, ReceivedReport next) {
        boolean complete = next.report().data().historyComplete();
        if (previous.report().data().historyComplete() != complete) {
            return false;
        }
        // The position of a complete member is not compared, because that would cost time at every heartbeat.
        return complete
                || (previous.report().protocol() == next.report().protocol()
                        && next.received().covers(previous.received()));
    }
}
