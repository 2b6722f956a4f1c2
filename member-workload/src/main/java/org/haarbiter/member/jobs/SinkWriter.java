package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.derived.ChangeSink;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.store.MemberVersion;
import org.haarbiter.member.store.ShardStore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes to one sink from queues and threads of its own, so that a hung sink delays no other. Thread-safe. */
final class SinkWriter implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SinkWriter.class);
    private static final int QUEUE_CAPACITY = 10_000;
    private static final int BATCH_SIZE = 500;

    private record Change(MemberDocument document, long readNanos) {}

    private interface Task {
        void run() throws InterruptedException;
    }

    private final String name;
    private final ChangeSink sink;
    private final ShardStore shards;
    private final BlockingQueue<Change> changes = new ArrayBlockingQueue<>(QUEUE_CAPACITY);
    private final BlockingQueue<Shard> overdueShards = new ArrayBlockingQueue<>(ShardMap.BUCKETS);
    private final Set<Shard> queuedShards = ConcurrentHashMap.newKeySet();
    private final List<Thread> threads;
    private volatile boolean running = true;

    /** Whether the last attempt to drain an outbox failed. Confined to the draining thread. */
    private boolean failing;

    SinkWriter(String name, ChangeSink sink, ShardStore shards) {
        this.name = name;
        this.sink = sink;
        this.shards = shards;
        this.threads = List.of(
                DaemonThreads.create("writer-" + name, () -> repeat(this::writeBatch)),
                DaemonThreads.create("outbox-" + name, () -> repeat(this::drainPage)));
    }

    void start() {
        threads.forEach(Thread::start);
    }

    /**
     * Queues changed members, best effort: the outbox or the reconciler covers those that are dropped.
     *
     * @param readNanos the time before they were read from the primary
     */
    void offer(List<MemberDocument> documents, long readNanos) {
        for (MemberDocument document : documents) {
            boolean _ = changes.offer(new Change(document, readNanos));
        }
    }

    /** Requests the delivery of the sink's overdue outbox entries in a shard. */
    void drain(Shard shard) {
        if (queuedShards.add(shard)) {
            overdueShards.add(shard);
        }
    }

    private void repeat(Task task) {
        while (running) {
            try {
                task.run();
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                LOG.error("cannot update {}; will retry", name, e);
            }
        }
    }

    private void writeBatch() throws InterruptedException {
        List<Change> batch = new ArrayList<>(List.of(changes.take()));
        int _ = changes.drainTo(batch, BATCH_SIZE - 1);
        long now = System.nanoTime();
        batch.removeIf(change -> now - change.readNanos() > OutboxRelay.FILL_TIMEOUT_NANOS);
        if (!batch.isEmpty()) {
            DerivedStores.offer(sink, batch.stream().map(Change::document).toList());
        }
    }

    private void drainPage() throws InterruptedException {
        Shard shard = overdueShards.take();
        queuedShards.remove(shard);
        try {
            List<MemberVersion> pending = shards.outbox().pending(shard, name, OutboxRelay.OVERDUE_SECONDS, BATCH_SIZE);
            if (!pending.isEmpty()) {
                sendMissing(shards, sink, pending);
                shards.outbox().acknowledge(shard, name, pending);
                failing = false;
            }
            if (pending.size() == BATCH_SIZE) {
                drain(shard);
            }
        } catch (ShardException | DerivedStoreException e) {
            if (!failing) {
                LOG.warn("cannot update {} with the changes in {}; will retry: {}", name, shard, e.getMessage());
            }
            failing = true;
        }
    }

    /** Sends the members that the sink needs and does not have at these versions, on the calling thread. */
    static void sendMissing(ShardStore shards, ChangeSink sink, List<MemberVersion> members)
            throws ShardException, DerivedStoreException {
        if (members.isEmpty()) {
            return;
        }
        Map<String, Long> sinkVersions = sink.versions(
                members.stream().map(row -> Long.toString(row.member())).toList());
        List<Long> outdated = new ArrayList<>();
        for (MemberVersion row : members) {
            Long version = sinkVersions.get(Long.toString(row.member()));
            if (version == null ? sink.needsAllMembers() : version < row.version()) {
                outdated.add(row.member());
            }
        }
        if (!outdated.isEmpty()) {
            sink.put(shards.members().getAll(outdated).stream()
                    .map(MemberDocument::of)
                    .toList());
        }
    }

    @Override
    public void close() {
        running = false;
        threads.forEach(Thread::interrupt);
    }
}
