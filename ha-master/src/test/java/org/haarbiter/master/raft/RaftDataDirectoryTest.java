package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.protocol.FormatVersion;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RaftDataDirectoryTest {
    private static final HostPort SELF = new HostPort("127.77.0.1", 7000);

    @TempDir
    Path path;

    private RaftSettings settings(String cluster, HostPort self) {
        return RaftSettings.of(cluster, self, List.of(), path);
    }

    @Test
    void sameMemberCanReopenDirectory() throws Exception {
        RaftDataDirectory.open(settings("one", SELF)).close();
        try (RaftDataDirectory reopened = RaftDataDirectory.open(settings("one", SELF))) {
            assertThat(reopened.checkDisk()).isNull();
        }
    }

    @Test
    void removesWorldPermissions() throws Exception {
        Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwxr-xr-x"));
        RaftDataDirectory.open(settings("one", SELF)).close();
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
                .isEqualTo("rwxr-x---");
    }

    @Test
    void rejectsConcurrentOpen() throws Exception {
        try (RaftDataDirectory first = RaftDataDirectory.open(settings("one", SELF))) {
            assertThat(first.checkDisk()).isNull();
            assertThatThrownBy(() -> RaftDataDirectory.open(settings("one", SELF)))
                    .isInstanceOf(RaftStartException.class)
                    .hasMessageContaining("in use by another process");
        }
    }

    @Test
    void rejectsOtherClusterOrMember() throws Exception {
        RaftDataDirectory.open(settings("one", SELF)).close();
        assertThatThrownBy(() -> RaftDataDirectory.open(settings("two", SELF)))
                .isInstanceOf(RaftStartException.class)
                .hasMessageContaining("belongs to 'cluster one,member 127.77.0.1:7000'")
                .hasMessageContaining("must be 'cluster two");
        assertThatThrownBy(() -> RaftDataDirectory.open(settings("one", new HostPort("127.77.0.1", 7001))))
                .isInstanceOf(RaftStartException.class)
                .hasMessageContaining("127.77.0.1:7001");
    }

    @Test
    void rejectsOtherFormatVersionWithoutChanges() throws Exception {
        String owner = "cluster one\nmember " + SELF + "\n";
        int next = FormatVersion.CURRENT + 1;
        Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwxr-xr-x"));
        for (Map.Entry<String, String> entry : Map.of(
                        "format " + next + "\n" + owner, "has format version " + next, owner, "has no format version")
                .entrySet()) {
            Path identity = Files.writeString(path.resolve("identity"), entry.getKey());
            assertThatThrownBy(() -> RaftDataDirectory.open(settings("one", SELF)))
                    .isInstanceOf(RaftStartException.class)
                    .hasMessageContaining(path + " " + entry.getValue() + ", but this build has format version "
                            + FormatVersion.CURRENT);
            assertThat(path.toFile().list()).containsExactly("identity");
            assertThat(Files.readString(identity)).isEqualTo(entry.getKey());
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
                    .isEqualTo("rwxr-xr-x");
        }
    }

    @Test
    void rejectsDirectoryOnceNewerFormatIsRecorded() throws Exception {
        int next = FormatVersion.CURRENT + 1;
        try (RaftDataDirectory directory = RaftDataDirectory.open(settings("one", SELF))) {
            assertThat(directory.raiseFormatVersion(FormatVersion.OLDEST, settings("one", SELF)))
                    .isFalse();
            assertThat(directory.raiseFormatVersion(next, settings("one", SELF)))
                    .isTrue();
        }
        assertThatThrownBy(() -> RaftDataDirectory.open(settings("one", SELF)))
                .hasMessageContaining("has format version " + next)
                .hasMessageContaining("cannot be rolled back");
    }

    @Test
    void rejectsLogWithoutIdentityFile() throws Exception {
        Files.createDirectories(path.resolve("log"));
        Files.writeString(path.resolve("log").resolve("CURRENT"), "x");
        assertThatThrownBy(() -> RaftDataDirectory.open(settings("one", SELF)))
                .isInstanceOf(RaftStartException.class)
                .hasMessageContaining("no file 'identity'");
    }

    @Test
    void rejectsUnwritablePath() throws Exception {
        Path file = Files.createFile(path.resolve("a-file"));
        assertThatThrownBy(() -> RaftDataDirectory.open(RaftSettings.of("one", SELF, List.of(), file.resolve("below"))))
                .isInstanceOf(RaftStartException.class)
                .hasMessageContaining("cannot be created");
    }

    @Test
    void snapshotRoundTripsAndDetectsCorruption() throws Exception {
        Path file = path.resolve("state");
        byte[] state = "the state".getBytes(java.nio.charset.StandardCharsets.UTF_8);
        SnapshotFile.write(file, state);
        assertThat(SnapshotFile.read(file)).isEqualTo(state);
        byte[] bytes = Files.readAllBytes(file);
        for (int i = 0; i < bytes.length; i++) {
            byte[] damaged = bytes.clone();
            damaged[i] ^= 1;
            Files.write(file, damaged);
            assertThatThrownBy(() -> SnapshotFile.read(file)).isInstanceOf(IOException.class);
        }
        Files.write(file, java.util.Arrays.copyOf(bytes, bytes.length - 1));
        assertThatThrownBy(() -> SnapshotFile.read(file)).isInstanceOf(IOException.class);
    }

    @Test
    void settingsReportAllErrors() {
        assertThatThrownBy(() -> RaftSettings.of("no spaces", SELF, List.of(new HostPort("127.77.0.2", 1)), path)
                        .withElection(100, 10))
                .hasMessageContaining("cluster id: 'no spaces'")
                .hasMessageContaining("must contain this node");
        assertThatThrownBy(() -> settings("one", SELF).withElection(100, 10))
                .hasMessageContaining("election-timeout-millis: 100 (must be 300 to 60000)")
                .hasMessageContaining("max-election-delay-millis: 10");
        RaftSettings defaults = settings("one", SELF);
        assertThat(defaults.electionTimeoutMillis()).isEqualTo(500);
        assertThat(defaults.maxElectionDelayMillis()).isEqualTo(300);
        assertThat(defaults.connectTimeoutMillis()).isEqualTo(50);
        assertThat(defaults.snapshotIntervalSeconds()).isEqualTo(600);
        assertThat(defaults.snapshotEveryEntries()).isEqualTo(1000);
    }

    @Test
    void descriptorExhaustionIsNotReportedAsDiskFailure() throws Exception {
        Path output = path.resolve("output");
        Process child = new ProcessBuilder(
                        "sh",
                        "-c",
                        "ulimit -n 512 && exec \"$@\"",
                        "sh",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        ProbeWithoutDescriptors.class.getName(),
                        path.resolve("data").toString())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(child.waitFor(1, TimeUnit.MINUTES)).isTrue();
        } finally {
            child.destroyForcibly();
        }
        assertThat(Files.readString(output)).contains("FileNotFoundException", "disk fault: null");
    }

    /** Opens files until that fails, and then probes the disk. Runs in a process of its own. */
    static final class ProbeWithoutDescriptors {
        private ProbeWithoutDescriptors() {}

        public static void main(String[] arguments) throws Exception {
            RaftSettings settings =
                    RaftSettings.of("one", new HostPort("127.77.0.1", 7000), List.of(), Path.of(arguments[0]));
            try (RaftDataDirectory directory = RaftDataDirectory.open(settings)) {
                List<FileInputStream> openFiles = new ArrayList<>();
                try {
                    while (openFiles.size() < 1_000) {
                        openFiles.add(new FileInputStream("/dev/null"));
                    }
                } catch (FileNotFoundException e) {
                    System.out.println(e + ", disk fault: " + directory.checkDisk());
                }
                for (FileInputStream file : openFiles) {
                    file.close();
                }
            }
        }
    }
}
