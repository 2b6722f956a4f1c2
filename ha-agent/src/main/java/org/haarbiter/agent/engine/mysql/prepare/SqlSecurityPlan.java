package org.haarbiter.agent.engine.mysql.prepare;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.common.tls.TlsSettings;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificate and the {@code secure_file_priv} that an adoption gives a joined server, unless the operator has
 * chosen them, and the changes that undo this. {@link SourceVerification} makes replicas use the certificate. The
 * constructor reads certificate files; immutable.
 */
public final class SqlSecurityPlan {

    private static final Logger LOG = LoggerFactory.getLogger(SqlSecurityPlan.class);

    static final String CERTIFICATE = "ssl_cert";
    static final String CLIENT_CA = "ssl_ca";
    private static final String FILE_PRIV = "secure_file_priv";

    /**
     * No file can be below this path, and unlike a directory it cannot be missing, which would keep MariaDB from
     * starting.
     */
    private static final String NO_FILES = "/dev/null";

    /** The server adds this slash, but does not start if the option has it. */
    private static final String NO_FILES_AS_SHOWN = NO_FILES + "/";

    /** The variables of the certificate, with the arbiter's values. */
    static final NavigableMap<String, String> TLS_FILES = Collections.unmodifiableNavigableMap(new TreeMap<>(Map.of(
            CERTIFICATE,
            ServerCertificateFiles.CERTIFICATE,
            "ssl_key",
            ServerCertificateFiles.CERTIFICATE,
            CLIENT_CA,
            ServerCertificateFiles.CLIENT_CA)));

    /** The values of these variables on a MySQL server that has generated its certificate. */
    private static final Map<String, String> GENERATED_FILES =
            Map.of(CERTIFICATE, "server-cert.pem", "ssl_key", "server-key.pem", CLIENT_CA, "ca.pem");

    /**
     * Every line that {@link #configLines} can return. No value is variable, so the root helper can compare them
     * literally.
     */
    public static final List<String> POSSIBLE_LINES = lines(true, true);

    private final SqlServerState server;
    private final Map<String, String> originals;
    private final boolean providesCertificate;
    private final boolean restrictsFiles;

    /**
     * True if the channel trusts only the CA that its source has generated, and would therefore reject the source's new
     * certificate.
     */
    private final boolean pinsGeneratedCa;

    SqlSecurityPlan(SqlServerState server, SqlOriginals stored, MysqlSettings settings) {
        this.server = server;
        this.originals = stored.section(SqlOriginals.VARIABLE);
        TlsSettings tls = settings.rebuild().tls();
        boolean joined = tls != null
                && tls.directory() != null
                && settings.rebuild().commands().configureCommand() != null;
        Path data = settings.dataDirectory();
        String certificate = server.variable(CERTIFICATE);
        // MySQL has no certificate only if the operator has turned TLS off.
        boolean replaceable = server.isMysql()
                ? isGenerated(data, certificate)
                : certificate.isEmpty() && !server.variable("have_ssl").equals("NO");
        this.providesCertificate = joined
                && (settings.replicationTls().mode() == ReplicationTls.Mode.AUTOMATIC || stored.hasCertificate())
                && (usesCertificate() || replaceable);
        this.pinsGeneratedCa =
                providesCertificate && server.isMysql() && isGenerated(data, server.channel("Source_SSL_CA_File"));
        // MySQL's default already restricts files, so an empty value is the operator's.
        this.restrictsFiles = joined
                && (server.hasDefaultFilePriv()
                        || ("".equals(originals.get(FILE_PRIV))
                                && server.variable(FILE_PRIV).equals(NO_FILES_AS_SHOWN)));
    }

    private static boolean isGenerated(Path dataDirectory, String file) {
        try {
            return !file.isEmpty()
                    && CaCertificates.leaf(dataDirectory.resolve(file))
                            .getIssuerX500Principal()
                            .getName()
                            .matches("CN=MySQL_Server_.*_Auto_Generated_CA_Certificate");
        } catch (IOException | GeneralSecurityException e) {
            LOG.debug("cannot read {}, which therefore counts as the operator's", file, e);
            return false;
        }
    }

    /** True if the server has the arbiter's certificate, or gets it. */
    boolean providesCertificate() {
        return providesCertificate;
    }

    /** True if the server has the arbiter's certificate now. */
    boolean usesCertificate() {
        return server.variable(CERTIFICATE).equals(ServerCertificateFiles.CERTIFICATE);
    }

