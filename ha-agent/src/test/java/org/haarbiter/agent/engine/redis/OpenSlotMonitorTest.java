package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ShardStatus.OpenSlots;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class OpenSlotMonitorTest {
    private static final long SECOND = 1_000_000_000L;
    private static final String NODE = "aa 10.0.0.1:6379@16379 myself,master - 0 0 7 connected ";
    private static final OpenSlots RULED_OUT = new OpenSlots(List.of(), true);

    @TempDir
    Path directory;

    private OpenSlotMonitor monitor = new OpenSlotMonitor(Runnable::run);

    private @Nullable Problem probe(String slots, long seconds) {
        return monitor.onResponse(
                Objects.requireNonNull(ClusterNodes.parse(NODE + slots, 15_000, true)),
                Objects.requireNonNull(ClusterNodes.ownSlots(NODE + slots)),
                directory.resolve("nodes.conf"),
                seconds * SECOND);
    }

    private void save(String line) throws IOException {
        Files.writeString(directory.resolve("nodes.conf"), line + "\nvars currentEpoch 7 lastVoteEpoch 0\n");
    }

    private OpenSlots reported(ServerState state, long seconds) {
        Observation observation = monitor.complete(Observation.ofState(state, "", "process"), seconds * SECOND);
        return Objects.requireNonNull(observation.server().shard()).openSlots();
    }

    @ParameterizedTest
    @EnumSource(names = {"DEAD", "HUNG", "STARTING"})
    void fileShowsASlotThatWasOpenedAfterTheLastProbe(ServerState state) throws IOException {
        probe("0-99", 0);
        save(NODE + "0-99");
        assertThat(reported(state, 1)).isEqualTo(RULED_OUT);

        save(NODE + "0-99 [5->-bb] [6->-bb] [200-<-cc]");
        assertThat(reported(state, 1)).isEqualTo(new OpenSlots(List.of("bb", "cc"), false));
    }

    @Test
    void reshardingIsNotRuledOutBetweenTwoSlots() throws IOException {
        probe("0-99", 0);
        save(NODE + "1-99");
        assertThat(reported(ServerState.DEAD, 1)).isEqualTo(OpenSlots.NONE);

        probe("1-99", 2);
        assertThat(reported(ServerState.DEAD, 3)).isEqualTo(OpenSlots.NONE);
        assertThat(reported(ServerState.DEAD, 8)).isEqualTo(RULED_OUT);
    }

    @Test
    void lastProbeCountsIfTheFileIsMissingOrOfAnotherNode() throws IOException {
        probe("0-99 [5->-bb]", 0);
        assertThat(reported(ServerState.STARTING, 1).peers()).containsExactly("bb");

        save(NODE.replace("aa", "zz") + "0-99");
        assertThat(reported(ServerState.STARTING, 1).peers()).containsExactly("bb");
    }

    @Test
    void hungDiskRulesNothingOut() throws IOException {
        monitor = new OpenSlotMonitor(task -> {});
        probe("0-99", 0);
        save(NODE + "0-99");

        assertThat(reported(ServerState.HUNG, 1)).isEqualTo(OpenSlots.NONE);
    }

    @Test
    void slowReadsKeepAnOpenSlotUntilTheNodeResponds() throws IOException {
        List<Runnable> reads = new ArrayList<>();
        monitor = new OpenSlotMonitor(reads::add);
        probe("0-99", 0);
        save(NODE + "0-99 [5->-bb]");
        assertThat(reported(ServerState.HUNG, 1)).isEqualTo(OpenSlots.NONE);
        reads.remove(0).run();

        assertThat(reported(ServerState.HUNG, 2).peers()).containsExactly("bb");
        assertThat(reported(ServerState.HUNG, 3).peers()).containsExactly("bb");

        reads.remove(0).run();
        probe("0-99", 4);
        assertThat(reported(ServerState.HUNG, 5)).isEqualTo(OpenSlots.NONE);
    }

    @Test
    void onlyASlotThatStaysOpenIsAProblem() {
        assertThat(probe("0-99 [0->-bb]", 0)).isNull();
        assertThat(probe("1-99 [1->-bb]", 16)).isNull();
        assertThat(Objects.requireNonNull(probe("1-99 [1->-bb]", 32)).text())
                .contains("slot 1 ", "redis-cli --cluster fix");
        assertThat(probe("2-99", 33)).isNull();
    }
}
