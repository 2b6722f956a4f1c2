package org.haarbiter.agent.engine.mysql.checks;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/** Compares the privileges of the agent's account with those that it needs. */
final class Privileges {
    private final TreeSet<String> granted = new TreeSet<>();

    /**
     * The account name. Empty if the account has a role, whose privileges are not listed with the account's and so
     * cannot be checked.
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

    /** Reports missing privileges. They are a promotion blocker if a promotion needs one of them. */
    void check(List<String> promotionPrivileges, List<String> allPrivileges, ProblemCollector found) {
        String grant = grantSql(allPrivileges);
        if (!grant.isEmpty()) {
            found.add(
                    !grantSql(promotionPrivileges).isEmpty(),
                    Problem.warning(
                            ProblemCode.MISSING_PRIVILEGES, "The agent's account lacks privileges.", "Run: " + grant));
        }
    }

    /** The statement that grants the missing required privileges; empty if none is missing. */
    String grantSql(List<String> required) {
        List<String> missing = new ArrayList<>(required);
        missing.removeAll(granted);
        return account.isEmpty() || missing.isEmpty()
                ? ""
                : "GRANT " + String.join(", ", missing) + " ON *.* TO " + account;
    }
}
