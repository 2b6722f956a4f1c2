package org.haarbiter.common.settings;

import java.util.Arrays;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/** Finds the name that an operator probably meant when mistyping a key, a command or an option. Stateless. */
public final class TypoSuggester {
    private TypoSuggester() {}

    /**
     * Returns the first of the candidates with the smallest edit distance to the input.
     *
     * @return null if every candidate needs more than two edits, and more than one per three characters of the input
     */
    public static @Nullable String nearest(String input, Collection<String> candidates) {
        String nearest = null;
        int minDistance = 1 + Math.max(2, input.length() / 3);
        for (String candidate : candidates) {
            int distance = distance(input, candidate);
            if (distance < minDistance) {
                minDistance = distance;
                nearest = candidate;
            }
        }
        return nearest;
    }

    /** The Levenshtein distance. */
    private static int distance(String left, String right) {
        int[] row = new int[right.length() + 1];
        Arrays.setAll(row, i -> i);
        for (int i = 1; i <= left.length(); i++) {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= right.length(); j++) {
                int substitution = diagonal + (left.charAt(i - 1) == right.charAt(j - 1) ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.min(substitution, 1 + Math.min(row[j], row[j - 1]));
            }
        }
        return row[right.length()];
    }
}
