package org.haarbiter.testkit.server;

/**
 * The accounts on every testkit database server. The passwords are not secret, because the servers listen only on
 * loopback addresses.
 */
public enum TestAccount {
    /** The superuser account, which can also log in over TCP. */
    ROOT("root", "secret-root"),
    /** The agent's account, with the minimum privileges that it needs. */
    AGENT("ha_agent", "secret-agent"),
    /** The account that replicas use to connect to their source. */
    REPLICATION("repl", "secret-repl"),
    /** The application's account. On SQL servers it has all privileges on the {@code app} schema and no others. */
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
