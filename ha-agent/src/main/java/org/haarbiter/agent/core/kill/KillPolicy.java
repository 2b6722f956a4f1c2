package org.haarbiter.agent.core.kill;

import org.jspecify.annotations.Nullable;

/**
 * Decides whether a server may be killed. {@code ExitHandler.kill} asks it, and no other code signals a server.
 * Stateless.
 *
 * <p>Invariant: a kill has a named reason, and no gentler means is left. A server that is slow, full or rejects its
 * agent is not killed for that.
 *
 * <pre>
 * reason                 | requested by                          | the gentler means that have failed
 * -----------------------+---------------------------------------+--------------------------------------------------
 * FENCE_TIMEOUT          | FenceRunner, RedisFence and           | read-only mode and the disconnection of clients,
 *                        | ElasticsearchOperations               | retried until FencingPolicy's deadline; for Redis
 *                        |                                       | without a successor, the withholding of replies
 * UNACKNOWLEDGED_COMMITS | ServerStarter, for a replaced primary | none exists: ending their wait would commit them
 *                        | ShutdownGuard                         | the reset of the clients' connections
 * DEADLOCK               | MysqlWaitingCommits                   | none exists: the server ignores KILL and SET
 * DRILL                  | Engine.kill                           | the operator has asked for a crash
 * </pre>
 *
 * <p>Clients are disconnected without a kill by a fence or a drain, and by {@code ClientEviction} (a member that must
 * serve no reads), {@code ReaderEvictor} (readers block the applier), {@code BlockedWriteResolver} (sessions block all
 * writes after a promotion), {@code BlockedCloneResolver} (waiting commits block the rebuild of their only replica),
 * {@code StalledCommitGuard} and {@code ShutdownGuard} (a commit would succeed without its ack), and
 * {@code PrivilegedWriteGuard} and {@code ServerIdReplacer} (older sessions keep a setting that has changed).
 */
public final class KillPolicy {
    private KillPolicy() {}

    /** Why the server must not be killed, as a clause; null if it may be. */
    public static @Nullable String objection(KillRequest request) {
        if (!(request instanceof KillRequest.FenceTimeout fence)) {
            return null;
        }
        if (fence.lastSeenFenced()) {
            return "the server was last seen read-only";
        }
        // Stalled commits may block a shutdown, and only a crash recovery removes them.
        return fence.mayHaveClients() || fence.commitsStalled() ? null : "the server has no clients and accepts none";
    }
}
