package org.haarbiter.common.logging;

import java.io.IOException;
import java.io.UnsupportedEncodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.logging.ConsoleHandler;
import java.util.logging.Formatter;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogManager;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Configures a daemon's log, which is written to standard error in UTF-8, where systemd or another supervisor collects
 * it. Thread-safe.
 */
public final class Logging {
    // Strong references: the JDK holds loggers weakly and would lose their levels.
    private static final Logger ROOT = Logger.getLogger("");
    private static final Logger RAFT = Logger.getLogger("com.alipay");
    private static final Logger PROTOBUF = Logger.getLogger("com.google.protobuf");
    private static final Logger ARBITER = Logger.getLogger("org.haarbiter");

    /**
     * Has the daemon's own handler. The JDK removes the handlers of all named loggers at shutdown, while a daemon still
     * stops.
     */
    private static final Logger OUTPUT = Logger.getAnonymousLogger();

    private static final InheritableThreadLocal<String> LABEL = new InheritableThreadLocal<>();
    private static final boolean JOURNAL = isJournal(System.getenv("JOURNAL_STREAM"), Path.of("/proc/self/fd/2"));

    private static volatile LineFormatter formatter = new LineFormatter(LogSettings.DEFAULTS.format(), JOURNAL);

    private Logging() {}

    /** Labels the messages of this thread, and of all threads that it starts later, with a server's name. */
    public static void labelThread(String name) {
        LABEL.set(name);
    }

    /** The current thread's label; empty if it has none. */
    static String label() {
        String label = LABEL.get();
        return label == null ? "" : label;
    }

    /** Starts logging with the default settings. Call once, at the start of main. */
    public static void configure() {
        configure(UnaryOperator.identity());
    }

    /**
     * Like {@link #configure()}, but a dedicated thread writes the lines, so logging never blocks. A normal exit writes
     * the pending lines; call {@link #flush} before {@link Runtime#halt}.
     */
    public static void configureAsync() {
        configure(AsyncHandler::new);
    }

    /** Changes the level and the format, at any time. Libraries log only warnings and errors, even at a lower level. */
    public static void apply(LogSettings settings) {
        formatter = new LineFormatter(settings.format(), JOURNAL);
        ARBITER.setLevel(settings.level().julLevel());
        OUTPUT.setLevel(settings.level().julLevel());
        ROOT.setLevel(settings.level() == LogLevel.ERROR ? Level.SEVERE : Level.WARNING);
    }

    /** Waits for pending lines, for at most 500 ms after {@link #configureAsync}. */
    public static void flush() {
        for (Handler handler : OUTPUT.getHandlers()) {
            handler.flush();
        }
    }

    /**
     * Prints the error that ends the process: unformatted for a terminal or a text file, and as a log message of level
     * ERROR for JSON or the journal. Writes directly to standard error, so it is not lost if the process halts.
     */
    public static void printFatal(String message) {
        if (formatter.isPlainText()) {
            System.err.println(message);
        } else {
            printError(message, null);
        }
    }

    private static void printError(String message, @Nullable Throwable error) {
        LogRecord event = new LogRecord(Level.SEVERE, message);
        event.setLoggerName(ARBITER.getName());
        event.setThrown(error);
        System.err.writeBytes(formatter.format(event).getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Whether a stream is connected to the journal. The variable alone does not show that, because a process inherits
     * it even if its output is redirected; see systemd.exec(5).
     *
     * @param journalStream the value of JOURNAL_STREAM, {@code DEVICE:INODE} in decimal; null if it is not set
     */
    static boolean isJournal(@Nullable String journalStream, Path stream) {
        if (journalStream == null) {
            return false;
        }
        try {
            Map<String, Object> file = Files.readAttributes(stream, "unix:dev,ino");
            return journalStream.equals(file.get("dev") + ":" + file.get("ino"));
        } catch (IOException e) {
            // The stream is closed or /proc is not mounted. Lines without a priority suit every destination.
            return false;
        }
    }

    private static void configure(UnaryOperator<Handler> wrapper) {
        LogManager.getLogManager().reset();
        Handler console = new ConsoleHandler();
        try {
            console.setEncoding(StandardCharsets.UTF_8.name());
        } catch (UnsupportedEncodingException e) {
            throw new IllegalStateException("every JVM supports UTF-8", e);
        }
        console.setFormatter(new Formatter() {
            @Override
            public String format(LogRecord event) {
                return formatter.format(event);
            }
        });
        console.setLevel(Level.ALL);
        Handler handler = wrapper.apply(console);
        ROOT.addHandler(handler);
        OUTPUT.addHandler(handler);
        OUTPUT.setUseParentHandlers(false);
        ARBITER.setParent(OUTPUT);
        apply(LogSettings.DEFAULTS);
        RAFT.setLevel(Level.SEVERE);
        // The Raft library's generated messages predate the protobuf runtime, which warns about each of them.
        PROTOBUF.setLevel(Level.OFF);
        Thread.setDefaultUncaughtExceptionHandler(
                (thread, error) -> printError("uncaught exception in thread " + thread.getName(), error));
    }
}
