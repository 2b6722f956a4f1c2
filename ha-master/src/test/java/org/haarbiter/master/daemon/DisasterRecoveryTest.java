package org.haarbiter.master.daemon;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.commands.DnsCommands;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.raft.OfflineLog;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("ci")
class DisasterRecoveryTest {
    private static final int NOBODY = 65_534;

    private final StateCodec codec = new StateCodec();

    @TempDir
    private Path directory;

    private MasterSettings settings;
    private DisasterRecovery recovery;
    private Path data;

    @BeforeEach
    void writeSettings() throws IOException {
        settings = MasterSettings.read(Files.writeString(directory.resolve("ha-master.yaml"), """
                cluster-id: test
                name: m1
                masters:
                  m1: {raft: "127.77.0.9:7101", agents: "127.0.0.1:7201", admin: "127.0.0.1:7301"}
                data-directory: master/raft
                audit-file: audit.jsonl
                """));
        data = settings.storage().dataDirectory();
        recovery =
                new DisasterRecovery(settings, "alice", new PrintStream(OutputStream.nullOutputStream(), false, UTF_8));
    }

    private Path backup(String cluster) throws IOException {
        ClusterState state = new FleetEntries.Paused("", "bob", "maintenance", 1, 0).applyTo(ClusterState.empty(), 7);
        Path file = directory.resolve(cluster + ".json");
        BackupCodec.write(file, Backup.of(FormatVersion.CURRENT, cluster, 7, 1, 0, codec.state(state)));
        return file;
    }

    @Test
    void rejectsInvalidBackupWithoutTouchingDataDirectory() throws IOException {
        String good = Files.readString(backup("test"));
        String version = "\"formatVersion\":";
        Path otherBuild = directory.resolve("other-build.json");
        BackupCodec.write(otherBuild, Backup.of(FormatVersion.CURRENT, "test", 7, 1, 0, new byte[] {'{', '}'}));
        Map<String, String> messages = Map.of(
                Files.readString(otherBuild),
                "a state that this build cannot read",
                "",
                "has no format version",
                good.substring(0, good.length() / 2),
                "incomplete or invalid",
                good + good,
                "incomplete or invalid",
                good.replace("\"sha256\"", "\"other\""),
                "incomplete or invalid",
                good.replace("\"index\":7", "\"index\":8"),
                "checksum",
                good.replace("\"state\":\"H", "\"state\":\"I"),
                "checksum",
                good.replace(version + FormatVersion.CURRENT, version + 99),
                "has format version 99",
                Files.readString(backup("other")),
                "is of cluster other");
        Path bad = directory.resolve("bad.json");
        for (Map.Entry<String, String> message : messages.entrySet()) {
            Files.writeString(bad, message.getKey());
            assertThatThrownBy(() -> recovery.restore(bad, false)).hasMessageContaining(message.getValue());
        }
        assertThatThrownBy(() -> recovery.restore(directory.resolve("missing"), false))
                .hasMessageContaining("is not a file");
        assertThat(data).doesNotExist();
    }

    @Test
    void restoreKeepsPreviousLogAndIsAuditedAboveOldIndexes() throws Exception {
        Files.writeString(Files.createDirectories(data.resolve("log")).resolve("previous"), "");
        // The lost masters ran 'hactl dns repair' after the backup.
        long repairedSerial = Objects.requireNonNull(DnsCommands.raiseSerial(
                                new AdminCommand.RaiseSerial(0, "bob", "repair"), System.currentTimeMillis() - 60_000)
                        .entry())
                .applyTo(ClusterState.empty(), 8)
                .dnsIndex();
        recovery.restore(backup("test"), false);

        try (Stream<Path> files = Files.walk(data)) {
            assertThat(files.map(Path::toString)).anyMatch(path -> path.matches(".*/replaced-[^/]*/log/previous"));
        }
        try (OfflineLog log = new OfflineLog(MasterNode.raftSettings(settings, null))) {
            OfflineLog.LastEntry end = log.read(new OfflineLog.Reader() {
                @Override
                public void onSnapshot(byte[] snapshot) throws IOException {
                    ClusterState state = codec.state(snapshot);
                    AuditEvent event = state.recentEvents().get(1);
                    assertThat(state.fleetPause()).isNotNull();
                    assertThat(event.kind()).isEqualTo("masters-restored");
                    assertThat(event.actor()).isEqualTo("alice");
                    assertThat(event.index()).isGreaterThan(100_000);
                    assertThat(state.dnsIndex())
                            .as("the zone's serial number")
                            .isGreaterThanOrEqualTo(event.index())
                            .isGreaterThan(repairedSerial);
                }

                @Override
                public void onEntry(long index, byte[] entry) {
                    throw new AssertionError("a restored log has no entries");
                }
            });
            assertThat(end.term()).isGreaterThan(100_000);
        }
    }

    @Test
    void rootRestoresAsTheDirectorysOwner() throws Exception {
        Path home = serviceUsersDirectory();
        Path backup = backup("test");
        Files.setAttribute(backup, "unix:mode", 0600);
        assertThat(runAsRoot("restore", backup.toString())).contains("Next: start this master.");
        try (Stream<Path> files = Files.walk(home)) {
            assertThat(files)
                    .hasSizeGreaterThan(5)
                    .allSatisfy(file ->
                            assertThat(Files.getAttribute(file, "unix:uid")).isEqualTo(NOBODY));
        }
    }

    @Test
    void rootFollowsNoLinkOfTheServiceUser() throws Exception {
        Path home = serviceUsersDirectory();
        Path rootsDirectory = Files.createDirectory(directory.resolve("etc"));
        Files.setAttribute(rootsDirectory, "unix:mode", 0755);
        Path victim = Files.writeString(rootsDirectory.resolve("write-probe"), "kept");
        Files.createSymbolicLink(home.resolve("raft"), rootsDirectory);
        assertThat(runAsRoot("reset")).contains("the data directory " + data + " cannot be");
        assertThat(victim).hasContent("kept");

        Files.setAttribute(home, "unix:uid", 0);
        Files.setAttribute(home, "unix:mode", 0777);
        assertThatThrownBy(recovery::reset).hasMessageContaining("other users can write it");
        assertThat(victim).hasContent("kept");
    }

    private Path serviceUsersDirectory() throws IOException {
        assumeTrue(System.getProperty("user.name").equals("root"), "needs root: it changes the owner of a file");
        Files.setAttribute(directory, "unix:mode", 0755);
        return Files.setAttribute(Files.createDirectory(directory.resolve("master")), "unix:uid", NOBODY);
    }

    /** Runs the command in its own process, which gives up root. */
    private String runAsRoot(String... arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                readableClassPath(),
                MasterMain.class.getName()));
        command.addAll(List.of(arguments));
        command.addAll(List.of("--config", directory.resolve("ha-master.yaml").toString()));
        return new String(
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .start()
                        .getInputStream()
                        .readAllBytes(),
                UTF_8);
    }

    /** A copy of the class path. The checkout and Maven's repository may be readable only by root, unlike a package. */
    private String readableClassPath() throws IOException {
        List<String> copies = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(":", -1)) {
            Path source = Path.of(entry);
            if (entry.isEmpty() || !Files.exists(source)) {
                continue;
            }
            Path copy = directory.resolve("entry" + copies.size());
            try (Stream<Path> files = Files.walk(source)) {
                for (Path file : files.toList()) {
                    Files.setAttribute(Files.copy(file, copy.resolve(source.relativize(file))), "unix:mode", 0755);
                }
            }
            copies.add(copy.toString());
        }
        return String.join(":", copies);
    }
}
