package org.haarbiter.member.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.member.ratelimit.CallerContext;
import org.haarbiter.member.settings.TrafficRules.Caller;
import org.junit.jupiter.api.Test;

class RowLockQueueCallersTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final RowLockQueue queue = new RowLockQueue(TIMEOUT.toNanos());
    private final CompletableFuture<String> commit = new CompletableFuture<>();
    private final List<Thread> threads = new ArrayList<>();

    @Test
    void floodOnHotRowsLeavesRoomForAnotherCallerToWait() throws Exception {
        List<Future<String>> flood = new ArrayList<>();
        List<Future<String>> orders;
        try {
            for (int i = 0; i < 90; i++) {
                flood.add(write("marketing", "hot-" + i % 3));
            }
            Eventually.await("the flood exceeds its limit", TIMEOUT)
                    .until(() -> flood.stream().anyMatch(Future::isDone));
            orders = List.of(write("orders", "other"), write("orders", "other"));
            Eventually.await("all writes wait or were rejected", TIMEOUT)
                    .until(() -> threads.stream().noneMatch(thread -> thread.getState() == Thread.State.RUNNABLE));
        } finally {
            commit.complete("committed");
        }
        for (Future<String> order : orders) {
            assertThat(order.get()).isEqualTo("committed");
        }
    }

    private Future<String> write(String caller, String row) {
        FutureTask<String> task = new FutureTask<>(() -> {
            CallerContext.enter(new Caller(caller, 1, 0, null));
            return queue.serialize("group", row, commit::join);
        });
        Thread thread = DaemonThreads.create(caller, task);
        threads.add(thread);
        thread.start();
        return task;
    }
}
