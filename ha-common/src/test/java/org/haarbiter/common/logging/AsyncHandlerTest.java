package org.haarbiter.common.logging;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.StreamHandler;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class AsyncHandlerTest {
    @Test
    void blockedOutputDoesNotBlockCallerAndCountsDroppedMessages() throws InterruptedException {
        Semaphore output = new Semaphore(0);
        BlockingQueue<String> written = new LinkedBlockingQueue<>();
        AsyncHandler handler = new AsyncHandler(new StreamHandler() {
            @Override
            public synchronized void publish(LogRecord event) {
                output.acquireUninterruptibly();
                written.add(Logging.label() + "|" + event.getMessage());
            }
        });
        Logging.labelThread("db1");
        for (int i = 0; i < AsyncHandler.CAPACITY + 3; i++) {
            handler.publish(new LogRecord(Level.INFO, "line " + i));
        }
        handler.close();
        assertThat(written).isEmpty();

        output.release(Integer.MAX_VALUE);
        for (int i = 0; i < AsyncHandler.CAPACITY; i++) {
            assertThat(written.take()).isEqualTo("db1|line " + i);
        }
        assertThat(written.take()).startsWith("|dropped 3 log messages");
    }
}
