package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.util.SPI;
import com.alipay.sofa.jraft.util.timer.DefaultRaftTimerFactory;
import com.alipay.sofa.jraft.util.timer.DefaultTimer;
import com.alipay.sofa.jraft.util.timer.Timer;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Provides Raft timers that sleep until a task is due. The library's default is four timer wheels per node, each
 * ticking a thousand times a second, which was measured to cost an idle master a tenth of a core.
 */
@SPI(priority = 100)
public final class SleepingTimerFactory extends DefaultRaftTimerFactory {
    /** The library has one factory per process, and passes nothing of the node to it. */
    private static final ThreadLocal<LongSupplier> NANOS_UNTIL_OVERDUE = ThreadLocal.withInitial(() -> () -> 0);

    /** Initializes a node on this thread, with an {@link ElectionTimer}, and returns whether that succeeded. */
    static boolean initNode(BooleanSupplier init, LongSupplier nanosUntilOverdue) {
        NANOS_UNTIL_OVERDUE.set(nanosUntilOverdue);
        try {
            return init.getAsBoolean();
        } finally {
            NANOS_UNTIL_OVERDUE.remove();
        }
    }

    /** Called by the library's service loader. */
    public SleepingTimerFactory() {}

    @Override
    public Timer getElectionTimer(boolean shared, String name) {
        return new ElectionTimer(createTimer(name), NANOS_UNTIL_OVERDUE.get());
    }

    @Override
    public Timer getVoteTimer(boolean shared, String name) {
        return createTimer(name);
    }

    @Override
    public Timer getStepDownTimer(boolean shared, String name) {
        return createTimer(name);
    }

    @Override
    public Timer getSnapshotTimer(boolean shared, String name) {
        return createTimer(name);
    }

    @Override
    public Timer createTimer(String name) {
        return new DefaultTimer(1, name);
    }
}
