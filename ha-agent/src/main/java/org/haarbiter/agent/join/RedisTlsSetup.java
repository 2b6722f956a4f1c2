package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import org.haarbiter.agent.engine.redis.RedisAdminSession;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * How a join and the agent connect to a Redis server that replicates over TLS. They use the files with which the server
 * connects to its source. So every member accepts them, and the operator's renewals cover the agent.
 *
 * @param serverNames the names in the certificate that the server presents to its clients
 */
record RedisTlsSetup(TlsSettings files, CertificateNames serverNames) {

    private static final int MAX_FILE_BYTES = 1 << 20;

    /**
     * Points a session that has not logged in at the port that replicas use. Returns null if that is a plaintext port.
     */
    static @Nullable RedisTlsSetup selectPort(RedisAdminSession session, ListeningProcess process)
            throws IOException, JoinException {
        boolean tls = session.fileSetting("tls-replication").equalsIgnoreCase("yes");
        String port = session.fileSetting(tls ? "tls-port" : "port");
        boolean listens =
                process.ports().stream().anyMatch(each -> each.toString().equals(port));
        if (!tls) {
            if (port.equals("0") && !session.fileSetting("tls-port").isEmpty()) {
                throw new JoinException(
                        "The server has only a TLS port, so its configuration file must have 'tls-replication yes'.");
            }
            if (listens) {
                session.usePort(Integer.parseInt(port), null);
            }
            return null;
        }
        if (!listens) {
            throw new JoinException(
                    "The server replicates over TLS, so the tls-port in its configuration file must be one of "
                            + process.ports() + ", got '" + port + "'.");
        }
        String prefix = session.fileSetting("tls-client-cert-file").isEmpty() ? "tls-" : "tls-client-";
        TlsSettings files = new TlsSettings(
                path(session, prefix + "cert-file"),
                path(session, prefix + "key-file"),
                path(session, "tls-ca-cert-file"),
                false);
        Path serverCertificate = path(session, "tls-cert-file");
        Map<Path, String> texts = new HashMap<>();
        for (Path file :
                new LinkedHashSet<>(List.of(files.certificate(), files.key(), files.ca(), serverCertificate))) {
            texts.put(
                    file,
                    HostChanges.runAs(
                            process.user(), "head", "-c", Integer.toString(MAX_FILE_BYTES), "--", file.toString()));
        }
        if (!HostChanges.runAs(process.user(), "find", "-L", files.key().toString(), "-perm", "/007")
                .isEmpty()) {
            throw new JoinException("All users have access to the key " + files.key()
                    + ", so the agent would reject it. Run: chmod o= " + files.key());
        }
        try {
            session.usePort(Integer.parseInt(port), TlsContext.clientContext(files, texts));
            X509Certificate presented = Pem.parseCertificates(texts.getOrDefault(serverCertificate, ""))
                    .get(0);
            return new RedisTlsSetup(files, CertificateNames.of(presented));
        } catch (SettingsException e) {
            throw new JoinException("The agent cannot use the server's TLS files: " + e.getMessage(), e);
        }
    }

    private static Path path(RedisAdminSession session, String directive) throws JoinException {
        String value = session.fileSetting(directive);
        String path = value.isEmpty() || value.startsWith("/") ? value : session.fileSetting("dir") + "/" + value;
        if (!path.matches("/\\P{Cntrl}+")
                || (!value.startsWith("/") && !session.fileSetting("dir").startsWith("/"))) {
            throw new JoinException(
                    "The server replicates over TLS, so its configuration file must have an absolute path for "
                            + directive + ".");
        }
        return Path.of(path);
    }

    /** The agent's section {@code server.tls}. Redis itself verifies no host, so its certificates often name none. */
    Map<String, Object> toSettings(String host) {
        Map<String, Object> settings = new LinkedHashMap<>();
        settings.put("certificate", files.certificate().toString());
        settings.put("key", files.key().toString());
        settings.put("ca", files.ca().toString());
        settings.put("verify-host", serverNames.matchesHost(host));
        return settings;
    }
}
