package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.lab.MysqlServer;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.link.TestAuthority;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.store.Shards;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The member service gives its password to servers that prove who they are, and to nobody else. */
@Tag("servers")
class MemberTlsIT {
    private static final String ADDRESS = "127.0.1.";
    private static final int PORT = 24_340;
    private static final int PATIENCE_MILLIS = 5_000;

    @TempDir
    private Path work = Path.of("");

    @Test
    void whoPretendsToBeAGroupsPrimaryGetsNoPassword() throws Exception {
        TestAuthority authority = new TestAuthority(work, "servers");
        List<ServerPlan> plans = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            // The second has a certificate of another host.
            TlsSettings files = authority.issue("server-" + i, "RSA", "ip:" + ADDRESS + (i == 1 ? 1 : 9));
            plans.add(ServerPlan.of("member-" + i, new Endpoint(ADDRESS + i, PORT), i, work)
                    .with(List.of(
                            "ssl_ca=" + files.ca(), "ssl_cert=" + files.certificate(), "ssl_key=" + files.key())));
        }
        Path credentials = Files.createFile(
                work.resolve("member-credentials.yaml"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(credentials, "user: member\npassword: member-test\n");
        try (ReplicatedGroup<MysqlServer> servers = ReplicatedGroup.start(plans, MysqlServer::new)) {
            for (MysqlServer server : servers.servers()) {
                server.openByHand();
                server.asRoot(
                        "CREATE USER 'member'@'%' IDENTIFIED BY 'member-test'",
                        "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
            }
            Ended right = Ended.of(new ProcessBuilder(
                    Arena.launcher("member"), "--config", settings(1).toString(), "schema"));
            assertThat(right.code()).as(right.said()).isZero();
            // In this process, since a command would try for half a minute.
            MemberSettings pretended = MemberSettings.read(settings(2));
            try (Shards shards = new Shards(pretended, PATIENCE_MILLIS)) {
                assertThatThrownBy(
                                () -> shards.check(pretended.shards().shards().get(0)))
                        .isInstanceOf(ShardException.class)
                        .hasMessageContaining("group members");
            }
        }
    }

    private Path settings(int server) throws IOException {
        return Files.writeString(work.resolve("member-" + server + ".yaml"), """
                listen: "127.0.0.1:18089"
                credentials-file: member-credentials.yaml
                ca-file: servers-ca.crt
                groups:
                  members: {writes: %s%d, port: %d, buckets: 0-4095}
                """.formatted(ADDRESS, server, PORT));
    }
}
