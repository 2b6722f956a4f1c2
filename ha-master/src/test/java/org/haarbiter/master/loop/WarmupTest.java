package org.haarbiter.master.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.api.Test;

class WarmupTest {
    static final RuleSettings TIMEOUTS = new RuleSettings(
            500,
            1_000,
            10,
            100,
            new RuleSettings.Waits(5_000, 1_000, 10_000, 250),
            DefaultPolicies.of(Policy.LOSSLESS),
            QuorumLossPolicy.PEER_LEASE,
            MassFailureSettings.defaults(500),
            FailoverCooldown.DEFAULTS,
            10_000,
            new HookTimeouts(5_000, 1_000, true));

    @Test
    void everyWarmupSwitchCompletes() {
        assertThat(new Warmup(TIMEOUTS, new StateCodec(), group -> {}).run(12, Duration.ZERO))
                .isEqualTo(12);
    }
}
