package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Removes passwords from statements, and from the server's messages about them. */
final class Secrets {
    private static final Pattern PASSWORD = Pattern.compile(
            "(?:PASSWORD\\s*=|IDENTIFIED\\s+BY)\\s*'((?:[^'\\\\]|''|\\\\.)*)'",
            Pattern.CASE_INSENSITIVE | Pattern.DOTALL);

    /** The errors in which the server quotes the statement from where it couldn't parse it. */
    private static final List<Integer> QUOTING = List.of(1064, 1149);

    /** The shortest beginning of a password that is hidden, too: servers shorten long values. */
    private static final int TELLING = 12;

    private static final String HIDDEN = "***";

    private Secrets() {}

    /** The passwords in the statements, both as written there and unescaped. */
    static List<String> in(String sql) {
        List<String> found = new ArrayList<>();
        Matcher matcher = PASSWORD.matcher(sql);
        while (matcher.find()) {
            String written = matcher.group(1);
            found.add(written);
            found.add(written.replace("''", "'").replaceAll("\\\\(.)", "$1"));
        }
        return found;
    }

    /** The statement with each password replaced. */
    static String masked(String sql) {
        return PASSWORD.matcher(sql)
                .replaceAll(
                        found -> Matcher.quoteReplacement(sql.substring(found.start(), found.start(1)) + HIDDEN + "'"));
    }

    /** The server's message without the secrets, and without the statement. */
    static String hidden(int code, String message, List<String> secrets) {
        if (QUOTING.contains(code)) {
            return "the server can't read the agent's statement: is its version one that the agent knows?";
        }
        String shown = message;
        for (String secret : secrets) {
            for (int length = secret.length(); length >= Math.min(TELLING, secret.length()) && length > 0; length--) {
                shown = shown.replace(secret.substring(0, length), HIDDEN);
            }
        }
        return shown;
    }
}
