package org.haarbiter.common.model.text;

import java.net.UnknownHostException;
import java.nio.file.FileSystemException;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Describes an exception for an operator, without the name of a Java class. Neither {@link Throwable#toString} nor
 * {@link Throwable#getMessage} does that: a wrapper's message begins with its cause's class, and many exceptions have
 * no message, or only a path. {@code ErrorMessagesTest} enforces its use. Stateless.
 */
public final class ErrorText {
    /** A qualified class name and its separator, as libraries copy them into their messages. */
    private static final Pattern CLASS_NAME =
            Pattern.compile("\\b(?:[a-z]\\w*+\\.){1,12}[A-Z][\\w$]*(?:Exception|Error): ");

    private static final Pattern WORD_START = Pattern.compile("(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])");

    /** A chain of causes can be circular. */
    private static final int MAX_CAUSES = 10;

    /** The classes whose names, split into words, are not what an operator knows the error as. */
    private static final Map<String, String> MEANINGS = Map.ofEntries(
            Map.entry("AccessDenied", "permission denied"),
            Map.entry("NoSuchFile", "no such file or directory"),
            Map.entry("NotDirectory", "not a directory"),
            Map.entry("Connect", "cannot connect"),
            Map.entry("ClosedChannel", "closed"),
            Map.entry("StacklessClosedChannel", "closed"),
            Map.entry("EOF", "unexpected end of data"),
            Map.entry("BufferUnderflow", "unexpected end of data"),
            Map.entry("IO", "I/O error"),
            Map.entry("NullPointer", "internal error"),
            Map.entry("", "unknown error"));

    private ErrorText() {}

    /** The cause of a failure as a phrase, such as {@code /etc/ha.yaml: permission denied}; never empty. */
    public static String of(@Nullable Throwable failure) {
        if (failure == null) {
            return "unknown error";
        }
        Throwable error = failure;
        for (int i = 0; i < MAX_CAUSES; i++) {
            Throwable cause = error.getCause();
            String message = error.getMessage();
            if (cause == null || (message != null && !message.equals(cause.toString()))) {
                break;
            }
            error = cause;
        }
        String message = error.getMessage();
        if (message == null || message.isBlank()) {
            return meaning(error);
        }
        boolean onlySubject = (error instanceof FileSystemException file && file.getReason() == null)
                || (error instanceof UnknownHostException && !message.contains(" "));
        return onlySubject
                ? message + ": " + meaning(error)
                : CLASS_NAME.matcher(message).replaceAll("");
    }

    private static String meaning(Throwable error) {
        String name = error.getClass().getSimpleName().replaceFirst("(Exception|Error)$", "");
        return MEANINGS.getOrDefault(
                name, WORD_START.matcher(name).replaceAll(" ").toLowerCase(Locale.ROOT));
    }
}
