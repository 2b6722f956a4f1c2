package org.haarbiter.member.read;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardReader;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls each primary for its locked accounts, which other sources do not record, and writes the heartbeat from which
 * replica lag is measured. Does nothing if primaries are the only source. Thread-safe.
 */
final class GroupMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(GroupMonitor.class);
    private static final long INTERVAL_MILLIS = 1_000;
    private static final int MAX_THREADS = 32;

    /** With this many locked accounts in a group, all of its accounts are looked up on the primary. */
    private static final int MAX_LOCKED = 10_000;

    private final ShardReader shards;
    private final Map<String, Set<Account>> lockedAccounts = new ConcurrentHashMap<>();
    private final Map<String, Long> healthyNanos = new ConcurrentHashMap<>();
    private final Set<String> failingGroups = ConcurrentHashMap.newKeySet();
    private final ScheduledThreadPoolExecutor executor;

    GroupMonitor(MemberSettings settings, ShardReader shards) {
        this.shards = shards;
        this.executor = new ScheduledThreadPoolExecutor(
                Math.min(MAX_THREADS, settings.groups().size()), DaemonThreads.factory("group-monitor"));
        if (settings.stores().caches().isEmpty()
                && settings.stores().search() == null
                && settings.groups().values().stream().allMatch(group -> group.reads() == null)) {
            return;
        }
        for (String group : settings.groups().keySet()) {
            var _ = executor.scheduleWithFixedDelay(() -> poll(group), 0, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void poll(String group) {
        try {
            lockedAccounts.put(group, Set.copyOf(shards.lockedAccounts(group, MAX_LOCKED)));
            // A slow response counts too: that primary still rebinds accounts, and can serve the reads itself.
            healthyNanos.put(group, System.nanoTime());
            // Starts the trial call of an open breaker, so that it closes without client reads.
            boolean _ = shards.isImpaired(group);
            shards.writeHeartbeat(group, INTERVAL_MILLIS / 2);
            failingGroups.remove(group);
        } catch (ShardException | RuntimeException e) {
            // An instance that starts during an outage must still serve lookups.
            lockedAccounts.putIfAbsent(group, Set.of());
            if (!executor.isShutdown() && failingGroups.add(group)) {
                LOG.warn("cannot poll group {}; will retry: {}", group, ErrorText.of(e));
            }
        }
    }

    boolean mayBeLocked(String group, Account account) {
        Set<Account> locked = lockedAccounts.get(group);
        return locked == null || locked.size() >= MAX_LOCKED || locked.contains(account);
    }

    long millisSinceHealthy(String group) {
        Long nanos = healthyNanos.get(group);
        return nanos == null ? Long.MAX_VALUE : TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - nanos);
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
