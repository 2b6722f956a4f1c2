package org.haarbiter.cli.client;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocketFactory;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.api.ErrorView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * The admin API client. It tries the masters in turn and follows redirects to the leader. The token is sent only to
 * configured addresses, because any recipient could reuse it. Not thread-safe.
 */
public final class AdminClient {
    private static final int CONNECT_TIMEOUT_MILLIS = 1_500;
    private static final long NO_LEADER_GRACE_MILLIS = 3_000;
    private static final long RETRY_DELAY_MILLIS = 200;
    private static final Pattern TOKEN = Pattern.compile("[\\x21-\\x7e]{16,512}");
    private static final int MAX_RESPONSE_BYTES = 64 << 20;

    /** An HTTP response from a master. */
    public record Response(int status, String body) {}

    private static final class RequestFailedException extends Exception {
        private static final long serialVersionUID = 1L;

        /** Whether the request may have been executed despite the failure. */
        private final boolean sent;

        RequestFailedException(String message, boolean sent) {
            super(message);
            this.sent = sent;
        }
    }

    private final List<HostPort> masters;
    private final @Nullable SSLSocketFactory socketFactory;
    private final @Nullable String token;
    private final long timeoutMillis;
    private final JsonRecordReader jsonReader = new JsonRecordReader();

    /** The master that responded last; it is tried first. */
    private @Nullable HostPort lastMaster;

