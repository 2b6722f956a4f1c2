package org.haarbiter.common.model.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.junit.jupiter.api.Test;

/**
 * Covers drift that no statement can fix, and values that a test cannot set on a real server. The engine contracts
 * cover the rest.
 */
class ConfigSnapshotTest {
    private static final String PRIMARY = "10.0.1.21:3306";

    private static List<Problem> differences(Map<String, String> replica, Map<String, String> primary) {
        return config(replica).differences(config(primary), PRIMARY);
    }

    /** Matches a problem of this code and severity whose message or remedy contains each of the values. */
    private static Consumer<Problem> problem(ProblemCode code, Severity severity, String... values) {
        return found -> {
            assertThat(found.code()).isEqualTo(code);
            assertThat(found.severity()).isEqualTo(severity);
            assertThat(found.toString()).contains(values);
        };
    }

    private static ConfigSnapshot config(Map<String, String> settings) {
        return new ConfigSnapshot("", Collections.emptySortedMap(), new TreeMap<>(settings));
    }

    @Test
    void describesRemedyForSettingsThatNeedRestart() {
        assertThat(differences(
                        Map.of("time_zone", "SYSTEM 60", "lower_case_table_names", "1"),
                        Map.of("time_zone", "SYSTEM 0", "lower_case_table_names", "0")))
                .satisfiesExactly(
                        problem(
                                ProblemCode.CONFIGURATION_DRIFT,
                                Severity.INFO,
                                "lower_case_table_names is 1, but 0 on " + PRIMARY,
                                "Initialize"),
                        problem(ProblemCode.CONFIGURATION_DRIFT, Severity.INFO, "60 minutes", "host's time zone"));
    }

    @Test
    void reportsMissingModulesAndPlugins() {
        assertThat(differences(Map.of("modules", "search"), Map.of("modules", "ReJSON,bf,search")))
                .satisfiesExactly(problem(ProblemCode.MISSING_EXTENSIONS, Severity.WARNING, ": ReJSON,bf."));
        assertThat(differences(
                        Map.of("plugins", "ARCHIVE=,caching_sha2_password="),
                        Map.of("plugins", "ARCHIVE=ha_archive.so,auth_pam=auth_pam.so,MyISAM=,ROCKSDB=ha_rocksdb.so")))
                .satisfiesExactly(problem(
                        ProblemCode.MISSING_EXTENSIONS,
                        Severity.INFO,
                        "plugin_load_add='auth_pam=auth_pam.so;ROCKSDB=ha_rocksdb.so'"));
    }

    @Test
    void ignoresDifferencesThatDoNotAffectClients() {
        assertThat(differences(
                        Map.of(
                                "time_zone", "SYSTEM 60",
                                "collation_server", "utf8mb3_bin",
                                "max_connections", "100",
                                "maxclients", "20000",
                                "require_secure_transport", "OFF",
                                "max_allowed_packet", "2000",
                                "modules", "bf,search"),
                        Map.of(
                                "time_zone", "Europe/Berlin 60",
                                "collation_server", "utf8_bin",
                                "max_connections", "200",
                                "maxclients", "10000",
                                "require_secure_transport", "ON",
                                "max_allowed_packet", "1000",
                                "modules", "search")))
                .isEmpty();
    }

    @Test
    void timeZoneRemedyUsesPrimaryValue() {
        assertThat(differences(Map.of("time_zone", "+00:00 0"), Map.of("time_zone", "SYSTEM 60")))
                .satisfiesExactly(
                        problem(ProblemCode.CONFIGURATION_DRIFT, Severity.INFO, "SET GLOBAL time_zone='SYSTEM'"));
    }

    @Test
    void driftThatRejectsClientsOrLosesWritesIsWarning() {
        assertThat(differences(
                        Map.of(
                                "autocommit", "OFF",
                                "max_user_connections", "2",
                                "max_execution_time", "0",
                                "binlog_commit_wait_usec", "100",
                                "tls_version", "TLSv1.3",
                                "timeout", "0"),
                        Map.of(
                                "autocommit", "ON",
                                "max_user_connections", "0",
                                "max_execution_time", "100",
                                "binlog_commit_wait_usec", "500",
                                "tls_version", "TLSv1.2,TLSv1.3",
                                "timeout", "60")))
                .satisfiesExactly(
                        problem(
                                ProblemCode.CONFIGURATION_DRIFT,
                                Severity.WARNING,
                                "autocommit is OFF",
                                "SET GLOBAL autocommit=ON"),
                        problem(
                                ProblemCode.CONFIGURATION_DRIFT,
                                Severity.WARNING,
                                "max_user_connections is 2",
                                "SET GLOBAL max_user_connections=0"),
                        problem(
                                ProblemCode.CONFIGURATION_DRIFT,
                                Severity.WARNING,
                                "rejects TLSv1.2,",
                                "tls_version=TLSv1.2,TLSv1.3"));
    }

