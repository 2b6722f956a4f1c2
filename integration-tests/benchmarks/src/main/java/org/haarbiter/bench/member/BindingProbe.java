package org.haarbiter.bench.member;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.settings.MemberSettings;

/**
 * Finds when the service can write to one group again. Like the bare database client that it is compared with, it needs
 * no other group and retries at once. The load generator cannot tell: it sends a few writes a second, of which many do
 * not concern the group, and pauses for up to a second before a retry.
 */
final class BindingProbe {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final long RETRY_PAUSE_NANOS = 10_000_000;

    private final MemberCentre centre;
    private final String path;

    /** Creates a member in the group, and chooses an account there. */
    BindingProbe(MemberCentre centre, String group) throws IOException {
        this.centre = centre;
        ShardMap shards = MemberSettings.read(centre.settings()).shards();
        long member;
        do {
            member = new ObjectMapper()
                    .readTree(send(centre, "POST", "/members"))
                    .path("member")
                    .asLong();
        } while (!shards.ofMember(member).group().equals(group));
        Account account = Stream.generate(
                        () -> new Account("probe", UUID.randomUUID().toString()))
                .filter(candidate -> shards.ofAccount(candidate).group().equals(group))
                .findFirst()
                .orElseThrow();
        this.path = "/members/" + member + "/accounts/" + account.platform() + "/" + account.name();
    }

    /** Binds the account, and returns the {@link System#nanoTime} of the acknowledgement. Call it once. */
    long bind() throws IOException {
        String _ = send(centre, "PUT", path);
        return System.nanoTime();
    }

    /** Repeats a request while the service asks for that, and returns the body of its response with the status 200. */
    private static String send(MemberCentre centre, String method, String path) throws IOException {
        String key = UUID.randomUUID().toString();
        long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
        try {
            return centre.host().call(() -> {
                while (true) {
                    HttpURLConnection connection = (HttpURLConnection)
                            URI.create(centre.url() + path).toURL().openConnection();
                    connection.setRequestMethod(method);
                    connection.setRequestProperty("Idempotency-Key", key);
                    connection.setReadTimeout((int) TIMEOUT.toMillis());
                    int status = connection.getResponseCode();
                    String body = body(connection);
                    if (status == HttpURLConnection.HTTP_OK) {
                        return body;
                    }
                    if (connection.getHeaderField("Retry-After") == null || System.nanoTime() - deadlineNanos > 0) {
                        throw new IOException(status + " " + body);
                    }
                    LockSupport.parkNanos(RETRY_PAUSE_NANOS);
                }
            });
        } catch (Exception e) {
            throw new IOException(method + " " + centre.url() + path + ": " + e.getMessage(), e);
        }
    }

    private static String body(HttpURLConnection connection) throws IOException {
        InputStream error = connection.getErrorStream();
        try (InputStream in = error == null ? connection.getInputStream() : error) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
