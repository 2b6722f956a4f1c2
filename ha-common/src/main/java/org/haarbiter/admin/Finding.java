package org.haarbiter.admin;

import java.util.List;
import java.util.regex.Pattern;

/**
 * One of the arbiter's sentences, in parts for programs.
 *
 * @param text what is the case
 * @param todo what to do about it; empty if the sentence doesn't say
 * @param act the arguments of the hactl command that helps, without the reason, such as {@code ack orders}; empty if none is advised
 */
public record Finding(String text, String todo, String act) {
    /** Every act takes a reason, and no other command does. */
    private static final Pattern ACT = Pattern.compile("hactl ([^;,()]+?) --reason ");

    /** Takes sentences apart. The arbiter's sentences end with what to do, in brackets. */
    public static List<Finding> of(List<String> sentences) {
        return sentences.isEmpty()
                ? List.of()
                : sentences.stream().map(Finding::of).toList();
    }

    private static Finding of(String sentence) {
        // The last one: a sentence may quote others before its own advice.
        String arguments = ACT.matcher(sentence)
                .results()
                .reduce((earlier, last) -> last)
                .map(act -> act.group(1))
                .orElse("");
        int open = lastBrackets(sentence);
        return open > 0 && sentence.charAt(open - 1) == ' '
                ? new Finding(
                        sentence.substring(0, open - 1), sentence.substring(open + 1, sentence.length() - 1), arguments)
                : new Finding(sentence, "", arguments);
    }

    /** Where the brackets open with which the sentence ends; -1 if it ends otherwise. */
    private static int lastBrackets(String sentence) {
        int depth = 0;
        for (int at = sentence.endsWith(")") ? sentence.length() - 1 : -1; at >= 0; at--) {
            depth += sentence.charAt(at) == ')' ? 1 : sentence.charAt(at) == '(' ? -1 : 0;
            if (depth == 0) {
                return at;
            }
        }
        return -1;
    }
}