    /** A replica of a full primary slightly exceeds the same limit, but would be no worse as the primary. */
    @Test
    void reportsLowerMaxmemoryAndRanksReplicaLastOnceExceeded() {
        ConfigSnapshot small = ConfigSnapshot.UNKNOWN.with(ConfigSnapshot.MAX_MEMORY, "100");
        ConfigSnapshot overLimit = small.with(ConfigSnapshot.OVER_MAX_MEMORY, "yes");
        for (String higher : List.of("101", "0")) {
            ConfigSnapshot primary = ConfigSnapshot.UNKNOWN.with(ConfigSnapshot.MAX_MEMORY, higher);
            String[] values = {"maxmemory is 100", "CONFIG SET maxmemory " + higher};
            assertThat(small.differences(primary, "one"))
                    .satisfiesExactly(problem(ProblemCode.CONFIGURATION_DRIFT, Severity.WARNING, values));
            assertThat(small.tooSmallFor(primary)).isFalse();
            assertThat(overLimit.differences(primary, "one"))
                    .satisfiesExactly(problem(ProblemCode.REPLICA_MEMORY_TOO_SMALL, Severity.WARNING, values));
            assertThat(overLimit.tooSmallFor(primary)).isTrue();
        }
        for (String notHigher : List.of("100", "99")) {
            ConfigSnapshot primary = ConfigSnapshot.UNKNOWN.with(ConfigSnapshot.MAX_MEMORY, notHigher);
            assertThat(overLimit.differences(primary, "one")).isEmpty();
            assertThat(overLimit.tooSmallFor(primary)).isFalse();
        }
        assertThat(overLimit.tooSmallFor(ConfigSnapshot.UNKNOWN)).isFalse();
    }

    private static ConfigSnapshot accounts(Map<String, String> digests) {
        return new ConfigSnapshot(
                ConfigSnapshot.sqlKind("9.7.4"), new TreeMap<>(digests), Collections.emptySortedMap());
    }

    /** Agents read accounts at different times, and some servers create and drop accounts all day. */
    @Test
    void skipsRecentlyChangedAccounts() {
        ConfigSnapshot old = accounts(Map.of("app@%", "a", "shop@%", "b"));
        ConfigSnapshot changed = accounts(Map.of("app@%", "a", "shop@%", "c", "new@%", "d"));
        assertThat(old.differences(changed, PRIMARY)).hasSize(1);
        assertThat(old.differences(changed.settledSince(old), PRIMARY)).isEmpty();
        assertThat(changed.settledSince(old).differences(old, PRIMARY)).isEmpty();
        assertThat(accounts(Map.of("shop@%", "c")).differences(changed.settledSince(old), PRIMARY))
                .satisfiesExactly(problem(ProblemCode.ACCOUNT_DRIFT, Severity.WARNING, ": app@%."));
    }

    /** Operators paste remedies, and a compromised primary's agent can report any value. */
    @Test
    void remedyIsSafeFromStatementInjection() {
        String injection = "x'; GRANT ALL ON *.* TO evil@'%'";
        for (String name : List.of("collation_server", "sql_mode", "init_connect", "time_zone", "maxmemory-policy")) {
            assertThat(differences(Map.of(name, "y"), Map.of(name, injection)))
                    .map(Problem::toString)
                    .allMatch(text -> !text.contains("SET GLOBAL") && !text.contains("CONFIG SET"));
        }
        assertThat(differences(Map.of("maxmemory-policy", "y"), Map.of("maxmemory-policy", "KEA protected-mode no")))
                .map(Problem::toString)
                .noneMatch(text -> text.contains("CONFIG SET"));
        assertThat(differences(Map.of("plugins", ""), Map.of("plugins", "a=b'; GRANT ALL")))
                .map(Problem::toString)
                .noneMatch(text -> text.contains("plugin_load_add"));
    }

    /** The values come from an agent and are not trusted. */
    @Test
    void toleratesArbitraryValues() {
        for (String name : List.of("time_zone", "max_connections", "sql_mode", "plugins", "databases", "some-other")) {
            assertThat(differences(Map.of(name, ""), Map.of(name, "x"))).hasSizeLessThanOrEqualTo(1);
            assertThat(differences(Map.of(name, "x"), Map.of(name, ""))).hasSizeLessThanOrEqualTo(1);
        }
    }
}
