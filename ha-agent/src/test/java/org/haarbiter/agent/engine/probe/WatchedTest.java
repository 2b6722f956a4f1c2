package org.haarbiter.agent.engine.probe;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** What real servers show only by chance: answers that come late, beside commands and restarts. */
class WatchedTest {
    private static final int NEVER_MILLIS = 600_000;

    private static final class Run implements WatchedProcess {
        private final int pid;
        private @Nullable String end;

        Run(int pid) {
            this.pid = pid;
        }

        @Override
        public int pid() {
            return pid;
        }

        @Override
        public String instance() {
            return "run " + pid;
        }

        @Override
        public @Nullable String end() {
            return end;
        }

        @Override
        public @Nullable String look() {
            return end;
        }

        @Override
        public boolean stopped() {
            return false;
        }

        @Override
        public long processorMillis() {
            return -1;
        }
    }

    /** A server that is closed to writes, and answers unless the test says why not. */
    private static final class Server implements Question<Run> {
        private final Watched<Run> watched;
        private Run run = new Run(1);
        private @Nullable Unanswered why;
        private int questions;

        Server(int hungMillis) {
            watched = new Watched<>(new Endpoint("db", 1), this, hungMillis, hungMillis);
        }

        Observation probe(@Nullable Unanswered unanswered) {
            why = unanswered;
            return watched.observe(System.nanoTime());
        }

        @Override
        public WatchedProcess process(Run server) {
            return server;
        }

        @Override
        public void send() {
            questions++;
        }

        @Override
        public Observation read(long deadlineNanos) throws Unanswered {
            if (why != null) {
                throw why;
            }
            if (!run.equals(watched.server())) {
                watched.attach(run);
            }
            watched.told(false);
            return Observation.unseen(ServerState.RUNNING, "", run.instance()).late(0);
        }

        @Override
        public void drop() {}

        @Override
        public void recheck() {}

        @Override
        public long sourceHeardMillis(Observation last) {
            return -1;
        }
    }

    private final Server server = new Server(NEVER_MILLIS);

    @Test
    void silenceKeepsTheLastStateUntilTheLimitAndOneQuestionOutstanding() {
        assertThat(server.probe(Unanswered.silent("late")).detail()).isEqualTo("never reached: late");
        server.probe(null);
        assertThat(server.probe(Unanswered.silent("late")).state()).isEqualTo(ServerState.RUNNING);
        server.probe(Unanswered.silent("late"));
        assertThat(server.questions).isEqualTo(2);

        Server impatient = new Server(0);
        impatient.probe(null);
        assertThat(impatient.probe(Unanswered.silent("late")).state()).isEqualTo(ServerState.HUNG);
    }

    @Test
    void aProbeSaysWhetherItsAnswerIsNewLateOrRepeated() {
        assertThat(server.probe(null).lateNanos()).isZero();
        long before = System.nanoTime();
        assertThat(server.probe(Unanswered.silent("late")).answered()).isFalse();
        long asked = System.nanoTime();
        assertThat(server.probe(Unanswered.silent("late")).answered()).isFalse();
        long least = System.nanoTime() - asked;
        assertThat(server.probe(null).lateNanos()).isBetween(least, System.nanoTime() - before);
        assertThat(server.probe(null).lateNanos()).isZero();
    }

    @Test
    void aCommandsOwnLookCountsWhileTheServerRefusesProbes() {
        server.probe(null);
        server.probe(Unanswered.absent("no port"));
        assertThat(server.watched.lastRunning("run 1"))
                .extracting(Observation::state)
                .isEqualTo(ServerState.REFUSING);
        server.probe(Unanswered.unreachable("no route"));
        assertThat(server.watched.lastRunning("run 1")).isNull();
    }

    @Test
    void anAnswerToAQuestionFromBeforeAnOpeningSparesNoServer() {
        server.probe(null);
        assertThat(server.watched.openings().closed()).isTrue();
        server.probe(Unanswered.silent("late"));
        server.watched.openings().begin();
        server.watched.openings().end();
        server.probe(null);
        assertThat(server.watched.openings().closed()).isFalse();
        server.probe(null);
        assertThat(server.watched.openings().closed()).isTrue();
    }

    @Test
    void anEndedProcessIsDeadAndItsSlowSuccessorIsAskedOnce() {
        server.probe(null);
        server.probe(Unanswered.silent("late"));
        server.run.end = "state Z";
        for (Unanswered why : List.of(
                Unanswered.absent("x"), Unanswered.unreachable("x"), Unanswered.lost("x"), Unanswered.silent("x"))) {
            assertThat(server.probe(why).detail()).isEqualTo("server process 1 ended: state Z");
        }
        int asked = server.questions;
        server.probe(Unanswered.silent("it reads its file"));
        server.run = new Run(2);
        assertThat(server.probe(null).instance()).isEqualTo("run 2");
        assertThat(server.questions).isEqualTo(asked);
    }
}
