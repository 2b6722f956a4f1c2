package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;

/**
 * The effects of this agent's steps that are known to still hold on the server. Each epoch is that of the goal which
 * requested the effect; 0 if the server is not in that state. Immutable, so that every transition specifies all
 * components.
 *
 * @param sealedEpoch the epoch in which the server was sealed: it receives nothing more
 * @param fencedEpoch the epoch in which the server was fenced: no client can write
 * @param writableEpoch the epoch in which writes were enabled
 * @param writableSinceNanos when this agent last enabled writes or found them enabled; earlier probes do not reflect
 *     that
 * @param promotionFinishedEpoch the epoch in which {@link Step.FinishPromotion} completed
 * @param leftWritable true if a previous agent left the server writable and no probe has shown its state since. A hung
 *     server may resume and write
 * @param enablingWrites true if a command to enable writes was issued, and neither it nor a fence has succeeded since.
 *     A hung server may execute the command when it resumes
 */
record EnforcementState(
        long sealedEpoch,
        long fencedEpoch,
        long writableEpoch,
        long writableSinceNanos,
        long promotionFinishedEpoch,
        boolean leftWritable,
        boolean enablingWrites) {

    /** The state of a new agent. */
    static EnforcementState initial(boolean leftWritable) {
        return new EnforcementState(0, 0, 0, Long.MIN_VALUE, 0, leftWritable, false);
    }

    /** True if writes are enabled, are being enabled, or were enabled when the server last responded. */
    boolean mayWrite(Observation server) {
        return server.writable() || writableEpoch > 0 || leftWritable || enablingWrites;
    }

    /** The state after a probe, without the effects that were reverted externally. */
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

    /** The state after a probe that started after the step finished, and so shows whether the step took effect. */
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

    /** The state at the start of a step, without the earlier effects that the step reverts. */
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

    /** The state after writes were enabled. */
    EnforcementState afterWritesEnabled(long epoch, long nowNanos) {
        return new EnforcementState(0, 0, epoch, nowNanos, promotionFinishedEpoch, leftWritable, false);
    }

    /** The state after a command to disable writes succeeded. A probe must still confirm that the server is fenced. */
    EnforcementState afterWritesDisabled() {
        return new EnforcementState(
                sealedEpoch, fencedEpoch, 0, writableSinceNanos, promotionFinishedEpoch, leftWritable, enablingWrites);
    }

    /**
     * The state after a successful fence.
     *
     * @param promotionPending true if an earlier command to enable writes is still running
     */
    EnforcementState afterFence(boolean promotionPending) {
        return new EnforcementState(
                sealedEpoch, fencedEpoch, 0, writableSinceNanos, promotionFinishedEpoch, false, promotionPending);
    }

    /** The state in which the server must be sealed again. */
    EnforcementState withoutSeal() {
        return new EnforcementState(
                0,
                fencedEpoch,
                writableEpoch,
                writableSinceNanos,
                promotionFinishedEpoch,
                leftWritable,
                enablingWrites);
    }

    EnforcementState afterPromotionFinished(long epoch) {
        return new EnforcementState(
                sealedEpoch, fencedEpoch, writableEpoch, writableSinceNanos, epoch, leftWritable, enablingWrites);
    }

    /** The state after the process has exited and so cannot write. */
    EnforcementState afterExit() {
        return afterFence(false);
    }

    /**
     * The state for a new process, or for an Elasticsearch cluster taken over from another agent. Earlier steps no
     * longer apply.
     */
    EnforcementState reset() {
        return new EnforcementState(0, 0, writableEpoch, writableSinceNanos, 0, leftWritable, enablingWrites);
    }
}
