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
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final int HOT_ROWS = 3;

    /** Its timeout outlasts the test, so that only a limit can reject a write. */
    private final RowLockQueue queue = new RowLockQueue(Duration.ofHours(1).toNanos());

    private final CompletableFuture<String> commit = new CompletableFuture<>();
    private final List<Thread> threads = new ArrayList<>();

    @Test
    void floodOnHotRowsLeavesRoomForAnotherCallerToWait() throws Exception {
        List<Future<String>> flood = new ArrayList<>();
        List<Future<String>> orders;
        try {
            // One write holds each row, and the waiters exceed the limit by one.
            for (int i = 0; i < HOT_ROWS + RowLockQueue.MAX_WAITERS + 1; i++) {
                flood.add(write("marketing", "hot-" + i % HOT_ROWS));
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
