package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.RaftOutter;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.impl.RocksDBLogStorage;
import java.io.IOException;
import java.util.List;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/** The library's log storage, which reports the end of the log to a {@link LostEntryGuard}. */
final class GuardedLogStorage extends RocksDBLogStorage {
    private final RaftDataDirectory directory;
    private final RaftSettings settings;
    private final LostEntryGuard guard;
    private @Nullable RaftStartException failure;

    GuardedLogStorage(RaftDataDirectory directory, RaftSettings settings, RaftOptions options, LostEntryGuard guard) {
        super(directory.log().toString(), options);
        this.directory = directory;
        this.settings = settings;
        this.guard = guard;
    }

    @Override
    public boolean init(LogStorageOptions options) {
        if (!super.init(options)) {
            return false;
        }
        failure = check(options.getConfigurationManager().getLastConfiguration());
        if (failure != null) {
            shutdown();
        }
        return failure == null;
    }

    /** Why {@link #init} has failed; null if it has not, or only the library's log says why. */
    @Nullable
    RaftStartException failure() {
        return failure;
    }

    private @Nullable RaftStartException check(ConfigurationEntry logged) {
        RaftOutter.SnapshotMeta snapshot;
        try {
            snapshot = OfflineLog.snapshotMeta(directory);
        } catch (IOException e) {
            return new RaftStartException("raft log: " + ErrorText.of(e) + ". " + RaftStartException.DAMAGE_REMEDY, e);
        }
        long lastIndex = getLastLogIndex();
        // The library checks only both ends. A master with a gap could be elected, and no leader would fill it.
        for (long index = snapshot == null ? 1 : snapshot.getLastIncludedIndex() + 1; index <= lastIndex; index++) {
            if (getEntry(index) == null) {
                return new RaftStartException(
                        "raft log: entry " + index + " in " + directory.log() + " is missing or damaged. "
                                + RaftStartException.DAMAGE_REMEDY,
                        null);
            }
        }
        guard.onStored(idAt(lastIndex));
        List<String> voters = logged.isEmpty()
                ? settings.initialMembers().stream()
                        .map(member -> PeerTransport.peerId(member).toString())
                        .toList()
                : logged.listPeers().stream().map(PeerId::toString).toList();
        if (snapshot != null) {
            guard.onStored(new LogId(snapshot.getLastIncludedIndex(), snapshot.getLastIncludedTerm()));
            voters = snapshot.getLastIncludedIndex() > logged.getId().getIndex() ? snapshot.getPeersList() : voters;
        }
        // A sole voter elects itself while the node starts, without any request that the guard could deny.
        return voters.equals(List.of(PeerTransport.peerId(settings.self()).toString())) && guard.hasLostEntries()
                ? new RaftStartException(
                        "raft log: " + guard.describeLoss() + " It names no other master that could have them. "
                                + RaftStartException.DAMAGE_REMEDY,
                        null)
                : null;
    }

    private LogId idAt(long index) {
        LogEntry entry = getEntry(index);
        return new LogId(index, entry == null ? 0 : entry.getId().getTerm());
    }

    @Override
    public int appendEntries(List<LogEntry> entries) {
        int count = guard.save() ? super.appendEntries(entries) : 0;
        if (count > 0) {
            guard.onStored(entries.get(count - 1).getId());
        }
        return count;
    }

    @Override
    public boolean truncatePrefix(long firstIndexKept) {
        return guard.save() && super.truncatePrefix(firstIndexKept);
    }

    @Override
    public boolean truncateSuffix(long lastIndexKept) {
        return guard.beforeTruncation(idAt(lastIndexKept)) && super.truncateSuffix(lastIndexKept);
    }
}
