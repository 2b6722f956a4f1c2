package org.haarbiter.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The client works with the masters of each release, and with later ones. RouteFeedFormatTest checks the same sessions
 * on a master.
 */
class ClientFormatTest {
    private static final String ADVICE =
            "The code is incompatible with %s. Keep the released format working: this file may be edited only while its"
                    + " format version is unreleased. See docs/contributing/development.md#changing-a-format";
    private static final int TIMEOUT_MILLIS = 30_000;

    /** A client goes on connecting after its test, so each master has its own address. */
    private static final AtomicInteger HOSTS = new AtomicInteger();

    static List<Path> versions() throws IOException {
        try (Stream<Path> versions = Files.list(Path.of("src", "test", "resources", "formats"))) {
            return versions.sorted().collect(Collectors.toList());
        }
    }

    @ParameterizedTest
    @MethodSource("versions")
    void followsReleasedMaster(Path version) {
        replay(version.resolve("messages.txt"), false);
    }

    @ParameterizedTest
    @MethodSource("versions")
    void ignoresAddedFieldsAndMessages(Path version) {
        replay(version.resolve("messages.txt"), true);
    }

    @Test
    void usesNoRouteDuringUnknownState() throws Exception {
        try (Session session = new Session(false)) {
            session.play("client ARBITER WATCH shop");
            session.play("master quorum 1");
            session.play("master route shop 1 steady 10.0.0.1 3306 0");
            session.play("master route cart 5 verifying 10.0.0.3 3306 0");
            session.play("sees 10.0.0.1:3306 is steady at epoch 1");
            session.play("master route shop 2 verifying 10.0.0.2 3306 0");
            session.play("sees nothing");
            session.play("master route shop 2 steady 10.0.0.2 3306 0");
            session.play("sees 10.0.0.2:3306 is steady at epoch 2");
        }
    }

    @Test
    void requestsManyGroupsWithoutFloodingASlowMaster() throws Exception {
        try (Session session = new Session(false)) {
            session.play("client ARBITER WATCH shop");
            for (int i = 0; i < 1_000; i++) {
                GroupRouter unused = session.watcher.router("g" + i);
            }
            session.play("master quorum 0");
            session.play("sees nothing");
            assertThat(session.received).hasSizeLessThan(20);
            session.play("master unmanaged shop");
            session.play("sees nothing");
            assertThat(session.received).anyMatch(command -> command.startsWith("ARBITER WATCH g15 g16 "));
        }
    }

    @Test
    void tellsAMembersAddressFromAProxys() throws Exception {
        try (Session session = new Session(false)) {
            session.play("master quorum 1");
            session.play("master readers shop 10.0.0.1:3306,10.0.0.3:3306 0");
            session.play("master route shop 3 steady 10.0.0.3 3306 0");
            session.play("sees 10.0.0.3:3306 is steady at epoch 3");
            assertThat(session.router.isMemberAddress(new Endpoint("10.0.0.1", 3306)))
                    .isTrue();
            assertThat(session.router.isMemberAddress(new Endpoint("10.0.0.1", 6033)))
                    .isFalse();
        }
    }

