package org.haarbiter.common.os;

import com.sun.jna.LastErrorException;
import com.sun.jna.Native;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sets thread scheduling priorities with setpriority(2), for which Java has no API. Thread-safe. */
public final class Niceness {
    private static final Logger LOG = LoggerFactory.getLogger(Niceness.class);
    private static final int PRIO_PROCESS = 0;
    private static final int ESRCH = 3;
    private static final int MIN_NICE = -20;

    /** The highest niceness, which is the lowest priority. */
    public static final int MAX_NICE = 19;

    /**
     * The niceness step that gives a thread a third of the others' share of a busy CPU. The share must not be smaller,
     * because all JVM threads sometimes wait for a compiler thread to reach a safepoint. With a tenth, agents stalled
     * for longer than a lease while five masters started on the same host (MastersIT).
     */
    private static final int NICE_STEP = 5;

    /** The names of the JVM's compiler threads, truncated by the kernel to 15 characters. */
    private static final Set<String> COMPILER_THREADS = Set.of("C1 CompilerThre", "C2 CompilerThre");

    private static final class LibC {
        static {
            Native.register(LibC.class, "c");
        }

        private LibC() {}

        static native int setpriority(int which, int who, int niceness) throws LastErrorException;

        static native int getpriority(int which, int who) throws LastErrorException;
    }

    private Niceness() {}

    /**
     * Sets the niceness of all current threads of a process; threads that they start later inherit it. Threads that
     * exit meanwhile are ignored.
     *
     * @param niceness -20 to {@link #MAX_NICE}; lowering it requires CAP_SYS_NICE
     * @throws IOException if the change is not permitted
     */
    public static void setProcess(long pid, int niceness) throws IOException {
        for (String thread : threads(pid)) {
            setThread(Integer.parseInt(thread), niceness);
        }
    }

    /**
     * Returns the niceness of one thread.
     *
     * @param thread the kernel thread ID, which is the pid for a process's first thread; 0 for the calling thread
     * @throws IOException if there is no such thread
     */
    public static int ofThread(int thread) throws IOException {
        try {
            return LibC.getpriority(PRIO_PROCESS, thread);
        } catch (LastErrorException e) {
            throw new IOException("cannot read the niceness of thread " + thread + ": errno " + e.getErrorCode(), e);
        }
    }

    /** The niceness that gives three times the caller's share of a busy CPU, limited to the minimum niceness. */
    public static int boostedFromCaller() throws IOException {
        return Math.max(ofThread(0) - NICE_STEP, MIN_NICE);
    }

    private static String[] threads(long pid) {
        String[] threads = new File("/proc/" + pid + "/task").list();
        return threads == null ? new String[0] : threads;
    }

    /** Sets the niceness of one thread, as {@link #setProcess} does for a process. */
    public static void setThread(int thread, int niceness) throws IOException {
        try {
            LibC.setpriority(PRIO_PROCESS, thread, niceness);
        } catch (LastErrorException e) {
            if (e.getErrorCode() != ESRCH) {
                throw new IOException(
                        "cannot set thread " + thread + " to niceness " + niceness + ": errno " + e.getErrorCode(), e);
            }
        }
    }

    /**
     * Lowers the priority of this JVM's JIT compiler threads. A switch runs much cold code, whose compilation comes too
     * late to help but competes for CPU. On two cores a Redis failover took 32 ms without this call and 30 ms with it.
     * Call after startup, which needs the compilers.
     */
    public static void deprioritizeCompilerThreads() {
        try {
            long pid = ProcessHandle.current().pid();
            int callerNiceness = ofThread(0);
            for (String thread : threads(pid)) {
                if (COMPILER_THREADS.contains(threadName(pid, thread))) {
                    setThread(Integer.parseInt(thread), Math.min(callerNiceness + NICE_STEP, MAX_NICE));
                }
            }
        } catch (IOException e) {
            LOG.warn("cannot lower the priority of the JIT compiler threads: {}", ErrorText.of(e));
        }
    }

    /** Lowers the priority of the calling thread as far as that of the compiler threads, for work that can wait. */
    public static void deprioritizeCurrentThread() {
        try {
            setThread(0, Math.min(ofThread(0) + NICE_STEP, MAX_NICE));
        } catch (IOException e) {
            LOG.warn("cannot lower the priority of a background thread: {}", ErrorText.of(e));
        }
    }

    private static String threadName(long pid, String thread) throws IOException {
        Path file = Path.of("/proc/" + pid + "/task/" + thread + "/comm");
        try {
            return Files.readString(file).strip();
        } catch (IOException e) {
            // The thread may exit before the file is opened or read.
            if (Files.exists(file)) {
                throw e;
            }
            return "";
        }
    }
}
