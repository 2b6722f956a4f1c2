package org.haarbiter.agent.engine.mysql.truncation;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.agent.formats.StateSample;
import org.haarbiter.agent.formats.StateSample.Growth;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.text.EnumLabels;

/** The files with which a crashed MySQL primary's binary log is truncated. */
public final class TruncationStateSamples {

    private TruncationStateSamples() {}

    public static List<StateSample> all() {
        return List.of(
                new StateSample(
                        "last-primary",
                        Growth.LINES,
                        directory -> {
                            Files.createFile(directory.resolve("ibtmp1"));
                            truncator(directory).arm(new EpochStamp(-92, 17, 1, 1, "db1"));
                        },
                        directory -> assertThat(truncator(directory).readPrimary())
                                .isEqualTo(new BinlogTruncator.Primary(
                                        -92,
                                        17,
                                        directory.resolve("binlog.index"),
                                        directory.resolve("ibdata1"),
                                        directory.resolve("ibtmp1"),
                                        directory.resolve("binlog")))),
                marker(TruncationMarker.State.UNVERIFIED),
                marker(TruncationMarker.State.ROLLED_BACK),
                marker(TruncationMarker.State.FAILED),
                marker(TruncationMarker.State.REBUILT));
    }

    private static StateSample marker(TruncationMarker.State state) {
        TruncationMarker marker = new TruncationMarker(
                state,
                MysqlGtidSet.parse("3e11fa47-71ca-11e1-9e33-c80aa9429562:3-4"),
                "/var/lib/ha-arbiter/agent-shop/errant-transactions/truncated.binlog",
                "/var/lib/mysql/binlog.000002");
        return new StateSample(
                "binlog-truncation@" + EnumLabels.kebab(state),
                Growth.LINES,
                directory -> marker.write(directory.resolve("binlog-truncation")),
                directory ->
                        assertThat(truncator(directory)).extracting("marker").isEqualTo(marker));
    }

    private static BinlogTruncator truncator(Path directory) {
        List<String> files = List.of("binlog.index", "", "ibdata1:12M", "ibtmp1:12M", "InnoDB", "binlog");
        return new BinlogTruncator(
                directory, directory, new RebuildMarker(directory), sql -> BinlogTruncatorTest.rowOf(sql, files));
    }
}
