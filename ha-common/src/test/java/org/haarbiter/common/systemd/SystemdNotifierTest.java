package org.haarbiter.common.systemd;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the messages sent to the service manager's socket. */
class SystemdNotifierTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final Duration NO_WAIT = Duration.ZERO;
    private static final long PID = 4711;
    private static final long MILLI = 1_000_000;

    @TempDir
    private Path directory = Path.of("");

    @ParameterizedTest
    @ValueSource(strings = {"path", "abstract"})
    void sendsAllNotificationsToPathAndAbstractSockets(String kind) throws Exception {
        String name = kind.equals("path") ? directory.resolve("notify").toString() : "@ha-test-" + UUID.randomUUID();
        try (NotifyListener listener = new NotifyListener(name);
                SystemdNotifier notifier =
                        SystemdNotifier.of(Map.of("NOTIFY_SOCKET", name, "WATCHDOG_USEC", "400000"), PID)) {
            notifier.notifyStatus("is\nstarting");
            assertThat(listener.next(TIMEOUT)).containsExactly("STATUS=is starting");
            notifier.notifyStatus("is\nstarting");
            notifier.notifyReady();
            assertThat(listener.next(TIMEOUT)).containsExactly("READY=1");
            notifier.keepAlive(0);
            assertThat(listener.next(TIMEOUT)).containsExactly("WATCHDOG=1");
            notifier.notifyStopping();
            assertThat(listener.next(TIMEOUT)).containsExactly("STOPPING=1", "STATUS=stopping");
            assertThat(listener.next(NO_WAIT)).isEmpty();
        }
    }

    @Test
    void pingsWatchdogEveryQuarterOfTimeout() throws Exception {
        String name = directory.resolve("notify").toString();
        try (NotifyListener listener = new NotifyListener(name);
                SystemdNotifier notifier = SystemdNotifier.of(
                        Map.of("NOTIFY_SOCKET", name, "WATCHDOG_USEC", "400000", "WATCHDOG_PID", "" + PID), PID)) {
            assertThat(notifier.watchdogMillis()).isEqualTo(400);
            notifier.keepAlive(1_000 * MILLI);
            assertThat(listener.next(TIMEOUT)).containsExactly("WATCHDOG=1");
            assertThat(notifier.dueNanos(1_000 * MILLI)).isEqualTo(1_100 * MILLI);
            notifier.keepAlive(1_099 * MILLI);
            assertThat(listener.next(NO_WAIT)).isEmpty();
            notifier.keepAlive(1_100 * MILLI);
            assertThat(listener.next(TIMEOUT)).containsExactly("WATCHDOG=1");
            // Once overdue, only progress triggers a notification. Returning a past deadline would make the caller
            // spin.
            assertThat(notifier.dueNanos(1_300 * MILLI)).isEqualTo(Long.MAX_VALUE);
        }
    }

    @Test
    void extendsAndRestoresWatchdogTimeout() throws Exception {
        String name = directory.resolve("notify").toString();
        try (SystemdNotifier notifier =
                SystemdNotifier.of(Map.of("NOTIFY_SOCKET", name, "WATCHDOG_USEC", "400000"), PID)) {
            try (NotifyListener listener = new NotifyListener(name)) {
                notifier.extendWatchdog(100, 0);
                assertThat(listener.next(NO_WAIT)).as("never shortened").isEmpty();
                notifier.extendWatchdog(30_000, 0);
                assertThat(listener.next(TIMEOUT)).containsExactly("WATCHDOG_USEC=30000000", "WATCHDOG=1");
            }
            notifier.extendWatchdog(0, 1);
            assertThat(notifier.isWatchdogExtended()).as("after a failed send").isTrue();
            Files.deleteIfExists(Path.of(name));
            try (NotifyListener listener = new NotifyListener(name)) {
                notifier.keepAlive(2);
                assertThat(listener.next(TIMEOUT)).containsExactly("WATCHDOG_USEC=400000");
                assertThat(notifier.isWatchdogExtended()).isFalse();
            }
        }
    }

    @Test
    void resendsLostNotificationsOnNextKeepAlive() throws Exception {
        String name = directory.resolve("notify").toString();
        try (SystemdNotifier notifier =
                SystemdNotifier.of(Map.of("NOTIFY_SOCKET", name, "WATCHDOG_USEC", "400000"), PID)) {
            notifier.notifyReady();
            notifier.notifyStatus("healthy");
            notifier.keepAlive(0);
            try (NotifyListener listener = new NotifyListener(name)) {
                notifier.keepAlive(1);
                assertThat(listener.next(TIMEOUT)).containsExactly("READY=1", "STATUS=healthy", "WATCHDOG=1");
            }
        }
    }

    @Test
    void fullQueueDoesNotBlockCaller() throws Exception {
        String name = directory.resolve("notify").toString();
        try (NotifyListener listener = new NotifyListener(name);
                SystemdNotifier notifier = SystemdNotifier.of(Map.of("NOTIFY_SOCKET", name), PID)) {
            for (int i = 0; i < 5_000; i++) {
                notifier.notifyStatus("status " + i);
            }
            List<String> last = List.of();
            for (List<String> next = listener.next(NO_WAIT); !next.isEmpty(); next = listener.next(NO_WAIT)) {
                last = next;
            }
            assertThat(last).isNotEmpty().doesNotContain("STATUS=status 4999");
            notifier.keepAlive(0);
            assertThat(listener.next(TIMEOUT)).containsExactly("STATUS=status 4999");
        }
    }

    @Test
    void ignoresWatchdogOfOtherProcessOrInvalidTimeout() throws Exception {
        String name = directory.resolve("notify").toString();
        try (NotifyListener listener = new NotifyListener(name)) {
            for (Map<String, String> environment : List.of(
                    Map.of("NOTIFY_SOCKET", name, "WATCHDOG_USEC", "400000", "WATCHDOG_PID", "1"),
                    Map.of("NOTIFY_SOCKET", name, "WATCHDOG_USEC", "soon"),
                    Map.of("NOTIFY_SOCKET", name, "WATCHDOG_USEC", "0"),
                    Map.of("NOTIFY_SOCKET", name))) {
                try (SystemdNotifier notifier = SystemdNotifier.of(environment, PID)) {
                    assertThat(notifier.watchdogMillis()).isZero();
                    assertThat(notifier.dueNanos(0)).isEqualTo(Long.MAX_VALUE);
                    notifier.keepAlive(1);
                    assertThat(listener.next(NO_WAIT)).isEmpty();
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "relative", "vsock:2:1234", "@", "/no/such/directory/notify"})
    void toleratesUnusableSocket(String name) {
        try (SystemdNotifier notifier =
                SystemdNotifier.of(Map.of("NOTIFY_SOCKET", name, "WATCHDOG_USEC", "400000"), PID)) {
            notifier.notifyReady();
            notifier.keepAlive(1);
            notifier.notifyStopping();
        }
        try (SystemdNotifier notifier = SystemdNotifier.of(Map.of("NOTIFY_SOCKET", "/" + "x".repeat(200)), PID)) {
            assertThat(notifier.isEnabled()).isFalse();
            notifier.notifyReady();
        }
    }
}
