package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/** The rights that the agent's account has, and those that it needs. */
final class Privileges {
    private final TreeSet<String> granted = new TreeSet<>();

    /**
     * The account's name. Empty if the account has a role: a role's rights aren't listed with the account's own, so nothing can be
     * judged.
     */
    private String account = "";

    static String sql(String user) {
        return "SELECT GRANTEE, PRIVILEGE_TYPE, CURRENT_ROLE() FROM information_schema.USER_PRIVILEGES WHERE LEFT(GRANTEE, "
                + (user.length() + 3) + ")=" + SqlLiterals.quote("'" + user + "'@");
    }

    Privileges(QueryResult rows) {
        for (int i = 0; i < rows.size(); i++) {
            String role = rows.text(i, 2);
            account = role.isEmpty() || role.equals("NONE") ? rows.text(i, 0) : "";
            granted.add(rows.text(i, 1).toUpperCase(Locale.ROOT));
        }
    }

    /** Reports the rights that the account lacks. They are an obstacle if a promotion needs one of them. */
    void check(List<String> promotionPrivileges, List<String> allPrivileges, ProblemCollector found) {
        String grant = grantSql(allPrivileges);
        if (!grant.isEmpty()) {
            found.add(
                    !grantSql(promotionPrivileges).isEmpty(),
                    Problem.warning(
                            ProblemCode.MISSING_PRIVILEGES, "The agent's account lacks privileges.", "Run: " + grant));
        }
    }

    /** The statement that grants the account the needed rights that it lacks; empty if it has them all. */
    String grantSql(List<String> required) {
        List<String> missing = new ArrayList<>(required);
        missing.removeAll(granted);
        return account.isEmpty() || missing.isEmpty()
                ? ""
                : "GRANT " + String.join(", ", missing) + " ON *.* TO " + account;
    }
}
