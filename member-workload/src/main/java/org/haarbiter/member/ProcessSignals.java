package org.haarbiter.member;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandleProxies;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.concurrent.Semaphore;
import org.slf4j.LoggerFactory;

/**
 * Delivers SIGHUP, SIGTERM and SIGINT to the main thread. A shutdown hook would not do, because the JDK and libraries
 * close the log and their clients in hooks that run at the same time.
 */
final class ProcessSignals {
    private final Semaphore received = new Semaphore(0);
    private volatile boolean terminated;

    /** Installs the handlers for the rest of the process's life. A second SIGTERM or SIGINT calls {@code abort}. */
    ProcessSignals(Runnable abort) {
        Runnable terminate = () -> {
            if (terminated) {
                abort.run();
            }
            terminated = true;
            received.release();
        };
        install("TERM", terminate);
        install("INT", terminate);
        if (!install("HUP", received::release)) {
            LoggerFactory.getLogger(ProcessSignals.class)
                    .warn("The settings cannot be reloaded, because the process was started with SIGHUP ignored."
                            + " Start it with setsid instead of nohup.");
        }
    }

    /** Blocks until SIGTERM or SIGINT, and runs {@code reload} on the calling thread at each SIGHUP. */
    void awaitTermination(Runnable reload) throws InterruptedException {
        for (received.acquire(); !terminated; received.acquire()) {
            reload.run();
        }
    }

    /**
     * Returns false if the process inherited the signal as ignored, which the JVM does not override. The JDK keeps
     * {@code sun.misc.Signal} for this purpose (JEP 260), but the compiler warns about every use by name.
     */
    private static boolean install(String name, Runnable action) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            MethodHandle run = MethodHandles.publicLookup()
                    .findVirtual(Runnable.class, "run", MethodType.methodType(void.class))
                    .bindTo(action);
            Object previous = signal.getMethod("handle", signal, handler)
                    .invoke(
                            null,
                            signal.getConstructor(String.class).newInstance(name),
                            MethodHandleProxies.asInterfaceInstance(
                                    handler, MethodHandles.dropArguments(run, 0, signal)));
            return !handler.getField("SIG_IGN").get(null).equals(previous);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this JVM cannot handle SIG" + name, e);
        }
    }
}
