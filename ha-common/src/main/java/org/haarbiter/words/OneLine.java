package org.haarbiter.words;

/** Makes one line of a sentence that may be long: {@code hactl status} is read at a glance, and {@code hactl why} has it all. */
public final class OneLine {
    /** The most characters that a problem has in {@code hactl status}. */
    public static final int MOST = 160;

    private static final String CUT = " ...";

    private OneLine() {}

    /**
     * Shortens a sentence to its beginning, up to a word's end, and its closing advice. The advice is the text in brackets at the end,
     * or after the last colon.
     *
     * @param before how many characters stand before the sentence in the same line
     */
    public static String of(String sentence, int before) {
        String line = sentence.replaceAll("\\s+", " ").strip();
        int most = MOST - before;
        if (line.length() <= most) {
            return line;
        }
        int advice = line.endsWith(")") ? line.lastIndexOf(" (") : line.lastIndexOf(": ");
        String end = advice > 0 && line.length() - advice <= most * 2 / 3 ? line.substring(advice) : "";
        if (end.contains("--accept-data-loss")) {
            // Without its reason that would look like the way out, and mostly isn't.
            end = "";
        }
        int room = Math.max(0, most - CUT.length() - end.length());
        int blank = line.lastIndexOf(' ', room);
        return line.substring(0, blank > 0 ? blank : room) + CUT + end;
    }
}
