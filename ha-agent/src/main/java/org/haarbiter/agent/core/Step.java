package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.common.model.HostPort;

/** One command to the engine. Each is safe to give twice. */
public sealed interface Step {

    /** The epoch of the goal that asks for it. */
    long epoch();

    /** See {@link org.haarbiter.agent.engine.Engine#fence}. May be given while another step is under way. */
    record Fence(long epoch, String reason) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#drain}. */
    record Drain(long epoch) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#kill}. */
    record Kill(long epoch) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#seal}. */
    record Seal(long epoch) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#promote}. */
    record Promote(long epoch, PromoteRequest request) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#finishPromotion}. */
    record FinishPromotion(long epoch) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#follow}. */
    record Follow(long epoch, FollowRequest request) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#disconnectClients}. */
    record DisconnectClients(long epoch) implements Step {}

    /**
     * See {@link org.haarbiter.agent.engine.Engine#rebuild}, before which the surplus is kept. Takes long; only fences may be given
     * meanwhile.
     *
     * @param primaryPosition the primary's position; what this server holds beyond that is its surplus
     * @param exportErrant true if the server may have a surplus; false if an earlier copy was interrupted, and nothing of its own is left
     */
    record Rebuild(long epoch, HostPort donor, String primaryPosition, boolean exportErrant) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#setRequiredAcks}. */
    record SetRequiredAcks(long epoch, int previousAcks, int requiredAcks) implements Step {}
}
