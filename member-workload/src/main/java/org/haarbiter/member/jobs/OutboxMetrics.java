package org.haarbiter.member.jobs;

import io.prometheus.client.Gauge;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.store.OutboxStore.Backlog;

/** Exports each sink's backlog over all shards. An unreachable shard keeps its last values. Not thread-safe. */
final class OutboxMetrics {
    private static final Gauge ENTRIES = Gauge.build(
                    "member_outbox_entries", "The outbox entries older than 10 s; at most 100,000 counted per shard.")
            .labelNames("sink")
            .register();
    private static final Gauge OLDEST_AGE = Gauge.build(
                    "member_outbox_oldest_age_seconds", "The age of the oldest outbox entry; 0 if below 10 s.")
            .labelNames("sink")
            .register();

    private final Set<String> sinks;
    private final Map<Shard, List<Backlog>> byShard = new HashMap<>();

    OutboxMetrics(Collection<String> sinks) {
        this.sinks = new HashSet<>(sinks);
    }

    void record(Shard shard, List<Backlog> backlogs) {
        byShard.put(shard, backlogs);
        backlogs.forEach(backlog -> sinks.add(backlog.sink()));
    }

    void export() {
        for (String sink : sinks) {
            List<Backlog> backlogs = byShard.values().stream()
                    .flatMap(List::stream)
                    .filter(backlog -> backlog.sink().equals(sink))
                    .toList();
            ENTRIES.labels(sink)
                    .set((double) backlogs.stream().mapToLong(Backlog::entries).sum());
            OLDEST_AGE.labels(sink).set((double)
                    backlogs.stream().mapToLong(Backlog::ageSeconds).reduce(0, Math::max));
        }
    }
}
