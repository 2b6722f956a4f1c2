package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.wire.GenerationAnswer;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.Test;

class GenerationGuardTest {
    private final List<String> events = new ArrayList<>();
    private final GenerationGuard guard = new GenerationGuard(new GenerationGuard.Listener() {
        @Override
        public void joined(long generation) {
            events.add("joined " + generation);
        }

        @Override
        public void superseded(Endpoint peer, long generation) {
            events.add("superseded by " + generation);
        }
    });

    private void reported(long generation) {
        guard.reported(
                new Endpoint("127.0.0.1", 7101),
                GenerationAnswer.newBuilder().setGeneration(generation).build());
    }

    @Test
    void aMasterWithALogAcceptsRaftRequestsOnlyFromItsGeneration() throws IOException {
        guard.stored(5);
        guard.opened(false);
        for (PeerMessage request : List.of(PeerMessage.VOTE, PeerMessage.APPEND, PeerMessage.INSTALL_SNAPSHOT)) {
            assertThat(guard.admits(request, 4)).isFalse();
            assertThat(guard.admits(request, 5)).isTrue();
            assertThat(guard.admits(request, 6)).isFalse();
        }
        assertThat(guard.admits(PeerMessage.LAST_INDEX, 0)).isTrue();
        reported(4);
        reported(5);
        reported(6);
        assertThat(events).containsExactly("superseded by 6");
    }

    @Test
    void anEmptyMasterJoinsTheGenerationOfItsFirstLeader() throws IOException {
        guard.opened(true);
        reported(6);
        assertThat(guard.admits(PeerMessage.VOTE, 7)).isTrue();
        assertThat(guard.admits(PeerMessage.APPEND, 6)).isTrue();
        assertThat(guard.admits(PeerMessage.APPEND, 7)).isFalse();
        assertThat(guard.admits(PeerMessage.APPEND, 0)).isFalse();
        assertThat(events).containsExactly("joined 6");
    }
}
