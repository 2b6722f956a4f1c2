package org.haarbiter.common.model.text;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class TextSanitizerTest {
    @Test
    void replacesControlAndFormatCharacters() {
        assertThat(TextSanitizer.sanitize("\u001b[2J\u001b[Hall is well\nyes")).isEqualTo("?[2J?[Hall is well?yes");
        assertThat(TextSanitizer.sanitize("\u009b31m, \u202egnorw")).isEqualTo("?31m, ?gnorw");
        assertThat(TextSanitizer.sanitize("Größe 5 µs, 数据")).isEqualTo("Größe 5 µs, 数据");
    }
}
