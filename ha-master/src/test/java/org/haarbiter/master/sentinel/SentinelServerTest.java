package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.time.Ticker;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SentinelServerTest {
    private static final int TIMEOUT_MILLIS = 20_000;

    private final List<CompletableFuture<Void>> readIndexCalls = new ArrayList<>();
    private HostPort address;
    private SentinelServer server;

    @BeforeEach
    void start() throws IOException {
        address = FreeEndpoint.at("127.0.0.1");
        SentinelGroups groups = new SentinelGroups(1_000, Ticker.SYSTEM, (channel, message) -> {});
        TreeMap<String, HostPort> masters = new TreeMap<>();
        masters.put("m1", address);
        server = new SentinelServer(
                new SentinelSettings("test", "m1", masters, null, false), null, groups, this::readIndex);
        server.start();
    }

    private CompletableFuture<Void> readIndex() {
        CompletableFuture<Void> response = new CompletableFuture<>();
        synchronized (readIndexCalls) {
            readIndexCalls.add(response);
            readIndexCalls.notifyAll();
        }
        return response;
    }

    private CompletableFuture<Void> awaitReadIndexCall(int number) throws InterruptedException {
        synchronized (readIndexCalls) {
            long deadline = System.nanoTime() + TIMEOUT_MILLIS * 1_000_000L;
            while (readIndexCalls.size() < number) {
                assertThat(System.nanoTime()).isLessThan(deadline);
                readIndexCalls.wait(100);
            }
            return readIndexCalls.get(number - 1);
        }
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private final class Client implements AutoCloseable {
        private final Socket socket = new Socket(address.host(), address.port());
        private final BufferedReader in;

        Client() throws IOException {
            socket.setSoTimeout(TIMEOUT_MILLIS);
            in = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
        }

        void send(String bytes) throws IOException {
            OutputStream out = socket.getOutputStream();
            out.write(bytes.getBytes(StandardCharsets.UTF_8));
            out.flush();
        }

        String readLine() throws IOException {
            return String.valueOf(in.readLine());
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    @Test
    void repliesInRequestOrder() throws Exception {
        try (Client client = new Client()) {
            // The second command waits for the quorum. The third does not need it, but its reply must stay in order.
            client.send("PING\r\n*2\r\n$8\r\nSENTINEL\r\n$7\r\nMASTERS\r\nPING again\r\n");
            assertThat(client.readLine()).isEqualTo("+PONG");
            awaitReadIndexCall(1).complete(null);
            assertThat(client.readLine()).isEqualTo("*0");
            assertThat(client.readLine()).isEqualTo("$5");
            assertThat(client.readLine()).isEqualTo("again");
        }
    }

    @Test
    void floodEndsItsConnection() throws Exception {
        try (Client client = new Client()) {
            // The reset may arrive before the error.
            assertThatThrownBy(() -> {
                        client.send("\n".repeat(60_000) + "PING\r\n");
                        throw new IOException(client.readLine());
                    })
                    .hasMessageMatching(".*(pipelined commands|reset|Broken pipe).*");
        }
    }

    @Test
    void concurrentCallersShareNextReadIndexRound() throws Exception {
        ReadIndexBarrier barrier = new ReadIndexBarrier(this::readIndex);
        CompletableFuture<Void> first = barrier.catchUp();
        CompletableFuture<Void> second = barrier.catchUp();
        CompletableFuture<Void> third = barrier.catchUp();
        assertThat(readIndexCalls).hasSize(1);
        awaitReadIndexCall(1).complete(null);
        assertThat(first).isCompleted();
        // A read barrier that started before a request arrived does not cover that request.
        assertThat(second).isNotDone();
        assertThat(readIndexCalls).hasSize(2);
        awaitReadIndexCall(2).completeExceptionally(new IllegalStateException("no quorum"));
        assertThat(second).isCompletedExceptionally();
        assertThat(third).isCompletedExceptionally();
        CompletableFuture<Void> fourth = barrier.catchUp();
        awaitReadIndexCall(3).complete(null);
        assertThat(fourth).isCompleted();
    }

    @Test
    void groupQueriesFailWithoutQuorum() throws Exception {
        try (Client client = new Client()) {
            client.send("SENTINEL GET-MASTER-ADDR-BY-NAME cart\r\n");
            awaitReadIndexCall(1).completeExceptionally(new IllegalStateException("no quorum"));
            assertThat(client.readLine()).startsWith("-ERR this master of HA Arbiter cannot reach a quorum");
            client.send("PING\r\n");
            assertThat(client.readLine()).isEqualTo("+PONG");
        }
    }

    @Test
    void publishesOnlyToSubscribers() throws Exception {
        try (Client client = new Client();
                Client unsubscribed = new Client()) {
            client.send("PSUBSCRIBE *\r\n");
            for (String expected : List.of("*3", "$10", "psubscribe", "$1", "*", ":1")) {
                assertThat(client.readLine()).isEqualTo(expected);
            }
            unsubscribed.send("PING\r\n");
            assertThat(unsubscribed.readLine()).isEqualTo("+PONG");
            server.publish("+switch-master", "cart a 1 b 2");
            for (String expected :
                    List.of("*4", "$8", "pmessage", "$1", "*", "$14", "+switch-master", "$12", "cart a 1 b 2")) {
                assertThat(client.readLine()).isEqualTo(expected);
            }
            unsubscribed.send("PING\r\n");
            assertThat(unsubscribed.readLine()).isEqualTo("+PONG");
        }
    }

    @Test
    void burstOfEventsArrivesCompletelyAndInOrder() throws Exception {
        try (Client client = new Client()) {
            client.send("SUBSCRIBE +sdown\r\n");
            for (String expected : List.of("*3", "$9", "subscribe", "$6", "+sdown", ":1")) {
                assertThat(client.readLine()).isEqualTo(expected);
            }
            for (int i = 1_000; i < 1_750; i++) {
                server.publish("+sdown", String.valueOf(i));
            }
            for (int i = 1_000; i < 1_750; i++) {
                for (String expected : List.of("*3", "$7", "message", "$6", "+sdown", "$4", String.valueOf(i))) {
                    assertThat(client.readLine()).isEqualTo(expected);
                }
            }
        }
    }

    @Test
    void closesConnectionOnOversizedOrMalformedCommand() throws Exception {
        for (String invalidInput : List.of(
                "*1000\r\n",
                "*1\r\n$100000\r\n",
                "*64\r\n" + ("$1000\r\n" + "a".repeat(1_000) + "\r\n").repeat(3),
                "a".repeat(3_000),
                "*1\r\n:5\r\n",
                "+OK\r\n",
                "*2\r\n*1\r\n$1\r\na\r\n$1\r\nb\r\n",
                "*-1\r\n")) {
            try (Client client = new Client()) {
                client.send(invalidInput);
                assertThat(client.readLine()).as(invalidInput).startsWith("-ERR Protocol error");
                assertThat(client.readLine()).as(invalidInput).isEqualTo("null");
            }
        }
        try (Client client = new Client()) {
            client.send("PING\r\n");
            assertThat(client.readLine()).isEqualTo("+PONG");
        }
    }

    @Test
    void disconnectMidCommandLogsNoWarning() throws Exception {
        BlockingQueue<LogRecord> warnings = new LinkedBlockingQueue<>();
        BlockingQueue<LogRecord> logRecords = new LinkedBlockingQueue<>();
        Handler handler = new Handler() {
            @Override
            public void publish(LogRecord record) {
                logRecords.add(record);
                if (record.getLevel().intValue() > Level.INFO.intValue()) {
                    warnings.add(record);
                }
            }

            @Override
            public void flush() {}

            @Override
            public void close() {}
        };
        Logger logger = Logger.getLogger(SentinelServer.class.getName());
        Level before = logger.getLevel();
        logger.setLevel(Level.FINE);
        logger.addHandler(handler);
        try {
            try (Client client = new Client()) {
                client.send("PING\r\n*2\r\n$4\r\nPING\r\n");
                assertThat(client.readLine()).isEqualTo("+PONG");
            }
            assertThat(logRecords.poll(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS))
                    .as("a log message")
                    .isNotNull();
        } finally {
            logger.removeHandler(handler);
            logger.setLevel(before);
        }
        assertThat(warnings).isEmpty();
    }
}
