package org.haarbiter.agent.engine.mysql.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.junit.jupiter.api.Test;

class ProblemCollectorTest {

    @Test
    void legacySourcePluginIsReportedFromMysql84() {
        SemiSyncPlugins legacy = new SemiSyncPlugins(true, true, true, false, true, true);
        ProblemCollector found = new ProblemCollector();
        legacy.checkUpgrade("8.0.33", found);
        new SemiSyncPlugins(true, true, true, false, false, true).checkUpgrade("8.4.2", found);
        assertThat(found.problems()).isEmpty();

        legacy.checkUpgrade("8.4.2", found);
        assertThat(found.problems()).extracting(Problem::code).containsExactly(ProblemCode.VERSION_MISMATCH);
    }

    @Test
    void delayedReplicaIsPromotedLastButNotBlocked() {
        ProblemCollector found = new ProblemCollector();
        found.addReplicationDelay(3_600, "STOP SLAVE");
        assertThat(found.isLastResort()).isTrue();
        assertThat(found.blockers()).isEmpty();
        assertThat(found.problems()).map(Problem::code).containsExactly(ProblemCode.DELAYED_REPLICA);
        assertThat(found.isDelayed()).isTrue();
    }

    @Test
    void galeraAndGroupReplicationAreUnsupported() {
        assertThat(clusterBlockers("wsrep_on", "ON", "wsrep_provider", "/usr/lib/galera/libgalera_smm.so"))
                .containsExactly(ProblemCode.SERVER_MODE_UNSUPPORTED);
        assertThat(clusterBlockers("group_replication_group_name", "3e11fa47-71ca-11e1-9e33-c80aa9429562"))
                .containsExactly(ProblemCode.SERVER_MODE_UNSUPPORTED);
        assertThat(clusterBlockers("wsrep_on", "ON", "wsrep_provider", "none")).isEmpty();
        assertThat(clusterBlockers("wsrep_on", "OFF", "group_replication_group_name", ""))
                .isEmpty();
    }

    @Test
    void forceRecoveryIsCriticalIfAPrimaryRejectsWrites() {
        assertThat(forceRecovery(SqlDialect.MYSQL, "OFF", "1").problems())
                .map(Problem::severity)
                .containsExactly(Severity.CRITICAL);
        assertThat(forceRecovery(SqlDialect.MARIADB, "OFF", "1").problems())
                .map(Problem::severity)
                .containsExactly(Severity.WARNING);
        assertThat(forceRecovery(SqlDialect.MARIADB, "OFF", "5").problems())
                .map(Problem::severity)
                .containsExactly(Severity.CRITICAL);
        assertThat(forceRecovery(SqlDialect.MYSQL, "ON", "1").blockers())
                .map(Problem::severity)
                .containsExactly(Severity.WARNING);
    }

    private static ProblemCollector forceRecovery(SqlDialect dialect, String readOnly, String level) {
        QueryResult variables = new QueryResult();
        variables.addRow(Arrays.asList("read_only", readOnly));
        variables.addRow(Arrays.asList("innodb_force_recovery", level));
        ProblemCollector found = new ProblemCollector();
        MysqlEligibilityChecks.checkForceRecovery(variables, dialect, found);
        return found;
    }

    private static List<ProblemCode> clusterBlockers(String... namesAndValues) {
        QueryResult variables = new QueryResult();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            variables.addRow(Arrays.asList(namesAndValues[i], namesAndValues[i + 1]));
        }
        ProblemCollector found = new ProblemCollector();
        MysqlEligibilityChecks.checkClusterMode(variables, found);
        return found.blockers().stream().map(Problem::code).toList();
    }

    @Test
    void missingSourcePluginBlocksOnlySemiSyncReplica() {
        ProblemCollector semiSync = new ProblemCollector();
        new SemiSyncPlugins(false, true, true, false, false, false).check(semiSync);
        assertThat(semiSync.blockers()).map(Problem::code).containsExactly(ProblemCode.SEMI_SYNC_PLUGIN_MISSING);
        assertThat(semiSync.problems()).isEmpty();

        ProblemCollector async = new ProblemCollector();
        new SemiSyncPlugins(false, true, false, false, false, false).check(async);
        assertThat(async.blockers()).isEmpty();
        assertThat(async.problems()).isEqualTo(semiSync.blockers());
    }
}
