package org.haarbiter.master.loop;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.hearing.Blocking;
import org.haarbiter.master.core.hearing.Hooks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Policies;
import org.haarbiter.master.core.hearing.Storms;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.state.Policy;
import org.junit.jupiter.api.Test;

class RehearsalTest {
    static final Limits LIMITS = new Limits(
            500,
            1_000,
            10,
            100,
            new Limits.Waits(5_000, 1_000, 10_000),
            Policies.of(Policy.LOSSLESS),
            WhenArbiterLost.HOLD,
            Storms.usual(500),
            Blocking.USUAL,
            10_000,
            new Hooks(5_000, 1_000, true));

    @Test
    void everyRehearsedSwitchIsCompleted() {
        assertThat(new Rehearsal(LIMITS, new StateCodec()).play(4)).isEqualTo(4);
    }
}
