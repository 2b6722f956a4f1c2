package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * Replaces a server's data with its donor's. The server replicates from the donor until the full resync completes, and
 * has no source afterwards.
 */
final class FullResync {
    private static final long POLL_NANOS = 20_000_000;
    private static final long PROGRESS_INTERVAL_NANOS = 500_000_000;
    private static final long RESPONSE_TIMEOUT_NANOS = 2_000_000_000;

    /** How long to wait for a full resync to start or resume. The server retries every second. */
    private static final long GRACE_NANOS = 6_000_000_000L;

    /** How long a connected donor may postpone its snapshot. Its own save of a large dataset takes minutes. */
    private static final long SNAPSHOT_WAIT_NANOS = TimeUnit.MINUTES.toNanos(15);

    private final RedisSettings settings;
    private final ReconnectingRedisConnection connection;
    private final RebuildMarker marker;
    private final RebuildOptions options;

    FullResync(
            RedisSettings settings,
            ReconnectingRedisConnection connection,
            RebuildMarker marker,
            RebuildOptions options) {
        this.options = options;
        this.settings = settings;
        this.connection = connection;
        this.marker = marker;
    }

    void run(RedisProcess server, HostPort donor, ProgressListener progress, long deadline) throws EngineException {
        String operation = "rebuilding from " + donor;
        ServerInfo before = readInfo(operation, server, deadline);
        if (before.primary() || !before.readOnly()) {
            throw new EngineException(operation + ": the server is writable or may become writable (must be fenced)");
        }
        boolean wasComplete = marker.content() == null;
        writeMarker(operation, donor, before.position());
        String replicationId = before.history().id();
        try {
            replicationId = startResync(operation, server, donor);
            awaitResync(operation, server, donor, replicationId, progress, deadline);
            execute(operation, server, RedisOperations.STOP_REPLICATION);
        } catch (EngineException e) {
            throw abort(operation, server, wasComplete ? before : null, replicationId, e);
        }
        try {
            marker.remove();
        } catch (IOException e) {
            throw new EngineException(
                    operation + ": the full resync is complete, but the rebuild marker cannot be removed: "
                            + ErrorText.of(e),
                    e);
        }
    }

    private void writeMarker(String operation, HostPort donor, String position) throws EngineException {
        try {
            marker.write(donor, position);
        } catch (IOException e) {
            throw new EngineException(
                    operation
                            + ": cannot write the rebuild marker, so the rebuild was not started; the data is unchanged: "
                            + ErrorText.of(e),
                    e);
        }
    }

    /**
     * Points the server at the donor with a new replication ID, obtained by briefly making it a primary; no client can
     * write meanwhile. With an ID that the donor knows, a partial resync would keep the diverged data.
     *
     * @return the new replication ID
     */
    private String startResync(String operation, RedisProcess server, HostPort donor) throws EngineException {
        Credentials account = settings.replication();
        if (account != null) {
            execute(operation, server, new String[] {
                "CONFIG", "SET", "masteruser", account.user(), "masterauth", account.password()
            });
        }
        LiveSettings config = LiveSettings.parse(
                execute(operation, server, LiveSettings.COMMAND).get(0));
        // Send this first and separately: if it fails, the server must not become a primary.
        execute(operation, server, minReplicasCommand(LiveSettings.DRAINED, Math.max(1, config.maxLagSeconds())));
        Object infoReply = execute(
                        operation,
                        server,
                        new String[] {"REPLICAOF", "NO", "ONE"},
                        new String[] {"INFO", "replication"},
                        new String[] {"REPLICAOF", donor.host(), Integer.toString(donor.port())})
                .get(1);
        execute(operation, server, minReplicasCommand(config.minReplicas(), config.maxLagSeconds()));
        return ServerInfo.parse(RedisConnection.text(infoReply)).history().id();
    }

    private static String[] minReplicasCommand(int replicas, int maxLagSeconds) {
        return new String[] {
            "CONFIG",
            "SET",
            "min-replicas-to-write",
            Integer.toString(replicas),
            "min-replicas-max-lag",
            Integer.toString(maxLagSeconds)
        };
    }

