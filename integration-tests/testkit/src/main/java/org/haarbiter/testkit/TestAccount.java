package org.haarbiter.testkit;

/** The accounts that every database server of the testkit has. The passwords protect nothing: the servers listen on loopback. */
public enum TestAccount {
    /** The account that may do anything, also over TCP. */
    ROOT("root", "secret-root"),
    /** The agent's account, with the rights that it needs and no more. */
    AGENT("ha_agent", "secret-agent"),
    /** The account with which replicas log in at their source. */
    REPLICATION("repl", "secret-repl"),
    /** The application's account: it may do everything in the schema {@code app}, and nothing else. */
    APPLICATION("app", "secret-app");

    private final String user;
    private final String password;

    TestAccount(String user, String password) {
        this.user = user;
        this.password = password;
    }

    /** The account's name on the server. */
    public String user() {
        return user;
    }

    /** The account's password. */
    public String password() {
        return password;
    }

    String createUserSql() {
        return "CREATE USER '" + user + "'@'%' IDENTIFIED BY '" + password + "';\n";
    }
}
