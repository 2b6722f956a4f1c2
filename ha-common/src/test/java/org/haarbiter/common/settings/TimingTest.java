package org.haarbiter.common.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class TimingTest {
    @Test
    void profilesMatchDocumentation() {
        assertThat(read("profile: fast")).isEqualTo(new Timing(100, 500, 1000, 200, 10, 100, 500, 500, 1000, 250));
        assertThat(read("")).isEqualTo(new Timing(250, 1500, 3000, 500, 10, 250, 1500, 1000, 2250, 250));
        assertThat(read("profile: wan"))
                .isEqualTo(new Timing(1000, 6000, 10_000, 1000, 10, 1000, 6000, 3000, 6000, 1000));
    }

    @ParameterizedTest
    @EnumSource
    void everyProfileSatisfiesConstraints(Timing.Profile profile) {
        assertThat(read("profile: " + profile.name().toLowerCase(java.util.Locale.ROOT)))
                .isEqualTo(profile.timing());
    }

    @Test
    void singleValuesOverrideTheProfile() {
        assertThat(read("profile: fast\nheartbeat-timeout-millis: 600\nmax-clock-drift-per-mille: 20"))
                .isEqualTo(new Timing(100, 600, 1000, 200, 20, 100, 500, 500, 1000, 250));
    }

    @Test
    void constraintsAreCheckedAfterOverrides() {
        assertThatThrownBy(
                        () -> read("heartbeat-interval-millis: 200\nheartbeat-timeout-millis: 400\nlease-millis: 700"))
                .hasMessage("""
                        t:1: fence-budget-millis: 500 (must be less than half of lease-millis = 350)
                        t:2: heartbeat-timeout-millis: 400 (must be at least 3 x heartbeat-interval-millis = 600)
                        t:3: lease-millis: 700 (must be at least 4 x heartbeat-interval-millis = 800)""");
        assertThatThrownBy(() -> read(
                        "profile: fast\nlease-millis: 800\nfence-budget-millis: 399\nheartbeat-interval-millis: 150"))
                .hasMessageContaining(
                        "t:2: lease-millis: 800 (must be at least fence-budget-millis + 3 x heartbeat-interval-millis"
                                + " = 849)");
    }

    @Test
    void shortLeaseFollowsTheOtherSettings() {
        assertThat(read("lease-millis: 5000").minLeaseMillis()).isEqualTo(5000);
        assertThat(read("lease-millis: 5000\nmin-lease-millis: 2000").minLeaseMillis())
                .isEqualTo(2000);
        assertThat(read("fence-budget-millis: 1400").minLeaseMillis()).isEqualTo(2801);
        assertThatThrownBy(() -> read("min-lease-millis: 1200")).hasMessageContaining("1200 (must be from 1250,");
        assertThatThrownBy(() -> read("min-lease-millis: 3001")).hasMessageContaining("to lease-millis = 3000");
        assertThatThrownBy(() -> read("suspicion-timeout-millis: 5"))
                .hasMessageContaining("5 (must be 0 or at least 50)");
    }

    @Test
    void leaseWithDriftRoundsUp() {
        assertThat(Timing.Profile.FAST.timing().leaseWithDriftMillis()).isEqualTo(1010);
        assertThat(read("lease-millis: 3001").leaseWithDriftMillis()).isEqualTo(3001 + 31);
    }

    private static Timing read(String yaml) {
        return SettingsReader.text("t", yaml).read(Timing::read);
    }
}
