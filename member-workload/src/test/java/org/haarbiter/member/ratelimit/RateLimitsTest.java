package org.haarbiter.member.ratelimit;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.member.settings.TrafficRules;
import org.haarbiter.member.settings.TrafficRules.Caller;
import org.junit.jupiter.api.Test;

class RateLimitsTest {
    private static final Caller ORDERS = new Caller("orders", 80, 40, null);
    private static final Caller MARKETING = new Caller("marketing", 20, 0, null);
    private static final Caller UNLIMITED = new Caller("unlimited", 1_000, 0, null);

    private long millis;
    private final RateLimits limits =
            new RateLimits(rules(140, ORDERS, MARKETING, UNLIMITED), 40, () -> millis * 1_000_000);

    private static TrafficRules rules(int total, Caller... callers) {
        Map<String, Caller> byName = new TreeMap<>();
        for (Caller caller : callers) {
            byName.put(caller.name(), caller);
        }
        return new TrafficRules(total, 5, byName, Map.of());
    }

    /** Counts the outcomes of requests that end immediately. */
    private Map<String, Integer> send(int count, Caller caller, Object... subjects) {
        Map<String, Integer> outcomes = new TreeMap<>();
        for (int i = 0; i < count; i++) {
            RateLimits.Rejection rejection = limits.tryAcquire(caller, List.of(subjects));
            if (rejection == null) {
                limits.release(caller);
            }
            outcomes.merge(rejection == null ? "ok" : rejection.rule().label(), 1, Integer::sum);
        }
        return outcomes;
    }

    @Test
    void hotSubjectConsumesNoOtherBudget() {
        assertThat(send(1_000, MARKETING, "hot")).isEqualTo(Map.of("ok", 5, "subject", 995));
        assertThat(send(100, MARKETING, 7L, "hot")).containsOnlyKeys("subject");
        assertThat(send(5, MARKETING, 7L)).containsOnlyKeys("ok");
        assertThat(send(11, MARKETING)).isEqualTo(Map.of("ok", 10, "caller", 1));
        assertThat(send(5, ORDERS, "hot")).containsOnlyKeys("ok");
        assertThat(send(75, ORDERS)).containsOnlyKeys("ok");
    }

    @Test
    void rejectionByCallerLimitConsumesNoSubjectBudget() {
        assertThat(send(20, MARKETING)).containsOnlyKeys("ok");
        millis = 999;
        assertThat(send(1_000, MARKETING, "anna")).containsOnlyKeys("caller");
        millis = 1_000;
        assertThat(send(5, MARKETING, "anna")).containsOnlyKeys("ok");
    }

    @Test
    void reservedShareSurvivesExhaustedTotal() {
        assertThat(send(1_000, UNLIMITED)).isEqualTo(Map.of("ok", 90, "total", 910));
        millis = 500;
        assertThat(send(100, MARKETING)).isEqualTo(Map.of("ok", 9, "total", 91));
        assertThat(send(100, ORDERS)).isEqualTo(Map.of("ok", 41, "total", 59));
        millis = 1_000;
        assertThat(send(12, MARKETING)).isEqualTo(Map.of("ok", 11, "caller", 1));
    }

    @Test
    void sustainedFloodLeavesRoomForSteadyCallers() {
        for (; millis < 5_000; millis += 200) {
            assertThat(send(200, UNLIMITED)).containsKey("total");
            assertThat(send(1, MARKETING)).containsOnlyKeys("ok");
            assertThat(send(8, ORDERS)).containsOnlyKeys("ok");
        }
    }

    @Test
    void slowRequestsLeaveThreadsForOtherCallers() {
        for (int i = 0; i < 30; i++) {
            assertThat(limits.tryAcquire(UNLIMITED, List.of())).isNull();
        }
        assertThat(requireNonNull(limits.tryAcquire(UNLIMITED, List.of())).message())
                .isEqualTo("caller 'unlimited' exceeds its share of 40 concurrent requests");
        assertThat(send(20, MARKETING)).containsOnlyKeys("ok");
        limits.release(UNLIMITED);
        assertThat(send(1, UNLIMITED)).containsOnlyKeys("ok");
    }

    @Test
    void reloadKeepsCountsAndSingleCallerGetsWholeTotal() {
        assertThat(send(50, UNLIMITED)).containsOnlyKeys("ok");
        limits.apply(rules(60, UNLIMITED));
        assertThat(send(50, UNLIMITED)).isEqualTo(Map.of("ok", 10, "total", 40));
        millis = 1_000;
        assertThat(limits.report())
                .containsExactly(new RateLimits.CallerTraffic(
                        "unlimited",
                        1_000,
                        0,
                        0,
                        60,
                        60,
                        Map.of("total", 40L, "caller", 0L, "subject", 0L, "concurrency", 0L)));
    }
}
