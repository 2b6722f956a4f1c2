package org.haarbiter.agent.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.agent.formats.StateSample;
import org.haarbiter.agent.formats.StateSample.Growth;
import org.haarbiter.common.model.text.EnumLabels;

/** The markers that the core composes, and that the daemon stores for it. */
public final class CoreStateSamples {

    private CoreStateSamples() {}

    public static List<StateSample> all() {
        return Stream.of(ReplicationThreads.RECEIVER, ReplicationThreads.APPLIER, ReplicationThreads.BOTH)
                .map(CoreStateSamples::started)
                .toList();
    }

    private static StateSample started(ReplicationThreads threads) {
        String name = "replication-started";
        return new StateSample(
                name + "@" + EnumLabels.kebab(threads),
                Growth.KEYS,
                directory -> {
                    ExternalStopTracker tracker = new ExternalStopTracker();
                    tracker.onFollowStarted(threads, true);
                    tracker.update(StateSample.INSTANCE, 17);
                    new StateFile(directory, name).write(Map.of("marker", tracker.marker()));
                },
                directory -> {
                    ExternalStopTracker tracker = new ExternalStopTracker();
                    tracker.inherit(Objects.requireNonNull(new StateFile(directory, name).read())
                            .text("marker"));
                    tracker.update(StateSample.INSTANCE, 17);
                    assertThat(tracker.settled()).isEqualTo(threads);
                });
    }
}
