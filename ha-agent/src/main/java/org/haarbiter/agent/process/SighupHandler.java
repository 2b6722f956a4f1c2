package org.haarbiter.agent.process;

import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import org.slf4j.LoggerFactory;

/** Handles SIGHUP, which tells a daemon to reload its configuration. */
public final class SighupHandler {
    private SighupHandler() {}

    /**
     * Runs the action at each SIGHUP, on a thread of the JVM, even if the process was started under {@code nohup}. The JDK keeps
     * {@code sun.misc.Signal} for this (JEP 260), but the compiler warns about every use by name. Logs a warning if the JVM lacks it.
     */
    public static void install(Runnable action) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            Object proxy = Proxy.newProxyInstance(
                    SighupHandler.class.getClassLoader(), new Class<?>[] {handler}, (self, method, arguments) -> {
                        if (method.getDeclaringClass() != handler) {
                            return method.invoke(action, arguments);
                        }
                        action.run();
                        return null;
                    });
            Method handle = signal.getMethod("handle", signal, handler);
            Object sighup = signal.getConstructor(String.class).newInstance("HUP");
            if (handler.getField("SIG_IGN").get(null).equals(handle.invoke(null, sighup, proxy))) {
                // The JVM does not install a handler for a signal that the process inherited as ignored.
                LibC.signal(LibC.SIGHUP, 0);
                handle.invoke(null, sighup, proxy);
            }
        } catch (ReflectiveOperationException e) {
            LoggerFactory.getLogger(SighupHandler.class)
                    .warn("This JVM cannot handle SIGHUP. Restart the agent to apply configuration changes.", e);
        }
    }
}