    @Test
    void waitsOnceForAllGroupsWithoutAQuorum() throws Exception {
        try (Session session = new Session(false)) {
            session.play("client ARBITER WATCH shop");
            session.play("master quorum 0");
            session.play("sees nothing");
            long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS);
            while (session.router.awaitsFirstRoute() && System.nanoTime() - deadline < 0) {
                session.router.pause(null, TimeUnit.MILLISECONDS.toNanos(50));
            }
            assertThat(session.watcher.router("cart").awaitsFirstRoute()).isFalse();
        }
    }

    @ParameterizedTest
    @MethodSource("versions")
    void acceptsReleasedUrl(Path version) {
        Path released = version.resolve("url.txt");
        assertThatCode(() -> ClientSettingsTest.parse(Files.readString(released).strip()))
                .as(ADVICE, released)
                .doesNotThrowAnyException();
    }

    private static void replay(Path released, boolean withAdditions) {
        assertThatCode(() -> {
                    try (Session session = new Session(withAdditions)) {
                        for (String line : Files.readAllLines(released)) {
                            session.play(line);
                        }
                    }
                })
                .as(ADVICE, released)
                .doesNotThrowAnyException();
    }

    /** A real client, and the master's end of its first connection. */
    private static final class Session implements AutoCloseable {
        private final boolean withAdditions;
        private final MasterWatcher watcher;
        private final GroupRouter router;
        private final Socket socket;
        private final String address;
        private final BufferedReader input;
        private final List<String> received = new ArrayList<>();
        private String lastQuorum = "";
        private int unansweredQuorums;

        Session(boolean withAdditions) throws Exception {
            this.withAdditions = withAdditions;
            String host = "127.46.0." + HOSTS.incrementAndGet();
            try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getByName(host))) {
                listener.setSoTimeout(TIMEOUT_MILLIS);
                address = host + ":" + listener.getLocalPort();
                watcher = MasterWatcher.acquire(
                        ClientSettingsTest.parse("jdbc:mysql://shop-rw/shop?haPassword=secret&haMasters=" + address));
                router = watcher.router("shop");
                socket = listener.accept();
            }
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            input = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
        }

        void play(String line) throws Exception {
            String rest = line.substring(line.indexOf(' ') + 1);
            if (line.startsWith("master ")) {
                send(rest.replace("SELF", address));
            } else if (line.startsWith("client ")) {
                while (!received.remove(rest)) {
                    receive();
                }
            } else if (line.startsWith("reads ")) {
                ClientSettings reader = ClientSettingsTest.parse("jdbc:mysql://shop-ro.db/shop?haMasters=" + address);
                assertThat(router.readers(null, reader)).hasToString(rest);
            } else if (line.startsWith("sees ")) {
                long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS);
                String route;
                // On a slow machine, the master's confirmation can expire before the route is read.
                do {
                    route = routeAfterAllMessages();
                } while (route.equals("nothing") && !route.equals(rest) && System.nanoTime() - deadline < 0);
                assertThat(route).isEqualTo(rest);
            }
        }

        /** The client handles messages in order, and answers each quorum message. */
        private String routeAfterAllMessages() throws IOException {
            send(lastQuorum);
            while (unansweredQuorums > 0) {
                receive();
            }
            PrimaryRoute route = router.current();
            return route == null ? "nothing" : route + (route.lossless ? ", lossless" : "");
        }

        private void send(String message) throws IOException {
            if (message.startsWith("quorum ")) {
                lastQuorum = message;
                unansweredQuorums++;
            }
            List<String> fields = new ArrayList<>(List.of(message.split(" ", -1)));
            if (withAdditions) {
                write(array(List.of("notice", "shop", "9", "steady", "10.0.0.9", "3306", "1")) + array(List.of())
                        + "+NEW\r\n");
                fields.addAll(List.of("", "two\r\nlines", "x".repeat(4_096)));
                while (fields.size() < 256) {
                    fields.add("1");
                }
            }
            write(message.startsWith("+") ? message + "\r\n" : array(fields));
        }

        private static String array(List<String> fields) {
            return fields.stream()
                    .map(field -> "$" + field.length() + "\r\n" + field + "\r\n")
                    .collect(Collectors.joining("", "*" + fields.size() + "\r\n", ""));
        }

        private void write(String text) throws IOException {
            socket.getOutputStream().write(text.getBytes(StandardCharsets.UTF_8));
        }

        private void receive() throws IOException {
            String head = input.readLine();
            assertThat(head).as("the client's next message, after %s", received).matches("\\*\\d+");
            List<String> fields = new ArrayList<>();
            for (int left = Integer.parseInt(head.substring(1)); left > 0; left--) {
                String length = input.readLine();
                String field = input.readLine();
                assertThat(length).isEqualTo("$" + field.length());
                fields.add(field);
            }
            unansweredQuorums -= fields.equals(List.of("PING")) ? 1 : 0;
            received.add(String.join(" ", fields));
        }

        @Override
        public void close() throws IOException {
            watcher.release();
            socket.close();
        }
    }
}
