package org.haarbiter.cli.inspect;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.haarbiter.agent.engine.inspect.ServerInspector;
import org.haarbiter.agent.engine.mysql.SqlInspector;
import org.haarbiter.agent.engine.redis.RedisInspector;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * The argument of {@code hactl inspect}: {@code SCHEME://[USER@]HOST[:PORT]}.
 *
 * @param scheme mysql, mariadb, redis or rediss
 * @param user empty if the URL has none
 */
public record ServerUrl(String scheme, String user, HostPort address) {
    private static final Pattern SYNTAX = Pattern.compile(
            "(mysql|mariadb|rediss?)://(?:([^:/]+)@)?([\\w.-]+|\\[[\\p{XDigit}:.]+])(?::(\\d{1,5}))?/?");

    /** Parses a URL. An error does not repeat the parts that may hold a password. */
    public static ServerUrl parse(String text) throws CliException {
        Matcher url = SYNTAX.matcher(text);
        if (!url.matches()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "URL: '" + text.replaceFirst("(?s)^(\\w+://)?.*@", "$1...@").replaceFirst("(?s)\\?.*", "?...")
                            + "' (must be SCHEME://[USER@]HOST[:PORT] with mysql, mariadb, redis or rediss, and without a"
                            + " password: use the prompt, $HA_SERVER_PASSWORD or --credentials-file)");
        }
        String port = Objects.requireNonNullElse(url.group(4), url.group(1).startsWith("redis") ? "6379" : "3306");
        try {
            return new ServerUrl(
                    url.group(1),
                    Objects.requireNonNullElse(url.group(2), ""),
                    HostPort.parse(url.group(3) + ":" + port));
        } catch (IllegalArgumentException e) {
            throw new CliException(ExitCode.USAGE, "URL: " + e.getMessage());
        }
    }

    public boolean isRedis() {
        return scheme.startsWith("redis");
    }

    /**
     * Creates the inspector for this scheme, without connecting.
     *
     * @param account with an empty password if none is needed
     * @param ca the CAs that must have issued the servers' certificates; null for the scheme's default
     * @param certificate the client certificate for Redis; null, like {@code key}, for none
     * @param timeout for each login and each query
     */
    public ServerInspector inspector(
            Credentials account, @Nullable Path ca, @Nullable Path certificate, @Nullable Path key, Duration timeout)
            throws CliException {
        try {
            if (isRedis() && ca != null && certificate != null && key != null) {
                return new RedisInspector(
                        account,
                        TlsContext.load(new TlsSettings(certificate, key, ca, true))
                                .clientContext(),
                        timeout);
            }
            if (certificate != null || key != null) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--server-cert and --server-key must be given together, with --server-ca, and only for Redis");
            }
            TrustManager[] trust = ca == null ? null : new TrustManager[] {CaCertificates.trustManager(ca)};
            if (!isRedis()) {
                return new SqlInspector(account, ca, scheme.equals("mariadb"), timeout);
            }
            SSLContext tls = null;
            if (ca != null || scheme.equals("rediss")) {
                tls = SSLContext.getInstance("TLS");
                tls.init(null, trust, null);
            }
            return new RedisInspector(account, tls, timeout);
        } catch (IOException | GeneralSecurityException e) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--server-ca: " + ca + " (must be a file with PEM certificates): " + ErrorText.of(e));
        } catch (SettingsException e) {
            throw new CliException(ExitCode.USAGE, "the TLS files cannot be used: " + e.getMessage());
        }
    }
}
