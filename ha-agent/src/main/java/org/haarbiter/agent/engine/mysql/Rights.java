package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;

/** The rights that the agent's account has, and those that it needs. */
final class Rights {
    private final TreeSet<String> has = new TreeSet<>();

    /**
     * The account's name. Empty if the account has a role: a role's rights aren't listed with the account's own, so nothing can be
     * judged.
     */
    private String account = "";

    static String sql(String user) {
        return "SELECT GRANTEE, PRIVILEGE_TYPE, CURRENT_ROLE() FROM information_schema.USER_PRIVILEGES WHERE LEFT(GRANTEE, "
                + (user.length() + 3) + ")=" + SqlEngine.quoted("'" + user + "'@");
    }

    Rights(Rows rows) {
        for (int i = 0; i < rows.size(); i++) {
            String role = rows.text(i, 2);
            account = role.isEmpty() || role.equals("NONE") ? rows.text(i, 0) : "";
            has.add(rows.text(i, 1).toUpperCase(Locale.ROOT));
        }
    }

    /** Reports the rights that the account lacks. They are an obstacle if a promotion needs one of them. */
    void judge(List<String> promotion, List<String> all, Findings found) {
        String grant = grant(all);
        if (!grant.isEmpty()) {
            found.obstacleIf(
                    !grant(promotion).isEmpty(),
                    Problem.warning(
                            ProblemCode.MISSING_PRIVILEGES, "The agent's account lacks privileges.", "Run: " + grant));
        }
    }

    /** The statement that grants the account the needed rights that it lacks; empty if it has them all. */
    String grant(List<String> needed) {
        List<String> missing = new ArrayList<>(needed);
        missing.removeAll(has);
        return account.isEmpty() || missing.isEmpty()
                ? ""
                : "GRANT " + String.join(", ", missing) + " ON *.* TO " + account;
    }
}
