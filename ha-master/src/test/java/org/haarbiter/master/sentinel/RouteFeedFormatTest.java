package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A master serves the ha-client of each release. ClientFormatTest checks the same sessions on the client. */
class RouteFeedFormatTest {
    private static final Path CLIENT_FORMATS = Path.of("..", "ha-client", "src", "test", "resources", "formats");
    private static final int TIMEOUT_MILLIS = 30_000;
    private static final int ENDLESS_MILLIS = 3_600_000;

    private volatile CompletableFuture<Void> quorum =
            CompletableFuture.failedFuture(new IllegalStateException("no quorum"));
    private ClusterState state = ClusterState.empty();
    private long index;

    static List<Path> versions() throws IOException {
        return ReleasedFormats.list(CLIENT_FORMATS);
    }

    @ParameterizedTest
    @MethodSource("versions")
    void servesReleasedClient(Path version) throws IOException {
        Path released = version.resolve("messages.txt");
        HostPort address = FreeEndpoint.at("127.0.0.1");
        SentinelSettings settings = new SentinelSettings(
                "test", "m1", new TreeMap<>(Map.of("m1", address)), new Credentials("app", "secret"), false);
        SentinelGroups groups = new SentinelGroups(1_000, Ticker.SYSTEM, (channel, message) -> {});
        try (SentinelServer server = new SentinelServer(settings, null, groups, () -> quorum)) {
            server.start();
            try (Socket socket = new Socket(address.host(), address.port())) {
                socket.setSoTimeout(TIMEOUT_MILLIS);
                BufferedReader input =
                        new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
                for (String line : Files.readAllLines(released)) {
                    assertThatCode(() -> play(line.replace("SELF", address.toString()), server.routes(), socket, input))
                            .as("'%s' fails. %s", line, ReleasedFormats.describe(released))
                            .doesNotThrowAnyException();
                }
            }
        }
    }

    private void play(String line, RouteFeed feed, Socket socket, BufferedReader input) throws IOException {
        List<String> words = List.of(line.split(" ", -1));
        List<String> message = words.subList(1, words.size());
        switch (words.get(0)) {
            case "client", "resent" ->
                socket.getOutputStream()
                        .write(message.stream()
                                .map(field -> "$" + field.length() + "\r\n" + field + "\r\n")
                                .collect(Collectors.joining("", "*" + message.size() + "\r\n", ""))
                                .getBytes(StandardCharsets.UTF_8));
            case "master" -> expect(message, input);
            case "when" -> cause(message.get(0), feed);
            default -> {}
        }
    }

    /** Skips what the client ignores, and the quorum messages that come every second. */
    private static void expect(List<String> expected, BufferedReader input) throws IOException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS);
        List<String> message;
        do {
            message = read(input);
            message = message.subList(0, Math.min(message.size(), expected.size()));
        } while (!message.equals(expected)
                && !message.get(0).matches("route|unmanaged")
                && System.nanoTime() - deadline < 0);
        assertThat(message).isEqualTo(expected);
    }

    /** Fails on anything that would make the client disconnect. */
    private static List<String> read(BufferedReader input) throws IOException {
        String head = input.readLine();
        if (head.startsWith("+")) {
            return List.of(head);
        }
        assertThat(head).matches("\\*\\d+");
        List<String> fields = new ArrayList<>();
        for (int left = Integer.parseInt(head.substring(1)); left > 0; left--) {
            String length = input.readLine();
            String field = input.readLine();
            assertThat(length).isEqualTo("$" + field.length());
            fields.add(field);
        }
        return fields;
    }

    private void cause(String event, RouteFeed feed) {
        switch (event) {
            case "quorum-confirmed" -> quorum = CompletableFuture.completedFuture(null);
            case "adopted-lossless" -> apply(RouteFeedTest.adopted("shop", Policy.LOSSLESS), feed);
            case "adopted-available" -> apply(RouteFeedTest.adopted("shop", Policy.AVAILABLE), feed);
            case "switch-completed" ->
                apply(new SwitchEntries.SwitchCompleted("shop", epoch(), new TreeMap<>(), 0), feed);
            case "switchover-started" -> apply(RouteFeedTest.switchStarted(epoch(), true), feed);
            case "failover-started" -> apply(RouteFeedTest.switchStarted(epoch(), false), feed);
            case "deleted" -> apply(new MemberEntries.GroupDeleted("shop", epoch(), "ann", "test", 0), feed);
            case "drain-ended" -> {
                CompletableFuture<Void> drained = new CompletableFuture<>();
                feed.afterTransactionsEnd("shop", () -> drained.complete(null));
                assertThat(drained).succeedsWithin(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
            }
            default -> throw new IllegalArgumentException("unknown event " + event);
        }
    }

    private long epoch() {
        return Objects.requireNonNull(state.group("shop")).epoch();
    }

    private void apply(LogEntry entry, RouteFeed feed) {
        state = entry.applyTo(state, ++index);
        feed.onApplied(state, true, group -> ENDLESS_MILLIS);
    }
}
