package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.junit.jupiter.api.Test;

class ErrantTransactionSelectionTest {
    private static final String UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562";

    private static MariadbErrantTransactions mariadb(String primary, String logged, String applied) {
        return new MariadbErrantTransactions(gtids(primary), gtids(logged), gtids(applied));
    }

    private static MariadbGtidSet gtids(String text) {
        return (MariadbGtidSet) ReplicationProtocol.MARIADB.parse(text);
    }

    @Test
    void historiesDivergeAfterNewestCommonGtid() {
        MariadbErrantTransactions errant = mariadb("0-1-103,0-2-120", "0-1-105", "");
        assertThat(errant.isEmpty()).isFalse();
        assertThat(errant.key()).isEqualTo("after 0-1-103 to 0-1-105");
        assertThat(errant.options()).contains("--start-position=0-1-103");
    }

    @Test
    void writesOfEarlierPrimaryAreNotErrant() {
        assertThat(mariadb("0-1-100,0-2-130", "0-1-100,0-2-110", "0-2-110").isEmpty())
                .isTrue();
        assertThat(mariadb("0-3-200", "0-3-150,0-1-105", "0-3-150").isEmpty()).isTrue();
    }

    @Test
    void domainsDivergeIndependently() {
        MariadbErrantTransactions errant = mariadb("0-1-10,5-1-7", "0-1-10,5-1-9,6-1-2", "");
        assertThat(errant.key()).isEqualTo("after 5-1-7 to 5-1-9, after 6-1-0 to 6-1-2");
        assertThat(errant.options()).contains("--start-position=0-1-10,5-1-7,6-1-0");
    }

    @Test
    void restoredServerDivergesAtBackupPosition() {
        MariadbErrantTransactions errant = mariadb("0-1-150,0-3-170", "0-2-160", "0-1-150");
        assertThat(errant.key()).isEqualTo("after 0-1-150 to 0-2-160");
    }

    /**
     * The domain is left in gtid_slave_pos from an old replication setup. There is nothing to export, so a rebuild must
     * not wait for it.
     */
    @Test
    void domainWithoutTransactionsIsNotErrant() {
        assertThat(mariadb("0-1-150", "0-1-150", "0-1-150,7-70-500").isEmpty()).isTrue();
        assertThat(mariadb("0-1-150", "0-1-150,0-3-155", "0-1-150,7-70-500").key())
                .isEqualTo("after 0-1-150 to 0-3-155");
    }

    @Test
    void earlierLogsAreNeededUnlessTheirGtidsAreCommon() {
        MariadbErrantTransactions errant = mariadb("0-1-103", "0-1-109", "");
        List<String> header = List.of(
                "# at 4",
                "#261121 20:57:43 server id 1  end_log_pos 299 CRC32 0x4a59bb94 \tGtid list [0-1-104,",
                "# 5-1-2]");
        assertThat(errant.previousGtids(header)).isEqualTo("0-1-104,5-1-2");
        assertThat(errant.isDisjointFrom("0-1-104,5-1-2")).isFalse();
        assertThat(errant.isDisjointFrom("0-1-103,5-1-2")).isTrue();
        assertThat(errant.isDisjointFrom("")).isTrue();
        assertThat(errant.previousGtids(List.of("# at 4"))).isNull();
    }

    @Test
    void ignoresGtidTextInsideRowData() {
        MariadbErrantTransactions errant = mariadb("0-1-103", "0-1-109", "");
        assertThat(errant.parseGtid(
                        "#261121 20:57:43 server id 1  end_log_pos 757 CRC32 0xc725db59 \tGTID 0-1-6 trans"))
                .isEqualTo("0-1-6");
        assertThat(errant.parseGtid("###   @1='\tGTID 0-1-6 trans'")).isNull();
        assertThat(errant.parseGtid("SET @@session.gtid_seq_no=4")).isNull();
    }

    @Test
    void rejectsTruncatedLog() {
        ErrantTransactionExporter.Summary summary = new ErrantTransactionExporter.Summary();
        summary.add("0", "0-1-104");
        assertThatThrownBy(() -> mariadb("0-1-103", "0-1-105", "").verifiedPositions(summary))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("only up to 0-1-104");
    }

    @Test
    void parsesMysqlbinlogOutput() throws EngineException {
        MysqlErrantTransactions errant =
                new MysqlErrantTransactions((MysqlGtidSet) ReplicationProtocol.MYSQL.parse(UUID + ":6-7:tag:1"));
        assertThat(errant.options()).contains("--include-gtids=" + UUID + ":6-7:tag:1");
        assertThat(errant.previousGtids(
                        List.of("#... Previous-GTIDs", "# " + UUID + ":1-5,", "# " + UUID + ":tag:1", "# at 158")))
                .isEqualTo(UUID + ":1-5," + UUID + ":tag:1");
        assertThat(errant.previousGtids(List.of("#... Previous-GTIDs", "# [empty]")))
                .isEmpty();
        assertThat(errant.isDisjointFrom(UUID + ":1-5")).isTrue();
        assertThat(errant.isDisjointFrom(UUID + ":1-6")).isFalse();
        assertThat(errant.parseGtid("SET @@SESSION.GTID_NEXT= '" + UUID + ":6'/*!*/;"))
                .isEqualTo(UUID + ":6");
        assertThat(errant.parseGtid("SET @@SESSION.GTID_NEXT= 'AUTOMATIC' /* added by mysqlbinlog */ /*!*/;"))
                .isNull();
        ErrantTransactionExporter.Summary summary = new ErrantTransactionExporter.Summary();
        summary.add(UUID, UUID + ":6");
        assertThatThrownBy(() -> errant.verifiedPositions(summary))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("only 1 of 3");
    }
}
