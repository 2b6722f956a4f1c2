package org.haarbiter.agent.engine.mysql.relaylog;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.agent.formats.StateSample;

/** The file that records the generation of the relay log. */
public final class RelayLogStateSamples {
    private RelayLogStateSamples() {}

    public static List<StateSample> all() {
        RelayLogGeneration generation = new RelayLogGeneration("7", StateSample.INSTANCE, "cache", true);
        return List.of(new StateSample(
                "relay-log",
                StateSample.Growth.KEYS,
                directory -> generation.write(RelayLogGeneration.file(directory)),
                directory -> assertThat(RelayLogGeneration.read(RelayLogGeneration.file(directory)))
                        .isEqualTo(generation)));
    }
}
