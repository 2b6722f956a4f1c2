package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.haarbiter.agent.engine.CertificateEnd;
import org.haarbiter.link.Authorities;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Printable;
import org.haarbiter.words.Sighting;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;

/**
 * Reports a server's security weaknesses, each with its remedy. If an agent authenticates itself to the masters, its server should
 * be as careful. If agents speak in the clear, the network is trusted anyhow. The expiry of the server's certificate is always
 * reported.
 */
final class Weaknesses {
    /**
     * MySQL's queries for secure_file_priv and the source's certificate check. That setting may name another directory, or none at all,
     * which only MySQL allows.
     */
    private static final String MYSQL = "SELECT COALESCE(@@GLOBAL.secure_file_priv,'none');"
            + "SELECT SSL_VERIFY_SERVER_CERTIFICATE AS checked, HOST AS host, PORT AS port FROM performance_schema.replication_connection_configuration"
            + " WHERE CHANNEL_NAME='' AND HOST<>''";

    private static final String MARIADB = "SELECT COALESCE(@@GLOBAL.secure_file_priv,'');SHOW SLAVE STATUS";

    /** The format in which OpenSSL prints times, with two spaces before a day of one digit. */
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("MMM d HH:mm:ss yyyy z", Locale.ROOT);

    private Weaknesses() {}

    private static @Nullable String certificate(Session session, long deadlineNanos) throws SqlProblem {
        Rows status = session.run("SHOW GLOBAL STATUS LIKE 'Ssl_server_not_after'", deadlineNanos)
                .get(0);
        String said = status.isEmpty() ? "" : status.text(0, 1);
        try {
            Instant end = said.isEmpty() ? null : Instant.from(TIME.parse(said.replace("  ", " ")));
            return CertificateEnd.problem(end, Instant.now(), "renew ssl_cert, then ALTER INSTANCE RELOAD TLS");
        } catch (DateTimeParseException e) {
            return "when the server's certificate ends isn't known: Ssl_server_not_after is '" + Printable.of(said)
                    + "'";
        }
    }

    /**
     * Checks the expiry of MariaDB's certificate by its file. MariaDB reports the expiry only to TLS clients, and the agent uses no TLS
     * on the server's own host.
     */
    private static @Nullable String mariadbCertificate(Session session, long deadlineNanos) throws SqlProblem {
        Rows paths = session.run("SELECT @@global.datadir, @@global.ssl_cert", deadlineNanos)
                .get(0);
        if (paths.text(0, 1).isEmpty()) {
            return null;
        }
        try {
            return CertificateEnd.problem(
                    Authorities.firstEnd(Path.of(paths.text(0, 0)).resolve(paths.text(0, 1))),
                    Instant.now(),
                    "renew ssl_cert, then FLUSH SSL");
        } catch (IOException | GeneralSecurityException e) {
            return Sighting.NOTE
                    + "when the server's certificate ends isn't known: let the agent's user read ssl_cert ("
                    + Printable.of(e.toString()) + ")";
        }
    }

    private static Endpoint source(Rows channel, boolean mariadb) {
        return new Endpoint(channel.text(0, mariadb ? "Master_Host" : "host"), (int)
                channel.number(0, mariadb ? "Master_Port" : "port", 3_306));
    }

    static List<String> of(MysqlSettings settings, boolean mariadb, Session session, long deadlineNanos)
            throws SqlProblem {
        List<String> found = new ArrayList<>();
        String ends = mariadb ? mariadbCertificate(session, deadlineNanos) : certificate(session, deadlineNanos);
        if (ends != null) {
            found.add(ends);
        }
        boolean tries = true;
        try {
            SourceProof.of(settings.replicationTls(), mariadb);
        } catch (IOException | GeneralSecurityException e) {
            tries = false;
            found.add(
                    "the agent doesn't try whether replicas could log in at other members: let its user read replication-ca-file, "
                            + settings.replicationTls().caFile() + ", a file with certificates in PEM ("
                            + Printable.of(e.toString()) + ")");
        }
        if (settings.rebuild().tls() == null) {
            return found;
        }
        List<Rows> seen = session.run(mariadb ? MARIADB : MYSQL, deadlineNanos);
        if (seen.get(0).text(0, 0).isEmpty()) {
            found.add(
                    "accounts with the privilege FILE can read the agent's key: write secure_file_priv=/usr/share, or another"
                            + " directory that is there, into the configuration file");
        }
        ReplicationTls tls = settings.replicationTls();
        if (tls.mode() != ReplicationTls.Mode.VERIFIED) {
            found.add(
                    "replicas send their password to whoever answers (server: {replication-ca-file: FILE} in the agent's"
                            + " settings, once the servers have certificates)");
        } else if (tries
                && !seen.get(1).isEmpty()
                && seen.get(1)
                        .text(0, mariadb ? "Master_SSL_Verify_Server_Cert" : "checked")
                        .equalsIgnoreCase("No")) {
            Endpoint source = source(seen.get(1), mariadb);
            Unreached unproved = new SourceTrial(settings, source, mariadb, deadlineNanos).problem(null, false);
            if (unproved != null) {
                // The statement below would end replication.
                found.add("its source's certificate isn't checked yet, and couldn't be: " + unproved.reason());
                return found;
            }
            found.add("its source's certificate isn't checked: "
                    + (mariadb
                            ? "STOP SLAVE; CHANGE MASTER TO "
                                    + tls.always("MASTER").substring(2) + "; START SLAVE"
                            : "STOP REPLICA; CHANGE REPLICATION SOURCE TO "
                                    + tls.always("SOURCE").substring(2) + "; START REPLICA"));
        }
        return found;
    }
}
