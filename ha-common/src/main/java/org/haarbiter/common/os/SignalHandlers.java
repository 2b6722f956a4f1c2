package org.haarbiter.common.os;

import com.sun.jna.Native;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandleProxies;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import org.slf4j.LoggerFactory;

/** Installs signal handlers for the rest of the process's life. Each action runs on a thread of the JVM. */
public final class SignalHandlers {
    private static final int SIGHUP = 1;
    private static final long SIG_DFL = 0;

    private static final class LibC {
        static {
            Native.register(LibC.class, "c");
        }

        private LibC() {}

        static native long signal(int number, long handler);
    }

    private SignalHandlers() {}

    /**
     * Runs the action at each SIGHUP, even if the process was started under {@code nohup}. Logs a warning if that is
     * impossible.
     */
    public static void onHangup(Runnable action) {
        try {
            if (!install("HUP", action)) {
                LibC.signal(SIGHUP, SIG_DFL);
                install("HUP", action);
            }
        } catch (ReflectiveOperationException | LinkageError e) {
            LoggerFactory.getLogger(SignalHandlers.class)
                    .warn("This JVM cannot handle SIGHUP. Restart the process to apply configuration changes.", e);
        }
    }

    /** Runs the action at each SIGTERM and SIGINT, instead of the JVM's shutdown. */
    public static void onTermination(Runnable action) {
        try {
            install("TERM", action);
            install("INT", action);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this JVM cannot handle SIGTERM and SIGINT", e);
        }
    }

    /**
     * Returns false if the process inherited the signal as ignored, which the JVM does not override. The JDK keeps
     * {@code sun.misc.Signal} for this purpose (JEP 260), but the compiler warns about every use by name.
     */
    private static boolean install(String name, Runnable action) throws ReflectiveOperationException {
        Class<?> signal = Class.forName("sun.misc.Signal");
        Class<?> handler = Class.forName("sun.misc.SignalHandler");
        MethodHandle run = MethodHandles.publicLookup()
                .findVirtual(Runnable.class, "run", MethodType.methodType(void.class))
                .bindTo(action);
        Object previous = signal.getMethod("handle", signal, handler)
                .invoke(
                        null,
                        signal.getConstructor(String.class).newInstance(name),
                        MethodHandleProxies.asInterfaceInstance(handler, MethodHandles.dropArguments(run, 0, signal)));
        return !handler.getField("SIG_IGN").get(null).equals(previous);
    }
}
