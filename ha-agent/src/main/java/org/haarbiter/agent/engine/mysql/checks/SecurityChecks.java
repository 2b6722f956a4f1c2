package org.haarbiter.agent.engine.mysql.checks;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.haarbiter.agent.engine.CertificateExpiry;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SourceTlsVerifier;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.time.Deadline;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.common.tls.CertificateValidity;
import org.jspecify.annotations.Nullable;

/**
 * Reports a server's security weaknesses, each with its remedy. Most checks apply only if the agents use TLS; otherwise
 * the network is trusted anyway. The expiry of the server's certificate is always checked.
 */
final class SecurityChecks {
    /**
     * MySQL's queries for secure_file_priv and for verification of the source's certificate. Only MySQL allows
     * secure_file_priv to be NULL instead of a directory.
     */
    private static final String MYSQL_SQL = "SELECT COALESCE(@@GLOBAL.secure_file_priv,'none');"
            + "SELECT SSL_VERIFY_SERVER_CERTIFICATE AS checked, HOST AS host, PORT AS port FROM performance_schema.replication_connection_configuration"
            + " WHERE CHANNEL_NAME='' AND HOST<>''";

    private static final String MARIADB_SQL = "SELECT COALESCE(@@GLOBAL.secure_file_priv,'');SHOW SLAVE STATUS";

    /** OpenSSL's time format, in which a one-digit day is preceded by two spaces. */
    private static final DateTimeFormatter TIME_FORMAT =
            DateTimeFormatter.ofPattern("MMM d HH:mm:ss yyyy z", Locale.ROOT);

    private SecurityChecks() {}

    private static @Nullable Problem checkReportedCertificate(
            MysqlConnection session, SqlDialect dialect, Deadline deadline) throws MysqlException {
        QueryResult status = session.run("SHOW GLOBAL STATUS LIKE 'Ssl_server_not_%'", deadline)
                .get(0);
        String notBefore = status.variable("Ssl_server_not_before");
        String notAfter = status.variable("Ssl_server_not_after");
        try {
            return CertificateExpiry.problem(
                    notAfter.isEmpty() ? null : new CertificateValidity(parseTime(notBefore), parseTime(notAfter)),
                    Instant.now(),
                    "Renew ssl_cert, then run: "
                            + (dialect == SqlDialect.MARIADB ? "FLUSH SSL" : "ALTER INSTANCE RELOAD TLS"));
        } catch (DateTimeParseException e) {
            return Problem.warning(
                    ProblemCode.SERVER_QUERY_FAILED,
                    "The expiry of the server's certificate is unknown: it is valid from '"
                            + TextSanitizer.sanitize(notBefore) + "' to '" + TextSanitizer.sanitize(notAfter)
                            + "', which are not both dates.",
                    "Check the expiry of ssl_cert manually.");
        }
    }

    private static Instant parseTime(String text) {
        return Instant.from(TIME_FORMAT.parse(text.replace("  ", " ")));
    }

    /**
     * Checks the expiry of MariaDB's certificate by its file. MariaDB reports the expiry only to TLS clients, and the
     * agent uses no TLS on the server's own host.
     */
    private static @Nullable Problem checkMariadbCertificate(MysqlConnection session, Deadline deadline)
            throws MysqlException {
        QueryResult paths = session.run("SELECT @@global.datadir, @@global.ssl_cert", deadline)
                .get(0);
        if (paths.text(0, 1).isEmpty()) {
            return null;
        }
        try {
            return CertificateExpiry.problem(
                    CertificateValidity.of(
                            CaCertificates.leaf(Path.of(paths.text(0, 0)).resolve(paths.text(0, 1)))),
                    Instant.now(),
                    "Renew ssl_cert, then run: FLUSH SSL");
        } catch (IOException | GeneralSecurityException e) {
            return Problem.info(
                    ProblemCode.SERVER_FILE_UNREADABLE,
                    "The expiry of the server's certificate is unknown, because the agent cannot read ssl_cert ("
                            + TextSanitizer.sanitize(ErrorText.of(e)) + ").",
                    "Give the agent's user read permission on the file.");
        }
    }

    private static HostPort source(QueryResult channel, SqlDialect dialect) {
        return new HostPort(channel.text(0, dialect == SqlDialect.MARIADB ? "Master_Host" : "host"), (int)
                channel.number(0, dialect == SqlDialect.MARIADB ? "Master_Port" : "port", 3_306));
    }

