package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The member service sends its password only to authenticated servers. */
@Tag("member")
class MemberTlsIT {
    private static final String HOST_PREFIX = "127.0.1.";
    private static final int PORT = 24_340;
    private static final int TIMEOUT_MILLIS = 5_000;

    @TempDir
    private Path workDir = Path.of("");

    @Test
    void passwordIsNotSentToImpostorPrimary() throws Exception {
        TestCa ca = new TestCa(workDir, "servers");
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            // The second server has a certificate for another host.
            TlsSettings tls = ca.issue("server-" + i, "RSA", "ip:" + HOST_PREFIX + (i == 1 ? 1 : 9));
            specs.add(ServerSpec.of("member-" + i, new HostPort(HOST_PREFIX + i, PORT), i, workDir)
                    .withSettings(
                            List.of("ssl_ca=" + tls.ca(), "ssl_cert=" + tls.certificate(), "ssl_key=" + tls.key())));
        }
        Path credentials = Files.createFile(
                workDir.resolve("member-credentials.yaml"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(credentials, "user: member\npassword: member-test\n");
        try (ReplicatedGroup<MysqlServer> servers = ReplicatedGroup.start(specs, MysqlServer::new)) {
            for (MysqlServer server : servers.servers()) {
                server.enableWritesManually();
                server.executeAsRoot(
                        "CREATE USER 'member'@'%' IDENTIFIED BY 'member-test'",
                        "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
            }
            CommandOutput result = CommandOutput.run(new ProcessBuilder(
                    Checkout.launcher("member"), "--config", settings(1).toString(), "schema"));
            assertThat(result.exitCode()).as(result.combined()).isZero();
            // Run in this process, because the command would retry for half a minute.
            MemberSettings impostorSettings = MemberSettings.read(settings(2));
            try (ShardStore shards = new ShardStore(impostorSettings, TIMEOUT_MILLIS)) {
                assertThatThrownBy(() ->
                                shards.ping(impostorSettings.shards().shards().get(0)))
                        .isInstanceOf(ShardException.class)
                        .hasMessageContaining("group members");
            }
        }
    }

    private Path settings(int server) throws IOException {
        return Files.writeString(
                workDir.resolve("member-" + server + ".yaml"), """
                listen: "127.0.0.1:18089"
                credentials-file: member-credentials.yaml
                ca-file: servers-ca.crt
                groups:
                  members: {writes: %s%d, port: %d, buckets: 0-4095}
                """.formatted(HOST_PREFIX, server, PORT));
    }
}
