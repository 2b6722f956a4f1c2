package org.haarbiter.master.report;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.net.ssl.SSLException;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WebhookChannelTest {
    private final ReportChannel.Delivery delivery = new ReportChannel.Delivery(
            "id",
            "report",
            0,
            new ReportView(
                    "c", "m1", 0, 1, false, 99.99, List.of(), List.of(), List.of(), List.of(), List.of(), List.of()));

    @Test
    void explainsWhyItCannotConnect() {
        assertThatThrownBy(() -> sendTo("http://127.0.0.1:1/")).hasMessageContaining("refused");
        assertThatThrownBy(() -> sendTo("http://reports.invalid/")).hasMessage("the host name does not resolve");
    }

    private void sendTo(String url) throws Exception {
        new WebhookChannel(new ReportSettings.Webhook(URI.create(url), null, null)).send(delivery);
    }

    @Test
    void sendsTheTokenOnlyToATrustedServer(@TempDir Path directory) throws Exception {
        TlsSettings tls = new TestCa(directory, "hooks").issue("server", "EC", "ip:127.0.0.1");
        JdkSslContext context = (JdkSslContext) SslContextBuilder.forServer(
                        tls.certificate().toFile(), tls.key().toFile())
                .sslProvider(SslProvider.JDK)
                .build();
        Path token = Files.writeString(directory.resolve("token"), "s3cret\n");
        Files.setPosixFilePermissions(token, PosixFilePermissions.fromString("rw-------"));
        List<String> received = new CopyOnWriteArrayList<>();
        HttpsServer server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(context.context()));
        server.createContext("/", exchange -> {
            exchange.getRequestBody().readAllBytes();
            received.add(exchange.getRequestHeaders().getFirst("Authorization"));
            exchange.sendResponseHeaders(204, -1);
            exchange.close();
        });
        server.start();
        try {
            URI url = URI.create("https://127.0.0.1:" + server.getAddress().getPort() + "/");

            assertThatThrownBy(() -> new WebhookChannel(new ReportSettings.Webhook(url, token, null)).send(delivery))
                    .isInstanceOf(SSLException.class);
            new WebhookChannel(new ReportSettings.Webhook(url, token, tls.ca())).send(delivery);

            assertThat(received).containsExactly("Bearer s3cret");
        } finally {
            server.stop(0);
        }
    }
}
