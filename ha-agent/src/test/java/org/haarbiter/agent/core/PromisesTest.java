package org.haarbiter.agent.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.function.Predicate;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Goal;
import org.haarbiter.words.PeerList;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Role;
import org.junit.jupiter.api.Test;

/** Who has one agent's key asks the others for permissions, so that nobody can take over when the primary's host is lost. */
class PromisesTest {
    private static final int LONGEST_MILLIS = 3_000;
    private static final Endpoint PRIMARY = new Endpoint("10.0.1.21", 3306);

    private final Promises promises = new Promises(
            new Identity("shop", "b", "", new Endpoint("10.0.1.22", 3306), new Endpoint("10.0.1.22", 7500), true),
            new AgentLimits(1, 1, 1, 1, 1, 1, LONGEST_MILLIS, 10, 0),
            LONGEST_MILLIS,
            0,
            0);

    private final Goal follows = new Goal(1, 4, Role.REPLICA, PRIMARY, "", 0, 0, true, "", PeerList.NONE, "follows a");

    private String refusal(long epoch, long leaseMillis, Predicate<String> at) {
        return promises.answer(new PeerRequest("shop", "c", 1, 1, epoch, true, leaseMillis), at, follows, 1)
                .reason();
    }

    @Test
    void onlyThePrimarysHostGetsAPermissionAndNoneForLong() {
        assertThat(refusal(4, LONGEST_MILLIS, "10.0.1.23"::equals))
                .contains("isn't at the primary's address, 10.0.1.21");
        assertThat(refusal(Long.MAX_VALUE, LONGEST_MILLIS, "10.0.1.23"::equals))
                .contains("isn't at the primary's address");
        assertThat(refusal(4, 600_000, PRIMARY.host()::equals)).contains("600000 ms (must be at most 3000)");
        assertThat(promises.running(2)).isFalse();
        assertThat(refusal(4, LONGEST_MILLIS, PRIMARY.host()::equals)).isEmpty();
        assertThat(promises.running(2)).isTrue();
    }
}