    /**
     * Creates the client and reads the configured TLS and token files.
     *
     * @throws CliException if a file cannot be used
     */
    AdminClient(ClientConfig config, long timeoutMillis) throws CliException {
        this.masters = config.masters();
        this.timeoutMillis = timeoutMillis;
        try {
            this.socketFactory = createSocketFactory(config);
            Path file = config.tokenFile();
            this.token = file == null ? null : OwnerOnlyFile.read(file).strip();
        } catch (SettingsException e) {
            throw new CliException(ExitCode.USAGE, String.valueOf(e.getMessage()));
        }
        if (token != null && !TOKEN.matcher(token).matches()) {
            throw new CliException(
                    ExitCode.USAGE, config.tokenFile() + ": must contain exactly one token of 16 to 512 characters");
        }
        for (HostPort master : masters) {
            if (token != null && socketFactory == null && !master.onLoopback()) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--token-file: cannot send a token to " + master + " in plain text (give --ca to use HTTPS)");
            }
        }
    }

    private static @Nullable SSLSocketFactory createSocketFactory(ClientConfig config) {
        Path ca = config.ca();
        if (ca == null) {
            return null;
        }
        Path certificate = config.certificate();
        Path key = config.key();
        TlsSettings clientTls = certificate == null || key == null ? null : new TlsSettings(certificate, key, ca, true);
        return TlsContext.trustingContext(ca, clientTls, AdminClient::rejectAgentCertificate)
                .getSocketFactory();
    }

    /**
     * Rejects an agent's certificate. With the stolen key of an agent on a master's host, an attacker could impersonate
     * that master and receive a token. Master names are configurable, so only agent names can be recognized.
     */
    private static @Nullable String rejectAgentCertificate(CertificateNames names) {
        return IdentityRules.DEFAULTS.isAnyAgent(names)
                ? "the peer is an agent, not a master (its certificate is for " + names + "): nothing was sent"
                : null;
    }

    /** Whether the connection uses TLS, which authenticates the masters. */
    public boolean isEncrypted() {
        return socketFactory != null;
    }

    /** Fetches a view, and returns its body. */
    public String get(String path) throws CliException {
        return requireSuccess(request("GET", path, ""));
    }

    /** Sends a command and returns the response: accepted (200) or rejected (409). */
    public Response post(String path, Object body) throws CliException {
        Response response = request("POST", path, toJson(body));
        if (response.status() != 200 && response.status() != 409) {
            requireSuccess(response);
        }
        return response;
    }

    public <T> T read(String body, Class<T> type) throws CliException {
        try {
            return jsonReader.read(body, type);
        } catch (IOException e) {
            throw new CliException(
                    ExitCode.REJECTED,
                    "the response is not a " + type.getSimpleName() + ": " + describe(e)
                            + " (check that --masters is the admin address of an ha-master of this version)");
        }
    }

    /** Encodes a name for use as a path segment or a query value. */
    public static String urlEncode(String name) {
        return URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
    }

    /** Serializes an API object as JSON. */
    public static String toJson(Object body) throws CliException {
        try {
            return new ObjectMapper().writeValueAsString(body);
        } catch (JsonProcessingException e) {
            throw new CliException(ExitCode.USAGE, "cannot serialize as JSON: " + e.getOriginalMessage());
        }
    }

    private static String describe(IOException e) {
        return e instanceof JsonProcessingException json ? json.getOriginalMessage() : ErrorText.of(e);
    }

    private String requireSuccess(Response response) throws CliException {
        if (response.status() == 200) {
            return response.body();
        }
        ErrorView error = parseError(response);
        int code = switch (error.error()) {
            case "not-found" -> ExitCode.NOT_FOUND;
            case "bad-request" -> ExitCode.USAGE;
            case "no-leader", "not-leader" -> ExitCode.NO_LEADER;
            case "unauthenticated", "forbidden" -> ExitCode.NOT_ALLOWED;
            case "timeout" -> ExitCode.INCOMPLETE;
            default -> ExitCode.REJECTED;
        };
        String message = code == ExitCode.NOT_ALLOWED ? "not allowed: " + error.message() : error.message();
        throw new CliException(code, message, response.body());
    }

    private ErrorView parseError(Response response) throws CliException {
        try {
            return jsonReader.read(response.body(), ErrorView.class);
        } catch (IOException e) {
            throw new CliException(
                    ExitCode.REJECTED,
                    "response " + response.status() + " is not from an ha-master: " + firstLine(response.body())
                            + " (check that --masters is the admin address of an ha-master)");
        }
    }

    /** Tries the masters in turn until the leader responds, retrying for as long as an election may take. */
    private Response request(String method, String path, String body) throws CliException {
        long start = System.nanoTime();
        long graceMillis = Math.min(timeoutMillis, NO_LEADER_GRACE_MILLIS);
        while (true) {
            Response noLeaderResponse = null;
            List<String> failures = new ArrayList<>();
            ArrayDeque<HostPort> pending = new ArrayDeque<>(masters);
            if (lastMaster != null) {
                pending.addFirst(lastMaster);
            }
            TreeSet<HostPort> tried = new TreeSet<>();
            TreeSet<HostPort> responded = new TreeSet<>();
            while (!pending.isEmpty()) {
                HostPort master = pending.removeFirst();
                if (!tried.add(master)) {
                    continue;
                }
                Response response;
                try {
                    response = exchange(master, method, path, body, remainingMillis(start));
                } catch (RequestFailedException e) {
                    failures.add(e.getMessage());
                    if (e.sent && method.equals("POST")) {
                        // A retry could execute the command twice.
                        throw new CliException(
                                ExitCode.INCOMPLETE,
                                "the command was sent, but no response arrived: " + e.getMessage()
                                        + " (check hactl status and hactl log before you retry)");
                    }
                    continue;
                }
                responded.add(master);
                if (response.status() == 307 || response.status() == 503) {
                    ErrorView error = parseError(response);
                    if (error.leader() != null) {
                        HostPort leader = parseLeader(error.leader());
                        if (token != null && !masters.contains(leader)) {
                            throw new CliException(
                                    ExitCode.NO_LEADER,
                                    master + " reports " + leader + " as the leader, which is not listed in"
                                            + " --masters, HA_MASTERS or hactl.yaml, so the token is not sent there (list"
                                            + " all admin addresses exactly as the masters advertise them)",
                                    response.body());
                        }
                        pending.addFirst(leader);
                        noLeaderResponse = response;
                        continue;
                    }
                    if (error.error().equals("no-leader")) {
                        noLeaderResponse = response;
                        continue;
                    }
                }
                lastMaster = master;
                return response;
            }
            if (noLeaderResponse == null) {
                throw new CliException(
                        ExitCode.UNREACHABLE,
                        "no master can be reached: " + String.join("; ", failures)
                                + " (check --masters and that ha-master is running; the databases keep running without it)");
            }
            if (elapsedMillis(start) + RETRY_DELAY_MILLIS >= graceMillis) {
                ErrorView error = parseError(noLeaderResponse);
                throw new CliException(
                        ExitCode.NO_LEADER,
                        (error.leader() == null
                                        ? error.message()
                                        : "the leader " + error.leader()
                                                + (responded.contains(parseLeader(error.leader()))
                                                        ? " responds, but is not acting as the leader"
                                                        : " cannot be reached"))
                                + (failures.isEmpty() ? "" : "; " + String.join("; ", failures)),
                        noLeaderResponse.body());
            }
            pause();
        }
    }

    private static void pause() throws CliException {
        try {
            Thread.sleep(RETRY_DELAY_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException(ExitCode.INCOMPLETE, "interrupted");
        }
    }

    private Response exchange(HostPort master, String method, String path, String body, int remainingMillis)
            throws RequestFailedException {
        boolean sent = false;
        try {
            HttpURLConnection connection =
                    (HttpURLConnection) URI.create((socketFactory == null ? "http://" : "https://") + master + path)
                            .toURL()
                            .openConnection(Proxy.NO_PROXY);
            if (connection instanceof HttpsURLConnection secure && socketFactory != null) {
                secure.setSSLSocketFactory(socketFactory);
            }
            if (token != null) {
                connection.setRequestProperty("Authorization", "Bearer " + token);
            }
            connection.setConnectTimeout(Math.min(CONNECT_TIMEOUT_MILLIS, remainingMillis));
            connection.setReadTimeout(remainingMillis);
            connection.setInstanceFollowRedirects(false);
            connection.setRequestMethod(method);
            connection.setRequestProperty("Accept-Encoding", "gzip");
            boolean isPost = method.equals("POST");
            byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
            if (isPost) {
                connection.setRequestProperty("X-HA-Arbiter", "1");
                connection.setRequestProperty("Content-Type", "application/json");
                connection.setDoOutput(true);
                // A fixed length also stops the JDK from silently resending the command if the connection breaks.
                connection.setFixedLengthStreamingMode(bytes.length);
            }
            connection.connect();
            if (isPost) {
                sent = true;
                try (OutputStream out = connection.getOutputStream()) {
                    out.write(bytes);
                }
            }
            int status = connection.getResponseCode();
            InputStream in = status < 400 ? connection.getInputStream() : connection.getErrorStream();
            if (in == null) {
                return new Response(status, "");
            }
            try (in;
                    InputStream plain = "gzip".equals(connection.getContentEncoding()) ? new GZIPInputStream(in) : in) {
                // Sanitize the body, because it may be printed to a terminal verbatim.
                return new Response(
                        status,
                        TextSanitizer.sanitizeLines(
                                new String(plain.readNBytes(MAX_RESPONSE_BYTES), StandardCharsets.UTF_8)));
            }
        } catch (ConnectException e) {
            throw new RequestFailedException(master + ": connection refused", false);
        } catch (SocketTimeoutException e) {
            throw new RequestFailedException(
                    master + (sent ? " did not respond within " + remainingMillis + " ms" : " does not respond"), sent);
        } catch (SSLException e) {
            throw new RequestFailedException(
                    master + ": TLS: " + ErrorText.of(e)
                            + " (check that its admin port uses TLS, that its certificate is issued by the CA in --ca and contains this address, and that"
                            + " it trusts --cert)",
                    sent);
        } catch (IOException e) {
            throw new RequestFailedException(
                    master + ": " + ErrorText.of(e)
                            + (socketFactory == null ? " (if its admin port uses TLS, give --ca)" : ""),
                    sent);
        }
    }

    private static HostPort parseLeader(String text) throws CliException {
        try {
            return HostPort.parse(text);
        } catch (IllegalArgumentException e) {
            throw new CliException(ExitCode.REJECTED, "a master reported an invalid leader address: " + e.getMessage());
        }
    }

    private int remainingMillis(long start) {
        return (int) Math.max(100, Math.min(Integer.MAX_VALUE, timeoutMillis - elapsedMillis(start)));
    }

    private static long elapsedMillis(long start) {
        return (System.nanoTime() - start) / 1_000_000;
    }

    private static String firstLine(String text) {
        String line = text.lines().findFirst().orElse("(empty)");
        return line.length() > 80 ? line.substring(0, 80) + "..." : line;
    }
}
