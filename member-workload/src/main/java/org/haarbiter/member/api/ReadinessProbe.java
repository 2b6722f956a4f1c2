package org.haarbiter.member.api;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.jspecify.annotations.Nullable;

/**
 * Detects that this instance is cut off from its data. An unavailable group affects every instance alike, so it must
 * not make any of them unready: clients would lose the other groups and the caches too. Only one thread may call
 * {@link #probe}; the other methods are thread-safe and do not block.
 */
final class ReadinessProbe {
    /** Longer than a failover of all groups at once, as after the loss of a site. */
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** With half of the groups down, this many random ones all fail once in a million times. */
    private static final int MAX_PROBED_GROUPS = 20;

    /** Contacts a shard's primary. */
    interface Probe {
        void run(Shard shard) throws ShardException;
    }

    /** One shard of each group. */
    private final List<Shard> targets;

    private final Probe probe;
    private final Ticker ticker;
    private volatile long lastSuccessNanos;
    private volatile boolean connected;
    private volatile @Nullable String failure = "no database group has responded yet";

    ReadinessProbe(List<Shard> shards, Probe probe, Ticker ticker) {
        this.targets = new ArrayList<>(shards.stream()
                .collect(Collectors.toMap(Shard::group, shard -> shard, (first, other) -> first))
                .values());
        this.probe = probe;
        this.ticker = ticker;
        Collections.shuffle(targets);
    }

    /** Contacts groups until one responds, starting with the one that responded last. Blocks meanwhile. */
    void probe() {
        String error = "";
        for (int i = 0; i < Math.min(targets.size(), MAX_PROBED_GROUPS); i++) {
            try {
                probe.run(targets.get(0));
                onSuccess();
                failure = null;
                return;
            } catch (ShardException | SettingsException e) {
                error = String.valueOf(e.getMessage());
                Collections.rotate(targets, -1);
            }
        }
        failure = "no database group is usable: " + error;
    }

    /** Records that a request was served, from any source. */
    void onSuccess() {
        lastSuccessNanos = ticker.nanos();
        connected = true;
    }

    /** Why the instance is not ready; null if it is. */
    @Nullable
    String problem() {
        // With a single group, an instance cannot tell its own isolation from the group's outage.
        return connected && (targets.size() == 1 || ticker.nanos() - lastSuccessNanos < TIMEOUT_NANOS) ? null : failure;
    }
}
