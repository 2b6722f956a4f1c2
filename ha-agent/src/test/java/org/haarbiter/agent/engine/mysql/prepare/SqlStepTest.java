package org.haarbiter.agent.engine.mysql.prepare;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SqlStepTest {
    private static final List<String> ALTER = List.of("ALTER EVENT shop.expire DISABLE ON REPLICA");

    @Test
    void leavesTheEventsOfAWritableServerEnabled() {
        assertThat(SqlStep.disableEvents(Map.of("read_only", "OFF", "super_read_only", "OFF"), ALTER))
                .isEmpty();
    }

    @Test
    void storesNoCleanupThatWouldFenceALaterPrimary() {
        Map<String, String> fenced = Map.of("read_only", "ON", "super_read_only", "ON", "event_scheduler", "ON");

        assertThat(SqlStep.disableEvents(fenced, ALTER))
                .flatExtracting(SqlStep::cleanup)
                .containsExactly("SET GLOBAL super_read_only=@@global.read_only", "SET GLOBAL event_scheduler=ON");
    }
}
