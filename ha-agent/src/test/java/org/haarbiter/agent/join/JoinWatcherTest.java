package org.haarbiter.agent.join;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.join.JoinProgress;
import org.junit.jupiter.api.Test;

class JoinWatcherTest {
    private final List<String> lines = new ArrayList<>();

    @Test
    void longCopyIsAwaitedAndPrintedSparingly() throws JoinException {
        Iterator<String> responses = Stream.concat(
                        IntStream.range(0, 2_000).mapToObj(done -> "running COPY, " + done + " of 2000 MB."),
                        Stream.of("done It has caught up."))
                .iterator();
        JoinWatcher.watch("orders", () -> JoinProgress.parse(responses.next()), () -> {}, lines::add);
        assertThat(lines).hasSize(201).endsWith("Joined the group orders. It has caught up.");
    }

    @Test
    void passingObstacleIsNotPrinted() throws JoinException {
        Iterator<String> responses = Stream.concat(
                        Stream.generate(() -> "blocked No certificate. Fix the cause.")
                                .limit(20),
                        Stream.of("done Done."))
                .iterator();
        JoinWatcher.watch("orders", () -> JoinProgress.parse(responses.next()), () -> {}, lines::add);
        assertThat(lines).containsExactly("Joined the group orders. Done.");
    }

    @Test
    void lastingObstacleEndsTheWait() {
        assertThatThrownBy(() -> JoinWatcher.watch(
                        "orders", () -> JoinProgress.parse("blocked server_id is 1."), () -> {}, lines::add))
                .hasMessageContainingAll("server_id is 1.", "hactl check orders");
        assertThat(lines).hasSize(1);
    }
}
