package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.junit.jupiter.api.Test;

class ReplicationBufferCheckTest {
    private static final long MIB = 1 << 20;
    private static final String PRIMARY = "role:master\n";
    private static final String COPYING = PRIMARY + "slave0:ip=db2,port=6379,state=wait_bgsave,offset=0,lag=0\n";

    private final ReplicationBufferCheck check = new ReplicationBufferCheck();
    private ReplicationBuffers buffers = buffers(16, 256, 64);
    private long seconds;
    private long offset = 1_000;
    private int fullResyncs;

    private static ReplicationBuffers buffers(long backlog, long hard, long soft) {
        return Objects.requireNonNull(ReplicationBuffers.of(Map.of(
                "repl-backlog-size",
                Long.toString(backlog * MIB),
                "client-output-buffer-limit",
                "normal 0 0 0 slave " + hard * MIB + " " + soft * MIB + " 60 pubsub 33554432 8388608 60")));
    }

    /** Probes once a second, and returns the last problems. */
    private List<Problem> write(int duration, int megabytesPerSecond, String fields) {
        List<Problem> problems = List.of();
        for (int i = 0; i < duration; i++) {
            offset += megabytesPerSecond * 1_000_000L;
            ServerInfo info = ServerInfo.parse(fields + "master_repl_offset:" + offset + "\nslave_repl_offset:" + offset
                    + "\nsync_full:" + fullResyncs + "\n");
            check.update(info, TimeUnit.SECONDS.toNanos(++seconds));
            problems = check.problems(info, buffers);
        }
        return problems;
    }

    private List<Problem> resync(int duration, int megabytesPerSecond) {
        fullResyncs++;
        return loops(write(duration, megabytesPerSecond, COPYING));
    }

    private static List<Problem> loops(List<Problem> problems) {
        return problems.stream()
                .filter(problem -> problem.code() == ProblemCode.REDIS_RESYNC_LOOP)
                .toList();
    }

    @Test
    void idleServerAndShortBurstGetNoAdvice() {
        assertThat(write(60, 0, PRIMARY)).isEmpty();
        assertThat(write(5, 200, PRIMARY)).isEmpty();
        assertThat(write(60, 0, PRIMARY)).isEmpty();
    }

    @Test
    void namesBacklogThatTheRateNeeds() {
        assertThat(write(20, 10, PRIMARY))
                .singleElement()
                .returns(ProblemCode.REDIS_BUFFER_TOO_SMALL, Problem::code)
                .returns(Severity.INFO, Problem::severity)
                .asString()
                .contains("10.0 MB/s", "1.7 s", "CONFIG SET repl-backlog-size 128mb");
        buffers = buffers(128, 256, 64);
        assertThat(write(20, 12, PRIMARY)).isEmpty();
    }

    @Test
    void adviceOutlastsPausesOfTheLoad() {
        List<Problem> advice = write(20, 10, PRIMARY);
        for (int i = 0; i < 600; i++) {
            assertThat(write(1, 0, PRIMARY)).isNotEmpty().isEqualTo(advice);
        }
        assertThat(write(600, 0, PRIMARY)).isEmpty();
    }

    @Test
    void replicaComparesItsOwnLimitWithTheTimeOfAResync() {
        String replica = "role:slave\nmaster_link_status:up\nused_memory:5000000000\n";
        buffers = buffers(128, 0, 64);
        assertThat(write(20, 10, replica))
                .singleElement()
                .asString()
                .contains("CONFIG SET client-output-buffer-limit \"replica 2048mb 2048mb 60\"");
        buffers = buffers(128, 0, 0);
        assertThat(write(1, 10, replica)).isEmpty();
    }

    @Test
    void namesLimitThatRepeatedResyncsOverflow() {
        write(1, 40, PRIMARY);
        assertThat(resync(7, 40)).isEmpty();
        assertThat(loops(write(1, 40, PRIMARY))).isEmpty();
        assertThat(resync(1, 40))
                .singleElement()
                .asString()
                .contains("db2:6379", "40.0 MB/s", "replica 256mb 64mb 60", "\"replica 1024mb 1024mb 60\"");
        assertThat(loops(write(1, 0, PRIMARY + "slave0:ip=db2,port=6379,state=online,offset=" + offset + ",lag=0\n")))
                .isEmpty();
    }

    @Test
    void resyncsThatFailForAnotherReasonAreNoOverflow() {
        write(1, 10, PRIMARY);
        for (int i = 0; i < 10; i++) {
            assertThat(resync(5, 10)).isEmpty();
            write(30, 10, PRIMARY);
        }
    }

    @Test
    void forgetsReplicaThatStaysAway() {
        write(1, 40, PRIMARY);
        resync(7, 40);
        assertThat(resync(1, 40)).hasSize(1);
        assertThat(loops(write(150, 0, PRIMARY))).isEmpty();
    }
}
