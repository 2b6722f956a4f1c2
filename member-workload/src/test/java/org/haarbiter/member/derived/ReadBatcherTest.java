package org.haarbiter.member.derived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class ReadBatcherTest {
    private static final int FAILING = 0;

    private final CompletableFuture<Void> response = new CompletableFuture<>();
    private final List<List<Integer>> batches = new CopyOnWriteArrayList<>();
    private final ReadBatcher<Integer, Integer> batcher = new ReadBatcher<>(queries -> {
        batches.add(queries);
        response.join();
        if (queries.contains(FAILING)) {
            throw new DerivedStoreException("timeout");
        }
        return queries.stream().map(query -> -query).toList();
    });

    @Test
    void readsDuringRoundTripShareTheNextAndGetTheirOwnResults() {
        List<Future<Integer>> reads = List.of(startRead(1), startRead(2), startRead(3), startRead(4));
        response.complete(null);
        assertThat(reads).extracting(read -> read.get()).containsExactly(-1, -2, -3, -4);
        assertThat(batches).containsExactly(List.of(1), List.of(2, 3, 4));
    }

    @Test
    void failureAffectsOnlyItsBatch() throws Exception {
        Future<Integer> earlier = startRead(1);
        List<Future<Integer>> failed = List.of(startRead(FAILING), startRead(2));
        response.complete(null);
        assertThat(earlier.get()).isEqualTo(-1);
        failed.forEach(read -> assertThatThrownBy(read::get).hasCauseInstanceOf(DerivedStoreException.class));
        assertThat(batcher.read(3)).isEqualTo(-3);
    }

    private Future<Integer> startRead(int query) {
        FutureTask<Integer> read = new FutureTask<>(() -> batcher.read(query));
        Thread thread = DaemonThreads.create("read", read);
        thread.start();
        Eventually.await("the read waits", Duration.ofMinutes(1))
                .until(() -> thread.getState() == Thread.State.WAITING);
        return read;
    }
}
