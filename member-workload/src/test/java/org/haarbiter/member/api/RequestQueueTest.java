package org.haarbiter.member.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class RequestQueueTest {
    private final RequestQueue queue = new RequestQueue(2);
    private final Runnable first = new FutureTask<>(() -> "first");
    private final Runnable second = new FutureTask<>(() -> "second");

    @Test
    void wakesMostRecentlyUsedThread() throws Exception {
        Future<Runnable> older = startWorker();
        Future<Runnable> newer = startWorker();
        assertThat(queue.offer(first) && queue.offer(second)).isTrue();
        assertThat(newer.get()).isSameAs(first);
        assertThat(older.get()).isSameAs(second);
    }

    @Test
    void queuesInOrderUpToCapacityAfterThreadsStopWaiting() throws Exception {
        assertThat(queue.poll(1, TimeUnit.MILLISECONDS)).isNull();
        Thread.currentThread().interrupt();
        assertThatThrownBy(queue::take).isInstanceOf(InterruptedException.class);
        assertThat(queue.offer(first) && queue.offer(second)).isTrue();
        assertThat(queue.offer(first)).isFalse();
        assertThat(queue.take()).isSameAs(first);
        assertThat(queue.take()).isSameAs(second);
    }

    private Future<Runnable> startWorker() {
        FutureTask<Runnable> taken = new FutureTask<>(queue::take);
        Thread thread = DaemonThreads.create("worker", taken);
        thread.start();
        Eventually.await("the worker waits", Duration.ofMinutes(1))
                .until(() -> thread.getState() == Thread.State.TIMED_WAITING);
        return taken;
    }
}
