package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.formats.StateSample;
import org.haarbiter.agent.formats.StateSample.Growth;
import org.haarbiter.agent.state.AdoptionMarker;
import org.haarbiter.agent.state.EpochFile;
import org.haarbiter.agent.state.KillFile;
import org.haarbiter.agent.state.LastWriteFile;
import org.haarbiter.agent.state.LeaseHandoverFile;
import org.haarbiter.agent.state.MarkerFile;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.report.KillReason;
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.transport.AddressCache;

/** The files of the agent itself, its watchdog and its stop hook. */
public final class DaemonStateSamples {

    private static final long SECOND = 1_000_000_000;
    private static final long MILLIS = 1_798_761_600_000L;
    private static final String SIGNATURE = "0123456789abcdef0123456789abcdef";
    private static final EpochStamp STAMP =
            new EpochStamp(0xfedcba9876543210L, 17, 12, 0x1a2b, "db1").withSignature(SIGNATURE);
    private static final EpochStamp SWITCHING = new EpochStamp(0x5c, 18, 0, 0x3c4d, "");
    private static final EpochStamp RELEASED = STAMP.releasedAt(19, SIGNATURE);

    private static final String OWN_HOST = "localhost";

    private static final Roster ROSTER = new Roster(
            7,
            new TreeMap<>(Map.of(
                    "m1",
                    MasterAddresses.parse(
                            "10.0.0.1:7101",
                            "10.0.0.1:7201",
                            "10.0.0.1:7301",
                            "north",
                            "10.0.0.1:7601",
                            "10.0.0.1:7501"),
                    "m2",
                    MasterAddresses.parse("[fd00::2]:7101", "[fd00::2]:7201", "[fd00::2]:7301", "", "", ""))),
            new TreeMap<>(Map.of("0a1b2c3d4e5f6071", new HostPort("10.0.0.3", 7201))),
            new TreeSet<>(Set.of("8192a3b4c5d6e7f8")),
            "{group}-rw.db.example");

    private DaemonStateSamples() {}

    public static List<StateSample> all() {
        return List.of(
                new StateSample(
                        "epoch",
                        Growth.NONE,
                        directory -> new EpochFile(directory).write(STAMP),
                        directory -> assertThat(new EpochFile(directory).read()).isEqualTo(STAMP)),
                new StateSample(
                        "epoch@unsigned-without-primary",
                        Growth.NONE,
                        directory -> new EpochFile(directory).write(SWITCHING),
                        directory -> assertThat(new EpochFile(directory).read()).isEqualTo(SWITCHING)),
                new StateSample(
                        "released-epoch",
                        Growth.NONE,
                        directory -> new EpochFile(directory).writeRelease(RELEASED),
                        directory -> assertThat(new EpochFile(directory).read()).isEqualTo(RELEASED)),
                new StateSample(
                        "lease-handover",
                        Growth.NONE,
                        directory ->
                                new LeaseHandoverFile(directory, () -> 60 * SECOND).write(3 * SECOND, 2 * SECOND, 7),
                        directory -> assertThat(new LeaseHandoverFile(directory, () -> 61 * SECOND).consume(10_000))
                                .isEqualTo(new LeaseHandoverFile.Handover(1_990_000_000, 2 * SECOND, 7))),
                new StateSample(
                        "last-write",
                        Growth.KEYS,
                        directory -> {
                            LastWriteFile file = new LastWriteFile(directory, MILLIS);
                            file.update(true, false, MILLIS);
                            file.persist(0);
                        },
                        directory -> assertThat(
                                        new LastWriteFile(directory, MILLIS + 5).update(false, false, MILLIS + 5))
                                .isEqualTo(MILLIS)),
                new StateSample(
                        "server-kills",
                        Growth.NONE,
                        directory -> {
                            KillFile file = new KillFile(directory);
                            file.record(MILLIS, KillReason.FENCE_TIMEOUT, "the lease has expired");
                            Eventually.await("the file", Duration.ofSeconds(30))
                                    .until(() -> Files.exists(directory.resolve("server-kills")));
                        },
                        directory -> {
                            KillFile file = new KillFile(directory);
                            file.load();
                            assertThat(file.kills())
                                    .containsExactly(
                                            new ServerKill(MILLIS, KillReason.FENCE_TIMEOUT, "the lease has expired"));
                        }),
                marker("data-complete", MarkerFile::completeness, StateSample.INSTANCE),
                marker("data-complete@lost", MarkerFile::completeness, AgentCore.LOST),
                marker("replication-started", MarkerFile::replication, ReplicationThreads.NONE.name()),
                new StateSample(
                        "own-address",
                        Growth.KEYS,
                        directory -> {
                            OwnAddressFile.save(settings(directory));
                            // Only some hosts have further addresses for this name.
                            Path file = directory.resolve("own-address");
                            Files.writeString(file, Files.readString(file).replaceFirst("(127\\.0\\.0\\.1) .*", "$1"));
                        },
                        directory -> {
                            AddressCache.put(OWN_HOST, List.of());
                            OwnAddressFile.load(settings(directory));
                            assertThat(AddressCache.lastKnown(OWN_HOST))
                                    .containsExactly(InetAddress.getAllByName("127.0.0.1"));
                        }),
                restart(Purpose.ADOPTION, true),
                restart(Purpose.RELEASE, false),
                new StateSample(
                        ".ha-arbiter-adopted.shop.db1",
                        Growth.NONE,
                        directory -> adoption(directory).update(StateSample.INSTANCE, true, instance -> {}),
                        directory -> {
                            List<String> found = new ArrayList<>();
                            adoption(directory).update(StateSample.INSTANCE, false, found::add);
                            assertThat(found).containsExactly(StateSample.INSTANCE);
                        }));
    }

