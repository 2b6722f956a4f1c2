package org.haarbiter.master.raft;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A state machine that records every committed value. */
final class RecordingLogListener implements LogListener {
    /** Applying this value throws an exception. */
    static final String POISON = "poison";

    private final List<String> values = new ArrayList<>();
    private final List<Long> terms = new ArrayList<>();
    final AtomicInteger snapshotsSaved = new AtomicInteger();
    final AtomicInteger snapshotsLoaded = new AtomicInteger();
    final AtomicReference<@Nullable String> fatalError = new AtomicReference<>();
    private long leadingTerm = -1;
    private long lastIndex;

    @Override
    public synchronized void apply(long index, long term, byte[] entry) {
        String value = new String(entry, StandardCharsets.UTF_8);
        if (value.equals(POISON)) {
            throw new IllegalStateException("can't apply " + value);
        }
        if (index <= lastIndex) {
            throw new IllegalStateException("index " + index + " after " + lastIndex);
        }
        lastIndex = index;
        values.add(value);
        terms.add(term);
    }

    @Override
    public synchronized Supplier<byte[]> saveSnapshot() {
        snapshotsSaved.incrementAndGet();
        String state = String.join("\n", values);
        return () -> state.getBytes(StandardCharsets.UTF_8);
    }

    @Override
    public synchronized void loadSnapshot(long snapshotIndex, byte[] snapshot) {
        snapshotsLoaded.incrementAndGet();
        values.clear();
        values.addAll(List.of(new String(snapshot, StandardCharsets.UTF_8).split("\n")));
    }

    @Override
    public synchronized void onLeaderStart(long term) {
        leadingTerm = term;
    }

    @Override
    public synchronized void onLeaderStop(long term) {
        leadingTerm = -1;
    }

    @Override
    public void onFatalError(String message, Throwable cause) {
        fatalError.compareAndSet(null, message);
    }

    synchronized List<String> values() {
        return List.copyOf(values);
    }

    synchronized int size() {
        return values.size();
    }

    /** The term in which this node leads, or -1 if it is not the leader. */
    synchronized long leadingTerm() {
        return leadingTerm;
    }
}
