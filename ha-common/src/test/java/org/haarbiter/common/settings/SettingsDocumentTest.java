package org.haarbiter.common.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SettingsDocumentTest {
    private static SettingsDocument parse(String yaml) {
        return SettingsReader.text("test", yaml).document();
    }

    @Test
    void equalSettingsGiveEqualValues() {
        SettingsDocument block = parse("""
                dns:
                  zone: 'db.example'
                  name-servers:
                    ns.example.: external
                  keys:
                    - key-file: a
                      algorithm: b
                hooks: {}
                """);

        assertThat(block.values())
                .isEqualTo(Map.of(
                        "dns.zone", "db.example",
                        "dns.name-servers.\"ns.example.\"", "external",
                        "dns.keys", "[{algorithm: b, key-file: a}]"));
        assertThat(SettingsDocument.EMPTY
                        .with("dns", "{zone: db.example, keys: [{key-file: a, algorithm: b}]}")
                        .with("dns.name-servers.\"ns.example.\"", "external"))
                .isEqualTo(block)
                .isEqualTo(parse(block.toYaml()));
    }

    @Test
    void stringsReachTheirReaderUnchanged() {
        for (String text : List.of(
                "{group}-rw",
                "{group}",
                "[::1]:53",
                "null",
                "a: b # c",
                "it's \"x\\",
                "a\nb: c",
                " a",
                "*a",
                "${env:HOME}",
                "-")) {
            SettingsDocument document = SettingsDocument.EMPTY.with("a.\"OU=x y\"", text);

            String read = SettingsReader.text("test", document.toYaml())
                    .read(root -> root.section("a").string("OU=x y"));
            assertThat(read).isEqualTo(text);
            assertThat(parse(document.toYaml())).isEqualTo(document);
        }
    }

    @Test
    void changesTurnOneDocumentIntoAnother() {
        SettingsDocument first = parse("{a: 1, b: {c: 2, d: 3}, b-c: 4, e: '[x]'}");
        SettingsDocument second = parse("{a: {f: 5}, b: 6, b-c: 4, e: [x]}");

        for (List<SettingsDocument> pair : List.of(List.of(first, second), List.of(second, first))) {
            SettingsDocument changed = pair.get(0);
            for (Map.Entry<String, String> change :
                    pair.get(0).changesTo(pair.get(1)).entrySet()) {
                changed = changed.with(change.getKey(), change.getValue());
            }
            assertThat(changed).isEqualTo(pair.get(1));
        }
        assertThat(first.changesTo(second)).doesNotContainKey("b-c");
        assertThat(first.with("b", "").values()).containsOnlyKeys("a", "b-c", "e");
    }

    @Test
    void valueWithAliasesIsNotExpanded() {
        String value = "[&a x, *a, *a]";
        assertThat(SettingsDocument.EMPTY.with("key", value).values()).containsEntry("key", value);
    }

    @Test
    void rejectsMalformedInput() {
        for (String key : List.of("", "a.", "a..b", "a=b", "\"a", "a\nb", "a.".repeat(20) + "a")) {
            assertThatThrownBy(() -> SettingsDocument.EMPTY.with(key, "1"), "%s", key)
                    .isInstanceOf(SettingsException.class);
        }
        assertThatThrownBy(() -> parse("{a: 1, a: 2}")).hasMessageContaining("duplicate key");
        assertThatThrownBy(() -> parse("a: &x [*x]")).hasMessageContaining("nested too deeply");
    }
}
