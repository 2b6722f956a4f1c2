package org.haarbiter.dns.zonefile;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsProviderContract;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.VerificationResult.State;
import org.haarbiter.dns.zonefile.ZoneFileSettings.Format;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The provider contract on a file, plus the handling of text around the managed block. */
abstract class ManagedFileContract extends DnsProviderContract {

    @TempDir
    protected Path directory;

    private final List<ZoneFileProvider> openProviders = new ArrayList<>();
    private Path file;
    private DnsProvider first;
    private DnsProvider second;

    protected abstract Format format();

    protected abstract String commentPrefix();

    @BeforeEach
    void setUp() {
        file = directory.resolve("names");
        first = provider(file, List.of());
        second = provider(file, List.of());
    }

    @AfterEach
    void tearDown() {
        openProviders.forEach(ZoneFileProvider::close);
    }

    protected ZoneFileProvider provider(Path path, List<String> command) {
        ZoneFileProvider provider =
                new ZoneFileProvider(new ZoneFileSettings("db.test", path, format(), null, command, 2_000, List.of()));
        openProviders.add(provider);
        return provider;
    }

    protected Path file() {
        return file;
    }

    @Override
    protected DnsProvider provider() {
        return first;
    }

    @Override
    protected DnsProvider secondProvider() {
        return second;
    }

