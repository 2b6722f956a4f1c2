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
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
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

    private static @Nullable Problem certificate(Session session, long deadlineNanos) throws SqlProblem {
        Rows status = session.run("SHOW GLOBAL STATUS LIKE 'Ssl_server_not_after'", deadlineNanos)
                .get(0);
        String said = status.isEmpty() ? "" : status.text(0, 1);
        try {
            Instant end = said.isEmpty() ? null : Instant.from(TIME.parse(said.replace("  ", " ")));
            return CertificateEnd.problem(end, Instant.now(), "Renew ssl_cert, then run: ALTER INSTANCE RELOAD TLS");
        } catch (DateTimeParseException e) {
            return Problem.warning(
                    ProblemCode.SERVER_QUERY_FAILED,
                    "The expiry of the server's certificate is unknown: Ssl_server_not_after is '" + Printable.of(said)
                            + "', which is not a date.",
                    "Check the expiry of ssl_cert manually.");
        }
    }

    /**
     * Checks the expiry of MariaDB's certificate by its file. MariaDB reports the expiry only to TLS clients, and the agent uses no TLS
     * on the server's own host.
     */
    private static @Nullable Problem mariadbCertificate(Session session, long deadlineNanos) throws SqlProblem {
        Rows paths = session.run("SELECT @@global.datadir, @@global.ssl_cert", deadlineNanos)
                .get(0);
        if (paths.text(0, 1).isEmpty()) {
            return null;
        }
        try {
            return CertificateEnd.problem(
                    Authorities.firstEnd(Path.of(paths.text(0, 0)).resolve(paths.text(0, 1))),
                    Instant.now(),
                    "Renew ssl_cert, then run: FLUSH SSL");
        } catch (IOException | GeneralSecurityException e) {
            return Problem.info(
                    ProblemCode.SERVER_FILE_UNREADABLE,
                    "The expiry of the server's certificate is unknown, because the agent cannot read ssl_cert ("
                            + Printable.of(e.toString()) + ").",
                    "Give the agent's user read permission on the file.");
        }
    }

    private static Endpoint source(Rows channel, boolean mariadb) {
        return new Endpoint(channel.text(0, mariadb ? "Master_Host" : "host"), (int)
                channel.number(0, mariadb ? "Master_Port" : "port", 3_306));
    }

    static List<Problem> of(MysqlSettings settings, boolean mariadb, Session session, long deadlineNanos)
            throws SqlProblem {
        List<Problem> found = new ArrayList<>();
        Problem ends = mariadb ? mariadbCertificate(session, deadlineNanos) : certificate(session, deadlineNanos);
        if (ends != null) {
            found.add(ends);
        }
        boolean tries = true;
        try {
            SourceProof.of(settings.replicationTls(), mariadb);
        } catch (IOException | GeneralSecurityException e) {
            tries = false;
            found.add(Problem.warning(
                    ProblemCode.SERVER_FILE_UNREADABLE,
                    "The agent cannot test replication logins on other members, because it cannot read replication-ca-file "
                            + settings.replicationTls().caFile() + " (" + Printable.of(e.toString()) + ").",
                    "Make sure that the file contains PEM certificates and that the agent's user can read it."));
        }
        if (settings.rebuild().tls() == null) {
            return found;
        }
        List<Rows> seen = session.run(mariadb ? MARIADB : MYSQL, deadlineNanos);
        if (seen.get(0).text(0, 0).isEmpty()) {
            found.add(Problem.warning(
                    ProblemCode.SECURE_FILE_PRIV_UNSET,
                    "secure_file_priv is not set, so accounts with the FILE privilege can read the agent's key.",
                    Findings.configure("secure_file_priv=/usr/share (or another existing directory)")));
        }
        ReplicationTls tls = settings.replicationTls();
        if (tls.mode() != ReplicationTls.Mode.VERIFIED) {
            found.add(Problem.warning(
                    ProblemCode.SOURCE_NOT_VERIFIED,
                    "Replicas send their password without verifying the source's certificate.",
                    "Give the servers certificates, then set server.replication-ca-file in the agent's settings."));
        } else if (tries
                && !seen.get(1).isEmpty()
                && seen.get(1)
                        .text(0, mariadb ? "Master_SSL_Verify_Server_Cert" : "checked")
                        .equalsIgnoreCase("No")) {
            Endpoint source = source(seen.get(1), mariadb);
            Unreached unproved = new SourceTrial(settings, source, mariadb, deadlineNanos).problem(null, false);
            if (unproved != null) {
                // The statement below would end replication.
                found.add(Problem.warning(
                        ProblemCode.SOURCE_NOT_VERIFIED,
                        "The replica does not verify its source's certificate yet, and a verified login would fail: "
                                + unproved.reason() + ".",
                        "Fix the login at the source before you enable verification."));
                return found;
            }
            found.add(Problem.warning(
                    ProblemCode.SOURCE_NOT_VERIFIED,
                    "The replica does not verify its source's certificate.",
                    "Run: "
                            + (mariadb
                                    ? "STOP SLAVE; CHANGE MASTER TO "
                                            + tls.always("MASTER").substring(2) + "; START SLAVE"
                                    : "STOP REPLICA; CHANGE REPLICATION SOURCE TO "
                                            + tls.always("SOURCE").substring(2) + "; START REPLICA")));
        }
        return found;
    }
}
