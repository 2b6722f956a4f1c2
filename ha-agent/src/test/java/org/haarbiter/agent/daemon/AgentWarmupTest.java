package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.agent.core.Step.Kind;
import org.haarbiter.common.protocol.WireException;
import org.junit.jupiter.api.Test;

class AgentWarmupTest {
    @Test
    void theFakeMemberIsSealedRepointedAndPromoted() throws WireException {
        assertThat(new AgentWarmup().run())
                .containsExactly(Kind.FOLLOW, Kind.SEAL, Kind.FOLLOW, Kind.SEAL, Kind.PROMOTE);
    }
}
