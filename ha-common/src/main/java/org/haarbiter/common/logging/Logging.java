package org.haarbiter.common.logging;

import java.util.function.UnaryOperator;
import java.util.logging.ConsoleHandler;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogManager;
import java.util.logging.Logger;

/** Configures logging: one line per event on standard error, where systemd or another supervisor collects it. */
public final class Logging {
    // Strong references: the JDK holds loggers weakly and would lose their levels.
    private static final Logger ROOT = Logger.getLogger("");
    private static final Logger RAFT = Logger.getLogger("com.alipay");
    private static final Logger PROTOBUF = Logger.getLogger("com.google.protobuf");
    private static final Logger ARBITER = Logger.getLogger("org.haarbiter");

    private static final InheritableThreadLocal<String> LABEL = new InheritableThreadLocal<>();

    private Logging() {}

    /** Prefixes the messages of this thread, and of all threads that it starts later, with the name in brackets. */
    public static void labelThread(String name) {
        LABEL.set("[" + name + "] ");
    }

    static String label() {
        String label = LABEL.get();
        return label == null ? "" : label;
    }

    /**
     * Sets the format and the levels: INFO for this project, WARNING for libraries. Call once, at the start of main.
     */
    public static void configure() {
        configure(UnaryOperator.identity());
    }

    /**
     * Like {@link #configure()}, but a thread of its own writes the lines, so logging never blocks. A normal exit writes the pending lines;
     * call {@link #flush} before {@link Runtime#halt}.
     */
    public static void configureAsync() {
        configure(AsyncHandler::new);
    }

    /** Waits for pending lines, for at most 500 ms after {@link #configureAsync}. */
    public static void flush() {
        for (Handler handler : ROOT.getHandlers()) {
            handler.flush();
        }
    }

    private static void configure(UnaryOperator<Handler> wrapper) {
        if (System.getProperty("java.util.logging.config.file") != null) {
            return;
        }
        LogManager.getLogManager().reset();
        Handler console = new ConsoleHandler();
        console.setFormatter(new LineFormatter());
        console.setLevel(Level.ALL);
        ROOT.addHandler(wrapper.apply(console));
        ROOT.setLevel(Level.WARNING);
        ARBITER.setLevel(Level.INFO);
        RAFT.setLevel(Level.SEVERE);
        // The Raft library's generated messages predate the protobuf runtime, which warns about each of them.
        PROTOBUF.setLevel(Level.OFF);
    }
}
