package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.client.CollectorRegistry;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.haarbiter.master.pki.CertificateAuthority;
import org.jspecify.annotations.Nullable;

/** A master that {@code init} or {@code join} has set up in a directory, and that runs in this JVM. */
final class InitializedMaster implements AutoCloseable {
    /** The ports are fixed, so each test process needs its own addresses. */
    static final String NETWORK = "127.45." + Integer.getInteger("fork", 1) + ".";

    static final Duration TIMEOUT = Duration.ofSeconds(60);

    final MasterNode node;
    final CertificateAuthority ca;
    final HostPort join;

    record SetupResult(int code, String output) {}

    /** Starts the master, and waits until it is a voter. */
    InitializedMaster(Path directory) throws Exception {
        Path file = directory.resolve("ha-master.yaml");
        MasterSettings settings = MasterSettings.read(file);
        ca = new CertificateAuthority(new MasterHost(directory).tls(), settings.clusterId(), Clock.systemUTC());
        join = Objects.requireNonNull(settings.self().join());
        node = new MasterNode(
                settings, file, null, new CollectorRegistry(), SystemdNotifier.none(), (message, cause) -> {
                    throw new AssertionError(message, cause);
                });
        node.start();
        Eventually.await("a voter", TIMEOUT)
                .until(() -> ca.files().roster().masters().containsKey(settings.name())
                        && !Files.exists(ca.initialTokenFile()));
    }

    /** Runs {@code init} or {@code join} for the master {@code mNUMBER}. The words are separated by spaces. */
    static SetupResult setUp(Path directory, int number, String words) {
        StringWriter output = new StringWriter();
        PrintWriter writer = new PrintWriter(output, true);
        String line = words + " --directory " + directory + " --name m" + number + " --address " + NETWORK + number;
        return new SetupResult(MasterSetup.run(writer, writer, line.split(" ", -1)), output.toString());
    }

    static InitializedMaster start(Path directory, int number, String words) throws Exception {
        SetupResult result = setUp(directory, number, words);
        assertThat(result.code()).as(result.output()).isZero();
        return new InitializedMaster(directory);
    }

    /** Creates a token for a group, or for masters if it is null. */
    JoinToken token(@Nullable String group, String... hosts) {
        return token(group, null, 64, hosts);
    }

    JoinToken token(@Nullable String group, @Nullable String member, long uses, String... hosts) {
        JoinToken token = JoinToken.generate(ca.pin());
        execute(new AdminCommand.CreateToken(
                group,
                member,
                group == null,
                token.id(),
                token.hash(),
                List.of(hosts),
                uses,
                600_000,
                "alice",
                "test"));
        return token;
    }

    String execute(AdminCommand command) {
        return node.loop().submitCommand(command).join().outcome().message();
    }

    /** This master's CA as it was some days ago. */
    CertificateAuthority daysAgo(int days) {
        return new CertificateAuthority(ca.files(), ca.cluster(), Clock.offset(ca.clock(), Duration.ofDays(-days)));
    }

    @Override
    public void close() {
        node.close();
    }
}
