package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.engine.disk.OriginalSettings;
import org.haarbiter.agent.formats.StateSample;
import org.haarbiter.agent.formats.StateSample.Growth;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.PriorPosition;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.transport.AddressCache;

/** The files of the Redis engines. */
public final class RedisStateSamples {
    private static final HostPort SOURCE = new HostPort("cache2.example", 6379);

    private RedisStateSamples() {}

    public static List<StateSample> all() {
        return List.of(
                new StateSample(
                        "persistence",
                        Growth.KEYS,
                        RedisStateSamples::restartServer,
                        directory -> assertThat(new PersistenceLossEstimator(directory, () -> null))
                                .extracting("state.instance", "state.lostMillis", "state.fsyncPolicy", "state.caughtUp")
                                .containsExactly(StateSample.INSTANCE, 2_000L, "everysec", false)),
                new StateSample(
                        "aof-progress",
                        Growth.KEYS,
                        RedisStateSamples::restartServer,
                        directory -> assertThat(new AofRollbackDetector(directory, () -> null))
                                .extracting(
                                        "progress.instance",
                                        "progress.position",
                                        "progress.bytes",
                                        "progress.flushedBytes",
                                        "progress.generation",
                                        "progress.prior")
                                .containsExactly(
                                        StateSample.INSTANCE,
                                        "a1:9000",
                                        5_100L,
                                        0L,
                                        5L,
                                        new PriorPosition("a1:9000", 1_324, false))),
                new StateSample(
                        "source-address",
                        Growth.KEYS,
                        directory -> {
                            AddressCache.put(SOURCE.host(), List.of(InetAddress.getByName("10.0.0.12")));
                            new SourceNames(directory).select(SOURCE, 0);
                            Eventually.await("the file", Duration.ofSeconds(30))
                                    .until(() -> Files.exists(directory.resolve("source-address")));
                        },
                        directory -> assertThat(new SourceNames(directory).nameOf(new HostPort("10.0.0.12", 6379)))
                                .isEqualTo(SOURCE)),
                originals(SentinelHandover.Progress.SAVED),
                originals(SentinelHandover.Progress.REMOVED),
                originals(SentinelHandover.Progress.RESTORED));
    }

    /** Probes a primary, and then its next process. */
    private static void restartServer(Path directory) throws IOException {
        Files.createFile(Files.createDirectory(directory.resolve("aof")).resolve("appendonly.aof.5.base.rdb"));
        LiveSettings config = new LiveSettings(0, 10, 1, true, "", "everysec", false);
        String data = "aof_enabled:1\ndb0:keys=5,expires=0\naof_current_size:";
        PersistenceLossEstimator estimator = new PersistenceLossEstimator(directory, () -> directory);
        ServerInfo primary =
                ServerInfo.parse("role:master\nmaster_replid:a1\nmaster_repl_offset:9000\n" + data + "5000\n");
        estimator.update("earlier", primary, config, 0);
        estimator.update("earlier", primary, config, TimeUnit.MINUTES.toNanos(1));
        estimator.update(
                StateSample.INSTANCE,
                ServerInfo.parse("role:slave\nmaster_replid:b1\n" + data + "5100\n"),
                config,
                TimeUnit.MINUTES.toNanos(2));
        estimator.save();
    }

    private static StateSample originals(SentinelHandover.Progress progress) {
        SentinelMonitor monitor = new SentinelMonitor(new HostPort("10.0.0.21", 26379), "cart", Map.of("quorum", "2"));
        Map<String, String> values =
                Map.of(RedisPreparer.INSTALLED_KEY, "true", SentinelHandover.PROGRESS_KEY, progress.name());
        return new StateSample(
                "original-settings@redis-" + EnumLabels.kebab(progress),
                Growth.KEYS,
                directory -> {
                    new OriginalSettings(directory).recordIfAbsent(values);
                    new OriginalSettings(directory).recordIfAbsent(monitor.toStored());
                },
                directory -> {
                    Map<String, String> stored = new OriginalSettings(directory).read();
                    assertThat(stored).containsAllEntriesOf(values);
                    assertThat(SentinelMonitor.fromStored(stored)).containsExactly(monitor);
                });
    }
}
