package org.haarbiter.common.model.text;

import java.util.regex.Pattern;

/** Makes untrusted text safe for a terminal or a log, so that it cannot clear the screen or forge a line. */
public final class TextSanitizer {
    private static final Pattern TLS_RECORD = Pattern.compile("(not an SSL/TLS record): \\p{XDigit}*");

    private TextSanitizer() {}

    /** The text with a {@code ?} for each control and formatting character, line ends included. */
    public static String sanitize(String text) {
        int first = 0;
        while (first < text.length() && isPrintable(text.charAt(first))) {
            first++;
        }
        if (first == text.length()) {
            return text;
        }
        StringBuilder clean = new StringBuilder(text);
        for (int i = first; i < text.length(); i++) {
            if (!isPrintable(text.charAt(i))) {
                clean.setCharAt(i, '?');
            }
        }
        return clean.toString();
    }

    /** The text with its control and formatting characters replaced, except line ends and tabs. */
    public static String sanitizeLines(String text) {
        StringBuilder clean = null;
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (!isPrintable(c) && c != '\n' && c != '\r' && c != '\t') {
                clean = clean == null ? new StringBuilder(text) : clean;
                clean.setCharAt(i, '?');
            }
        }
        return clean == null ? text : clean.toString();
    }

    /**
     * Removes the bytes that Netty quotes when a client sends plaintext to a TLS port. They may contain the client's
     * token.
     */
    public static String redactTlsRecord(String text) {
        return TLS_RECORD.matcher(text).replaceAll("$1 (TLS is enabled on only one side)");
    }

    /** Truncates the text to {@code maxLength} characters (4 or more), including a trailing ellipsis. */
    public static String truncate(String text, int maxLength) {
        if (text.length() <= maxLength) {
            return text;
        }
        int end = maxLength - 3;
        // Half a surrogate pair cannot be encoded as UTF-8.
        return text.substring(0, Character.isHighSurrogate(text.charAt(end - 1)) ? end - 1 : end) + "...";
    }

    private static boolean isPrintable(char c) {
        return (c >= ' ' && c < 0x7f) || (c >= 0xa0 && Character.getType(c) != Character.FORMAT);
    }
}