    static List<Problem> run(
            MysqlSettings settings, ReplicationTls tls, SqlDialect dialect, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        List<Problem> found = new ArrayList<>();
        Problem expiryProblem = dialect == SqlDialect.MARIADB
                ? checkMariadbCertificate(session, deadline)
                : checkReportedCertificate(session, dialect, deadline);
        if (expiryProblem != null) {
            found.add(expiryProblem);
        }
        boolean caReadable = true;
        try {
            SourceTlsVerifier.of(tls, dialect == SqlDialect.MARIADB);
        } catch (IOException | GeneralSecurityException e) {
            caReadable = false;
            found.add(Problem.warning(
                    ProblemCode.SERVER_FILE_UNREADABLE,
                    "The agent cannot test replication logins on other members, because it cannot read replication-ca-file "
                            + tls.caFile() + " (" + TextSanitizer.sanitize(ErrorText.of(e)) + ").",
                    "Make sure that the file contains PEM certificates and that the agent's user can read it."));
        }
        if (settings.rebuild().tls() == null) {
            return found;
        }
        List<QueryResult> results = session.run(dialect == SqlDialect.MARIADB ? MARIADB_SQL : MYSQL_SQL, deadline);
        if (results.get(0).text(0, 0).isEmpty()) {
            found.add(secureFilePrivUnset(
                    dialect == SqlDialect.MARIADB && settings.rebuild().tls().directory() != null));
        }

        if (tls.mode() != ReplicationTls.Mode.VERIFIED) {
            found.add(
                    Problem.warning(
                            ProblemCode.SOURCE_NOT_VERIFIED,
                            "Replicas send their password without verifying the source's certificate.",
                            tls.mode() == ReplicationTls.Mode.AUTOMATIC
                                    ? "Run 'hactl adopt'. If this remains, a server has a certificate of its own: give all servers certificates for their addresses, from a CA in their ssl_ca, and repeat the command."
                                    : "Give the servers certificates, then set server.replication-ca-file in the agent's settings."));
        } else if (caReadable
                && !results.get(1).isEmpty()
                && results.get(1)
                        .text(0, dialect == SqlDialect.MARIADB ? "Master_SSL_Verify_Server_Cert" : "checked")
                        .equalsIgnoreCase("No")) {
            HostPort source = source(results.get(1), dialect);
            ConnectivityFailure failure = new MysqlConnectivityCheck(
                            settings, tls, source, dialect == SqlDialect.MARIADB, deadline)
                    .run(null, false);
            if (failure != null) {
                // The remedy below would break replication.
                found.add(Problem.warning(
                        ProblemCode.SOURCE_NOT_VERIFIED,
                        "The replica does not verify its source's certificate yet, and a verified login would fail: "
                                + failure.reason() + ".",
                        "Fix the login at the source before you enable verification."));
                return found;
            }
            found.add(Problem.warning(
                    ProblemCode.SOURCE_NOT_VERIFIED,
                    "The replica does not verify its source's certificate.",
                    "Run: "
                            + (dialect == SqlDialect.MARIADB
                                    ? "STOP SLAVE; CHANGE MASTER TO "
                                            + tls.sourceOptions("MASTER").substring(2) + "; START SLAVE"
                                    : "STOP REPLICA; CHANGE REPLICATION SOURCE TO "
                                            + tls.sourceOptions("SOURCE").substring(2) + "; START REPLICA")));
        }
        return found;
    }

    private static Problem secureFilePrivUnset(boolean setByAdoption) {
        return Problem.warning(
                ProblemCode.SECURE_FILE_PRIV_UNSET,
                "secure_file_priv is not set, so accounts with the FILE privilege can read the agent's key.",
                setByAdoption
                        ? "Run 'hactl adopt', unless the server's configuration sets an empty value. In that case, set a directory there and restart the server."
                        : ProblemCollector.configRemedy("secure_file_priv=/usr/share (or another existing directory)"));
    }

    /** The checks that need neither files nor an agent's settings. The session must use TLS if the server offers it. */
    static void runRemotely(SqlDialect dialect, MysqlConnection session, Deadline deadline, List<Problem> found)
            throws MysqlException {
        ProblemCollector.addIfAny(found, checkReportedCertificate(session, dialect, deadline));
        if (session.run(dialect == SqlDialect.MARIADB ? MARIADB_SQL : MYSQL_SQL, deadline)
                .get(0)
                .text(0, 0)
                .isEmpty()) {
            // No agent has a key yet.
            found.add(secureFilePrivUnset(false).withSeverity(Severity.INFO));
        }
    }
}
