package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.common.formats.ReleasedSettings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An agent accepts the settings of each release. */
class AgentSettingsFormatTest {
    @Test
    void acceptsReleasedKeys() throws IOException {
        ReleasedSettings.check("agent", AgentSettings::from);
    }

    @Test
    void acceptsFilesOfJoin(@TempDir Path joined) throws IOException {
        String credentials = "agent-credentials.yaml";
        Files.setPosixFilePermissions(
                Files.copy(ReleasedFormats.current("state/" + credentials), joined.resolve(credentials)),
                PosixFilePermissions.fromString("rw-------"));
        for (Path version : ReleasedFormats.all("setup")) {
            for (Path released : ReleasedFormats.list(version)) {
                assertThat(AgentSettings.errors(
                                Files.readString(released).replace("/etc/ha-arbiter/joined/shop", joined.toString())))
                        .as(ReleasedFormats.describe(released))
                        .isEmpty();
            }
        }
    }
}
