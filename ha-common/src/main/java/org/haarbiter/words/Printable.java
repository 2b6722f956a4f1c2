package org.haarbiter.words;

import java.util.regex.Pattern;

/** Makes foreign texts safe for a terminal or a log: no text may clear the screen, or write a line of its own there. */
public final class Printable {
    private static final Pattern RECORD = Pattern.compile("(not an SSL/TLS record): \\p{XDigit}*");

    private Printable() {}

    /** The text with a {@code ?} for each control and formatting character, line ends included. */
    public static String of(String text) {
        int first = 0;
        while (first < text.length() && printable(text.charAt(first))) {
            first++;
        }
        if (first == text.length()) {
            return text;
        }
        StringBuilder clean = new StringBuilder(text);
        for (int i = first; i < text.length(); i++) {
            if (!printable(text.charAt(i))) {
                clean.setCharAt(i, '?');
            }
        }
        return clean.toString();
    }

    /** The text with its control and formatting characters replaced, except line ends and tabs. */
    public static String lines(String text) {
        StringBuilder clean = null;
        for (int i = 0; i < text.length(); i++) {
            char letter = text.charAt(i);
            if (!printable(letter) && letter != '\n' && letter != '\r' && letter != '\t') {
                clean = clean == null ? new StringBuilder(text) : clean;
                clean.setCharAt(i, '?');
            }
        }
        return clean == null ? text : clean.toString();
    }

    /** The text without the bytes that Netty quotes from a client that speaks in the clear to a TLS port. They may hold its token. */
    public static String withoutRecord(String text) {
        return RECORD.matcher(text).replaceAll("$1 (TLS is set at one end only)");
    }

    /** The text itself if it is no longer than the limit, which is 4 or more; otherwise its beginning, and dots. */
    public static String cut(String text, int most) {
        if (text.length() <= most) {
            return text;
        }
        int end = most - 3;
        // Half a surrogate pair isn't UTF-8.
        return text.substring(0, Character.isHighSurrogate(text.charAt(end - 1)) ? end - 1 : end) + "...";
    }

    private static boolean printable(char letter) {
        return (letter >= ' ' && letter < 0x7f) || (letter >= 0xa0 && Character.getType(letter) != Character.FORMAT);
    }
}
