package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.haarbiter.agent.engine.ConnectFailure;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects to another server of the group as the local replica would, to check that it is reachable and accepts the
 * replication account.
 */
final class RedisConnectivityCheck {
    private static final Logger LOG = LoggerFactory.getLogger(RedisConnectivityCheck.class);

    /** Transient errors: the other server is starting, is busy with a script, or has no source itself. */
    private static final Set<String> TRANSIENT_ERRORS = Set.of("LOADING", "BUSY", "MASTERDOWN", "NOPERM");

    private static final String PROTECTED_MODE_MESSAGE =
            "the server is in protected mode: run CONFIG SET protected-mode no, or give its default user a password";

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final HostPort server;
    private final long deadline;

    RedisConnectivityCheck(RedisSettings settings, RedisConnections connections, HostPort server, long deadlineNanos) {
        this.settings = settings;
        this.connections = connections;
        this.server = server;
        this.deadline = deadlineNanos;
    }

    /** The local replication credentials; an empty user means the default account. */
    record Account(String user, String password, boolean tls) {
        String name() {
            return user.isEmpty() ? "default" : user;
        }
    }

    /**
     * Returns why replication from that server would fail; null if no problem can be detected from here.
     *
     * @param ownRunId the run ID of the local server process
     */
    @Nullable
    ConnectivityFailure run(String ownRunId) {
        Account account;
        try (RedisConnection local = connections.open(deadline)) {
            Map<String, String> config = LiveSettings.toMap(local.run(deadline, List.<String[]>of(new String[] {
                        "CONFIG", "GET", "masteruser", "masterauth", "tls-replication"
                    }))
                    .get(0));
            account = new Account(
                    settings.masterUser(config),
                    settings.masterPassword(config),
                    config.getOrDefault("tls-replication", "no").equals("yes"));
        } catch (RedisException e) {
            LOG.debug("cannot read the local replication credentials", e);
            return null;
        }
        return run(account, ownRunId);
    }

    /** As {@link #run(String)}, with these credentials. */
    @Nullable
    ConnectivityFailure run(Account account, String ownRunId) {
        if (account.tls() && !connections.hasTls()) {
            return null;
        }
        try (RedisConnection connection = connections.connectTo(server, account.tls(), deadline)) {
            return logIn(connection, account, ownRunId);
        } catch (IOException e) {
            return ConnectivityFailure.unreachable(ConnectFailure.message(server, e, "bind and port"));
        } catch (RedisException e) {
            return switch (e.kind()) {
                case NO_RESPONSE ->
                    ConnectivityFailure.unreachable(server + " accepts connections but does not respond");
                case CONNECTION_LOST -> ConnectivityFailure.unreachable(server + ": " + e.getMessage());
                case REJECTED -> e.tooManyClients() || TRANSIENT_ERRORS.contains(e.code()) ? null : toFailure(e);
            };
        }
    }

    private @Nullable ConnectivityFailure logIn(RedisConnection connection, Account account, String ownRunId)
            throws RedisException {
        List<String[]> commands = new ArrayList<>();
        if (!account.password().isEmpty()) {
            commands.add(
                    account.user().isEmpty()
                            ? new String[] {"AUTH", account.password()}
                            : new String[] {"AUTH", account.user(), account.password()});
        }
        commands.add(new String[] {"PING"});
        // Harmless without the PSYNC that normally follows, which cannot be tested because it would start a resync.
        commands.add(new String[] {"REPLCONF", "capa", "eof"});
        commands.add(new String[] {"INFO", "server"});
        List<Object> replies = connection.exchange(deadline, commands);
        if (commands.size() == 4 && replies.get(0) instanceof Exception) {
            return ConnectivityFailure.rejected(account.name() + " cannot log in to the source ("
                    + RedisConnection.text(replies.get(0)).split(" ", 2)[0]
                    + "): run ACL SETUSER on the source, or fix masterauth on the replica");
        }
        String ping = RedisConnection.text(replies.get(replies.size() - 3));
        if (ping.startsWith("NOAUTH")) {
            return ConnectivityFailure.rejected(
                    "the source requires a password, but masterauth is not set on the replica");
        }
        if (ping.startsWith("DENIED")) {
            return ConnectivityFailure.rejected(PROTECTED_MODE_MESSAGE);
        }
        if (RedisConnection.text(replies.get(replies.size() - 2)).startsWith("NOPERM")) {
            return ConnectivityFailure.rejected(account.name() + " may not replicate from the source: run ACL SETUSER "
                    + account.name() + " +psync +replconf");
        }
        return !ownRunId.isEmpty() && RedisConnection.text(replies.getLast()).contains("run_id:" + ownRunId)
                ? ConnectivityFailure.unreachable(
                        server + " points to the replica itself: 'address' must be reachable from other hosts")
                : null;
    }

    private ConnectivityFailure toFailure(RedisException e) {
        return ConnectivityFailure.rejected(
                e.hasCode("DENIED") ? PROTECTED_MODE_MESSAGE : server + " rejects replicas: " + e.getMessage());
    }
}
