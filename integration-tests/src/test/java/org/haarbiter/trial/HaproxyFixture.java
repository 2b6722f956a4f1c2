package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.HaproxyServer;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.net.FreeEndpoint;
import org.haarbiter.words.Endpoint;

/** A real HAProxy with conf/haproxy.cfg in front of a group of three SQL servers. One thread. */
final class HaproxyFixture implements AutoCloseable {
    static final String WRITE = "orders-write";
    static final String READ = "orders-read";

    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final int MEMBERS = 3;

    final Endpoint write;
    final Endpoint read;
    private final HaproxyServer haproxy;

    HaproxyFixture(Arena arena) throws IOException {
        write = FreeEndpoint.at("127.0.0.1");
        read = FreeEndpoint.at("127.0.0.1");
        haproxy = new HaproxyServer(arena.plan().work().resolve("haproxy"), configuration(arena, write, read));
        haproxy.start();
    }

    @Override
    public void close() throws IOException {
        haproxy.close();
    }

    /** The sample, with this machine's addresses and a limit on the lag that is reached sooner. */
    private static String configuration(Arena arena, Endpoint write, Endpoint read) throws IOException {
        String text = Files.readString(Path.of("..", "conf", "haproxy.cfg"))
                .replace("10.0.1.5:3306", write.toString())
                .replace("10.0.1.5:3307", read.toString())
                .replace("max-lag=5s", "max-lag=1s");
        for (int i = 1; i <= MEMBERS; i++) {
            SqlServer server = arena.group().servers().get(i - 1);
            text = text.replace(
                    "server orders-" + i + " 10.0.1.2" + i + ":3306 check port 9201",
                    "server " + server.name() + " " + server.address() + " check port "
                            + arena.health(server).port());
        }
        assertThat(text).doesNotContain("10.0.1.");
        return text;
    }

    /** Polls the write backend every 10 ms until {@code stop} is set, fails if it ever has two servers, and counts the polls. */
    long pollWriteBackend(AtomicBoolean stop) throws IOException {
        long polls = 0;
        while (!stop.get()) {
            assertThat(haproxy.up(WRITE)).as("servers that receive writes").hasSizeLessThan(2);
            polls++;
            LockSupport.parkNanos(10_000_000);
        }
        return polls;
    }

    /** Waits until exactly these servers of the backend are up. */
    void awaitUp(String backend, List<String> servers) throws Exception {
        await(backend + " to have " + servers, () -> haproxy.up(backend), servers);
    }

    private static void await(String what, Callable<List<String>> asked, List<String> expected) throws Exception {
        long end = System.nanoTime() + LIMIT.toNanos();
        String last = "";
        while (System.nanoTime() - end < 0) {
            try {
                List<String> said = asked.call();
                if (said.equals(expected)) {
                    return;
                }
                last = said.toString();
            } catch (IOException e) {
                last = String.valueOf(e.getMessage());
            }
            LockSupport.parkNanos(10_000_000);
        }
        throw new AssertionError("not within " + LIMIT + ": " + what + ", but " + last);
    }

    /** The {@code server_id} of the server that a new connection to this frontend reaches. */
    static long serverId(Endpoint frontend) throws SQLException {
        try (Connection connection = DriverManager.getConnection(
                        "jdbc:mysql://" + frontend + "/?sslMode=DISABLED&allowPublicKeyRetrieval=true",
                        Account.ROOT.user(),
                        Account.ROOT.password());
                Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SELECT @@server_id")) {
            row.next();
            return row.getLong(1);
        }
    }
}
