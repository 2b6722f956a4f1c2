package org.haarbiter.agent.process;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A parsed {@code /proc/PID/stat}. Reused between reads, so that polling every millisecond allocates nothing. */
final class ProcStat {
    /** The task is in {@code do_exit}: none of its instructions run again. */
    private static final long PF_EXITING = 0x4;

    /**
     * The task was killed by a signal. The flag is also set while a core dump holds the task before {@code do_exit}.
     */
    private static final long PF_SIGNALED = 0x400;

    private static final long SIGKILL_PENDING = 1L << 8;

    private static final int STATE_FIELD = 3;
    private static final int FLAGS_FIELD = 9;
    private static final int THREADS_FIELD = 20;
    private static final int START_TIME_FIELD = 22;
    private static final int PENDING_SIGNALS_FIELD = 31;

    private byte state;
    private long flags;
    private long threads;
    private long startTicks;
    private long pendingSignals;

    /**
     * Parses the first {@code length} bytes of {@code text}.
     *
     * @return false if the line is incomplete; the fields are then undefined
     */
    boolean parse(ByteBuffer text, int length) {
        int offset = length - 1;
        // The command name may contain spaces and parentheses; it ends at the last ')'.
        while (offset >= 0 && text.get(offset) != ')') {
            offset--;
        }
        if (offset < 0) {
            return false;
        }
        offset += 2;
        int field = STATE_FIELD;
        long value = 0;
        boolean hasState = false;
        while (offset < length) {
            byte c = text.get(offset);
            if (c == ' ' || c == '\n') {
                setField(field, value);
                if (field == PENDING_SIGNALS_FIELD) {
                    return hasState;
                }
                field++;
                value = 0;
            } else if (field == STATE_FIELD) {
                state = c;
                hasState = true;
            } else if (c >= '0' && c <= '9') {
                value = value * 10 + (c - '0');
            }
            offset++;
        }
        return false;
    }

    private void setField(int field, long value) {
        switch (field) {
            case FLAGS_FIELD -> flags = value;
            case THREADS_FIELD -> threads = value;
            case START_TIME_FIELD -> startTicks = value;
            case PENDING_SIGNALS_FIELD -> pendingSignals = value;
            default -> {}
        }
    }

    /**
     * The process's start time, in clock ticks since boot. With the pid and the boot ID it identifies a process
     * uniquely.
     */
    long startTicks() {
        return startTicks;
    }

    /** True if the process is stopped (SIGSTOP), or is being traced. */
    boolean isStopped() {
        return state == 'T' || state == 't';
    }

    /** True if a debugger has stopped the task. */
    boolean isTraced() {
        return state == 't';
    }

    /** True if the task is in an uninterruptible wait, usually for a disk. */
    boolean isUninterruptible() {
        return state == 'D';
    }

    /**
     * True if only the process's entry is left: its files are closed, and its parent may have started another process.
     */
    boolean hasFullyExited() {
        return (state == 'Z' || state == 'X') && threads <= 1;
    }

    /** Why the process can execute no further instruction, as a predicate such as "is a zombie"; null if it can. */
    @Nullable
    String exitReason() {
        if (state == 'Z' || state == 'X') {
            return "is a zombie";
        }
        if ((flags & PF_EXITING) != 0) {
            return "is exiting";
        }
        if ((flags & PF_SIGNALED) != 0) {
            return "was killed by a signal";
        }
        if ((pendingSignals & SIGKILL_PENDING) != 0) {
            return "received SIGKILL";
        }
        return null;
    }
}
