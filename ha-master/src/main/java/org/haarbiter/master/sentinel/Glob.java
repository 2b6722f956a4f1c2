package org.haarbiter.master.sentinel;

/**
 * A channel pattern of PSUBSCRIBE: {@code *}, {@code ?}, {@code [a-c]}, {@code [^ab]}, and {@code \} before a character that is meant. Takes
 * time in proportion to the lengths of both texts at most: strangers send these patterns, and one thread matches them.
 */
record Glob(String pattern) {

    boolean matches(String channel) {
        int at = 0;
        int next = 0;
        int star = -1;
        int resumed = 0;
        while (next < channel.length()) {
            int after = at < pattern.length() && pattern.charAt(at) != '*' ? after(at, channel.charAt(next)) : -1;
            if (at < pattern.length() && pattern.charAt(at) == '*') {
                star = at++;
                resumed = next;
            } else if (after >= 0) {
                at = after;
                next++;
            } else if (star >= 0) {
                // Only the newest star need take one character more: what came before it fits as it is.
                at = star + 1;
                next = ++resumed;
            } else {
                return false;
            }
        }
        while (at < pattern.length() && pattern.charAt(at) == '*') {
            at++;
        }
        return at == pattern.length();
    }

    /** The position in the pattern after the part at the given position; -1 if that part doesn't match the character. */
    private int after(int at, char taken) {
        char sign = pattern.charAt(at);
        if (sign == '?') {
            return at + 1;
        }
        int close = sign == '[' ? pattern.indexOf(']', at + 1) : -1;
        if (close > at + 1) {
            boolean not = pattern.charAt(at + 1) == '^';
            return in(not ? at + 2 : at + 1, close, taken) == not ? -1 : close + 1;
        }
        boolean quoted = sign == '\\' && at + 1 < pattern.length();
        return pattern.charAt(quoted ? at + 1 : at) == taken ? at + (quoted ? 2 : 1) : -1;
    }

    private boolean in(int from, int to, char taken) {
        for (int i = from; i < to; i++) {
            if (i + 2 < to && pattern.charAt(i + 1) == '-') {
                char one = pattern.charAt(i);
                char other = pattern.charAt(i + 2);
                if (Math.min(one, other) <= taken && taken <= Math.max(one, other)) {
                    return true;
                }
                i += 2;
            } else if (pattern.charAt(i) == taken) {
                return true;
            }
        }
        return false;
    }
}
