package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.cli.client.ClientConfig;
import org.haarbiter.cli.command.groups.GroupFile;
import org.haarbiter.cli.command.routing.EndpointFile;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.common.formats.ReleasedSettings;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.tls.TlsDirectory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** hactl accepts the files of each release. */
class CliSettingsFormatTest {
    @Test
    void acceptsReleasedKeys() throws IOException {
        ReleasedSettings.check("hactl", ClientConfig::from);
        ReleasedSettings.check("groups", GroupFile::from);
        ReleasedSettings.check("endpoint-group", EndpointFile::from);
    }

    @Test
    void acceptsFileOfInitAndJoin(@TempDir Path tls) throws IOException {
        MasterAddresses master = MasterAddresses.parse("10.0.0.1:7101", "10.0.0.1:7201", "10.0.0.1:7301", "", "", "");
        new TlsDirectory(tls)
                .update(new Roster(1, new TreeMap<>(Map.of("m1", master)), new TreeMap<>(), new TreeSet<>(), ""));
        for (Path released : ReleasedFormats.all("setup/hactl.yaml")) {
            String yaml = Files.readString(released).replace("/var/lib/ha-arbiter/master/tls", tls.toString());
            assertThatCode(() -> assertThat(SettingsReader.text("hactl.yaml", yaml)
                                    .read(ClientConfig::from)
                                    .values())
                            .containsExactly(new ClientConfig(
                                    List.of(master.admin()),
                                    tls.resolve("ca.crt"),
                                    tls.resolve("hactl.crt"),
                                    tls.resolve("hactl.key"),
                                    null)))
                    .as(ReleasedFormats.describe(released))
                    .doesNotThrowAnyException();
        }
    }
}
