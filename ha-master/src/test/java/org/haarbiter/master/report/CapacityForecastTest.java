package org.haarbiter.master.report;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.master.core.reports.ReportState;
import org.junit.jupiter.api.Test;

class CapacityForecastTest {
    private static final long DAY = 86_400_000;

    /** The last of the daily percentages is today's, at time 0. A negative one is a gap. */
    private static ReportView.Capacity disk(int... percentages) {
        List<ReportState.DailyUsage> history = new ArrayList<>();
        for (int i = 0; i < percentages.length; i++) {
            history.add(new ReportState.DailyUsage(
                    (i + 1 - percentages.length) * DAY,
                    new TreeMap<>(Map.of("orders", new ReportState.Peaks(percentages[i] * 100, -1, -1)))));
        }
        ResourceUsage current =
                new ResourceUsage(ResourceUsage.Resource.DISK, percentages[percentages.length - 1], 100);
        return CapacityForecast.of("orders", "db-1", current, history, 0);
    }

    @Test
    void extrapolatesSteadyGrowthAcrossGaps() {
        ReportView.Capacity forecast = disk(50, 52, -1, 56, 58, 60);
        assertThat(forecast.historyDays()).isEqualTo(5);
        assertThat(forecast.growthPerDay()).isCloseTo(0.02, within(1e-9));
        assertThat(forecast.exhaustedAtMillis()).isEqualTo(20 * DAY);
    }

    @Test
    void predictsNothingFromShortFlatFallingOrNoisyHistory() {
        assertThat(disk(50, 60, 70, 80).growthPerDay()).isNull();
        assertThat(List.of(
                        disk(50, 60, 70, 80),
                        disk(50, 50, 50, 50, 50),
                        disk(54, 53, 52, 51, 50),
                        disk(50, 58, 50, 58, 50, 58)))
                .allMatch(forecast -> forecast.exhaustedAtMillis() == null);
    }

    @Test
    void startsAgainAfterTheDiskIsEnlarged() {
        assertThat(disk(90, 92, 94, 46, 47, 48, 49, 50).exhaustedAtMillis()).isEqualTo(50 * DAY);
    }

    @Test
    void exhaustedResourceNeedsNoHistory() {
        assertThat(disk(100).exhaustedAtMillis()).isZero();
    }
}
