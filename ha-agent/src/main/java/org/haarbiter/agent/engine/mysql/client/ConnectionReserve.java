package org.haarbiter.agent.engine.mysql.client;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps connections for the replicas and the agent on a server that has reached {@code max_connections}. Waiting
 * commits keep their connections even after their clients have left, and only a replica's new connection may end their
 * wait. A higher limit alone would not help, because arriving clients take it within moments. An admin port would need
 * a restart, and a second address for each replica.
 *
 * <p>So the limit is raised, and a statement in front of {@code init_connect} rejects new clients as the old limit did.
 * It spares the replication account, and the server does not run it for administrators such as the agent. The statement
 * expires, so that a dead agent locks no client out. It also holds both limits, for the next agent to undo.
 * Confined to the probe thread.
 */
public final class ConnectionReserve {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectionReserve.class);

    /** For the agent's sessions, the replicas, and the clients that are being rejected at any moment. */
    private static final int RESERVED_CONNECTIONS = 50;

    private static final Duration VALIDITY = Duration.ofSeconds(6);

    /** The time in which an agent that was locked out opens its other sessions. */
    private static final Duration LOGIN_PERIOD = Duration.ofMillis(500);

    private static final String PREFIX = "SET @ha_agent_max_connections=";
    private static final Pattern STATEMENT =
            Pattern.compile(PREFIX + "\\(SELECT (\\d{1,9}) UNION ALL SELECT (\\d{1,9}) [^;]*;");
    private static final String CONFIGURED_PART = "REGEXP_REPLACE(@@global.init_connect, '" + PREFIX + "[^;]*;', '')";

    /** Runs statements on a session that is open already. */
    public interface Session {
        List<QueryResult> run(String sql) throws MysqlException;
    }

    private final String replicationPrefix;

    /** False until {@link #configuredLimit} has been read from the current process. */
    private boolean known;

    /** The operator's {@code max_connections}; 0 while no connections are reserved. */
    private long configuredLimit;

    /** The {@code max_connections} that an agent has set for the reserve. */
    private long raisedLimit;

    /** When the statement that this agent has set expires. */
    private Deadline expiry = Deadline.now();

    private Deadline loginEnd = Deadline.now();

    /** Creates a reserve for the accounts whose {@code USER@HOST} begins with the prefix. */
    public ConnectionReserve(String replicationPrefix) {
        this.replicationPrefix = replicationPrefix;
    }

    /** A value of {@code init_connect} without the reserve's statement. */
    public static String configuredPart(String initConnect) {
        return STATEMENT.matcher(initConnect).replaceAll("");
    }

    /** Forgets the previous server process. */
    public void reset() {
        known = false;
        configuredLimit = 0;
    }

    /** The limit for clients, given the server's current {@code max_connections}. */
    public long clientLimit(long maxConnections) {
        return configuredLimit == 0 ? maxConnections : configuredLimit;
    }

    /** The problem of the raised limit; null if it is not raised. */
    public @Nullable Problem problem() {
        return configuredLimit == 0
                ? null
                : Problem.warning(
                        ProblemCode.MAX_CONNECTIONS_RAISED,
                        "Clients have taken all " + configuredLimit
                                + " connections, so the agent has temporarily raised"
                                + " max_connections for itself and the replicas.",
                        "If the clients' pools are larger than that, configure a higher max_connections.");
    }

    /**
     * Reserves connections or ends the reserve, as a reading of the server's status requires.
     *
     * @param commitsBlocked true if commits of a writable server wait for acks, or would wait
     */
    public void update(Session session, boolean commitsBlocked, long open, long maxConnections) throws MysqlException {
        if (!known) {
            readLimits(session);
        }
        // A full server has a free connection now and then.
        boolean full = configuredLimit == 0 ? open >= maxConnections : open * 10 >= configuredLimit * 9;
        if (commitsBlocked && full) {
            reserve(session);
        } else if (configuredLimit > 0 && loginEnd.hasPassed()) {
            LOG.info("restoring max_connections to {}", configuredLimit);
            known = false;
            // An operator may have changed the limit meanwhile.
            session.run("SET GLOBAL max_connections=CAST(IF(@@global.max_connections=" + raisedLimit + ", "
                    + configuredLimit + ", @@global.max_connections) AS UNSIGNED);SET GLOBAL init_connect="
                    + CONFIGURED_PART);
            known = true;
            configuredLimit = 0;
        }
    }

    /** Reserves connections for a moment, on the only session that the server has granted to the agent. */
    public void onAgentRejected(Session session) throws MysqlException {
        reserve(session);
        loginEnd = Deadline.after(LOGIN_PERIOD);
    }

    private void reserve(Session session) throws MysqlException {
        if (configuredLimit > 0 && expiry.remaining().compareTo(VALIDITY.dividedBy(2)) > 0) {
            return;
        }
        long current = readLimits(session);
        boolean renews = configuredLimit > 0 && current == raisedLimit;
        long limit = renews ? configuredLimit : current;
        // After an expiry, clients have taken the reserve too. The replicas' drift check tolerates twice their limit.
        long raised = renews && !expiry.hasPassed() ? current : current + Math.min(limit, RESERVED_CONNECTIONS);
        if (configuredLimit == 0) {
            LOG.warn("clients have taken all {} connections: reserving more for the agent and the replicas", limit);
        }
        // A second row fails the statement, and with it the login. MySQL has no IF outside stored programs.
        String user = HexFormat.of().formatHex(replicationPrefix.getBytes(StandardCharsets.UTF_8));
        String condition = "LOCATE(0x" + user + ", CAST(CURRENT_USER() AS BINARY))<>1 AND UNIX_TIMESTAMP()<";
        // After a timeout, the statements may still take effect.
        known = false;
        session.run("SET GLOBAL init_connect=CONCAT('" + PREFIX + "(SELECT " + limit
                + " UNION ALL SELECT " + raised + " FROM DUAL WHERE " + condition + "', UNIX_TIMESTAMP()+"
                + VALIDITY.toSeconds()
                + ", ');', " + CONFIGURED_PART + ");SET GLOBAL max_connections=" + raised);
        known = true;
        configuredLimit = limit;
        raisedLimit = raised;
        expiry = Deadline.after(VALIDITY);
    }

    /** Finds a reserve that the server already has, and returns its current {@code max_connections}. */
    private long readLimits(Session session) throws MysqlException {
        QueryResult row = session.run("SELECT @@global.init_connect AS INIT, @@global.max_connections AS MAXIMUM")
                .get(0);
        Matcher statement = STATEMENT.matcher(row.text(0, "INIT"));
        configuredLimit = statement.find() ? Long.parseLong(statement.group(1)) : 0;
        raisedLimit = configuredLimit > 0 ? Long.parseLong(statement.group(2)) : 0;
        known = true;
        return row.number(0, "MAXIMUM", 0);
    }
}
