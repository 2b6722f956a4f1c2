package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.protocol.GenerationResponse;
import org.junit.jupiter.api.Test;

class GenerationGuardTest {
    private final List<String> events = new ArrayList<>();
    private final GenerationGuard guard = new GenerationGuard(new GenerationGuard.Listener() {
        @Override
        public void onJoined(long generation) {
            events.add("joined " + generation);
        }

        @Override
        public void onSuperseded(HostPort peer, long generation) {
            events.add("superseded by " + generation);
        }
    });

    private void peerReports(long generation) {
        guard.onPeerResponse(
                new HostPort("127.0.0.1", 7101),
                GenerationResponse.newBuilder().setGeneration(generation).build());
    }

    @Test
    void masterWithLogAcceptsRequestsOnlyFromSameGeneration() throws IOException {
        guard.setGeneration(5);
        guard.onLogOpened(false);
        for (RaftMessageKind request :
                List.of(RaftMessageKind.VOTE, RaftMessageKind.APPEND, RaftMessageKind.INSTALL_SNAPSHOT)) {
            assertThat(guard.admits(request, 4)).isFalse();
            assertThat(guard.admits(request, 5)).isTrue();
            assertThat(guard.admits(request, 6)).isFalse();
        }
        assertThat(guard.admits(RaftMessageKind.LAST_INDEX, 0)).isTrue();
        peerReports(4);
        peerReports(5);
        peerReports(6);
        assertThat(events).containsExactly("superseded by 6");
    }

    @Test
    void emptyMasterJoinsGenerationOfFirstLeader() throws IOException {
        guard.onLogOpened(true);
        peerReports(6);
        assertThat(guard.admits(RaftMessageKind.VOTE, 7)).isTrue();
        assertThat(guard.admits(RaftMessageKind.APPEND, 6)).isTrue();
        assertThat(guard.admits(RaftMessageKind.APPEND, 7)).isFalse();
        assertThat(guard.admits(RaftMessageKind.APPEND, 0)).isFalse();
        assertThat(events).containsExactly("joined 6");
    }
}