    @Override
    protected long changeCount() {
        try {
            return Files.exists(file) ? Files.getLastModifiedTime(file).to(TimeUnit.NANOSECONDS) : 0;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    protected List<String> lines() {
        try {
            return Files.exists(file) ? Files.readAllLines(file) : List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void preservesTextOutsideBlock() throws IOException {
        Files.writeString(file, commentPrefix() + " mine\n\n" + commentPrefix() + " M\u00fcller\n");
        assertPublishes(provider(), desired(1, "10.0.0.1"));
        Files.writeString(file, Files.readString(file) + commentPrefix() + " below\n");
        assertPublishes(provider(), desired(2, "10.0.0.2"));

        assertThat(lines())
                .startsWith(commentPrefix() + " mine", "", commentPrefix() + " M\u00fcller")
                .endsWith(commentPrefix() + " below");
        assertThat(lines()).filteredOn(line -> line.contains("HA Arbiter")).hasSize(2);
        assertThat(lookup(writeName())).containsExactly("10.0.0.2");
    }

    @Test
    void eachZoneHasSeparateBlock() {
        assertPublishes(provider(), desired(1, "10.0.0.1"));
        try (ZoneFileProvider other = new ZoneFileProvider(
                new ZoneFileSettings("db.test.org", file, format(), null, List.of(), 2_000, List.of()))) {
            assertPublishes(other, desired(7, "10.0.0.7"));
            assertPublishes(provider(), desired(2, "10.0.0.2"));
            assertThat(other.readBack(desired(7, "10.0.0.7"), TIMEOUT))
                    .extracting(VerificationResult::state)
                    .containsExactly(State.MATCHES);
        }
        assertThat(lookup(writeName())).containsExactly("10.0.0.2");
    }

    @Test
    void invalidLineInBlockIsReported() throws IOException {
        assertPublishes(provider(), desired(1, "10.0.0.1"));
        Files.writeString(file, Files.readString(file).replace("10.0.0.1", "10.0.0.one"));
        assertRejected("'", "10.0.0.one", "in the managed block");

        Files.writeString(file, commentPrefix() + " END HA Arbiter db.test.\n");
        assertRejected("must have one line '" + commentPrefix() + " BEGIN HA Arbiter db.test.'");
    }

    private void assertRejected(String... fragments) throws IOException {
        String before = Files.readString(file);
        PublishOutcome outcome = provider().publish(desired(2, "10.0.0.2"), TIMEOUT);
        assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
        assertThat(outcome.detail()).startsWith(file.toString()).contains(fragments);
        assertThat(provider().readBack(desired(2, "10.0.0.2"), TIMEOUT))
                .singleElement()
                .satisfies(result -> {
                    assertThat(result.state()).isEqualTo(State.UNREACHABLE);
                    assertThat(result.detail()).contains(fragments);
                });
        assertThat(provider().warnings(desired(2, "10.0.0.2"), TIMEOUT))
                .singleElement()
                .returns(ProblemCode.DNS_CHECK_FAILED, Problem::code)
                .asString()
                .contains(fragments);
        assertThat(Files.readString(file)).isEqualTo(before);
    }

    @Test
    void missingDirectoryIsReported() {
        ZoneFileProvider provider = provider(directory.resolve("none").resolve("names"), List.of());
        PublishOutcome outcome = provider.publish(desired(1, "10.0.0.1"), TIMEOUT);
        assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
        assertThat(outcome.detail()).contains("directory does not exist");
        assertThat(provider.warnings(desired(1, "10.0.0.1"), TIMEOUT))
                .singleElement()
                .returns(ProblemCode.DNS_CHECK_FAILED, Problem::code)
                .asString()
                .contains("directory does not exist");
    }

    @Test
    void preservesSymlinkAndPermissionsWithoutTempFiles() throws IOException {
        Path real = Files.createDirectory(directory.resolve("elsewhere")).resolve("real");
        Files.createFile(real, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-r-----")));
        Files.createSymbolicLink(file, real);
        assertPublishes(provider(), desired(1, "10.0.0.1"));

        assertThat(Files.isSymbolicLink(file)).isTrue();
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(real)))
                .isEqualTo("rw-r-----");
        assertThat(lookup(writeName())).containsExactly("10.0.0.1");
        try (Stream<Path> remaining = Files.list(real.getParent())) {
            assertThat(remaining.map(path -> String.valueOf(path.getFileName())))
                    .containsOnly("real", ".real.lock");
        }
    }

    @Test
    void newFileIsWorldReadable() throws IOException {
        assertPublishes(provider(), desired(1, "10.0.0.1"));
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-r--r--");
    }

    @Test
    void reloadCommandRunsOnlyAfterChange() throws IOException {
        Path runs = directory.resolve("runs");
        ZoneFileProvider reloading = provider(file, List.of("sh", "-c", "wc -l < " + file + " >> " + runs));
        assertPublishes(reloading, desired(1, "10.0.0.1"));
        assertPublishes(reloading, desired(1, "10.0.0.1"));
        assertThat(Files.readAllLines(runs)).hasSize(1);
        assertPublishes(reloading, desired(2, "10.0.0.1"));
        assertThat(Files.readAllLines(runs)).hasSize(2);
        assertThat(reloading.warnings(desired(2, "10.0.0.1"), TIMEOUT)).isEmpty();
    }

    @Test
    void failedReloadIsReportedAndRetried() throws IOException {
        Path ready = directory.resolve("ready");
        ZoneFileProvider reloading =
                provider(file, List.of("sh", "-c", "echo permission denied >&2; test -e " + ready));
        PublishOutcome outcome = reloading.publish(desired(1, "10.0.0.1"), TIMEOUT);
        assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
        assertThat(outcome.detail())
                .contains("was written", "exited with code 1: permission denied", "will be retried");
        assertThat(lookup(writeName())).containsExactly("10.0.0.1");
        Files.createFile(ready);
        assertPublishes(reloading, desired(1, "10.0.0.1"));
    }

    @Test
    void hungReloadCommandIsKilled() {
        ZoneFileProvider reloading = provider(file, List.of("sh", "-c", "sleep 600; true"));
        long before = countSleepProcesses();
        PublishOutcome outcome = reloading.publish(desired(1, "10.0.0.1"), TIMEOUT);
        assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
        assertThat(outcome.detail()).contains("timed out after 2000 ms and was killed");
        // A killed process disappears asynchronously.
        Eventually.await("the reload command has exited", Duration.ofSeconds(30))
                .pollInterval(Duration.ofMillis(50))
                .until(() -> countSleepProcesses() == before);
    }

    private static long countSleepProcesses() {
        return ProcessHandle.current()
                .descendants()
                .filter(process -> process.info().command().orElse("").endsWith("sleep") && process.isAlive())
                .count();
    }

    @Test
    void warnsAboutMissingReloadCommand() {
        assertThat(provider(file, List.of("no-such-program")).warnings(desired(1, "10.0.0.1"), TIMEOUT))
                .singleElement()
                .returns(ProblemCode.DNS_CHECK_FAILED, Problem::code)
                .asString()
                .contains("reload-command: 'no-such-program' (must be an executable in PATH");
    }

    @Test
    void waitsForLockHeldByOtherProcess() throws Exception {
        assertPublishes(provider(), desired(1, "10.0.0.1"));
        Process holder = new ProcessBuilder(
                        ProcessHandle.current().info().command().orElseThrow(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        LockHolder.class.getName(),
                        directory.resolve(".names.lock").toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try {
            assertThat(holder.getInputStream().read()).isEqualTo('h');
            PublishOutcome outcome = provider().publish(desired(2, "10.0.0.2"), Duration.ofMillis(200));
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("another process is still writing it");
            assertThat(lookup(writeName())).containsExactly("10.0.0.1");
        } finally {
            holder.getOutputStream().close();
            holder.waitFor();
        }
        assertPublishes(provider(), desired(2, "10.0.0.2"));
    }

    @Test
    void closedProviderWritesNothing() {
        first.close();
        DesiredRecords desired = desired(1, "10.0.0.1");
        assertThat(first.publish(desired, TIMEOUT).result()).isEqualTo(Result.UNKNOWN);
        assertThat(first.readBack(desired, TIMEOUT))
                .extracting(VerificationResult::state)
                .containsExactly(State.UNREACHABLE);
        assertThat(file).doesNotExist();
    }
}
