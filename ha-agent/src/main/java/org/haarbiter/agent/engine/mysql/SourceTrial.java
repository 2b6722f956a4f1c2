package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.ConnectFailure;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tries another server of the group as a replica here would: whether it is there, and takes the replication account. */
final class SourceTrial {
    private static final Logger LOG = LoggerFactory.getLogger(SourceTrial.class);

    private static final int TOO_MANY_CONNECTIONS = 1040;
    private static final int HOST_BLOCKED = 1129;
    private static final int HOST_NOT_ALLOWED = 1130;
    private static final int SHUTTING_DOWN = 1053;
    private static final int TOO_MANY_CONNECTIONS_OF_USER = 1203;
    private static final int LIMIT_OF_ACCOUNT = 1226;
    private static final int MUST_CHANGE_PASSWORD = 1820;
    private static final int PASSWORD_EXPIRED = 1862;
    private static final int LOCKED = 3118;
    private static final int MARIADB_LOCKED = 4151;
    private static final int OFFLINE = 3032;
    private static final int MUST_BE_SECURE = 3159;

    /** Matches the right to replicate, but not the right to administer replicas, whose name begins in the same way. */
    private static final Pattern MAY_REPLICATE =
            Pattern.compile("REPLICATION SLAVE(,| ON)|ALL PRIVILEGES ON \\*\\.\\*");

    private final MysqlSettings settings;
    private final Endpoint server;
    private final boolean mariadb;
    private final long deadline;
    private @Nullable Setup setup;

    SourceTrial(MysqlSettings settings, Endpoint server, boolean mariadb, long deadlineNanos) {
        this.settings = settings;
        this.server = server;
        this.mariadb = mariadb;
        this.deadline = deadlineNanos;
    }

    /**
     * The reason why a replica couldn't follow that server; null if it could, as far as can be told from here.
     *
     * @param own the names of the server beside this agent; null if unknown
     * @param certificate true if replicas here show a certificate of their own, which the agent hasn't got
     */
    @Nullable
    Unreached problem(@Nullable ServerNames own, boolean certificate) {
        try {
            SourceProof proof = SourceProof.of(settings.replicationTls(), mariadb);
            Unreached why = logIn(proof, own, certificate);
            if (why == null || proof.context() != null) {
                return why;
            }
            // A connection that a person set up may be encrypted all the same, and stays so.
            return logIn(SourceProof.encrypted(mariadb), own, certificate) == null ? null : why;
        } catch (IOException | GeneralSecurityException e) {
            LOG.debug(
                    "the certificates of replication-ca-file can't be read, which the check of the settings tells", e);
            return logIn(SourceProof.impossible(), null, true);
        }
    }

    /** The settings that the other server's clients rely on; null until that server has let the account in. */
    @Nullable
    Setup setup() {
        return setup;
    }

    /**
     * Tries to log in at the other server with the replication account.
     *
     * @param greetingOnly true if nothing can be concluded about the account
     */
    private @Nullable Unreached logIn(SourceProof proof, @Nullable ServerNames own, boolean greetingOnly) {
        try (Session session = Session.over(
                NetworkWire.connect(server, proof, deadline),
                settings.replication().user(),
                settings.replication().password())) {
            try {
                session.login(deadline);
                Unreached why = judge(session, own);
                session.quit();
                return why;
            } catch (SqlProblem e) {
                return greetingOnly && e.code() != HOST_NOT_ALLOWED && e.code() != HOST_BLOCKED ? null : refusal(e);
            }
        } catch (IOException e) {
            return Unreached.away(ConnectFailure.sentence(server, e, "bind_address and port"));
        }
    }

    private @Nullable Unreached refusal(SqlProblem e) {
        String account = settings.replication().user();
        return switch (e.kind()) {
            case NO_ANSWER -> Unreached.away(server + " takes connections and doesn't answer");
            case LOST -> Unreached.away(server + ": " + e.getMessage());
            case REFUSED ->
                switch (e.code()) {
                    // Whoever is fenced says so only to an account that it knows.
                    case OFFLINE -> null;
                    case LIMIT_OF_ACCOUNT ->
                        String.valueOf(e.getMessage()).contains("per_hour")
                                ? Unreached.refused(account
                                        + " has logged in there as often as it may in an hour: "
                                        + alter("WITH MAX_CONNECTIONS_PER_HOUR 0"))
                                : null;
                    case PASSWORD_EXPIRED, MUST_CHANGE_PASSWORD ->
                        Unreached.refused(
                                "the password of " + account + " has expired there: " + alter("PASSWORD EXPIRE NEVER"));
                    case LOCKED, MARIADB_LOCKED ->
                        Unreached.refused(account + " is locked there: " + alter("ACCOUNT UNLOCK"));
                    // These pass, and its own agent tells of them.
                    case TOO_MANY_CONNECTIONS, TOO_MANY_CONNECTIONS_OF_USER, SHUTTING_DOWN -> null;
                    case Session.UNKNOWN_PLUGIN -> null;
                    case SqlProblem.ACCESS_DENIED ->
                        Unreached.refused(account + " can't log in there (error " + e.code()
                                + "): ALTER USER, or mend replication-credentials-file");
                    case MUST_BE_SECURE ->
                        Unreached.refused(account + " can't log in there without TLS: set replication-tls");
                    default -> Unreached.refused(account + " can't log in there: " + e.getMessage());
                };
        };
    }

    /**
     * The statements that mend the replication account on a primary whose commits wait for the locked-out replicas. A logged ALTER USER
     * would wait for them too, and block all logins meanwhile. So it runs on the primary alone first, and for all servers once the
     * replicas are in.
     */
    private String alter(String how) {
        String statement = "ALTER USER " + settings.replication().user() + " " + how;
        return "SET sql_log_bin=0; " + statement + "; DO SLEEP(5); SET sql_log_bin=1; " + statement;
    }

    private @Nullable Unreached judge(Session session, @Nullable ServerNames own) throws SqlProblem {
        try {
            if (own != null) {
                ServerNames there = ServerNames.of(
                        session.run(ServerNames.sql(mariadb), deadline).get(0));
                if (there.place().equals(own.place())) {
                    return Unreached.away(
                            server + " leads to the replica itself: 'address' must be one that others reach");
                }
                String alike = there.alike(own);
                if (alike != null) {
                    return Unreached.refused(alike);
                }
                setup = SqlSetup.of(session.run(SqlSetup.SQL, deadline));
            }
            Rows grants = session.run("SHOW GRANTS", deadline).get(0);
            for (int i = 0; i < grants.size(); i++) {
                // What a role gives doesn't show.
                if (!grants.text(i, 0).contains(" ON ")
                        || MAY_REPLICATE.matcher(grants.text(i, 0)).find()) {
                    return null;
                }
            }
            return Unreached.refused(
                    settings.replication().user() + " may not replicate there: GRANT REPLICATION SLAVE ON *.* TO "
                            + settings.replication().user());
        } catch (IndexOutOfBoundsException e) {
            LOG.debug("asking {}", server, e);
            return Unreached.away(server + " doesn't answer as a server of MySQL or MariaDB does");
        } catch (SqlProblem e) {
            if (e.kind() != SqlProblem.Kind.REFUSED) {
                throw e;
            }
            LOG.debug("asking {} what the account may do", server, e);
            return null;
        }
    }
}
