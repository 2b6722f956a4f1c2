package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EmptyLogGuardTest {
    private static final HostPort FIRST = new HostPort("10.0.0.1", 7101);
    private static final HostPort SECOND = new HostPort("10.0.0.2", 7101);

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "a new cluster, 0, 0, 0, true",
        "an empty candidate beside a survivor, 0, 9, 0, false",
        "the only survivor, 0, 9, 9, true",
        "a candidate that lags, 5, 9, 5, false",
        "a majority that can elect without this vote, 5, 9, 9, false"
    })
    void emptyMasterVotesOnlyAfterAllPeersReport(
            String name, long first, long second, long candidate, boolean allowed) {
        EmptyLogGuard guard = new EmptyLogGuard(List.of(FIRST, SECOND));
        guard.recordLastIndex(FIRST, first);
        assertThat(guard.allowsVote(candidate)).as(name).isFalse();

        guard.recordLastIndex(SECOND, second);
        assertThat(guard.allowsVote(candidate)).as(name).isEqualTo(allowed);

        guard.release();
        assertThat(guard.allowsVote(candidate)).as(name).isTrue();
    }
}
