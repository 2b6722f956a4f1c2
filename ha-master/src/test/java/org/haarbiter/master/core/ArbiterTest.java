package org.haarbiter.master.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.api.Test;

class ArbiterTest {
    @Test
    void evaluatingEmptyOrUnknownNameCreatesNoGroup() {
        Arbiter arbiter = new Arbiter(
                new RuleSettings(
                        200,
                        400,
                        10,
                        100,
                        new RuleSettings.Waits(1000, 1000, 10_000, 250),
                        DefaultPolicies.of(Policy.LOSSLESS),
                        QuorumLossPolicy.PEER_LEASE,
                        MassFailureSettings.defaults(200),
                        FailoverCooldown.NONE,
                        10_000,
                        HookTimeouts.NONE),
                QuorumTopology.SINGLE,
                0);
        arbiter.onLeaderStarted(1, 0);
        assertThat(arbiter.decide("", 1, 1)).isNull();
        assertThat(arbiter.groups()).isEmpty();
        // Evaluating a group, for example after a rejected command, does not create it unless an agent reports it.
        assertThat(arbiter.decide("members", 1, 1)).isNull();
        assertThat(arbiter.groups()).isEmpty();
    }
}
