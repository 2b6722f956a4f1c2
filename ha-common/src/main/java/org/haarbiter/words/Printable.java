package org.haarbiter.words;

import java.util.regex.Pattern;

/** Texts of others that come to a terminal or a log: none may clear the screen, or write a line of its own there. */
public final class Printable {
    private static final Pattern RECORD = Pattern.compile("(not an SSL/TLS record): \\p{XDigit}*");

    private Printable() {}

    /** The same text with a {@code ?} for each control and formatting character; a line's end is one. */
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

    /** The same, but for the ends of lines and tabs, which stay. */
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

    /** Without the bytes that Netty quotes of somebody who speaks in the clear to a port with TLS: they may hold his token. */
    public static String withoutRecord(String text) {
        return RECORD.matcher(text).replaceAll("$1 (TLS is set at one end only)");
    }

    /** The same text where it has no more characters than this, 4 or more; otherwise its beginning, and dots. */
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
