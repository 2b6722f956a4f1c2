package org.haarbiter.agent.engine;

import java.time.Duration;
import org.haarbiter.common.settings.Credentials;

/**
 * The managed {@link ReplicationAccount}s on the local server. Every method is idempotent, and throws
 * {@link EngineException} if it fails or takes more than a few seconds. One thread calls them, concurrently with the
 * {@link Engine}'s commands, but not during a rebuild.
 */
public interface ManagedAccounts {
    /** The state of the server's connection to its source. */
    enum Channel {
        /** It has no source, or is connected with an account that stays. */
        CURRENT,
        /** It has an account that stays, but is not connected. */
        DISCONNECTED,
        /** It has an older managed account. An {@link Engine#follow} that reconnects replaces it. */
        OUTDATED,

        /** It has an older managed account, and keeps it while a replication thread is stopped. */
        STOPPED
    }

    /** The account that this member uses. */
    ReplicationAccount account();

    /** How soon the accounts must be checked again while nothing is known to have changed. */
    Duration checkInterval();

    /**
     * Creates a replication account, unless it exists, and restores its password. No account older than
     * {@link ReplicationAccount#newest} can then read the password that the server stores for its source.
     */
    void create(Credentials account) throws EngineException;

    /**
     * Drops or locks the accounts that this generation {@linkplain ReplicationAccount#isReplacedBy replaces}, and
     * closes their sessions.
     */
    void dropReplacedBy(long generation) throws EngineException;

    /** Reads the state of the channel. Also throws if only an operator can replace its account. */
    Channel channel() throws EngineException;
}
