package org.haarbiter.master.report;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.TlsContext;

/**
 * Posts a report as JSON. Only a 2xx status confirms it; a redirect is not followed, because it would disclose the
 * token.
 */
record WebhookChannel(ReportSettings.Webhook settings) implements ReportChannel {
    @Override
    public String name() {
        return "webhook";
    }

    @Override
    public String server() {
        return settings.toString();
    }

    @Override
    public void send(Delivery delivery) throws IOException, InterruptedException {
        Duration timeout = Duration.ofMillis(TIMEOUT_MILLIS);
        HttpClient.Builder client =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(timeout);
        Path ca = settings.caFile();
        if (ca != null) {
            client.sslContext(TlsContext.trustingContext(ca));
        }
        HttpRequest.Builder request = HttpRequest.newBuilder(settings.url())
                .timeout(timeout)
                .header("Content-Type", "application/json")
                .header("Idempotency-Key", delivery.id())
                .POST(HttpRequest.BodyPublishers.ofByteArray(new ObjectMapper().writeValueAsBytes(delivery.report())));
        Path token = settings.tokenFile();
        if (token != null) {
            request.header("Authorization", "Bearer " + readToken(token));
        }
        // The timeout ends with the headers, so the body is not read.
        HttpResponse<InputStream> response;
        HttpClient connection = client.build();
        try {
            response = connection.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
            response.body().close();
        } catch (ConnectException e) {
            throw withMessage(e);
        } finally {
            // close() would wait for the receiver.
            connection.shutdownNow();
        }
        if (response.statusCode() / 100 != 2) {
            throw new IOException("HTTP status " + response.statusCode());
        }
    }

    /**
     * The JDK's client reports these failures as a chain of exceptions without messages, which is of no use to an
     * operator.
     */
    private static IOException withMessage(ConnectException failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof UnresolvedAddressException) {
                return new UnknownHostException("the host name does not resolve");
            } else if (cause instanceof ClosedChannelException) {
                return new ConnectException("the connection was refused, or the host is unreachable");
            }
        }
        return failure;
    }

    /** Reads a bearer token; throws {@link SettingsException} if the file is unusable. */
    static String readToken(Path file) {
        String token = OwnerOnlyFile.read(file).strip();
        if (!token.matches("[!-~]+")) {
            throw new SettingsException(file + " must contain one word of printable ASCII characters", null);
        }
        return token;
    }
}
