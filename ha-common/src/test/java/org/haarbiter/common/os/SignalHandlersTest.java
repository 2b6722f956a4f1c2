package org.haarbiter.common.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SignalHandlersTest {
    @Test
    void handlesSighupUnderNohup() throws Exception {
        Process child = new ProcessBuilder(
                        "nohup",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        SignalHandlersTest.class.getName())
                .redirectErrorStream(true)
                .start();
        byte[] output = child.getInputStream().readAllBytes();
        assertThat(child.waitFor())
                .as(new String(output, StandardCharsets.UTF_8))
                .isZero();
    }

    /** Sends SIGHUP to itself, and exits with 0 if the handler ran. */
    public static void main(String[] arguments) throws Exception {
        CountDownLatch handled = new CountDownLatch(1);
        SignalHandlers.onHangup(handled::countDown);
        new ProcessBuilder("sh", "-c", "kill -HUP " + ProcessHandle.current().pid()).start();
        System.exit(handled.await(1, TimeUnit.MINUTES) ? 0 : 1);
    }
}
