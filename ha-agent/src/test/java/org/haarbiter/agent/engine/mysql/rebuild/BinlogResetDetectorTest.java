package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BinlogResetDetectorTest {
    private final BinlogResetDetector detector = new BinlogResetDetector();

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "0-1-399         | 0-1-400 | 0-1-2",
                "0-1-400         | ''      | 0-1-2",
                "0-2-100,0-1-400 | 0-2-100 | 0-2-100,0-1-101",
                "0-1-400,7-2-100 | 7-2-100 | 0-1-1,7-2-1000000"
            })
    void detectsReusedMariadbGtids(String first, String second, String third) {
        assertThat(detector.onWritable("a", MariadbGtidSet.parse(first))).isNull();
        assertThat(detector.onWritable("a", MariadbGtidSet.parse(second))).isNull();
        assertThat(detector.onWritable("a", MariadbGtidSet.parse(third))).hasToString("0-1-400");
    }

    @Test
    void detectsMysqlResetBeforeTheNextCommit() {
        MysqlGtidSet before = MysqlGtidSet.parse("3e11fa47-71ca-11e1-9e33-c80aa9429562:1-400");
        detector.onWritable("a", before);
        assertThat(detector.onWritable("a", MysqlGtidSet.parse(""))).isEqualTo(before);
    }

    @Test
    void ignoresDeletedDomainRestartAndResetWhileReadOnly() {
        detector.onWritable("a", MariadbGtidSet.parse("0-1-400,7-2-100"));
        assertThat(detector.onWritable("a", MariadbGtidSet.parse("0-1-401"))).isNull();
        assertThat(detector.onWritable("b", MariadbGtidSet.parse("0-1-399"))).isNull();
        detector.onReadOnly();
        assertThat(detector.onWritable("b", MariadbGtidSet.parse("0-1-1"))).isNull();
    }
}
