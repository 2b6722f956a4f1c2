package org.haarbiter.agent.engine.mysql.truncation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.agent.engine.mysql.truncation.BinlogTailTest.SERVER;
import static org.haarbiter.agent.engine.mysql.truncation.BinlogTailTest.logUpTo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The server has crashed with transactions 1 to 4, and its start hook waits. Each call of {@link #agent} is a new agent
 * process.
 */
class BinlogTruncatorTest {
    private static final String PRIMARY = SERVER + ":1-2";

    @TempDir
    Path data;

    @TempDir
    Path state;

    private List<String> response = List.of("./binlog.index", "", "ibdata1:12M", "ibtmp1:12M", "InnoDB", "binlog");

    private boolean generatesUuid = true;

    /** A result whose columns have the statement's aliases. */
    static QueryResult rowOf(String sql, List<String> values) {
        QueryResult result = new QueryResult();
        Pattern.compile(" AS (\\w+)").matcher(sql).results().forEach(alias -> result.addColumn(alias.group(1)));
        result.addRow(new ArrayList<>(values));
        return result;
    }

    private BinlogTruncator agent() {
        return new BinlogTruncator(data, state, new RebuildMarker(state), sql -> {
            if (response.isEmpty()) {
                throw MysqlException.timeout();
            }
            if (generatesUuid && Files.notExists(data.resolve("auto.cnf"))) {
                assertThatCode(() -> Files.createFile(data.resolve("auto.cnf"))).doesNotThrowAnyException();
            }
            return rowOf(sql, response);
        });
    }

    private Path log() {
        return data.resolve("binlog.000002");
    }

    @BeforeEach
    void crash() throws IOException, EngineException {
        Files.createFile(data.resolve("ibdata1"));
        Files.createFile(data.resolve("ibtmp1"));
        Files.createFile(data.resolve("auto.cnf"));
        Files.writeString(data.resolve("binlog.index"), "./binlog.000001\n./binlog.000002\n");
        Files.write(log(), logUpTo(4));
        // The log that the next start begins. The truncation reads only the index.
        Files.createFile(data.resolve("binlog.000003"));
        agent().arm(new EpochStamp(7, 3, 1, 1, "db1"));
        Files.move(data.resolve(".ha-arbiter-primary"), data.resolve(".ha-arbiter-starting"));
    }

    @Test
    void savesAndTruncatesOnce() throws IOException, EngineException {
        assertThat(agent().waitingStart()).isEqualTo(new EpochStamp(7, 3, 0, 0, ""));
        assertThat(agent().truncate(PRIMARY)).isTrue();
        assertThat(agent().truncate(PRIMARY)).isTrue();

        assertThat(log()).hasBinaryContent(logUpTo(2));
        assertThat(data.resolve("auto.cnf")).doesNotExist();
        String summary = agent().summary();
        assertThat(summary).contains("truncated: 2 transactions", SERVER + ":3-4");
        assertThat(Files.readAllBytes(Path.of(summary.substring(summary.indexOf("saved in ") + 9))))
                .endsWith(Arrays.copyOfRange(logUpTo(4), logUpTo(2).length, logUpTo(4).length));
    }

    @Test
    void changesNothingIfTailCannotBeSaved() throws IOException {
        Files.createFile(state.resolve("errant-transactions"));
        assertThatThrownBy(() -> agent().truncate(PRIMARY)).isInstanceOf(EngineException.class);
        assertThat(log()).hasBinaryContent(logUpTo(4));
    }

    @Test
    void leavesNoPartialCopyOfTail() throws IOException, EngineException {
        agent().truncate(PRIMARY);
        String summary = agent().summary();
        Path saved = Path.of(summary.substring(summary.indexOf("saved in ") + 9));
        Files.delete(saved);
        Files.createDirectories(saved.resolve("obstacle"));
        Files.write(log(), logUpTo(4));

        assertThatThrownBy(() -> agent().truncate(PRIMARY)).isInstanceOf(EngineException.class);

        assertThat(log()).hasBinaryContent(logUpTo(4));
        assertThat(saved.resolveSibling("truncated.part")).doesNotExist();
    }

    @Test
    void keepsLogIfServerWouldKeepItsUuid() throws IOException {
        Files.delete(data.resolve("auto.cnf"));
        Files.createDirectories(data.resolve("auto.cnf/undeletable"));
        assertThatThrownBy(() -> agent().truncate(PRIMARY)).hasMessageContaining("would reuse GTIDs");
        assertThat(log()).hasBinaryContent(logUpTo(4));
    }

    @Test
    void keepsUuidIfNothingIsRemoved() throws EngineException {
        assertThat(agent().truncate(SERVER + ":1-4")).isTrue();
        assertThat(data.resolve("auto.cnf")).exists();
    }

    /** That start's recovery may have committed the tail, without recording its GTIDs in InnoDB. */
    @Test
    void changesNothingAfterAnotherStart() throws IOException {
        Files.delete(data.resolve("ibtmp1"));
        Files.createFile(data.resolve("ibtmp1"));
        assertThatThrownBy(() -> agent().truncate(PRIMARY)).hasMessageContaining("has been started since");
        assertThat(log()).hasBinaryContent(logUpTo(4));
    }

    @Test
    void changesNothingAfterHookHasTimedOut() throws IOException {
        Files.delete(data.resolve(".ha-arbiter-starting"));
        assertThatThrownBy(() -> agent().truncate(PRIMARY)).hasMessageContaining("timed out");
        assertThat(log()).hasBinaryContent(logUpTo(4));
    }

    @Test
    void staysUnverifiedUntilServerResponds() throws EngineException {
        agent().truncate(PRIMARY);
        response = List.of();
        agent().disarm(true);
        assertThatThrownBy(() -> agent().verify()).hasMessageContaining("verifying the truncation");

        response = List.of(PRIMARY, "0", "0", "1");
        agent().verify();
        agent().disarm(true);
        assertThat(agent().summary()).isEmpty();
    }

    @Test
    void forcedRecoveryRequiresRebuild() throws EngineException {
        agent().truncate(PRIMARY);
        response = List.of(PRIMARY, "3", "0", "1");
        assertRequiresRebuild();
    }

    /** The earlier start may have been a forced one. */
    @Test
    void secondStartRequiresRebuild() throws IOException, EngineException {
        agent().truncate(PRIMARY);
        Files.createFile(data.resolve("binlog.000004"));
        response = List.of(PRIMARY, "0", "0", "1");
        assertRequiresRebuild();
    }

    /** An earlier start has recovered the log, and ended before it began the next one. */
    @Test
    void startWithoutLogRecoveryRequiresRebuild() throws EngineException {
        agent().truncate(PRIMARY);
        response = List.of(PRIMARY, "0", "0", "0");
        assertRequiresRebuild();
    }

    @Test
    void serverWithOldUuidRequiresRebuild() throws EngineException {
        agent().truncate(PRIMARY);
        generatesUuid = false;
        response = List.of(PRIMARY, "0", "0", "1");
        assertRequiresRebuild();
    }

    @Test
    void pageNewerThanRedoLogRequiresRebuild() throws EngineException {
        agent().truncate(PRIMARY);
        response = List.of(PRIMARY, "0", "2", "1");
        assertRequiresRebuild();
    }

    @Test
    void damagedMarkerRequiresRebuild() throws IOException {
        Files.writeString(state.resolve("binlog-truncation"), "UNVER");
        response = List.of(PRIMARY, "0", "0", "1");
        assertRequiresRebuild();
    }

    private void assertRequiresRebuild() {
        assertThatThrownBy(() -> agent().verify()).hasMessageContaining("cannot be verified");
        assertThat(new RebuildMarker(state).problem(false))
                .extracting(Problem::code)
                .isEqualTo(ProblemCode.TRUNCATION_UNVERIFIED);
    }

    @Test
    void changesOnlyLogsWithRecordedBasename() throws IOException {
        for (Path other : List.of(data.resolve("relay.000002"), state.resolve("binlog.000002"))) {
            Files.write(other, logUpTo(4));
            Files.writeString(data.resolve("binlog.index"), other + "\n");
            assertThatThrownBy(() -> agent().truncate(PRIMARY)).hasMessageContaining("binlog.NUMBER");
            assertThat(other).hasBinaryContent(logUpTo(4));
        }
    }

    @Test
    void doesNotFollowLinkToAnotherLog() throws IOException {
        Files.createSymbolicLink(log(), Files.move(log(), state.resolve("other")));
        assertThatThrownBy(() -> agent().truncate(PRIMARY)).hasMessageContaining("must be a regular file of");
        assertThat(log()).hasBinaryContent(logUpTo(4));
    }

    @Test
    void doesNotLinkFileOfAnotherUser() throws IOException {
        Path foreign = Path.of("/etc/passwd");
        if (Files.getOwner(data).equals(Files.getOwner(foreign))) {
            Files.setAttribute(data, "unix:uid", 65534);
        }
        response = List.of("./binlog.index", "", "ibdata1:12M", foreign + ":12M", "InnoDB", "binlog");
        assertThatThrownBy(() -> agent().arm(EpochStamp.NONE)).hasMessageContaining("must be a regular file of");
        assertThat(data.resolve(".ha-arbiter-primary")).doesNotExist();
    }

    /** The export before a rebuild must skip the removed transactions, which the logs no longer have. */
    @Test
    void failedTruncationOutlastsReleaseUntilRebuildOrRejoin() throws EngineException {
        agent().truncate(PRIMARY);
        response = List.of(SERVER + ":1-3", "0", "0", "1");
        agent().verify();
        agent().disarm(false);
        assertThat(agent().savedTransactions()).hasToString(SERVER + ":3-4");

        agent().onRebuilt();
        assertThat(agent().summary()).contains("are saved in");
        agent().disarm(false);
        assertThat(agent().summary()).isEmpty();
    }

    @Test
    void failedTruncationIsForgottenOnceInSync() throws EngineException {
        agent().truncate(PRIMARY);
        response = List.of(SERVER + ":1-3", "0", "0", "1");
        agent().verify();
        agent().disarm(true);
        assertThat(agent().summary()).isEmpty();
    }

    @Test
    void isNotArmedWithAnotherTransactionalEngine() {
        response = List.of("./binlog.index", "", "ibdata1:12M", "ibtmp1:12M", "ROCKSDB,InnoDB", "binlog");
        assertThatThrownBy(() -> agent().arm(EpochStamp.NONE)).hasMessageContaining("ROCKSDB");
        assertThat(data.resolve(".ha-arbiter-primary")).doesNotExist();
    }
}
