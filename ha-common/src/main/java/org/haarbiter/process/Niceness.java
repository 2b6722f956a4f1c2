package org.haarbiter.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Native;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sets which threads go first where processors are busy: setpriority(2), for which Java 17 has no words. Any thread. */
public final class Niceness {
    private static final Logger LOG = LoggerFactory.getLogger(Niceness.class);
    private static final int PRIO_PROCESS = 0;
    private static final int ESRCH = 3;
    private static final int LEAST_NICE = -20;

    /** Everybody else goes first: the highest niceness there is. */
    public static final int NICEST = 19;

    /**
     * A third of the others' share of a busy processor. Not less: all threads of a JVM wait at times until a compiler has reached a safe
     * point. With a tenth, agents stood still for longer than a lease while five masters started beside them (MastersIT).
     */
    private static final int BEHIND_OTHERS = 5;

    /** How the JVM calls the threads of its compilers; the kernel keeps 15 letters of a name. */
    private static final Set<String> COMPILERS = Set.of("C1 CompilerThre", "C2 CompilerThre");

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
     * Gives it to all threads that a process has now; those that they start later have it as well. One that has ended meanwhile is
     * no failure.
     *
     * @param niceness -20 to {@link #NICEST}; less than they have only where this user may (CAP_SYS_NICE)
     * @throws IOException where it isn't permitted
     */
    public static void set(long pid, int niceness) throws IOException {
        for (String thread : threads(pid)) {
            setThread(Integer.parseInt(thread), niceness);
        }
    }

    /**
     * The niceness of one thread.
     *
     * @param thread as the kernel numbers it: a process's first one has its pid; 0 for the caller's
     * @throws IOException where there is none
     */
    public static int of(int thread) throws IOException {
        try {
            return LibC.getpriority(PRIO_PROCESS, thread);
        } catch (LastErrorException e) {
            throw new IOException("the niceness of thread " + thread + " isn't known: errno " + e.getErrorCode(), e);
        }
    }

    /** The niceness with three times the caller's share of a busy processor, or the least there is. */
    public static int aheadOfCaller() throws IOException {
        return Math.max(of(0) - BEHIND_OTHERS, LEAST_NICE);
    }

    private static String[] threads(long pid) {
        String[] threads = new File("/proc/" + pid + "/task").list();
        return threads == null ? new String[0] : threads;
    }

    /** As {@link #set}, of one thread. */
    public static void setThread(int thread, int niceness) throws IOException {
        try {
            LibC.setpriority(PRIO_PROCESS, thread, niceness);
        } catch (LastErrorException e) {
            if (e.getErrorCode() != ESRCH) {
                throw new IOException(
                        "thread " + thread + " can't have niceness " + niceness + ": errno " + e.getErrorCode(), e);
            }
        }
    }

    /**
     * Lets this JVM's compilers wait behind its other threads. A switch runs much that hasn't run for days, and what they make of it comes
     * too late for this switch, but takes the processor from it: on two cores a failover of Redis took 32 ms with them, and 30 ms so.
     * To be called once the process has started, for the start needs them.
     */
    public static void lowerCompilers() {
        try {
            long pid = ProcessHandle.current().pid();
            int ofThisThread = of(0);
            for (String thread : threads(pid)) {
                if (COMPILERS.contains(name(pid, thread))) {
                    setThread(Integer.parseInt(thread), Math.min(ofThisThread + BEHIND_OTHERS, NICEST));
                }
            }
        } catch (IOException e) {
            LOG.warn("the JVM's compilers go before others: {}", e.getMessage());
        }
    }

    private static String name(long pid, String thread) throws IOException {
        Path file = Path.of("/proc/" + pid + "/task/" + thread + "/comm");
        try {
            return Files.readString(file).strip();
        } catch (IOException e) {
            // It may end before the file is opened, or between that and reading.
            if (Files.exists(file)) {
                throw e;
            }
            return "";
        }
    }
}
