package org.haarbiter.member.locality;

import io.prometheus.client.Counter;
import org.haarbiter.member.settings.ReadSettings;

/** Counts the queries to one kind of source that leave this data centre. Thread-safe. */
public final class RemoteReadCounter {
    private static final Counter REMOTE = Counter.build(
                    "member_remote_reads_total", "The queries for client reads that went to another data centre.")
            .labelNames("source")
            .register();

    private final ReadSettings settings;
    private final Counter.Child counter;

    /** Creates the counter for {@code shard}, {@code replica} or {@code search}. */
    public RemoteReadCounter(ReadSettings settings, String source) {
        this.settings = settings;
        this.counter = REMOTE.labels(source);
    }

    /** Records a query to the server with this IP address. */
    public void onQuery(String address) {
        if (settings.isRemote(address)) {
            counter.inc();
        }
    }
}
