package org.haarbiter.master.codec;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.model.AddedInFormat;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.master.core.state.ClusterState;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests how the log treats the parts that a later format version adds. */
class AddedInFormatTest {
    enum Speed {
        SLOW,
        @AddedInFormat(3)
        FAST
    }

    record Extended(
            @Nullable String name,
            @AddedInFormat(2) @Nullable Speed speed) {}

    @AddedInFormat(4)
    record Added(String name) {}

    record Outer(List<Map<String, Object>> parts) {}

    private final StateCodec codec = new StateCodec();

    @Test
    void addedFieldIsOptionalAndOmittedWhileNull() throws IOException {
        ObjectMapper json = codec.mapper();
        String old = "{\"name\":null}";
        assertThat(json.writeValueAsString(new Extended(null, null))).isEqualTo(old);
        assertThat(json.readValue(old, Extended.class)).isEqualTo(new Extended(null, null));
        Extended full = new Extended("a", Speed.SLOW);
        assertThat(json.readValue(json.writeValueAsString(full), Extended.class))
                .isEqualTo(full);
        assertThatThrownBy(() -> json.readValue("{\"speed\":\"SLOW\"}", Extended.class))
                .hasMessageContaining("name");
    }

    @Test
    void requiredVersionIsNewestMarkInUse() {
        assertThat(RequiredFormat.of(new Extended("a", null))).isEqualTo(1);
        assertThat(RequiredFormat.of(new Extended("a", Speed.SLOW))).isEqualTo(2);
        assertThat(RequiredFormat.of(new Extended("a", Speed.FAST))).isEqualTo(3);
        assertThat(RequiredFormat.of(new Outer(List.of(Map.of(), Map.of("k", new Added("a"))))))
                .isEqualTo(4);
        assertThat(RequiredFormat.of(StateCodecTest.allEntries())).isEqualTo(FormatVersion.CURRENT);
    }

    @Test
    void stateOfLaterVersionIsRejectedByItsVersion() {
        int next = FormatVersion.CURRENT + 1;
        byte[] state = new String(codec.state(ClusterState.empty()), UTF_8)
                .replace("\"formatVersion\":0", "\"formatVersion\":" + next + ",\"added\":1")
                .getBytes(UTF_8);
        assertThatThrownBy(() -> codec.state(state)).hasMessage(FormatVersion.dataMismatch("the state", next));
    }
}
