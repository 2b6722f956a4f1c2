package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.master.daemon.InitializedMaster.NETWORK;
import static org.haarbiter.master.daemon.InitializedMaster.TIMEOUT;
import static org.haarbiter.master.daemon.InitializedMaster.setUp;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.haarbiter.common.join.CertificateRenewer;
import org.haarbiter.common.join.JoinClient;
import org.haarbiter.common.join.JoinRoute;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.join.JoinTransport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.pki.CertificateAuthority;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code ha-master init} and {@code ha-master join} with a directory, and the renewal of a master's certificates. */
@Tag("components")
class MasterSetupIT {
    @TempDir
    Path directory = Path.of("");

    @Test
    void invalidOptionsChangeNothing() {
        for (String option :
                List.of("--group a_b", "--site a/b", "--dns-zone a..b", "--timing slow", "--cluster-id a.b")) {
            var result = setUp(directory.resolve("m"), 11, "init " + option);
            assertThat(result.code()).isEqualTo(2);
            assertThat(result.output()).contains(option.split(" ", -1)).contains("must ");
        }
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void rerunKeepsSettingsAndCaAndPrintsAWorkingToken() throws Exception {
        try (InitializedMaster master = InitializedMaster.start(directory, 12, "init --group orders")) {
            Path file = Files.writeString(directory.resolve("ha-master.yaml"), "# edited\n", StandardOpenOption.APPEND);
            String pin = master.ca.pin();
            String output = setUp(directory, 12, "init --group carts").output();
            JoinToken token = JoinToken.parse(output.replaceFirst("(?s).*--token (\\S+).*", "$1"));
            assertThat(token.pin()).isEqualTo(pin);
            assertThat(JoinClient.connect(master.join, token).group()).isEqualTo("carts");
            assertThat(setUp(directory, 12, "init --site north").output()).contains("already set up");
            assertThat(setUp(
                                    directory,
                                    12,
                                    "join a:1 --token "
                                            + JoinToken.generate("0".repeat(40)).text())
                            .output())
                    .contains("another arbiter cluster");
            assertThat(file).content().endsWith("# edited\n");
        }
    }

    @Test
    void masterRenewsItsIntermediateAndExpiredCertificates() throws Exception {
        TlsDirectory files = setUpYearsAgo(13, 4);
        try (InitializedMaster master = new InitializedMaster(directory)) {
            Eventually.await("renewals", TIMEOUT).untilAsserted(() -> {
                for (Path file : List.of(files.certificate(), files.clientCertificate())) {
                    assertThat(Pem.readCertificates(file))
                            .hasSize(2)
                            .noneMatch(each -> CertificateRenewer.isDue(each, Instant.now()));
                }
                assertThat(master.node.problems()).isEmpty();
            });
        }
    }

    @Test
    void intermediateThatCannotBeRenewedIsReported() throws Exception {
        Files.delete(setUpYearsAgo(14, 9).path().resolve("root.key"));
        try (InitializedMaster master = new InitializedMaster(directory)) {
            Eventually.await("a problem", TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(master.node.problems()).asString().contains("its intermediate CA expires"));
        }
    }

    @Test
    void companyCaSignsTheIntermediatesAndItsOwnCertificatesStayValid() throws Exception {
        openssl("root", "");
        String byRoot = " -CA root.crt -CAkey root.key";
        for (String name : List.of("first", "second")) {
            openssl(name, byRoot + " -addext basicConstraints=critical,CA:true,pathlen:0");
            Files.writeString(
                    directory.resolve(name + ".crt"),
                    Files.readString(directory.resolve("root.crt")),
                    StandardOpenOption.APPEND);
        }
        assertThat(setUp(directory.resolve("m1"), 15, "init" + intermediate("first", "second"))
                        .output())
                .contains("does not match");
        try (InitializedMaster first = InitializedMaster.start(
                directory.resolve("m1"), 15, "init --cluster-id eu" + intermediate("first", "first"))) {
            assertThat(first.ca.rootKey()).doesNotExist();
            JoinClient.connect(first.join, first.token("orders"))
                    .enrollAgent("a", List.of(NETWORK + 21), directory.resolve("a"));
            TlsContext enrolled = TlsContext.load(new TlsDirectory(directory.resolve("a")).settings(null, null));

            openssl(
                    "b",
                    " -CA second.crt -CAkey second.key -addext basicConstraints=CA:false"
                            + " -addext subjectAltName=URI:ha-arbiter://eu/agent/orders/b");
            Path chain = Files.writeString(
                    directory.resolve("b.crt"),
                    Files.readString(directory.resolve("second.crt")),
                    StandardOpenOption.APPEND);
            assertThat(enrolled.validationError(Pem.readCertificates(chain))).isNull();
            TlsContext external = TlsContext.load(
                    new TlsSettings(chain, directory.resolve("b.key"), directory.resolve("root.crt"), true));
            assertThatThrownBy(() -> JoinTransport.of(external)
                            .call(List.of(first.join), JoinRoute.RENEW_AGENT, JoinRequest.newBuilder(), Duration.ZERO))
                    .hasMessageContaining("another CA has issued");

            Path tokenFile = Files.writeString(
                    directory.resolve("token"), first.token(null).text() + "\n");
            String join = "join " + first.join + " --token-file " + tokenFile;
            assertThat(setUp(directory.resolve("m2"), 16, join).output()).contains("allows no further CA");
            try (InitializedMaster second =
                    InitializedMaster.start(directory.resolve("m2"), 16, join + intermediate("second", "second"))) {
                assertThat(second.node.log().members()).hasSize(2);
                Eventually.await("the stored roster", TIMEOUT)
                        .until(() -> MasterSettings.read(directory.resolve("m1/ha-master.yaml"))
                                        .masters()
                                        .size()
                                == 2);
            }
        }
    }

    @Test
    void joinedMasterRecoversAloneAndStillEnrollsAgents() throws Exception {
        Path survivor = directory.resolve("m2");
        try (InitializedMaster first = InitializedMaster.start(directory.resolve("m1"), 17, "init")) {
            InitializedMaster.start(
                            survivor,
                            18,
                            "join " + first.join + " --token "
                                    + first.token(null).text())
                    .close();
        }
        new DisasterRecovery(MasterSettings.read(survivor.resolve("ha-master.yaml")), "alice", System.out)
                .recover(false);
        try (InitializedMaster second = new InitializedMaster(survivor)) {
            Eventually.await("a roster of one", TIMEOUT)
                    .until(() -> second.ca.files().roster().masters().size() == 1);
            assertThat(JoinClient.connect(second.join, second.token("orders"))
                            .enrollAgent("a", List.of(NETWORK + 22), directory.resolve("a"))
                            .masters())
                    .containsExactly(new HostPort(NETWORK + 18, 7201));
        }
    }

    private TlsDirectory setUpYearsAgo(int number, int years) throws Exception {
        assertThat(setUp(directory, number, "init --cluster-id eu").code()).isZero();
        TlsDirectory files = new MasterHost(directory).tls();
        CertificateAuthority past =
                new CertificateAuthority(files, "eu", Clock.offset(Clock.systemUTC(), Duration.ofDays(-365L * years)));
        past.createRoot();
        past.renewLocalCertificates("m" + number, List.of(NETWORK + number));
        return files;
    }

    private String intermediate(String certificate, String key) {
        return " --intermediate " + directory.resolve(certificate + ".crt") + " --intermediate-key "
                + directory.resolve(key + ".key");
    }

    private void openssl(String name, String options) throws Exception {
        String line =
                "openssl req -x509 -newkey rsa:2048 -nodes -days 900 -subj /O=Example/CN=NAME -keyout NAME.key -out NAME.crt";
        Process process = new ProcessBuilder((line.replace("NAME", name) + options).split(" ", -1))
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
    }
}
