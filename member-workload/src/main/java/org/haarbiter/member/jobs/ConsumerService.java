package org.haarbiter.member.jobs;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.MetricsText;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.member.derived.DerivedStore;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.SearchCluster;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.member.stream.Backfill;
import org.haarbiter.member.stream.StreamConsumer;
import org.haarbiter.member.stream.Topic;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the consumers of {@code member consume}, and the reconcilers of their search clusters. Not thread-safe. */
public final class ConsumerService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ConsumerService.class);

    private record SearchBackfill(SearchCluster cluster, StoreReconciler reconciler) implements Backfill {
        @Override
        public boolean isPending() throws DerivedStoreException {
            String generation = cluster.generation();
            return generation.isEmpty() || reconciler.syncedMillis(generation) == 0;
        }

        @Override
        public void requireCovered(Gap gap, long detectedMillis) throws DerivedStoreException {
            if (reconciler.syncedMillis(cluster.generation()) <= detectedMillis) {
                throw new DerivedStoreException(
                        "the brokers no longer have some messages; their changes are being read from the shards");
            }
        }
    }

    private final MemberSettings settings;
    private final ShardStore shards;
    private final Map<String, ? extends Topic> streams;
    private final List<Runnable> closers = new ArrayList<>();

    /** Creates the service for these streams, by name; starts nothing. */
    public ConsumerService(MemberSettings settings, ShardStore shards, Map<String, ? extends Topic> streams) {
        this.settings = settings;
        this.shards = shards;
        this.streams = streams;
    }

    /**
     * Starts to apply all streams to a store.
     *
     * @param fromBeginning see {@link Backfill#none}; ignored if there are shards
     */
    public void consume(String name, DerivedStore store, boolean fromBeginning) {
        Backfill backfill;
        if (settings.groups().isEmpty()) {
            backfill = Backfill.none(fromBeginning);
        } else if (store instanceof SearchCluster cluster) {
            StoreReconciler reconciler =
                    new StoreReconciler(name, cluster, shards, settings.shards().shards());
            reconciler.start();
            closers.add(reconciler::close);
            backfill = new SearchBackfill(cluster, reconciler);
        } else {
            backfill = (gap, detectedMillis) -> LOG.debug("{} needs no backfill: the service reconciles it", name);
        }
        StreamConsumer.start(name, streams, store, backfill, StreamConsumer.PAUSE)
                .forEach(consumer -> closers.add(consumer::close));
    }

    /**
     * Serves {@code GET /metrics}.
     *
     * @throws IOException if the address cannot be bound
     */
    public void serveMetrics(HostPort address) throws IOException {
        try {
            HttpListener listener = new HttpListener(
                    "metrics",
                    new InetSocketAddress(address.host(), address.port()),
                    null,
                    new HttpListener.Capacity(2, 16, 64, 16),
                    request -> request.uri().getRawPath().equals("/metrics")
                            ? new Reply(
                                    200, MetricsText.CONTENT_TYPE, MetricsText.of(CollectorRegistry.defaultRegistry))
                            : new Reply(404, "text/plain", "not found (must be /metrics)\n"));
            closers.add(listener::close);
        } catch (IOException e) {
            throw new IOException("cannot listen on " + address + ": " + ErrorText.of(e), e);
        }
    }

    @Override
    public void close() {
        closers.forEach(Runnable::run);
    }
}
