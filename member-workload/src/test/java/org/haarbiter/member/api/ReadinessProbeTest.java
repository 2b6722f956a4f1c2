package org.haarbiter.member.api;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import java.util.stream.Stream;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.junit.jupiter.api.Test;

class ReadinessProbeTest {
    private long seconds;
    private Set<String> available = Set.of();

    private ReadinessProbe readiness(String... groups) {
        return new ReadinessProbe(
                Stream.of(groups).map(group -> new Shard(group, "member_0")).toList(),
                shard -> {
                    if (!available.contains(shard.group())) {
                        throw new ShardException(shard.group(), false, "connection refused", null);
                    }
                },
                () -> seconds * 1_000_000_000);
    }

    private boolean isReadyAfter(int elapsedSeconds, ReadinessProbe readiness, String... availableGroups) {
        seconds += elapsedSeconds;
        available = Set.of(availableGroups);
        readiness.probe();
        return readiness.problem() == null;
    }

    @Test
    void anyGroupSuffices() {
        ReadinessProbe readiness = readiness("a", "b", "c");
        assertThat(readiness.problem()).isNotNull();
        assertThat(Stream.of("a", "c", "b")).allMatch(group -> isReadyAfter(60, readiness, group));
    }

    @Test
    void isolatedInstanceBecomesUnreadyUnlessItStillServesReads() {
        ReadinessProbe readiness = readiness("a", "b");
        assertThat(isReadyAfter(0, readiness, "a")).isTrue();
        assertThat(isReadyAfter(9, readiness)).isTrue();
        readiness.onSuccess();
        assertThat(isReadyAfter(9, readiness)).isTrue();
        assertThat(isReadyAfter(1, readiness)).isFalse();
        assertThat(readiness.problem()).contains("connection refused");
        assertThat(isReadyAfter(1, readiness, "b")).isTrue();
    }

    @Test
    void outageOfOnlyGroupKeepsInstanceReady() {
        ReadinessProbe readiness = readiness("a", "a");
        assertThat(isReadyAfter(0, readiness)).isFalse();
        assertThat(isReadyAfter(1, readiness, "a")).isTrue();
        assertThat(isReadyAfter(60, readiness)).isTrue();
    }
}
