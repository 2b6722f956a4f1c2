package org.haarbiter.member.migration;

import io.prometheus.client.Counter;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.AccountLockedException;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.read.MemberReader;
import org.haarbiter.member.read.ReadChain;
import org.haarbiter.member.read.ReadResult;
import org.haarbiter.member.read.Source;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves reads during a migration. A shifted read also reads the legacy database, and uses the shards' result only if
 * it is the same, so a client never sees the mirror's lag. Thread-safe.
 */
final class MigrationReader implements MemberReader {
    private static final Logger LOG = LoggerFactory.getLogger(MigrationReader.class);
    private static final Counter COMPARISONS = Counter.build(
                    "member_migration_comparisons_total", "The shifted reads, by how the shards' result compared.")
            .labelNames("result")
            .register();

    static {
        // The alert would miss the first difference if the series appeared only then.
        COMPARISONS.labels("different").inc(0);
    }

    private interface ShardRead {
        @Nullable
        ReadResult run() throws ShardException, AccountLockedException;
    }

    private final LegacyDatabase legacy;
    private final MemberReader shards;
    private final MigrationStateTracker tracker;
    private final LongConsumer onMismatch;

    MigrationReader(
            LegacyDatabase legacy, MemberReader shards, MigrationStateTracker tracker, LongConsumer onMismatch) {
        this.legacy = legacy;
        this.shards = shards;
        this.tracker = tracker;
        this.onMismatch = onMismatch;
    }

    @Override
    public @Nullable ReadResult member(long id, long minVersion, long maxStalenessMillis) throws ShardException {
        MigrationStateTracker.Lease lease = tracker.lease();
        if (isAuthorityUnknown(lease)) {
            return newest(id, minVersion, maxStalenessMillis);
        }
        if (!lease.state().phase().legacyDecides()) {
            return shards.member(id, minVersion, bound(lease, maxStalenessMillis));
        }
        return shift("id", lease, legacyMember(id), () -> shards.member(id, minVersion, maxStalenessMillis));
    }

    @Override
    public @Nullable ReadResult account(Account account, long maxStalenessMillis)
            throws ShardException, AccountLockedException {
        MigrationStateTracker.Lease lease = tracker.lease();
        if (isAuthorityUnknown(lease)) {
            ReadResult copy = shards.account(account, maxStalenessMillis);
            for (ReadResult candidate : Arrays.asList(copy, legacyOwner(account))) {
                ReadResult member = candidate == null ? null : newest(candidate.member(), 0, maxStalenessMillis);
                if (member != null && member.body().contains(MemberDocument.entry(account))) {
                    return member;
                }
            }
            // An outdated candidate does not show that the account is free.
            return copy == null || maxStalenessMillis == 0 ? null : account(account, 0);
        }
        if (!lease.state().phase().legacyDecides()) {
            return shards.account(account, bound(lease, maxStalenessMillis));
        }
        return shift("account", lease, legacyOwner(account), () -> shards.account(account, maxStalenessMillis));
    }

    /** Without a lease, the legacy database's fence shows whether the authority can have changed. */
    private boolean isAuthorityUnknown(MigrationStateTracker.Lease lease) throws ShardException {
        try {
            return !lease.isValid() && legacy.isFenced(lease.state().epoch());
        } catch (ShardException e) {
            if (lease.state().phase().legacyDecides()) {
                throw e;
            }
            LOG.debug("cannot rule out a rollback; reading the shards: {}", e.getMessage());
            return false;
        }
    }

    /** Caches measure their staleness against the shards, which lagged until they became the authority. */
    private static long bound(MigrationStateTracker.Lease lease, long maxStalenessMillis) {
        return Math.min(maxStalenessMillis, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - lease.termNanos()));
    }

    /** Whichever database is the authority has the higher version, so that is no staler than the shards' result. */
    private @Nullable ReadResult newest(long id, long minVersion, long maxStalenessMillis) throws ShardException {
        ReadResult old = legacyMember(id);
        ReadResult copy = shards.member(id, minVersion, maxStalenessMillis);
        if (old == null || copy == null) {
            return old == null ? copy : old;
        }
        return copy.version() > old.version()
                ? copy
                : new ReadResult(id, old.version(), old.body(), old.source(), copy.stalenessMillis(), copy.degraded());
    }

    private @Nullable ReadResult shift(
            String by, MigrationStateTracker.Lease lease, @Nullable ReadResult expected, ShardRead read) {
        if (expected != null && lease.isValid() && lease.state().shiftsReadsOf(expected.member())) {
            try {
                ReadResult copy = read.run();
                if (copy != null && copy.body().equals(expected.body())) {
                    COMPARISONS.labels("equal").inc();
                    return new ReadResult(copy.member(), copy.version(), copy.body(), copy.source(), 0, false);
                }
                boolean comparable =
                        copy != null && copy.member() == expected.member() && copy.version() == expected.version();
                COMPARISONS.labels(comparable ? "different" : "other-version").inc();
                onMismatch.accept(expected.member());
            } catch (ShardException | AccountLockedException e) {
                COMPARISONS.labels("failed").inc();
                LOG.debug("cannot read member {} from the shards: {}", expected.member(), e.getMessage());
            }
        }
        ReadChain.countRead(by, Source.LEGACY);
        return expected;
    }

    private @Nullable ReadResult legacyMember(long id) throws ShardException {
        return legacy.member(id)
                .map(member -> new ReadResult(
                        id,
                        member.version(),
                        MemberDocument.of(member.profile()).body(),
                        Source.LEGACY,
                        0,
                        false))
                .orElse(null);
    }

    private @Nullable ReadResult legacyOwner(Account account) throws ShardException, AccountLockedException {
        List<LegacyDatabase.Holder> holders = legacy.holders(account).stream()
                .filter(holder -> holder.account().equals(account))
                .distinct()
                .toList();
        if (holders.size() > 1) {
            throw new AccountLockedException(account);
        }
        return holders.isEmpty() ? null : legacyMember(holders.get(0).member());
    }
}
