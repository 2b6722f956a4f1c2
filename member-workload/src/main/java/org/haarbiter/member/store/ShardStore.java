package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.queryLong;

import java.io.IOException;
import javax.sql.DataSource;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.settings.MemberSettings;

/**
 * The entry point to the shards: owns their connections and their schema, and gives access to the tables. Thread-safe.
 */
public final class ShardStore implements AutoCloseable {
    private final ShardMap shards;
    private final ShardExecutor executor;
    private final DeferredWriter deferred;
    private final MemberStore members;
    private final BindingStore bindings;
    private final OutboxStore outbox;
    private final AuditStore audit;

    /**
     * Creates the shards' client without connecting.
     *
     * @param graceMillis how long a call may wait for an unresponsive group
     * @throws IOException if the configured {@code ca-file} cannot be read
     */
    public ShardStore(MemberSettings settings, int graceMillis) throws IOException {
        this.shards = settings.shards();
        this.executor = new ShardExecutor(settings, graceMillis);
        this.deferred = new DeferredWriter(executor);
        this.members = new MemberStore(executor, shards, settings.sinks(), null);
        this.bindings = new BindingStore(executor, shards, deferred, members);
        this.outbox = new OutboxStore(executor);
        this.audit = new AuditStore(executor, shards);
    }

    /** The members and their versions. */
    public MemberStore members() {
        return members;
    }

    /** Creates a reader for client requests, with circuit breakers of its own. */
    public ShardReader newReader(MemberSettings settings) {
        return new ShardReader(executor, settings);
    }

    /** The bindings of accounts to members. */
    public BindingStore bindings() {
        return bindings;
    }

    /** The members in the order of their last change. */
    public ChangeScanner changes() {
        return new ChangeScanner(executor);
    }

    /** The changes that wait for the sinks. */
    public OutboxStore outbox() {
        return outbox;
    }

    /** The queries and locks of the audit. */
    public AuditStore audit() {
        return audit;
    }

    /**
     * Whether {@link OutboxStore#backlogs}, {@link BindingStore#abandonedReservations},
     * {@link BindingStore#pendingReleases} or {@link BindingStore#purgeTokens} would find anything, in one query
     * instead of four.
     */
    public boolean hasPendingWork(Shard shard, int seconds) throws ShardException {
        return executor.autoCommit(shard, connection -> {
            Long found = queryLong(
                    connection,
                    shard,
                    "SELECT EXISTS(SELECT 1 FROM {}.outbox WHERE at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.owner WHERE settled=0 AND reserved_at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.pending_release WHERE at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.attempt WHERE at < NOW(3) - INTERVAL 1 DAY)",
                    seconds,
                    seconds,
                    seconds);
            return found == null || found != 0;
        });
    }

    /** The connection pool of a shard's group, for a library that runs its own statements. */
    public DataSource dataSource(Shard shard) {
        return executor.group(shard.group()).dataSource();
    }

    /** Returns once the shard's primary has responded to a statement that does nothing. */
    public void ping(Shard shard) throws ShardException {
        int _ = executor.update(shard, "DO 0");
    }

    /** The shards as a database of a migration; the caller must close it. */
    public MigrationShards openMigrationShards() {
        return new MigrationShards(executor, shards, deferred, members);
    }

    /** The state of a migration. */
    public MigrationMetadata migrationMetadata() {
        return new MigrationMetadata(executor, shards.shards().get(0));
    }

    /** The progress of the scheduled audit. */
    public AuditProgressStore auditProgress() {
        return new AuditProgressStore(executor);
    }

    /** Updates a shard directly, bypassing the binding protocol and the outbox. */
    public void executeUnchecked(Shard shard, String sql, Object... values) throws ShardException {
        int _ = executor.update(shard, sql, values);
    }

    /** The versions of the shards' schemas. */
    public SchemaManager schemas() {
        return new SchemaManager(executor, shards);
    }

    @Override
    public void close() {
        deferred.close();
        executor.close();
    }
}
