package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.haarbiter.common.model.ServerChange;
import org.junit.jupiter.api.Test;

class RedisAdoptionPlanTest {
    @Test
    void removesSyncDelayButDoesNotCallItUnsafe() {
        RedisAdoptionPlan plan = new RedisAdoptionPlan(Map.of("repl-diskless-sync-delay", "5"));
        assertThat(plan.onlineChanges()).singleElement().returns("0", ServerChange::desired);
        assertThat(plan.configLines()).contains("repl-diskless-sync-delay 0");
        assertThat(plan.problems()).isEmpty();
    }
}
