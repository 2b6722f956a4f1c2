package org.haarbiter.common.os;

import com.sun.jna.LastErrorException;
import com.sun.jna.Native;
import java.io.IOException;

/** Starts the agent's child processes. Thread-safe. */
public final class ChildProcesses {
    // See prctl(2).
    private static final int PR_CAP_AMBIENT = 47;
    private static final int PR_CAP_AMBIENT_CLEAR_ALL = 4;

    private static final class LibC {
        static {
            Native.register(LibC.class, "c");
        }

        private LibC() {}

        static native int prctl(int option, long second, long third, long fourth, long fifth) throws LastErrorException;
    }

    private ChildProcesses() {}

    /**
     * Starts a process without the capabilities that the agent's unit grants. The database's user controls the options
     * and plugins of the programs that the agent runs, and must not gain those capabilities through them.
     *
     * @throws IOException if it cannot be started
     */
    public static Process start(ProcessBuilder builder) throws IOException {
        try {
            // Each thread has its own ambient set. The thread keeps its effective capabilities.
            LibC.prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
        } catch (LastErrorException e) {
            throw new IOException(
                    "cannot drop the capabilities for " + builder.command().get(0) + ": errno " + e.getErrorCode(), e);
        }
        return builder.start();
    }
}
