package org.haarbiter.agent.engine.mysql.replication;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** The error texts come from real servers (MySQL 9.7, MariaDB 10.11). */
class ApplierErrorTrackerTest {

    @Test
    void summarizesDuplicateKeyError() {
        assertThat(ApplierErrorTracker.summarize(
                        "Worker 1 failed executing transaction 'f2c1:9' at source log binlog.000002, end_log_pos 1324;"
                                + " Could not execute Write_rows event on table app.writes; Duplicate entry '901' for key"
                                + " 'writes.PRIMARY', Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's"
                                + " source log binlog.000002, end_log_pos 1324"))
                .isEqualTo("app.writes: Duplicate entry '901' for key 'writes.PRIMARY'");
        assertThat(ApplierErrorTracker.summarize(
                        "Could not execute Write_rows_v1 event on table app.writes; Duplicate entry '901'"
                                + " for key 'PRIMARY', Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's master"
                                + " log binlog.000001, end_log_pos 995"))
                .isEqualTo("app.writes: Duplicate entry '901' for key 'PRIMARY'");
    }

    @Test
    void omitsStatementText() {
        assertThat(ApplierErrorTracker.summarize(
                        "Error 'Operation CREATE USER failed for 'x'@'%'' on query. Default database: ''."
                                + " Query: 'CREATE USER 'x'@'%' IDENTIFIED BY 'Rotated-2026''"))
                .isEqualTo("Operation CREATE USER failed for 'x'@'%'");
    }
}
