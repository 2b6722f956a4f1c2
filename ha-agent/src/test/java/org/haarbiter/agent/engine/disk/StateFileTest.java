package org.haarbiter.agent.engine.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StateFileTest {
    @TempDir
    Path directory;

    @Test
    void valuesSurviveUntilDeleted() throws Exception {
        StateFile file = new StateFile(directory.resolve("state"), "record");
        assertThat(file.read()).isNull();
        file.write(Map.of("text", " a:b=c\nd", "empty", "", "number", -1, "flag", true));
        StateFile.Values values = Objects.requireNonNull(file.read());
        assertThat(values.text("text")).isEqualTo(" a:b=c\nd");
        assertThat(values.text("empty")).isEmpty();
        assertThat(values.number("number")).isEqualTo(-1);
        assertThat(values.flag("flag")).isTrue();
        file.delete();
        assertThat(file.read()).isNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "other=1\n", "number=12", "number=x\n", "\0\0\0"})
    void detectsDamage(String text) throws Exception {
        Files.writeString(directory.resolve("record"), text);
        StateFile file = new StateFile(directory, "record");
        assertThatThrownBy(() -> Objects.requireNonNull(file.read()).number("number"))
                .isInstanceOf(StateFile.DamagedException.class);
    }
}
