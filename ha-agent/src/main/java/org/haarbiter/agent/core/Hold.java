package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;

/**
 * The effects of this agent's steps on its server, as far as they are known to hold. Each epoch is that of the goal which asked for
 * the effect; 0 if the server isn't in that state. Immutable: whoever changes one part says what becomes of the others.
 *
 * @param sealedEpoch the epoch at which the server was sealed: it receives nothing more
 * @param fencedEpoch the epoch at which the server was fenced: no client can write
 * @param openEpoch the epoch at which the server was opened: clients may write
 * @param openedNanos when this agent last found the server open, or opened it; a probe that began before doesn't show that
 * @param settledEpoch the epoch at which the server's promotion was completed: {@link Step.Settle}
 * @param leftOpen true if an earlier agent left the server open, and no probe has told yet whether it still is. A hung server may
 *     resume and write
 * @param opening true if an order to open writes was given, and neither that order nor a fence has succeeded since. A hung server
 *     may carry the order out when it resumes
 */
record Hold(
        long sealedEpoch,
        long fencedEpoch,
        long openEpoch,
        long openedNanos,
        long settledEpoch,
        boolean leftOpen,
        boolean opening) {

    /** The hold of a new agent, which has done nothing yet. */
    static Hold first(boolean leftOpen) {
        return new Hold(0, 0, 0, Long.MIN_VALUE, 0, leftOpen, false);
    }

    /** True if writes are open, or are being opened, or were open when the server was last able to say. */
    boolean mayWrite(Observation server) {
        return server.writable() || openEpoch > 0 || leftOpen || opening;
    }

    /** The hold after a probe, without the effects that somebody else has undone. */
    Hold seen(Observation server, long began) {
        return new Hold(
                server.receiving() ? 0 : sealedEpoch,
                server.writable() ? 0 : fencedEpoch,
                !server.writable() && began > openedNanos ? 0 : openEpoch,
                openedNanos,
                settledEpoch,
                false,
                opening);
    }

    /** The hold after a probe that began after the step had ended. Such a probe tells whether the step did what it should. */
    Hold confirmed(Step step, Observation server) {
        boolean sealed = step instanceof Step.Seal && !server.receiving();
        boolean fenced = (step instanceof Step.Fence || step instanceof Step.Drain) && !server.writable();
        return new Hold(
                sealed ? step.epoch() : sealedEpoch,
                fenced ? step.epoch() : fencedEpoch,
                openEpoch,
                openedNanos,
                settledEpoch,
                leftOpen,
                opening);
    }

    /** The hold at the start of a step, without the earlier effects that the step takes back. */
    Hold starting(Step step) {
        boolean promoted = step instanceof Step.Promote;
        return promoted || step instanceof Step.Follow
                ? new Hold(0, 0, openEpoch, openedNanos, settledEpoch, leftOpen, opening || promoted)
                : this;
    }

    /** The hold after the server was opened: clients may write now. */
    Hold opened(long epoch, long nowNanos) {
        return new Hold(0, 0, epoch, nowNanos, settledEpoch, leftOpen, false);
    }

    /** The hold after an order to close the server has succeeded. A probe must still tell whether the server is closed. */
    Hold closed() {
        return new Hold(sealedEpoch, fencedEpoch, 0, openedNanos, settledEpoch, leftOpen, opening);
    }

    /**
     * The hold after a fence has succeeded.
     *
     * @param stillOpening true if an order to open the server was given before, and is still under way
     */
    Hold fenced(boolean stillOpening) {
        return new Hold(sealedEpoch, fencedEpoch, 0, openedNanos, settledEpoch, false, stillOpening);
    }

    Hold settled(long epoch) {
        return new Hold(sealedEpoch, fencedEpoch, openEpoch, openedNanos, epoch, leftOpen, opening);
    }

    /** The hold after the process has ended, and so can't write. */
    Hold dead() {
        return fenced(false);
    }

    /** The hold for a new process, or for a cluster that another agent spoke for. Neither knows of anything that was done before. */
    Hold forgotten() {
        return new Hold(0, 0, openEpoch, openedNanos, 0, leftOpen, opening);
    }
}
