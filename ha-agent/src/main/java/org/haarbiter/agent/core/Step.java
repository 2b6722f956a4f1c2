package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.common.model.HostPort;

/** An idempotent command to the engine. */
public sealed interface Step {

    /** The epoch of the goal that requires this step. */
    long epoch();

    /** See {@link org.haarbiter.agent.engine.Engine#fence}. May be issued while another step is running. */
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
     * Exports errant transactions, then runs {@link org.haarbiter.agent.engine.Engine#rebuild}. Long-running; only
     * fences may be issued meanwhile.
     *
     * @param primaryPosition the primary's position; this server's transactions beyond it are errant
     * @param exportErrant true if the server may have errant transactions; false if an interrupted rebuild has already
     *     replaced its data
     */
    record Rebuild(long epoch, HostPort donor, String primaryPosition, boolean exportErrant) implements Step {}

    /** See {@link org.haarbiter.agent.engine.Engine#setRequiredAcks}. */
    record SetRequiredAcks(long epoch, int previousAcks, int requiredAcks) implements Step {}
}
