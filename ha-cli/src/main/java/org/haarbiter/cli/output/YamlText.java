package org.haarbiter.cli.output;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.snakeyaml.engine.v2.api.Dump;
import org.snakeyaml.engine.v2.api.DumpSettings;
import org.snakeyaml.engine.v2.common.FlowStyle;

/** Converts JSON and plain values to YAML. */
public final class YamlText {
    private static final int UNLIMITED_WIDTH = Integer.MAX_VALUE;

    private YamlText() {}

    /** Converts JSON to one YAML document with an explicit start marker, so that several documents form a stream. */
    public static String of(String json) throws CliException {
        Object value;
        try {
            value = new ObjectMapper().readValue(json, Object.class);
        } catch (JsonProcessingException e) {
            throw new CliException(
                    ExitCode.UNREACHABLE, "a master's response is not JSON: " + e.getOriginalMessage() + ": " + json);
        }
        return of(value);
    }

    /** Writes maps, lists and strings as one YAML document with an explicit start marker. */
    public static String of(Object value) {
        return new Dump(DumpSettings.builder()
                        .setDefaultFlowStyle(FlowStyle.BLOCK)
                        .setExplicitStart(true)
                        .setWidth(UNLIMITED_WIDTH)
                        .build())
                .dumpToString(value);
    }
}
