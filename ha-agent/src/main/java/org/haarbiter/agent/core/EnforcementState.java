package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;

/**
 * The effects of this agent's steps on its server, as far as they are known to hold. Each epoch is that of the goal which asked for
 * the effect; 0 if the server isn't in that state. Immutable: whoever changes one part says what becomes of the others.
 *
 * @param sealedEpoch the epoch at which the server was sealed: it receives nothing more
 * @param fencedEpoch the epoch at which the server was fenced: no client can write
 * @param writableEpoch the epoch at which the server was opened: clients may write
 * @param writableSinceNanos when this agent last found the server open, or opened it; a probe that began before doesn't show that
 * @param promotionFinishedEpoch the epoch at which the server's promotion was completed: {@link Step.FinishPromotion}
 * @param leftWritable true if an earlier agent left the server open, and no probe has told yet whether it still is. A hung server may
 *     resume and write
 * @param enablingWrites true if an order to open writes was given, and neither that order nor a fence has succeeded since. A hung server
 *     may carry the order out when it resumes
 */
record EnforcementState(
        long sealedEpoch,
        long fencedEpoch,
        long writableEpoch,
        long writableSinceNanos,
        long promotionFinishedEpoch,
        boolean leftWritable,
        boolean enablingWrites) {

    /** The hold of a new agent, which has done nothing yet. */
    static EnforcementState initial(boolean leftWritable) {
        return new EnforcementState(0, 0, 0, Long.MIN_VALUE, 0, leftWritable, false);
    }

    /** True if writes are open, or are being opened, or were open when the server was last able to say. */
    boolean mayWrite(Observation server) {
        return server.writable() || writableEpoch > 0 || leftWritable || enablingWrites;
    }

    /** The hold after a probe, without the effects that somebody else has undone. */
    EnforcementState afterProbe(Observation server, long startNanos) {
        return new EnforcementState(
                server.receiving() ? 0 : sealedEpoch,
                server.writable() ? 0 : fencedEpoch,
                !server.writable() && startNanos > writableSinceNanos ? 0 : writableEpoch,
                writableSinceNanos,
                promotionFinishedEpoch,
                false,
                enablingWrites);
    }

    /** The hold after a probe that began after the step had ended. Such a probe tells whether the step did what it should. */
    EnforcementState afterConfirmation(Step step, Observation server) {
        boolean sealed = step instanceof Step.Seal && !server.receiving();
        boolean fenced = (step instanceof Step.Fence || step instanceof Step.Drain) && !server.writable();
        return new EnforcementState(
                sealed ? step.epoch() : sealedEpoch,
                fenced ? step.epoch() : fencedEpoch,
                writableEpoch,
                writableSinceNanos,
                promotionFinishedEpoch,
                leftWritable,
                enablingWrites);
    }

    /** The hold at the start of a step, without the earlier effects that the step takes back. */
    EnforcementState beforeStep(Step step) {
        boolean promoting = step instanceof Step.Promote;
        return promoting || step instanceof Step.Follow
                ? new EnforcementState(
                        0,
                        0,
                        writableEpoch,
                        writableSinceNanos,
                        promotionFinishedEpoch,
                        leftWritable,
                        enablingWrites || promoting)
                : this;
    }

    /** The hold after the server was opened: clients may write now. */
    EnforcementState afterWritesEnabled(long epoch, long nowNanos) {
        return new EnforcementState(0, 0, epoch, nowNanos, promotionFinishedEpoch, leftWritable, false);
    }

    /** The hold after an order to close the server has succeeded. A probe must still tell whether the server is closed. */
    EnforcementState afterWritesDisabled() {
        return new EnforcementState(
                sealedEpoch, fencedEpoch, 0, writableSinceNanos, promotionFinishedEpoch, leftWritable, enablingWrites);
    }

    /**
     * The hold after a fence has succeeded.
     *
     * @param promotionPending true if an order to open the server was given before, and is still under way
     */
    EnforcementState afterFence(boolean promotionPending) {
        return new EnforcementState(
                sealedEpoch, fencedEpoch, 0, writableSinceNanos, promotionFinishedEpoch, false, promotionPending);
    }

    EnforcementState afterPromotionFinished(long epoch) {
        return new EnforcementState(
                sealedEpoch, fencedEpoch, writableEpoch, writableSinceNanos, epoch, leftWritable, enablingWrites);
    }

    /** The hold after the process has ended, and so can't write. */
    EnforcementState afterExit() {
        return afterFence(false);
    }

    /** The hold for a new process, or for a cluster that another agent spoke for. Neither knows of anything that was done before. */
    EnforcementState reset() {
        return new EnforcementState(0, 0, writableEpoch, writableSinceNanos, 0, leftWritable, enablingWrites);
    }
}