    /**
     * Waits until the full resync completes.
     *
     * @param formerId the replication ID of the server's old data
     */
    private void awaitResync(
            String operation,
            RedisProcess server,
            HostPort donor,
            String formerId,
            ProgressListener progress,
            long deadline)
            throws EngineException {
        long startNanos = System.nanoTime();
        long lastSyncNanos = startNanos;
        long lastProgressNanos = lastSyncNanos - PROGRESS_INTERVAL_NANOS;
        boolean started = false;
        while (true) {
            long now = System.nanoTime();
            ServerInfo info = readInfo(operation, server, deadline);
            if (!donor.equals(info.source())) {
                throw new EngineException(
                        operation + ": the source was changed to " + info.source() + " outside the arbiter");
            }
            // Since Redis 8, a child process of the donor sends the RDB and finishes even if the donor has died. The
            // server adopts the donor's replication ID only after a complete transfer.
            boolean replaced = info.link().up() || !info.history().id().equals(formerId);
            if (replaced && !info.syncing() && !info.loading()) {
                progress.onProgress("full resync complete", info.link().syncReadBytes(), -1);
                return;
            }
            if (info.syncing()) {
                started = true;
                lastSyncNanos = now;
            }
            if (now - lastSyncNanos > GRACE_NANOS) {
                if (started || !waitsForDonor(operation, server)) {
                    throw new EngineException(operation
                            + (started
                                    ? ": the full resync was interrupted"
                                    : ": the donor is unreachable or denies access to this server")
                            + " (see the server's log)");
                }
                // The kernel of a frozen donor accepts connections too. The leader then names another donor.
                if (!options.isCurrent().getAsBoolean()) {
                    throw new EngineException(
                            operation + ": the donor or the epoch has changed before the snapshot started");
                }
                if (now - startNanos > SNAPSHOT_WAIT_NANOS) {
                    throw new EngineException(operation + ": the donor has not started its snapshot within "
                            + TimeUnit.NANOSECONDS.toMinutes(SNAPSHOT_WAIT_NANOS) + " minutes (see the donor's log)");
                }
                lastSyncNanos = now;
            }
            if (now - deadline > 0) {
                throw new EngineException(operation + ": the full resync timed out");
            }
            if (now - lastProgressNanos >= PROGRESS_INTERVAL_NANOS) {
                lastProgressNanos = now;
                progress.onProgress(
                        info.loading()
                                ? "loading the snapshot"
                                : info.syncing() ? "copying" : "connecting to the donor",
                        info.link().syncReadBytes(),
                        info.link().syncTotalBytes() > 0 ? info.link().syncTotalBytes() : -1);
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /**
     * True if the server is connected to the donor, and waits for a reply. A donor answers PSYNC only when it forks, so
     * not during its own save, a rewrite of its append-only file or {@code repl-diskless-sync-delay}. INFO shows the
     * same as for an unreachable donor meanwhile.
     */
    private boolean waitsForDonor(String operation, RedisProcess server) throws EngineException {
        // The elements are the role, the source's host and port, the state and the offset. The donor may have forked
        // since the last INFO.
        return execute(operation, server, new String[] {"ROLE"}).get(0) instanceof List<?> role
                && role.size() > 3
                && List.of("handshake", "sync", "connected").contains(RedisConnection.text(role.get(3)));
    }

    /**
     * Stops replication, and returns an exception that states whether the data is unchanged.
     *
     * @param before the server's state before the rebuild; null if its data was already incomplete
     * @param replicationId the replication ID of that data, which only a full resync replaces
     */
    private EngineException abort(
            String operation,
            RedisProcess server,
            @Nullable ServerInfo before,
            String replicationId,
            EngineException failure) {
        String message = failure.getMessage() + "; the server's data is incomplete: run the rebuild again";
        try {
            execute(operation, server, RedisOperations.STOP_REPLICATION);
            ServerInfo after = readInfo(operation, server, System.nanoTime() + GRACE_NANOS);
            boolean unchanged = before != null
                    && after.history().id().equals(replicationId)
                    && after.memory().keys() == before.memory().keys();
            if (unchanged) {
                marker.remove();
                message = failure.getMessage() + "; the data is unchanged";
            }
        } catch (EngineException | IOException e) {
            failure.addSuppressed(e);
        }
        return new EngineException(message, failure);
    }

    private List<Object> execute(String operation, RedisProcess server, String[]... commands) throws EngineException {
        try {
            return connection.run(server, System.nanoTime() + RESPONSE_TIMEOUT_NANOS, commands);
        } catch (RedisException e) {
            throw toEngineException(operation, server, e);
        }
    }

    /** Retries INFO until the deadline: a server that is loading a large RDB may not respond for a while. */
    private ServerInfo readInfo(String operation, RedisProcess server, long deadline) throws EngineException {
        while (true) {
            try {
                return ServerInfo.parse(RedisConnection.text(connection
                        .run(server, System.nanoTime() + RESPONSE_TIMEOUT_NANOS, ServerInfo.COMMAND)
                        .get(0)));
            } catch (RedisException e) {
                if (e.kind() != RedisException.Kind.NO_RESPONSE || System.nanoTime() - deadline > 0) {
                    throw toEngineException(operation, server, e);
                }
            }
        }
    }

    private static EngineException toEngineException(String operation, RedisProcess server, RedisException e) {
        String exitReason = server.process().pollExit();
        return new EngineException(
                operation + ": "
                        + (exitReason == null ? e.getMessage() : "the server process has exited: " + exitReason),
                e);
    }
}
