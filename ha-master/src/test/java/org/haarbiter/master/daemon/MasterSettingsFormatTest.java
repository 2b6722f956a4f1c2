package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThatCode;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.common.formats.ReleasedSettings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A master accepts the settings of each release. */
class MasterSettingsFormatTest {
    @Test
    void acceptsReleasedKeys() throws IOException {
        ReleasedSettings.check("master", MasterSettings::ownKeys);
    }

    @Test
    void acceptsReleasedSharedKeys() throws IOException {
        ReleasedSettings.check("shared", MasterSettingsPageTest::shared);
    }

    @Test
    void acceptsFilesOfInitAndJoin(@TempDir Path directory) throws IOException {
        for (Path version : ReleasedFormats.all("setup")) {
            for (Path released : ReleasedFormats.list(version)) {
                Path file = Files.writeString(
                        directory.resolve("ha-master.yaml"),
                        Files.readString(released).replace("/var/lib/ha-arbiter/master", directory.toString()));
                assertThatCode(() -> MasterSettings.read(file))
                        .as(ReleasedFormats.describe(released))
                        .doesNotThrowAnyException();
            }
        }
    }
}
