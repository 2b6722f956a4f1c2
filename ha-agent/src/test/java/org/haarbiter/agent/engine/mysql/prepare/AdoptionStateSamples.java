package org.haarbiter.agent.engine.mysql.prepare;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.haarbiter.agent.engine.disk.OriginalSettings;
import org.haarbiter.agent.formats.StateSample;
import org.haarbiter.agent.formats.StateSample.Growth;
import org.haarbiter.common.model.position.MariadbGtidSet;

/** The files with which an SQL server is adopted and released. */
public final class AdoptionStateSamples {

    /** Every name that the agent defines. No single server has them all. */
    private static final Map<String, String> ORIGINALS = Map.ofEntries(
            Map.entry(SqlOriginals.ROLE, "primary"),
            Map.entry(SqlOriginals.VARIABLE + "ssl_cert", "server-cert.pem"),
            Map.entry(SqlOriginals.PERSISTED + "sync_binlog", "0"),
            Map.entry(SqlOriginals.MISSING_PLUGIN + "clone", "mysql_clone.so"),
            Map.entry(SqlOriginals.CHANNEL + "USER", "repl"),
            Map.entry(SqlOriginals.SOURCE_ID, "11"),
            Map.entry(SqlOriginals.SOURCE_PASSWORD, "exämple = #1"),
            Map.entry(SqlOriginals.CHANNEL_REMOVED, "true"),
            Map.entry(SqlOriginals.ACCOUNT_REJECTED, "true"),
            Map.entry(SqlOriginals.CONFIG, SqlOriginals.CONFIG_UNKNOWN),
            Map.entry(SqlOriginals.SOURCE_CA, "ca.pem"),
            Map.entry(SqlOriginals.CLEANUP, "START REPLICA"),
            Map.entry(SqlOriginals.RESTART_VARIABLES, "max_connections=500\nwait_timeout=60"),
            Map.entry(SqlOriginals.RESTART_SQL, "START REPLICA IO_THREAD"));

    private AdoptionStateSamples() {}

    public static List<StateSample> all() {
        return List.of(
                new StateSample(
                        "original-settings@sql",
                        Growth.KEYS,
                        directory -> new OriginalSettings(directory).recordIfAbsent(ORIGINALS),
                        directory -> {
                            SqlOriginals stored = new SqlOriginals(new OriginalSettings(directory).read());
                            assertThat(stored.values()).containsAllEntriesOf(ORIGINALS);
                            assertThat(stored.wasPrimary()).isTrue();
                            assertThat(stored.hasCertificate()).isTrue();
                        }),
                new StateSample(
                        "unlogged-gtids",
                        Growth.LINES,
                        directory -> {
                            UnloggedGtids gtids = new UnloggedGtids(directory);
                            gtids.add("0-11-500");
                            gtids.add("0-12-700");
                        },
                        directory -> assertThat(new UnloggedGtids(directory))
                                .extracting("recorded.all", "recorded.latest")
                                .containsExactly(
                                        MariadbGtidSet.parse("0-11-500,0-12-700"), MariadbGtidSet.parse("0-12-700"))));
    }
}
