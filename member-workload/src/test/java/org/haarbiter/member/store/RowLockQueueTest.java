package org.haarbiter.member.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.haarbiter.member.core.ShardException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class RowLockQueueTest {
    private static final int CAPACITY = 64;

    @Test
    @Timeout(60)
    void burstOnOneRowWaitsAndOnlyOverflowFails() throws Exception {
        RowLockQueue queue = new RowLockQueue(TimeUnit.MINUTES.toNanos(2));
        CompletableFuture<String> entered = new CompletableFuture<>();
        CompletableFuture<String> released = new CompletableFuture<>();
        ExecutorService threads = Executors.newCachedThreadPool();
        CompletionService<String> calls = new ExecutorCompletionService<>(threads);
        try {
            for (int i = 0; i <= CAPACITY; i++) {
                var _ = calls.submit(() -> queue.serialize("group", 1L, () -> {
                    entered.complete("entered");
                    return released.join();
                }));
                entered.join();
            }
            assertThatThrownBy(calls.take()::get).hasCauseInstanceOf(ShardException.class);
            assertThat(queue.serialize("group", 2L, () -> "other row")).isEqualTo("other row");
            released.complete("done");
            for (int i = 0; i < CAPACITY; i++) {
                assertThat(calls.take().get()).isEqualTo("done");
            }
        } finally {
            released.complete("aborted");
            threads.shutdownNow();
        }
    }
}