    /** The current values of what the adoption changes, by their names in {@link SqlOriginals}. */
    Map<String, String> currentValues() {
        Map<String, String> values = new TreeMap<>();
        if (providesCertificate) {
            // The server may still have the certificate of an adoption whose records are lost.
            for (String name : TLS_FILES.keySet()) {
                String standard = server.isMysql() ? GENERATED_FILES.getOrDefault(name, "") : "";
                values.put(SqlOriginals.VARIABLE + name, usesCertificate() ? standard : server.variable(name));
            }
        }
        if (restrictsFiles) {
            values.put(SqlOriginals.VARIABLE + FILE_PRIV, "");
        }
        return values;
    }

    List<String> configLines() {
        return lines(providesCertificate, restrictsFiles);
    }

    private static List<String> lines(boolean certificate, boolean filePriv) {
        List<String> lines = new ArrayList<>();
        if (certificate) {
            TLS_FILES.forEach((name, file) -> lines.add(name + "=" + file));
        }
        if (filePriv) {
            lines.add(FILE_PRIV + "=" + NO_FILES);
        }
        return List.copyOf(lines);
    }

    /** The online changes of an adoption, or of a release. */
    List<SqlStep> steps(ServerChange.Purpose purpose) {
        List<SqlStep> steps = new ArrayList<>();
        if (!server.isMysql()) {
            return steps;
        }
        if (purpose == ServerChange.Purpose.RELEASE) {
            if (mustRestore(CERTIFICATE, ServerCertificateFiles.CERTIFICATE)) {
                // Before the channels get their original options, which may require the original certificate.
                steps.add(load(originals, 1, ""));
            }
            return steps;
        }
        if (pinsGeneratedCa) {
            steps.add(new SqlStep(
                    new ServerChange(
                            "SOURCE_SSL_CA",
                            server.channel("Source_SSL_CA_File"),
                            "",
                            Method.ONLINE,
                            1,
                            "Otherwise the replica would reject the new certificate of its source."),
                    SqlStep.Precondition.NONE,
                    List.of(server.stopSql("IO_THREAD"), server.changeSourceSql("SOURCE_SSL_CA=''")),
                    server.resumeSql(true)));
        }
        if (providesCertificate && !usesCertificate()) {
            steps.add(
                    load(
                            TLS_FILES,
                            2,
                            "No replica can verify the certificate that MySQL has generated. Clients that trust only this server's"
                                    + " ca.pem can no longer connect; to keep it, set replication-tls: server-default in each agent's settings."));
        }
        return steps;
    }

    private SqlStep load(Map<String, String> files, int stage, String reason) {
        String assignments = TLS_FILES.keySet().stream()
                .map(name -> "GLOBAL " + name + "="
                        + (files.getOrDefault(name, "").isEmpty()
                                ? "NULL"
                                : SqlLiterals.quote(files.getOrDefault(name, ""))))
                .collect(Collectors.joining(", "));
        return new SqlStep(
                new ServerChange(
                        CERTIFICATE,
                        server.variable(CERTIFICATE),
                        files.getOrDefault(CERTIFICATE, ""),
                        Method.ONLINE,
                        stage,
                        reason),
                SqlStep.Precondition.NONE,
                List.of("SET " + assignments, ServerCertificateFiles.reloadSql(server.dialect())),
                List.of());
    }

    /** The changes of an adoption, or of a release, that need a restart. */
    List<ServerChange> restarts(ServerChange.Purpose purpose) {
        List<ServerChange> changes = new ArrayList<>();
        if (server.isMysql()) {
            return changes;
        }
        if (purpose == ServerChange.Purpose.RELEASE) {
            new TreeMap<>(Map.of(CERTIFICATE, ServerCertificateFiles.CERTIFICATE, FILE_PRIV, NO_FILES_AS_SHOWN))
                    .forEach((name, value) -> {
                        if (mustRestore(name, value)) {
                            changes.add(new ServerChange(name, value, "", Method.RESTART, 0, ""));
                        }
                    });
            return changes;
        }
        if (providesCertificate && !usesCertificate()) {
            changes.add(
                    new ServerChange(
                            CERTIFICATE,
                            "",
                            ServerCertificateFiles.CERTIFICATE,
                            Method.RESTART,
                            0,
                            "Replicas need a certificate to verify their source. Clients that prefer TLS will use it; none has to."));
        }
        if (restrictsFiles && server.hasDefaultFilePriv()) {
            changes.add(
                    new ServerChange(
                            FILE_PRIV,
                            "",
                            NO_FILES,
                            Method.RESTART,
                            0,
                            "Otherwise accounts with the FILE privilege can read the agent's key. SELECT INTO OUTFILE, LOAD_FILE() and LOAD DATA"
                                    + " without LOCAL stop working; if applications need them, first set secure_file_priv yourself."));
        }
        return changes;
    }

    private boolean mustRestore(String name, String arbitersValue) {
        return server.variable(name).equals(arbitersValue)
                && !originals.getOrDefault(name, arbitersValue).equals(arbitersValue);
    }
}
