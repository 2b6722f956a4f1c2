package org.haarbiter.agent.daemon;

import java.lang.reflect.Proxy;
import org.slf4j.LoggerFactory;

/** SIGHUP, by which a daemon is told to read its settings again. */
final class Hangup {
    private Hangup() {}

    /**
     * Runs the action at each SIGHUP, on a thread of the JVM's. The JDK keeps {@code sun.misc.Signal} for this (JEP 260), but the
     * compiler warns of every use by name.
     */
    static void then(Runnable action) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            Object calling = Proxy.newProxyInstance(
                    Hangup.class.getClassLoader(), new Class<?>[] {handler}, (self, method, arguments) -> {
                        if (method.getDeclaringClass() != handler) {
                            return method.invoke(action, arguments);
                        }
                        action.run();
                        return null;
                    });
            signal.getMethod("handle", signal, handler)
                    .invoke(null, signal.getConstructor(String.class).newInstance("HUP"), calling);
        } catch (ReflectiveOperationException e) {
            LoggerFactory.getLogger(Hangup.class).warn("this Java can't take SIGHUP: new settings need a restart", e);
        }
    }
}
