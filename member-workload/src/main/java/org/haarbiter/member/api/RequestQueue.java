package org.haarbiter.member.api;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A thread pool's work queue that wakes the most recently used thread, whose stack and buffers are still in the CPU
 * caches. The JDK's bounded queues rotate through all threads. Requests are still served in order of arrival. Add them
 * only with {@link #offer(Runnable)}, as a pool does. Thread-safe.
 */
final class RequestQueue extends ArrayBlockingQueue<Runnable> {
    private static final class Waiter {
        final Thread thread = Thread.currentThread();
        volatile @Nullable Runnable task;
    }

    /** Empty while requests are queued. Guarded by its own monitor. */
    private final Deque<Waiter> idle = new ArrayDeque<>();

    RequestQueue(int capacity) {
        super(capacity);
    }

    @Override
    public boolean offer(Runnable task) {
        Waiter waiter;
        synchronized (idle) {
            waiter = idle.pollLast();
            if (waiter == null) {
                return super.offer(task);
            }
            waiter.task = task;
        }
        LockSupport.unpark(waiter.thread);
        return true;
    }

    @Override
    public @Nullable Runnable poll(long timeout, TimeUnit unit) throws InterruptedException {
        Waiter waiter = new Waiter();
        synchronized (idle) {
            Runnable queued = poll();
            if (queued != null) {
                return queued;
            }
            idle.addLast(waiter);
        }
        long deadline = System.nanoTime() + unit.toNanos(timeout);
        while (waiter.task == null) {
            long remaining = deadline - System.nanoTime();
            if ((remaining <= 0 || waiter.thread.isInterrupted()) && cancel(waiter)) {
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                return null;
            }
            LockSupport.parkNanos(this, remaining);
        }
        return waiter.task;
    }

    @Override
    public Runnable take() throws InterruptedException {
        return Objects.requireNonNull(poll(Long.MAX_VALUE, TimeUnit.NANOSECONDS));
    }

    /** Returns false if the waiter has just received a task. */
    private boolean cancel(Waiter waiter) {
        synchronized (idle) {
            return idle.remove(waiter);
        }
    }
}
