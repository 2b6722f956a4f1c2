package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.placeholders;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.MigrationProtocol;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.ScanProgress;

/** A migration's states, confirmations, checkpoints and findings, which are all in the first shard. Thread-safe. */
public final class MigrationMetadata implements MigrationProtocol.StateLog {
    /** How long an instance may use a state after it has confirmed it. */
    public static final int LEASE_SECONDS = 10;

    /** Covers the difference between the clocks of a group's servers. */
    private static final int LEASE_MARGIN_SECONDS = 2;

    private static final int FINDING_BATCH_SIZE = 200;

    /** A past or the current state, with the command's reason and its time in ISO 8601. */
    public record HistoryEntry(MigrationState state, String reason, String time) {}

    /** A service instance that holds a lease, and the epoch that it has confirmed. */
    public record Instance(String name, long epoch) {}

    /** A finding without a decision, and the number by which operators refer to it. */
    public record OpenFinding(long id, MigrationFinding finding) {}

    private final ShardExecutor executor;
    private final Shard shard;

    MigrationMetadata(ShardExecutor executor, Shard shard) {
        this.executor = executor;
        this.shard = shard;
    }

    /** Creates the tables if they are missing. */
    public void createTables() throws ShardException {
        execute(MigrationShards.script("migration-metadata.sql"));
    }

    /** Whether {@link #createTables} has run. */
    public boolean hasTables() throws ShardException {
        return !executor.query(shard, row -> row.getString(1), "SHOW TABLES FROM {} LIKE 'migration_state'")
                .isEmpty();
    }

    /** The current state. */
    public MigrationState state() throws ShardException {
        return history(1).stream().map(HistoryEntry::state).findFirst().orElse(MigrationState.INITIAL);
    }

    /** The latest states, newest first. */
    public List<HistoryEntry> history(int limit) throws ShardException {
        return executor.query(
                shard,
                row -> new HistoryEntry(
                        new MigrationState(
                                row.getLong(1),
                                row.getLong(2),
                                MigrationPhase.valueOf(row.getString(3)),
                                row.getInt(4),
                                row.getBoolean(5)),
                        row.getString(6),
                        Instant.ofEpochSecond(row.getLong(7)).toString()),
                "SELECT epoch, term, phase, read_percent, paused, reason, UNIX_TIMESTAMP(at) FROM {}.migration_state"
                        + " ORDER BY epoch DESC LIMIT ?",
                limit);
    }

    @Override
    public boolean append(MigrationState state, String reason) throws ShardException {
        String command = UUID.randomUUID().toString();
        execute(
                "INSERT INTO {}.migration_state VALUES (?, ?, ?, ?, ?, ?, ?, NOW(3)) ON DUPLICATE KEY UPDATE epoch=epoch",
                state.epoch(),
                state.term(),
                state.phase().name(),
                state.readPercent(),
                state.paused(),
                reason,
                command);
        return executor.query(
                        shard,
                        row -> row.getString(1),
                        "SELECT command FROM {}.migration_state WHERE epoch=?",
                        state.epoch())
                .contains(command);
    }

    /** Records that an instance is alive and has reached this epoch. */
    public void confirm(String instance, long epoch) throws ShardException {
        execute("REPLACE INTO {}.migration_instance (name, epoch) VALUES (?, ?)", instance, epoch);
    }

    /** The instances whose leases may still be valid. */
    public List<Instance> instances() throws ShardException {
        return executor.query(
                shard,
                row -> new Instance(row.getString(1), row.getLong(2)),
                "SELECT name, epoch FROM {}.migration_instance WHERE at > NOW(3) - INTERVAL ? SECOND ORDER BY name",
                LEASE_SECONDS + LEASE_MARGIN_SECONDS);
    }

    /** The checkpoint of this phase's scan; empty if it has not begun. */
    public Optional<ScanProgress> progress(MigrationPhase phase) throws ShardException {
        return executor
                .query(
                        shard,
                        row -> new ScanProgress(
                                row.getLong(2), row.getLong(3), row.getLong(4), row.getLong(5), row.getBoolean(6)),
                        "SELECT * FROM {}.migration_progress WHERE phase=?",
                        phase.name())
                .stream()
                .findFirst();
    }

    /** Saves the checkpoint of this state's scan, unless the state has changed. */
    public void saveProgress(MigrationState state, ScanProgress progress) throws ShardException {
        execute(
                "REPLACE INTO {}.migration_progress SELECT ?, ?, ?, ?, ?, ? FROM DUAL"
                        + " WHERE ? = (SELECT MAX(epoch) FROM {}.migration_state)",
                state.phase().name(),
                progress.lastMember(),
                progress.members(),
                progress.total(),
                progress.elapsedMillis(),
                progress.done(),
                state.epoch());
    }

    /** Makes this phase's scan start over. */
    public void resetProgress(MigrationPhase phase) throws ShardException {
        execute("DELETE FROM {}.migration_progress WHERE phase=?", phase.name());
    }

    /** Records findings, except those that are already open or were accepted. */
    public void addFindings(List<MigrationFinding> findings) throws ShardException {
        for (int i = 0; i < findings.size(); i += FINDING_BATCH_SIZE) {
            List<MigrationFinding> batch = findings.subList(i, Math.min(findings.size(), i + FINDING_BATCH_SIZE));
            List<Object> values = new ArrayList<>();
            for (MigrationFinding item : batch) {
                Account account = item.account();
                String identity = item.kind() + " " + item.member() + " "
                        + account.platform().length() + " " + account;
                values.addAll(List.of(identity, item.kind().name(), item.member(), account.platform(), account.name()));
            }
            execute(
                    "INSERT INTO {}.migration_finding (fingerprint, kind, member_id, platform, account) VALUES "
                            + placeholders("(SHA2(?, 256), ?, ?, ?, ?)", batch.size())
                            + " ON DUPLICATE KEY UPDATE id=id",
                    values.toArray());
        }
    }

    /** The open findings whose numbers follow this one, in order. */
    public List<OpenFinding> openFindings(long after, int limit) throws ShardException {
        return executor.query(
                shard,
                row -> new OpenFinding(
                        row.getLong(1),
                        new MigrationFinding(
                                MigrationFinding.Kind.valueOf(row.getString(2)),
                                row.getLong(3),
                                new Account(row.getString(4), row.getString(5)))),
                "SELECT id, kind, member_id, platform, account FROM {}.migration_finding WHERE closed=0 AND id > ?"
                        + " ORDER BY id LIMIT ?",
                after,
                limit);
    }

    /** The number of open findings. */
    public long countOpenFindings() throws ShardException {
        return executor.query(shard, row -> row.getLong(1), "SELECT COUNT(*) FROM {}.migration_finding WHERE closed=0")
                .get(0);
    }

    /** Records an operator's decision, before it is applied. */
    public void recordDecision(long finding, String decision) throws ShardException {
        execute("UPDATE {}.migration_finding SET decision=? WHERE id=?", decision, finding);
    }

    /**
     * Closes a finding.
     *
     * @param accepted whether the data stays as it is, so that later scans must not report it again
     */
    public void closeFinding(long finding, boolean accepted) throws ShardException {
        execute(
                "UPDATE {}.migration_finding SET closed=1, fingerprint=IF(?, fingerprint, NULL) WHERE id=?",
                accepted,
                finding);
    }

    private void execute(String sql, Object... values) throws ShardException {
        int _ = executor.update(shard, sql, values);
    }
}
