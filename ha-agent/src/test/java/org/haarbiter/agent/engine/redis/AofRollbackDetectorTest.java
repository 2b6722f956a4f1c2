package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.common.model.report.PriorPosition;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each probe is made by a new agent, so only the saved record connects them. */
class AofRollbackDetectorTest {
    @TempDir
    Path directory;

    private Path base;

    @BeforeEach
    void createBaseFile() throws IOException {
        base = Files.createFile(Files.createDirectory(directory.resolve("aof")).resolve("a.aof.5.base.rdb"));
    }

    private void setGeneration(int generation) throws IOException {
        base = Files.move(base, base.resolveSibling("a.aof." + generation + ".base.rdb"));
    }

    private static ServerInfo info(String role, long bytes) {
        return ServerInfo.parse(role + "aof_enabled:1\ndb0:keys=5,expires=0\naof_current_size:" + bytes + "\n");
    }

    private PriorPosition probe(String instance, String role, String appendfsync, long bytes) {
        AofRollbackDetector detector = new AofRollbackDetector(directory.resolve("state"), () -> directory);
        ServerInfo info = info(role, bytes);
        detector.observe(instance, info, appendfsync, !info.rejectsWrites(), 0);
        detector.save();
        return detector.prior(instance);
    }

    private PriorPosition runAsPrimary(String instance, String appendfsync) {
        return probe(instance, "role:master\nmaster_replid:a1\nmaster_repl_offset:9000\n", appendfsync, 5_000);
    }

    private PriorPosition restart(String instance, long bytes) {
        return probe(instance, "role:slave\nmaster_replid:b1\n", "always", bytes);
    }

    @Test
    void restartReportsRecordedPositionUntilServerIsInUse() {
        runAsPrimary("one", "always");
        PriorPosition prior = new PriorPosition("a1:9000", 1_024 + 3 * 100, false);
        assertThat(restart("two", 5_100)).isEqualTo(prior);
        assertThat(restart("two", 5_100)).isEqualTo(prior);
        assertThat(restart("three", 5_100)).isEqualTo(prior);
        assertThat(runAsPrimary("three", "always")).isEqualTo(PriorPosition.NONE);
    }

    @Test
    void slackCoversWritesThatPowerFailureHasCutAfterRecord() {
        AofRollbackDetector detector = new AofRollbackDetector(directory.resolve("state"), () -> directory);
        String primary = "role:master\nmaster_replid:a1\nmaster_repl_offset:9000\n";
        detector.observe("one", info(primary, 5_000), "everysec", true, 0);
        detector.observe("one", info(primary, 7_000), "everysec", true, 2_000_000_000L);
        detector.save();
        assertThat(restart("two", 6_000)).isEqualTo(new PriorPosition("a1:9000", 1_024 + 3 * 1_000, false));
    }

    private void continueHistory(String previousId, int previousOffset, String id, int offset) {
        String role = "role:master\nmaster_replid:%s\nmaster_repl_offset:%d\nmaster_replid2:%s\nsecond_repl_offset:%d\n"
                .formatted(id, offset, previousId, previousOffset + 1);
        probe("one", role, "always", offset);
    }

    @Test
    void recordKeepsHistoriesThatRedisHasForgotten() {
        runAsPrimary("one", "always");
        continueHistory("a1", 9_000, "a2", 9_100);
        continueHistory("a2", 9_200, "a3", 9_300);
        continueHistory("a2", 9_200, "a3", 9_400);
        PriorPosition prior = restart("two", 9_400);
        assertThat(prior.position()).isEqualTo("a3:9400,a2:9200,a1:9000");
        assertThat(prior.withoutAncestors()).isEqualTo("a3:9400,a2:9200");
    }

    @Test
    void newHistoryOfIdleServerIsSaved() {
        continueHistory("a1", 9_000, "a2", 9_100);
        String role =
                "role:master\nmaster_replid:a3\nmaster_repl_offset:9114\nmaster_replid2:a2\nsecond_repl_offset:9101\n";
        probe("one", role, "always", 9_100);
        assertThat(restart("two", 9_100).position()).isEqualTo("a3:9114,a2:9100,a1:9000");
    }

    @Test
    void recordDropsHistoriesThatAreNotKnownAncestors() {
        continueHistory("a1", 9_000, "a2", 9_100);
        continueHistory("c2", 9_200, "c3", 9_300);
        assertThat(restart("two", 9_300).position()).isEqualTo("c3:9300,c2:9200");
    }

    @Test
    void shorterFileIsRollback() {
        runAsPrimary("one", "always");
        assertThat(restart("two", 4_999).rolledBack()).isTrue();
        assertThat(restart("three", 4_999).rolledBack()).isTrue();
    }

    @Test
    void lossOfUnflushedBytesIsNotRollback() {
        runAsPrimary("one", "everysec");
        assertThat(restart("two", 4_000).rolledBack()).isFalse();
    }

    @Test
    void longerFileOfOlderGenerationIsRollback() throws IOException {
        runAsPrimary("one", "always");
        setGeneration(4);
        assertThat(restart("two", 80_000).rolledBack()).isTrue();
    }

    @Test
    void restoreBeforeFirstSaveOfRestartedServerIsRollback() throws IOException {
        runAsPrimary("one", "always");
        AofRollbackDetector detector = new AofRollbackDetector(directory.resolve("state"), () -> directory);
        detector.observe("two", info("role:slave\nmaster_replid:b1\n", 5_000), "always", false, 0);
        setGeneration(4);
        detector.save();
        assertThat(restart("three", 80_000).rolledBack()).isTrue();
    }

    @Test
    void laterRewriteIsNotRollback() throws IOException {
        runAsPrimary("one", "always");
        setGeneration(6);
        assertThat(restart("two", 100)).isEqualTo(PriorPosition.NONE);
    }
}
