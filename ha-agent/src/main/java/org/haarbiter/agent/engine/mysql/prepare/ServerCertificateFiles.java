package org.haarbiter.agent.engine.mysql.prepare;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.time.Deadline;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The server's copies of the certificate, the CA and the CRL that its agent obtains from the masters. They are in the
 * data directory: it is the one place that the agent can write and that AppArmor and SELinux let the server read. A
 * rebuild keeps them, and they do not depend on the agent's installation. Thread-safe; calls block.
 */
public final class ServerCertificateFiles {

    /** The certificate and its key, relative to the data directory. */
    static final String CERTIFICATE = ".ha-arbiter-server.pem";

    /** The CA of the group's servers, relative to the data directory. */
    public static final String CA = ".ha-arbiter-ca.pem";

    /**
     * The server's {@code ssl_ca}, relative to the data directory: {@link #CA}, without which MySQL 9 does not load the
     * certificate, and the CAs that it had before, on which client certificates may depend.
     */
    static final String CLIENT_CA = ".ha-arbiter-client-ca.pem";

    private static final String CRL = ".ha-arbiter-crl.pem";

    private static final Logger LOG = LoggerFactory.getLogger(ServerCertificateFiles.class);
    private static final Duration RELOAD_TIMEOUT = Duration.ofSeconds(5);

    private final LocalServer local;
    private final Path directory;

    /** The server's ssl_ca before the adoption, which may be empty; null while no files are installed. */
    private @Nullable String originalCa;

    /** True until the server has loaded the certificate file. An earlier agent may have exited before its reload. */
    private boolean reloadPending = true;

    private @Nullable String failure;

    ServerCertificateFiles(LocalServer local, SqlOriginals stored) {
        this.local = local;
        this.directory = local.settings().dataDirectory();
        this.originalCa =
                stored.hasCertificate() ? stored.get(SqlOriginals.VARIABLE + SqlSecurityPlan.CLIENT_CA) : null;
    }

    /** The statement with which a running server reads its certificate again. Open connections are not affected. */
    static String reloadSql(SqlDialect dialect) {
        return dialect == SqlDialect.MYSQL ? "ALTER INSTANCE RELOAD TLS" : "FLUSH LOCAL SSL";
    }

    /** The settings that verify a source against these files. */
    ReplicationTls verification() {
        return new ReplicationTls(
                ReplicationTls.Mode.VERIFIED,
                directory.resolve(CA).toString(),
                directory.resolve(CRL).toString());
    }

    /**
     * True if an adoption has installed the files, which must be renewed even if the agent's settings have changed
     * since.
     */
    public synchronized boolean isInstalled() {
        return originalCa != null;
    }

    /** Writes the files, and makes {@link #maintain} keep them current. */
    synchronized void install(SqlOriginals stored) throws EngineException {
        String ca = stored.get(SqlOriginals.VARIABLE + SqlSecurityPlan.CLIENT_CA);
        try {
            copy(ca);
            originalCa = ca;
        } catch (NoSuchFileException e) {
            throw new EngineException(
                    "waiting for the server's certificate, which the agent obtains from the masters' join port within seconds of its start ("
                            + e.getFile() + " does not exist)",
                    e);
        } catch (IOException | GeneralSecurityException | SettingsException e) {
            throw new EngineException(
                    "cannot install the server's certificate in " + directory + " (" + ErrorText.of(e) + ")", e);
        }
    }

    private void copy(String serversOwnCa) throws IOException, GeneralSecurityException {
        TlsSettings tls = Objects.requireNonNull(local.settings().rebuild().tls());
        TlsDirectory source = Objects.requireNonNull(tls.directory());
        // MariaDB would not start with a damaged file.
        CaCertificates.leaf(source.databaseCertificate());
        String ca = Files.readString(source.databaseCa());
        Path own = directory.resolve(serversOwnCa);
        write(CA, ca);
        write(CRL, Files.readString(source.databaseCrl()));
        // Only certificates are copied, because the server's user chooses this path.
        reloadPending |= write(CLIENT_CA, ca + (Files.isRegularFile(own) ? Pem.encode(Pem.readCertificates(own)) : ""));
        reloadPending |= write(CERTIFICATE, Files.readString(source.databaseCertificate()));
    }

    /** Returns false if the file already has this text. */
    private boolean write(String name, String text) throws IOException {
        TlsDirectory target = new TlsDirectory(directory.toRealPath());
        Path file = target.path().resolve(name);
        if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
                && Files.size(file) == text.length()
                && Files.readString(file, StandardCharsets.ISO_8859_1).equals(text)) {
            return false;
        }
        LOG.info("changing the server: writing {}", file);
        target.write(file, text);
        return true;
    }

    /**
     * Applies renewals, and replaces files that a restore has removed or taken from another member. Call it every few
     * seconds, also while the server is stopped. A failure is logged, and retried by the next call.
     */
    public synchronized void maintain(boolean serverResponds) {
        // The tools that restore a backup need an empty directory.
        if (originalCa == null
                || !Files.isDirectory(directory.resolve("mysql"))
                || local.settings().rebuild().tls() == null
                || local.settings().rebuild().tls().directory() == null) {
            return;
        }
        try {
            copy(originalCa);
            if (reloadPending && serverResponds) {
                reload();
                reloadPending = false;
            }
            failure = null;
        } catch (IOException | GeneralSecurityException | SettingsException | MysqlException e) {
            if (!ErrorText.of(e).equals(failure)) {
                LOG.warn("cannot update the server's certificate in {}: {}", directory, ErrorText.of(e));
            }
            failure = ErrorText.of(e);
        }
    }

    private void reload() throws MysqlException {
        Deadline deadline = Deadline.after(RELOAD_TIMEOUT);
        try (MysqlConnection session = local.openSession(deadline)) {
            QueryResult used = session.run("SELECT @@global.ssl_cert", deadline).get(0);
            if (used.text(0, 0).equals(CERTIFICATE)) {
                session.run(reloadSql(local.dialect()), deadline);
            }
        }
    }

    /** Call only once neither the server nor its configuration uses the files. */
    synchronized void delete() throws EngineException {
        originalCa = null;
        failure = null;
        try {
            for (String name : List.of(CERTIFICATE, CA, CLIENT_CA, CRL)) {
                DurableFiles.delete(directory.resolve(name));
            }
        } catch (IOException e) {
            throw new EngineException(
                    "cannot delete the server's certificate in " + directory + ": " + ErrorText.of(e), e);
        }
    }
}
