package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.report.ErrantInspection;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The lines have the form in which mysqlbinlog 9.7 prints them. */
class BinlogTextParserTest {
    private static final String UUID = "7e884feb-0875-11f2-ae58-02fc00000001";
    private static final String PACKAGE =
            "ALTER USER 'debian-sys-maint'@'localhost' IDENTIFIED WITH 'auth_socket' AS 'root'";

    private static String event(String text) {
        return "# at 493\n#270104 19:31:57 server id 1  end_log_pos 674 CRC32 0x1457fa91 \t" + text + "\n";
    }

    private static String gtid(int number) {
        return event("GTID\tlast_committed=1") + "SET @@SESSION.GTID_NEXT= '" + UUID + ":" + number + "'/*!*/;\n";
    }

    private static String query(String sql) {
        return event("Query\tthread_id=6\texec_time=0") + "use `mysql`/*!*/;\nSET TIMESTAMP=1799091117/*!*/;\n" + sql
                + "\n/*!*/;\n";
    }

    private static ErrantInspection parse(String range, String output) {
        BinlogTextParser parser = new BinlogTextParser(MysqlGtidSet.parse(UUID + ":" + range));
        for (String line : output.lines().toList()) {
            if (!parser.onLine(line)) {
                break;
            }
        }
        return parser.result();
    }

    @Test
    void onlyThePackagesStatementIsHarmless() {
        ErrantInspection found = parse("1-2", gtid(1) + query("flush privileges") + gtid(2) + query(PACKAGE));
        assertThat(found.harmless()).isEqualTo(UUID + ":2");
        assertThat(found.changedData()).isFalse();
        assertThat(found.statements()).containsExactly(UUID + ":1 flush privileges", UUID + ":2 " + PACKAGE);
    }

    @ParameterizedTest
    @ValueSource(strings = {" ACCOUNT LOCK", "\nACCOUNT LOCK", ", 'app'@'%' ACCOUNT LOCK"})
    void longerStatementIsNotHarmless(String suffix) {
        ErrantInspection found = parse("1", gtid(1) + query(PACKAGE + suffix));
        assertThat(found.harmless()).isEmpty();
        assertThat(found.changedData()).isTrue();
    }

    @Test
    void rowChangesAreNamedByTable() {
        ErrantInspection found = parse(
                "1",
                gtid(1) + query("BEGIN") + event("Table_map: `a`.`t` mapped to number 110")
                        + event("Write_rows: table id 110 flags: STMT_END_F") + event("Xid = 14") + "COMMIT/*!*/;\n");
        assertThat(found.statements()).containsExactly(UUID + ":1 inserted rows into `a`.`t`");
        assertThat(found.changedData()).isTrue();
    }

    @Test
    void valuesAndPasswordsAreNotShown() {
        ErrantInspection found = parse(
                "1-2",
                gtid(1)
                        + query("CREATE USER 'u'@'%' IDENTIFIED WITH 'caching_sha2_password' AS '$A$hash'")
                        + gtid(2)
                        + query("BEGIN")
                        + query("delete from a.t\nwhere card > 4111")
                        + query("COMMIT"));
        assertThat(found.statements())
                .containsExactly(UUID + ":1 CREATE USER 'u'@'%' ...", UUID + ":2 delete from a.t ...");
    }

    @Test
    void nothingIsHarmlessIfATransactionIsMissing() {
        ErrantInspection found = parse("1-2", gtid(1) + query(PACKAGE));
        assertThat(found.failure()).isEqualTo("the binary logs do not have " + UUID + ":2");
        assertThat(found.harmless()).isEmpty();
    }
}
