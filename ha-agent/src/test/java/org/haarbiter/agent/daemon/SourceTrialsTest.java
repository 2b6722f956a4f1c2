package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Goal;
import org.haarbiter.words.PeerList;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.Role;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class SourceTrialsTest {
    private static final Unreached AWAY = Unreached.away("nobody listens");
    private static final Endpoint B = new Endpoint("b", 3306);
    private static final Endpoint C = new Endpoint("c", 3306);

    private final List<Endpoint> tried = new ArrayList<>();
    private final Map<Endpoint, Unreached> broken = new TreeMap<>();
    private long seconds;
    private final SourceTrials trials = new SourceTrials((server, limit) -> tries(server), this::nanos);

    private @Nullable Unreached tries(Endpoint server) {
        tried.add(server);
        return broken.get(server);
    }

    private long nanos() {
        return TimeUnit.SECONDS.toNanos(seconds);
    }

    private void told(Map<String, Endpoint> others) {
        trials.told(new Goal(1, 1, Role.OBSERVE, null, "", 0, 0, false, "", PeerList.NONE, "")
                .withOthers(new TreeMap<>(others)));
    }

    private void pass(int count) {
        for (int i = 0; i < count; i++) {
            seconds++;
            trials.turn();
        }
    }

    @AfterEach
    void close() {
        trials.close();
    }

    @Test
    void eachIsTriedSoonAfterTheStartAndThenOnceInAWhile() {
        told(Map.of("b", B, "c", C));
        pass(10);
        assertThat(tried).containsExactlyInAnyOrder(B, C);
        pass(30);
        assertThat(tried).hasSize(4);
        assertThat(trials.unreached()).isEmpty();
    }

    @Test
    void aSilentSourceIsTriedOnceAheadOfSchedule() {
        told(Map.of("b", B, "c", C));
        trials.observed(new ReplicationStatus(B, true, true, "", "", 0, 200));
        pass(10);
        tried.clear();
        trials.observed(new ReplicationStatus(B, true, true, "", "", 0, 1_500));
        pass(1);
        assertThat(tried).isEmpty();
        pass(1);
        assertThat(tried).containsExactly(B);
        pass(10);
        assertThat(tried).containsExactly(B);
    }

    @Test
    void oneFailureIsChanceAndTwoInARowAreTold() {
        broken.put(B, AWAY);
        told(Map.of("b", B));
        pass(6);
        assertThat(tried).hasSize(1);
        assertThat(trials.unreached()).isEmpty();
        pass(6);
        assertThat(trials.unreached()).containsExactly(Map.entry("b", AWAY));
        broken.clear();
        pass(31);
        assertThat(trials.unreached()).isEmpty();
    }

    @Test
    void whoIsGoneOrHasMovedIsForgotten() {
        broken.put(B, AWAY);
        told(Map.of("b", B));
        pass(12);
        assertThat(trials.unreached()).containsKey("b");
        told(Map.of("b", C));
        pass(1);
        assertThat(trials.unreached()).isEmpty();
        pass(5);
        assertThat(tried).endsWith(C);
        told(Map.of());
        pass(60);
        assertThat(trials.unreached()).isEmpty();
    }
}
