package org.haarbiter.agent.engine.elasticsearch;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.IndexNames;

/**
 * Lets a backup's ILM or ISM continue with an old index, by marking it as complete, as cross-cluster replication does.
 * Until then the policy waits for a rollover, and deletes nothing. Not thread-safe.
 *
 * <p>Invariant: the policy may not delete documents that the primary will keep. So the primary must be about to treat
 * the same index in the same way, and what it has in later indices must be in later indices here too. That is not so
 * after a reindex, with a consumer that stays on the old index, or if the rollover was repeated late. The index is then
 * held until the primary has deleted those documents.
 */
final class LifecycleGate {
    private static final long REQUEST_TIMEOUT_NANOS = 5_000_000_000L;

    /** An index may be held for weeks, and each check counts documents on both clusters. */
    private static final long INTERVAL_NANOS = 3_000_000_000L;

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;
    private final HostPort primary;
    private final IndexComparison comparison;

    /** The document counts of the current check, by node and index. */
    private final Map<String, Long> counts = new HashMap<>();

    private long nextNanos = System.nanoTime();
    private String error = "";

    LifecycleGate(ElasticsearchSettings settings, JsonHttpClient client, HostPort primary, IndexComparison comparison) {
        this.settings = settings;
        this.client = client;
        this.primary = primary;
        this.comparison = comparison;
    }

    /** Completes the indices that may expire. Returns why one is held, if an operator must act; otherwise empty. */
    String completeOldIndices() {
        if (System.nanoTime() - nextNanos < 0) {
            return error;
        }
        error = "";
        counts.clear();
        try {
            for (String alias : settings.aliases()) {
                for (AliasedIndex index : comparison.localIndices(alias)) {
                    if (index.completionSetting() != null && mayExpire(index)) {
                        ElasticsearchOperations.put(
                                settings,
                                client,
                                "/" + index.name() + "/_settings",
                                "{\"" + index.completionSetting() + "\":true}",
                                deadline());
                    }
                }
            }
        } catch (HttpClientException e) {
            error = "letting the lifecycle policy continue failed: " + e.getMessage();
        }
        nextNanos = System.nanoTime() + INTERVAL_NANOS;
        return error;
    }

    private boolean mayExpire(AliasedIndex index) throws HttpClientException {
        for (String alias : settings.aliases()) {
            if (index.aliases().has(alias) && !mayExpire(index, alias)) {
                return false;
            }
        }
        return true;
    }

    private boolean mayExpire(AliasedIndex index, String alias) throws HttpClientException {
        List<AliasedIndex> series = comparison.primaryIndices(alias);
        List<AliasedIndex> laterThere =
                series.stream().filter(index::isOlderThan).toList();
        List<AliasedIndex> laterHere = comparison.localIndices(alias).stream()
                .filter(index::isOlderThan)
                .toList();
        AliasedIndex twin = series.stream()
                .filter(other -> IndexNames.original(other.name()).equals(IndexNames.original(index.name())))
                .findFirst()
                .orElse(null);
        if (laterThere.isEmpty() || laterHere.isEmpty() || (twin != null && !twin.isRetired())) {
            return false;
        }
        if (twin != null
                && new IlmSchedule(client, settings.address()).retentionMillis(index)
                        < new IlmSchedule(client, primary).retentionMillis(twin)) {
            error = "the policy " + index.ilmPolicy() + " would delete index " + index.name()
                    + " earlier here, and is held back";
            return false;
        }
        // In this order, concurrent writes can only delay the completion.
        long here = count(settings.address(), laterHere);
        long there = count(primary, laterThere);
        if (here == 0) {
            if (there > 0) {
                error = "the indices after " + index.name() + " are empty here, but not on the primary (the stream's"
                        + " consumer must write to the newest index behind " + alias + ")";
            }
            return false;
        }
        // What was written in the moments between the two rollovers has reached the retention when this index does.
        return there - here
                <= (twin == null ? 0 : ConsistencyCheck.rolloverTolerance(count(primary, List.of(twin)), 1));
    }

    private long count(HostPort node, List<AliasedIndex> indices) throws HttpClientException {
        long total = 0;
        for (AliasedIndex index : indices) {
            String key = node + "/" + index.name();
            Long count = counts.get(key);
            if (count == null) {
                count = ConsistencyCheck.count(client, node, index.name());
                counts.put(key, count);
            }
            total += count;
        }
        return total;
    }

    private static long deadline() {
        return System.nanoTime() + REQUEST_TIMEOUT_NANOS;
    }
}
