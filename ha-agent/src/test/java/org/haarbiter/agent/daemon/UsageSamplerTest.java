package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.common.model.report.ResourceUsage;
import org.junit.jupiter.api.Test;

class UsageSamplerTest {
    private static List<ResourceUsage> connections(long open) {
        return List.of(new ResourceUsage(ResourceUsage.Resource.CONNECTIONS, open, 100));
    }

    @Test
    void publishesFirstMeasurementAndThenOnlyThePeakOfEachWindow() {
        UsageSampler sampler = new UsageSampler();
        sampler.add(connections(5));
        for (int i = 1; i <= 30; i++) {
            assertThat(sampler.usage()).isEqualTo(connections(5));
            sampler.add(connections(i == 7 ? 90 : i));
        }
        assertThat(sampler.usage()).isEqualTo(connections(90));

        for (int i = 1; i <= 30; i++) {
            sampler.add(List.of());
        }
        assertThat(sampler.usage()).isEmpty();
    }
}
