package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.StateMachine;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.LeaderChangeContext;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.RaftOutter;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts the library's state machine callbacks to {@link LogListener}. Any exception from the listener stops the node:
 * a member that skipped an entry would diverge permanently.
 */
final class LogStateMachine implements StateMachine {
    private static final Logger LOG = LoggerFactory.getLogger(LogStateMachine.class);

    /** Additional events for the node. Called by the log's thread; none may block. */
    interface Events {
        void onLeaderStart(long term);

        void onLeaderStop();

        void onStartFollowing(LeaderChangeContext context);

        void onStopFollowing();

        void onMembersChanged(Configuration members);

        void onSnapshotLoaded(LogId lastIncluded);

        /** A snapshot is due. Called repeatedly until a snapshot is saved. */
        void onSnapshotDue();

        /** Reports a fatal failure. Called on any thread. */
        void onFailure(String message, Throwable cause);
    }

    private final LogListener listener;
    private final Events events;
    private final Executor snapshotExecutor;
    private final int snapshotEveryEntries;
    private @Nullable Throwable listenerFailure;
    private long leaderTerm = -1;
    private int entriesSinceSnapshot;

    LogStateMachine(LogListener listener, Events events, Executor snapshotExecutor, int snapshotEveryEntries) {
        this.listener = listener;
        this.events = events;
        this.snapshotExecutor = snapshotExecutor;
        this.snapshotEveryEntries = snapshotEveryEntries;
    }

    @Override
    public void onApply(Iterator entries) {
        while (entries.hasNext()) {
            ByteBuffer data = entries.getData().duplicate();
            byte[] entry = new byte[data.remaining()];
            data.get(entry);
            try {
                listener.apply(entries.getIndex(), entries.getTerm(), entry);
            } catch (Throwable e) {
                listenerFailure = e;
                LOG.error("cannot apply entry {}", entries.getIndex(), e);
                entries.setErrorAndRollback(
                        1, new Status(RaftError.ESTATEMACHINE, "cannot apply entry %d", entries.getIndex()));
                return;
            }
            if (entries.done() instanceof Proposal proposal) {
                proposal.onApplied(entries.getIndex());
                proposal.run(Status.OK());
            }
            entriesSinceSnapshot++;
            entries.next();
        }
        if (entriesSinceSnapshot >= snapshotEveryEntries) {
            events.onSnapshotDue();
        }
    }

    @Override
    public void onSnapshotSave(SnapshotWriter writer, Closure done) {
        Supplier<byte[]> serializer = listener.saveSnapshot();
        entriesSinceSnapshot = 0;
        snapshotExecutor.execute(() -> {
            byte[] state;
            try {
                state = serializer.get();
            } catch (Throwable e) {
                done.run(new Status(RaftError.EINVAL, "cannot save the state: %s", e));
                events.onFailure("raft log: cannot save the state as a snapshot: " + ErrorText.of(e), e);
                return;
            }
            Status status = Status.OK();
            try {
                SnapshotFile.write(Path.of(writer.getPath(), SnapshotFile.NAME), state);
                if (!writer.addFile(SnapshotFile.NAME)) {
                    status = new Status(RaftError.EIO, "cannot add the state file to the snapshot");
                }
            } catch (IOException e) {
                LOG.error("cannot write a snapshot to {}: {}", writer.getPath(), ErrorText.of(e));
                status = new Status(RaftError.EIO, "cannot write a snapshot: %s", e);
            }
            done.run(status);
        });
    }

    @Override
    public boolean onSnapshotLoad(SnapshotReader reader) {
        try {
            RaftOutter.SnapshotMeta meta = reader.load();
            long lastIndex = meta.getLastIncludedIndex();
            listener.loadSnapshot(lastIndex, SnapshotFile.read(Path.of(reader.getPath(), SnapshotFile.NAME)));
            events.onSnapshotLoaded(new LogId(lastIndex, meta.getLastIncludedTerm()));
            LOG.info("snapshot loaded: it includes the log entries up to {}", lastIndex);
            entriesSinceSnapshot = 0;
            return true;
        } catch (Throwable e) {
            // If an exception escaped this method, the library would wait forever.
            listenerFailure = e;
            LOG.error("cannot load the snapshot in {}", reader.getPath(), e);
            return false;
        }
    }

    @Override
    public void onLeaderStart(long term) {
        leaderTerm = term;
        events.onLeaderStart(term);
        notifyListener("the start of its leadership", () -> listener.onLeaderStart(term));
    }

    @Override
    public void onLeaderStop(Status status) {
        events.onLeaderStop();
        if (leaderTerm >= 0) {
            long term = leaderTerm;
            leaderTerm = -1;
            LOG.info("this node is no longer the leader in term {}: {}", term, status.getErrorMsg());
            notifyListener("the end of its leadership", () -> listener.onLeaderStop(term));
        }
    }

    private void notifyListener(String description, Runnable call) {
        try {
            call.run();
        } catch (Throwable e) {
            events.onFailure("raft log: the master failed while handling " + description + ": " + ErrorText.of(e), e);
        }
    }

    @Override
    public void onStartFollowing(LeaderChangeContext context) {
        events.onStartFollowing(context);
    }

    @Override
    public void onStopFollowing(LeaderChangeContext context) {
        events.onStopFollowing();
    }

    @Override
    public void onConfigurationCommitted(Configuration members) {
        events.onMembersChanged(members);
    }

    @Override
    public void onError(RaftException error) {
        Throwable cause = listenerFailure == null ? error : listenerFailure;
        events.onFailure(
                "raft log: " + error.getType() + ": " + error.getStatus().getErrorMsg()
                        + (listenerFailure == null ? "" : ": " + ErrorText.of(listenerFailure)),
                cause);
    }

    @Override
    public void onShutdown() {
        LOG.debug("the log's thread is stopping");
    }
}
