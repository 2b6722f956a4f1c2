package org.haarbiter.bench.member;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.Set;
import java.util.TreeSet;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.PostgresServer;

/** A legacy member database on PostgreSQL, prepared and configured with the shipped samples. Not thread-safe. */
public final class LegacyFixture implements AutoCloseable {
    /** The members up to this ID get untidy accounts from {@link #addUntidyData}. */
    public static final int UNTIDY_MEMBERS = 7;

    private static final Path CONF = Checkout.root().resolve("conf/member");
    private static final String PASSWORD = "secret-legacy";

    private final Path directory = WorkDirectories.createTemporary("ha-arbiter-postgres-");
    private final PostgresServer server;

    /**
     * Starts the server with the members 1 to {@code members}, which have their {@link #initialAccounts}.
     *
     * @param workDir the directory of the service's settings; receives the credentials and the log
     */
    public LegacyFixture(Path workDir, int members) throws IOException, SQLException {
        Path credentials = workDir.resolve("legacy-credentials.yaml");
        WorkDirectories.writeSecret(credentials, "user: member\npassword: " + PASSWORD + "\n");
        server = new PostgresServer(directory, new HostPort("127.0.0.1", 25_432), workDir.resolve("postgres.log"));
        server.execute(
                "CREATE ROLE member LOGIN PASSWORD '" + PASSWORD + "'",
                "CREATE TABLE customer (customer_no INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, joined DATE DEFAULT now())",
                "CREATE TABLE login (customer_no INT NOT NULL, provider VARCHAR(30), login_name VARCHAR(200))",
                "INSERT INTO customer (joined) SELECT DATE '2015-01-01' FROM generate_series(1, " + members + ")",
                "INSERT INTO login SELECT customer_no, 'wechat', 'wx' || customer_no FROM customer WHERE customer_no % 10 > 0",
                "INSERT INTO login SELECT customer_no, 'app', '会员' || customer_no FROM customer WHERE customer_no % 4 = 0",
                "CREATE INDEX ON login (customer_no)",
                "ALTER TABLE login ADD FOREIGN KEY (customer_no) REFERENCES customer");
        server.execute(Files.readString(CONF.resolve("member-migration.sql")).split(";\n", 0));
    }

    /** The accounts with which a member was generated, as {@code platform:name}; a new, modifiable set. */
    public static Set<String> initialAccounts(long member) {
        Set<String> accounts = new TreeSet<>();
        if (member % 10 > 0) {
            accounts.add("wechat:wx" + member);
        }
        if (member % 4 == 0) {
            accounts.add("app:会员" + member);
        }
        return accounts;
    }

    /** Adds accounts of every untidy kind on the platform {@code mail}. */
    public void addUntidyData() throws SQLException {
        server.execute(
                "INSERT INTO login VALUES (1, 'mail', 'anna'), (2, 'mail', 'Anna'), (3, 'mail', 'bob  '),"
                        + " (4, 'mail', 'car/la'), (5, 'mail', 'dora'), (5, 'mail', 'dora-old'), (6, 'mail', 'emil'), (7, 'mail', 'emil')");
    }

    /** The sample's {@code migration} section, for this server and this many members per second. */
    public String settings(int copyRate) throws IOException {
        String sample = Files.readString(CONF.resolve("member-migration.yaml"));
        return sample.substring(sample.indexOf("\nmigration:"))
                .replaceFirst("jdbc:[^\"]+", server.url())
                .replaceFirst("copy-rate: \\d+", "copy-rate: " + copyRate);
    }

    /** The server. */
    public PostgresServer server() {
        return server;
    }

    @Override
    public void close() throws IOException {
        server.close();
        WorkDirectories.delete(directory);
    }
}