    /**
     * The key and the certificates come from a CA that no longer exists. They are random, so a writer encodes the
     * sample again.
     */
    public static List<StateSample> tlsDirectory() {
        return List.of(
                new StateSample(
                        "roster",
                        Growth.NONE,
                        directory -> new TlsDirectory(directory).update(ROSTER),
                        directory ->
                                assertThat(new TlsDirectory(directory).roster()).isEqualTo(ROSTER)),
                new StateSample(
                        "replication-password",
                        Growth.NONE,
                        directory -> account(directory).store(1_798_761_600, "example"),
                        directory -> assertThat(account(directory).current())
                                .isEqualTo(new Credentials("ha_repl_1798761600", "example"))),
                new StateSample(
                        "node.key",
                        Growth.NONE,
                        directory -> {
                            TlsDirectory files = new TlsDirectory(directory);
                            files.write(files.key(), Files.readString(ReleasedFormats.current("state/node.key")));
                            files.write(files.key(), Pem.encode(files.keyPair(files.key())));
                        },
                        directory -> {
                            TlsDirectory files = new TlsDirectory(directory);
                            assertThat(files.keyPair(files.key()).getPublic())
                                    .isEqualTo(Pem.readCertificates(ReleasedFormats.current("state/node.crt"))
                                            .get(0)
                                            .getPublicKey());
                        }),
                certificates("node.crt", TlsDirectory::certificate, directory -> {
                    CertificateNames names =
                            CertificateNames.of(Pem.readCertificates(new TlsDirectory(directory).certificate())
                                    .get(0));
                    assertThat(IdentityRules.DEFAULTS
                                    .withCluster("example")
                                    .agentOf("shop", "db1")
                                    .verify(names))
                            .isNull();
                }),
                certificates(
                        "ca.crt",
                        TlsDirectory::ca,
                        directory -> assertThat(Pem.readCertificates(new TlsDirectory(directory).ca()))
                                .hasSize(1)));
    }

    private static StateSample certificates(String name, Function<TlsDirectory, Path> file, StateSample.FileStep read) {
        return new StateSample(
                name,
                Growth.NONE,
                directory -> {
                    TlsDirectory files = new TlsDirectory(directory);
                    files.write(
                            file.apply(files),
                            Pem.encode(Pem.readCertificates(ReleasedFormats.current("state/" + name))));
                },
                read);
    }

    private static StateSample marker(String name, Function<Path, MarkerFile> file, String marker) {
        return new StateSample(
                name,
                Growth.KEYS,
                directory -> file.apply(directory).update(marker, Runnable::run),
                directory -> assertThat(file.apply(directory).read()).isEqualTo(marker));
    }

    private static StateSample restart(Purpose purpose, boolean resumeReplication) {
        PreparationRunner.Restart restart = new PreparationRunner.Restart(purpose, resumeReplication);
        return new StateSample(
                "restart-in-progress@" + EnumLabels.kebab(purpose),
                Growth.NONE,
                directory -> restart.write(PreparationRunner.Restart.file(directory)),
                directory -> assertThat(PreparationRunner.Restart.read(PreparationRunner.Restart.file(directory)))
                        .isEqualTo(restart));
    }

    private static AdoptionMarker adoption(Path directory) {
        return new AdoptionMarker("shop", "db1", () -> directory, Runnable::run, Ticker.SYSTEM);
    }

    private static ReplicationAccount account(Path directory) {
        return ReplicationAccount.managed("ha_repl", new TlsDirectory(directory));
    }

    /** The settings of a MariaDB server's agent that keeps all its files in this directory. */
    public static AgentSettings settings(Path directory) throws IOException {
        new TlsDirectory(directory).write(directory.resolve("credentials"), "{user: ha_agent, password: example}");
        return SettingsReader.text("test", """
                {group: shop, member: db1, site: north, engine: mariadb, address: "%2$s:3306", agent-address: "127.0.0.1:7401",
                 masters: ["127.0.0.1:7201"], state-directory: %1$s,
                 server: {socket: %1$s/socket, data-directory: %1$s, manage-events: true,
                          credentials-file: %1$s/credentials, replication-credentials-file: %1$s/credentials}}
                """.formatted(directory, OWN_HOST)).read(AgentSettings::from);
    }
}
