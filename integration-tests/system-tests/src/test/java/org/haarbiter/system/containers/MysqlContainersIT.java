package org.haarbiter.system.containers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.testkit.cluster.ComposeStack.TIMEOUT;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.HttpsURLConnection;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ComposeStack;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** MySQL with sidecar agents, and the Compose tutorial. */
@Tag("containers")
class MysqlContainersIT extends SidecarContract {
    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("mysql-containers");

    MysqlContainersIT() {
        super(Engine.MYSQL, RESOURCES);
    }

    /**
     * Runs first, while mysql-1 is the primary. Grafana is left out, because Debian has no package for a stand-in
     * image.
     */
    @Order(1)
    @Test
    void tutorialWorksAsWritten() throws IOException {
        List<String> up = new ArrayList<>(List.of("up", "--detach"));
        stack().compose("config", "--services")
                .lines()
                .filter(service -> !service.equals("grafana"))
                .forEach(up::add);
        stack().compose(up.toArray(String[]::new));
        stack().api().awaitRecovered("redis", ComposeStack.MEMBERS, TIMEOUT);
        assertThat(get("https://" + ComposeStack.CONSOLE + "/")).contains("HA Arbiter");
        assertThatThrownBy(() -> get("https://" + ComposeStack.CONSOLE + "/v1/status"))
                .as("a local user without the token")
                .hasMessageContaining("401");
        Polling.await("Prometheus scrapes three masters and six agents", TIMEOUT)
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(() -> get("http://" + ComposeStack.PROMETHEUS + "/api/v1/query?query=sum(up)")
                        .contains("\"9\""));

        StringBuilder output = new StringBuilder();
        for (String line : Files.readAllLines(Checkout.root().resolve("docs/tutorials/docker-compose.md"))) {
            if (line.strip().matches("docker compose (run|kill|start) .*")) {
                output.append(stack().shell(line.strip()));
                // The time that a user needs to type the next command.
                if (line.contains(" kill ")) {
                    String killed = line.strip().split(" ", -1)[3];
                    stack().api()
                            .await(
                                    killed.split("-", -1)[0],
                                    "has replaced " + killed,
                                    TIMEOUT,
                                    group -> group.phase().equals("steady")
                                            && !group.primary().equals(killed)
                                            && group.dns().state().equals("current"));
                }
            }
        }

        assertThat(output)
                .containsPattern("before +\\| mysql-1")
                .containsPattern("after +\\| mysql-[23]")
                .contains("PRIMARY_DEAD", "hello");
        endCooldown();
        String primary = stack().awaitRecovered();
        stack().promoteFirstPrimary();
        assertThat(stack().awaitRecovered()).as("after another 'up'").isEqualTo(primary);

        up.removeIf(service -> !service.startsWith("redis-"));
        up.add(0, "kill");
        stack().compose(up.toArray(String[]::new));
    }

    @ParameterizedTest
    @ValueSource(strings = {"master", "agent", "cli"})
    void imageContainsLicence(String component) throws IOException {
        String image = System.getenv("HA_IMAGE_PREFIX") + component;
        String licence = ComposeStack.docker(
                "run", "--rm", "--network=none", "--entrypoint=cat", image, "/usr/share/doc/ha-arbiter/copyright");
        assertThat(licence.strip())
                .isEqualTo(Files.readString(Checkout.root().resolve("LICENSE")).strip());
    }

    private String get(String url) throws IOException {
        URLConnection connection = URI.create(url).toURL().openConnection();
        // Only a browser is led from / to the console.
        connection.setRequestProperty("Accept", "text/html, */*");
        if (connection instanceof HttpsURLConnection https) {
            https.setSSLSocketFactory(stack().sockets());
        }
        try (InputStream body = connection.getInputStream()) {
            return new String(body.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
