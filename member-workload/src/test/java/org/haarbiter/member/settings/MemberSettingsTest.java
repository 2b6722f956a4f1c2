package org.haarbiter.member.settings;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.haarbiter.common.logging.LogFormat;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.core.Shard;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MemberSettingsTest {
    @TempDir
    private Path directory = Path.of("");

    private MemberSettings read(String text) throws IOException {
        writeCredentials("member-credentials.yaml");
        return MemberSettings.read(Files.writeString(directory.resolve("member.yaml"), text));
    }

    private void writeCredentials(String name) throws IOException {
        Path credentials = directory.resolve(name);
        Files.deleteIfExists(credentials);
        Files.createFile(
                credentials, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(credentials, "user: member\npassword: x\n");
    }

    @Test
    void sampleHasSixteenShardsInTwoGroups() throws Exception {
        MemberSettings settings = read(Files.readString(Path.of("..", "conf", "member", "member.yaml")));
        assertThat(settings.shards().shards())
                .hasSize(16)
                .contains(new Shard("members-00", "member_0"), new Shard("members-01", "member_7"));
        assertThat(settings.groups()).hasSize(2);
    }

    @Test
    void checkCommandValidatesSettingsWithoutServers() throws Exception {
        String sample = Files.readString(Path.of("..", "conf", "member", "member.yaml"));
        assertThat(read(sample + "log: {format: json}\n").log().format()).isEqualTo(LogFormat.JSON);
        Path file = directory.resolve("checked.yaml");
        Files.writeString(file, sample);
        assertThat(MemberMain.execute("check", "--config", file.toString())).isZero();
        Files.writeString(file, "");
        assertThat(MemberMain.execute("check", "--config", file.toString())).isEqualTo(2);
        Files.writeString(file, sample + "log: {format: xml}\n");
        assertThat(MemberMain.execute("check", "--config", file.toString())).isEqualTo(2);
    }

    @Test
    void seriesDefinesThousandGroups() throws Exception {
        writeCredentials("cache-credentials.yaml");
        for (String caller : List.of("orders", "marketing")) {
            writeCredentials(caller + ".token");
            Files.writeString(directory.resolve(caller + ".token"), "the-token-of-" + caller);
        }
        String sample = Files.readString(Path.of("..", "conf", "member", "member-fleet.yaml"));
        assertThatThrownBy(() -> read(sample)).hasMessageContaining("ca.crt (must be a readable file");
        MemberSettings settings = read(sample.replace("ca-file: ca.crt", ""));
        assertThat(settings.shards().shards())
                .hasSize(1_000)
                .contains(new Shard("000", "member_0"), new Shard("999", "member_0"));
        assertThat(requireNonNull(settings.groups().get("042")).writes()).hasToString("members-042-rw.db.example:3306");
        assertThat(settings.sinks()).containsExactly("stream-north", "stream-south");
        assertThat(requireNonNull(settings.stores().search()).clusters()).hasSize(3);
        assertThat(requireNonNull(settings.traffic().callers().get("marketing")).search())
                .hasToString("marketing.db.example:9200");
    }

    @Test
    void consumerOnlySettingsNeedNoGroups() throws Exception {
        MemberSettings settings = read("""
                stream: {name-servers: ["127.0.0.1:9876"], topic: orders}
                search: {index: orders-1, clusters: {north: {nodes: ["127.0.0.1:9200"]}}}
                """);
        assertThat(settings.groups()).isEmpty();
        assertThat(settings.stores().streams().get(0).topic()).isEqualTo("orders");
    }

    @Test
    void rejectsStreamsWithoutShardsAndMissingCa() {
        assertThatThrownBy(() -> read("streams: {north: {name-servers: [\"127.0.0.1:9876\"], ca-file: none.crt}}\n"))
                .hasMessageContaining("requires 'groups' or 'series'")
                .hasMessageContaining("must be a readable file with certificates");
    }

    @Test
    void rejectsUnassignedOrOverlappingBuckets() {
        String prefix = "listen: \"127.0.0.1:8080\"\ncredentials-file: member-credentials.yaml\ngroups:\n";
        assertThatThrownBy(() -> read(prefix + "  a: {writes: a-rw.example, buckets: 0-100}\n"))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("no group has bucket 101");
        assertThatThrownBy(() -> read(prefix
                        + "  a: {writes: a-rw.example, buckets: 0-4095}\n  b: {writes: b-rw.example, buckets: 7-8}\n"))
                .hasMessageContaining("7 belongs to a");
    }
}
