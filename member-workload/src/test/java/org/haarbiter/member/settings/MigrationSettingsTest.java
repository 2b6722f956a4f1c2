package org.haarbiter.member.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.function.UnaryOperator;
import org.haarbiter.common.settings.SettingsException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MigrationSettingsTest {
    @TempDir
    private Path directory = Path.of("");

    private MemberSettings read(String sample, UnaryOperator<String> edit) throws IOException {
        for (String name : List.of("member-credentials.yaml", "legacy-credentials.yaml")) {
            Path file = Files.writeString(directory.resolve(name), "user: member\npassword: x\n");
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        }
        String text = edit.apply(Files.readString(Path.of("..", "conf", "member", sample)));
        return MemberSettings.read(Files.writeString(directory.resolve(sample), text));
    }

    @ParameterizedTest
    @ValueSource(strings = {"member-migration.yaml", "member-migration-sqlserver.yaml"})
    void sampleIsValid(String sample) throws IOException {
        assertThat(read(sample, text -> text).migration()).isNotNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql://app:hunter2@db/crm", "oracle:thin:app/hunter2@db", "sqlserver://db;PWD=hunter2"})
    void rejectsPasswordInOtherUrlForms(String url) {
        assertThatThrownBy(() -> read("member-migration.yaml", text -> text.replaceFirst("postgresql:[^\"]+", url)))
                .hasMessageContaining("credentials-file")
                .hasMessageNotContaining("hunter2");
    }

    @Test
    void rejectsMissingParameterAndPasswordInUrl() {
        assertThatThrownBy(() -> read(
                        "member-migration.yaml",
                        text -> text.replace("/crm", "/crm?password=hunter2")
                                .replace("SET revision = :version", "SET revision = 1")))
                .isInstanceOf(SettingsException.class)
                .hasMessageContainingAll("update-version", "must be [:member :version]", "credentials-file")
                .hasMessageNotContaining("hunter2");
    }
}
