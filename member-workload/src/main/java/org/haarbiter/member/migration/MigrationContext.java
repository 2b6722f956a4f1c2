package org.haarbiter.member.migration;

import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.MigrationException;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.MigrationProtocol;
import org.haarbiter.member.settings.MigrationSettings;
import org.haarbiter.member.store.MigrationMetadata;
import org.haarbiter.member.store.MigrationShards;
import org.haarbiter.member.store.ShardStore;

/** The connections that a process needs to take part in a migration. Thread-safe. */
public final class MigrationContext implements AutoCloseable {
    final MigrationSettings settings;
    final LegacyDatabase legacy;
    final MigrationShards shards;
    final MigrationMetadata metadata;
    final MigrationProtocol protocol;
    private final LegacyConnectionPool pool;

    /**
     * Creates the context without connecting.
     *
     * @param graceMillis how long a call may wait for the legacy database
     * @throws SettingsException if the JDBC driver cannot be loaded
     */
    public MigrationContext(MigrationSettings settings, ShardStore store, int graceMillis) {
        this.settings = settings;
        this.pool = new LegacyConnectionPool(settings, graceMillis);
        this.legacy = new LegacyDatabase(pool);
        this.shards = store.openMigrationShards();
        this.metadata = store.migrationMetadata();
        this.protocol = new MigrationProtocol(legacy, shards, metadata);
    }

    /**
     * Creates the migration's tables in the shards, unless it is complete. Safe to run again.
     *
     * @throws MigrationException if the shards have members of their own
     */
    public static void createTables(ShardStore store) throws ShardException {
        MigrationMetadata metadata = store.migrationMetadata();
        try (MigrationShards shards = store.openMigrationShards()) {
            if (!metadata.hasTables() && !shards.memberIds(0, Long.MAX_VALUE, 1).isEmpty()) {
                throw new MigrationException("The shards already have members. A migration needs empty shards.");
            }
            metadata.createTables();
            if (metadata.state().phase() != MigrationPhase.COMPLETE) {
                shards.createTables();
            }
        }
    }

    @Override
    public void close() {
        shards.close();
        pool.close();
    }
}
