package org.haarbiter.master.sentinel;

/**
 * A PSUBSCRIBE channel pattern: {@code *}, {@code ?}, {@code [a-c]}, {@code [^ab]}, and {@code \} to escape a
 * character. Matching time is bounded by the product of both lengths, because untrusted clients send these patterns and
 * one thread matches them.
 */
record Glob(String pattern) {

    boolean matches(String channel) {
        int patternPos = 0;
        int channelPos = 0;
        int starPos = -1;
        int backtrackPos = 0;
        while (channelPos < channel.length()) {
            int nextPos = patternPos < pattern.length() && pattern.charAt(patternPos) != '*'
                    ? matchOne(patternPos, channel.charAt(channelPos))
                    : -1;
            if (patternPos < pattern.length() && pattern.charAt(patternPos) == '*') {
                starPos = patternPos++;
                backtrackPos = channelPos;
            } else if (nextPos >= 0) {
                patternPos = nextPos;
                channelPos++;
            } else if (starPos >= 0) {
                // Only the last star needs to consume one more character: everything before it already matches.
                patternPos = starPos + 1;
                channelPos = ++backtrackPos;
            } else {
                return false;
            }
        }
        while (patternPos < pattern.length() && pattern.charAt(patternPos) == '*') {
            patternPos++;
        }
        return patternPos == pattern.length();
    }

    /**
     * The position in the pattern after the part at the given position; -1 if that part doesn't match the character.
     */
    private int matchOne(int patternPos, char ch) {
        char token = pattern.charAt(patternPos);
        if (token == '?') {
            return patternPos + 1;
        }
        int close = token == '[' ? pattern.indexOf(']', patternPos + 1) : -1;
        if (close > patternPos + 1) {
            boolean negated = pattern.charAt(patternPos + 1) == '^';
            return inClass(negated ? patternPos + 2 : patternPos + 1, close, ch) == negated ? -1 : close + 1;
        }
        boolean escaped = token == '\\' && patternPos + 1 < pattern.length();
        return pattern.charAt(escaped ? patternPos + 1 : patternPos) == ch ? patternPos + (escaped ? 2 : 1) : -1;
    }

    private boolean inClass(int from, int to, char ch) {
        for (int i = from; i < to; i++) {
            if (i + 2 < to && pattern.charAt(i + 1) == '-') {
                char first = pattern.charAt(i);
                char last = pattern.charAt(i + 2);
                if (Math.min(first, last) <= ch && ch <= Math.max(first, last)) {
                    return true;
                }
                i += 2;
            } else if (pattern.charAt(i) == ch) {
                return true;
            }
        }
        return false;
    }
}
