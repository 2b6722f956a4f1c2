package org.haarbiter.client;

import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.haarbiter.client.PrimaryConnector.Initializer;
import org.haarbiter.client.SqlEffect.Kind;

/**
 * What a session has on its server. Not thread-safe.
 *
 * <p>Invariant: if {@link #isMovable}, a new connection on which {@link #restore} has run is equivalent. In doubt, a
 * transaction is open.
 */
final class SessionState {
    /** An application that sets more distinct values does so with its data, and no longer to configure the session. */
    private static final int MAX_SETTINGS = 32;

    /** The calls and statements that have configured the session, in the order of their last use. */
    private final Map<Object, Initializer> settings = new LinkedHashMap<>();

    private boolean autoCommit = true;
    private boolean inTransaction;
    private boolean written;
    private boolean partlyCommitted;
    private boolean pinned;

    /** True once a statement may have changed when transactions begin and end. */
    private boolean untracked;

    private int databaseVersion;

    /** Empty if unknown. */
    private String database = "";

    private boolean hasExecuted;
    private boolean moved;
    private boolean mayHaveInsertId;
    private boolean insertIdLost;
    private boolean previousLost;

    boolean isAutoCommit() {
        return autoCommit;
    }

    void setAutoCommit(boolean autoCommit) {
        this.autoCommit = autoCommit;
    }

    boolean isInTransaction() {
        return inTransaction;
    }

    boolean hasWritten() {
        return written;
    }

    /** True if nothing of the open transaction is committed unless its {@code COMMIT} is. */
    boolean isAtomic() {
        return !partlyCommitted && !untracked;
    }

    boolean isMovable() {
        return !inTransaction && !pinned;
    }

    boolean isPinned() {
        return pinned;
    }

    /** Binds the session to its connection for good. */
    void pin() {
        pinned = true;
    }

    /** As {@link #pin}, because the application can now run statements that this class does not see. */
    void stopTracking() {
        pinned = true;
        untracked = true;
    }

    void beginImplicitly() {
        inTransaction |= !autoCommit;
    }

    /**
     * An error such as a deadlock ends the server's transaction. In auto-commit mode, each later statement then commits
     * automatically.
     */
    void onServerError() {
        partlyCommitted |= inTransaction && autoCommit;
    }

    /**
     * Changes whenever the default database may have. A driver may bind a statement to the one in which it was created.
     */
    int databaseVersion() {
        return databaseVersion;
    }

    void onDatabaseSet(String name) {
        databaseVersion += name.equals(database) ? 0 : 1;
        database = name;
    }

    void endTransaction() {
        inTransaction = false;
        written = false;
        partlyCommitted = false;
    }

    /** Records a setting, in place of an earlier one with the same key. */
    void remember(Object key, Initializer setting) {
        settings.remove(key);
        if (settings.size() < MAX_SETTINGS) {
            settings.put(key, setting);
        } else {
            pinned = true;
        }
    }

    void restore(ServerConnection server) throws SQLException {
        insertIdLost = mayHaveInsertId;
        previousLost = hasExecuted;
        moved |= hasExecuted;
        for (Initializer setting : settings.values()) {
            setting.initialize(server);
        }
    }

    /**
     * Throws if a statement asks for a result that stayed on an earlier connection. The server would answer with 0 or
     * NULL.
     */
    void requireResults(List<SqlEffect> effects, ServerConnection server) throws SQLException {
        if (effects.isEmpty()) {
            return;
        }
        // A later statement of the same text refers to those before it.
        boolean readsInsertId = false;
        for (int i = 0; i < effects.size() && (i == 0 || !effects.get(i - 1).replacesInsertId); i++) {
            readsInsertId |= effects.get(i).readsInsertId;
        }
        if (insertIdLost && readsInsertId) {
            insertIdLost = server.queryValue("SELECT LAST_INSERT_ID()").equals("0");
        }
        if ((insertIdLost && readsInsertId)
                || (previousLost && effects.get(0).readsPrevious)
                || (moved && effects.stream().anyMatch(effect -> effect.readsSequence))) {
            throw RoutedConnection.closedError(
                    "The statement was not executed: it needs the result of one that ran on the previous primary.");
        }
    }

    /** Records statements that were sent. After a failure, any number of them may have taken effect. */
    void apply(List<SqlEffect> effects, boolean succeeded) {
        hasExecuted = true;
        previousLost = false;
        for (int i = 0; i < effects.size(); i++) {
            SqlEffect effect = effects.get(i);
            pinned |= effect.pins;
            if (effect.changesDatabase) {
                databaseVersion++;
                database = "";
            }
            Kind kind = effect.kind;
            boolean beginsNext = i + 1 < effects.size() && effects.get(i + 1).kind == Kind.BEGIN;
            if (kind == Kind.OTHER || (kind == Kind.NEXT_TRANSACTION && autoCommit && !beginsNext)) {
                stopTracking();
            }
            if (kind == Kind.BEGIN || kind == Kind.COMMIT || kind == Kind.ROLLBACK) {
                if (succeeded) {
                    // BEGIN commits implicitly, and the application may still take both parts for one transaction.
                    boolean splits = kind == Kind.BEGIN && inTransaction;
                    endTransaction();
                    partlyCommitted = splits;
                } else {
                    partlyCommitted |= inTransaction && kind != Kind.ROLLBACK;
                }
                inTransaction |= kind == Kind.BEGIN;
            } else if (kind != Kind.NEUTRAL && kind != Kind.SETTING) {
                beginImplicitly();
                mayHaveInsertId |= kind == Kind.WRITE || effect.replacesInsertId;
                written |= inTransaction && (kind == Kind.WRITE || kind == Kind.OTHER);
                partlyCommitted |= inTransaction && kind == Kind.DDL;
            }
        }
    }
}
